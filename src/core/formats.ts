/** Versions of stored files (docs/formats.md): upgrades of what earlier releases wrote, and the message for what a later one wrote. */
import { isJsonObject, type Json, type JsonObject } from './json.ts';

/** A message if the file's `format` is later than `newest`. Such a file is neither damaged nor to be replaced. */
export function describeNewerFormat(what: string, contents: unknown, newest: number): string | undefined {
  const format = isJsonObject(contents) ? contents['format'] : undefined;
  if (typeof format !== 'number' || format <= newest) return undefined;
  return `Expected ${what} of format ${newest}, got format ${format}, which a newer version of Faultline wrote. Upgrade Faultline to read it.`;
}

/** Converts an entry of a baseline of format 1, which has one median for each figure. The caller validates the result. */
export function upgradeBaselineEntry(entry: Json): Json {
  if (!isJsonObject(entry) || typeof entry['runs'] !== 'number') return entry;
  const { world = null, runs: _, ...medians } = entry;
  const lists = Object.fromEntries(Object.entries(medians).map(([name, median]) => [name, [median ?? null]]));
  return { world, comparesMedians: true, latencyMs: [], ...lists, cpuOfOthers: [], cpuWaiting: [] };
}

/** A campaign contains its baselines, which may be of format 1. The caller validates the result. */
export function upgradeCampaign(campaign: unknown): unknown {
  if (!isJsonObject(campaign) || !Array.isArray(campaign['entries'])) return campaign;
  return { ...campaign, entries: campaign['entries'].map((entry: Json) => (isJsonObject(entry) ? upgradeGatedEntry(entry) : entry)) };
}

function upgradeGatedEntry(entry: JsonObject): JsonObject {
  const { limits, baseline } = entry;
  if (!isJsonObject(limits) || !isJsonObject(limits['baseline']) || !isJsonObject(baseline) || !('runs' in baseline)) return entry;
  // The ratio of `latency` is required but never applied: format 1 has no such figure.
  return { ...entry, limits: { ...limits, baseline: { latency: 1, ...limits['baseline'] } }, baseline: upgradeBaselineEntry(baseline) };
}
