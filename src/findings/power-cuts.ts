/**
 * What power cuts did to the files behind a lost write. A file may keep its new length without the
 * appended bytes. A store that misreads those zeros loses writes although it syncs each one, also
 * writes that it appends behind them later. The record does not prove that, so it is only advice.
 */
import {
  brief,
  type FaultReport,
  type Finding,
  type History,
  isClientEvent,
  isJsonObject,
  type Json,
  type JsonObject,
  type NodeId,
  type Plan,
  readable,
  stateUnder,
  withAllNeeded,
  worldNamed,
} from '../core/index.ts';
import { adviceFor } from './advice.ts';
import { nameOfAnomaly } from './headline.ts';

const PLACES_NAMED_MAX = 3;
const FILE_CHARS_MAX = 80;
const losses: readonly (string | undefined)[] = ['lost write', 'lost commit', 'stale read or lost write'];
const FIX = 'If each write is already synced, give each record a checksum, and let recovery truncate the file after the last valid one.';

/** Adds to the advice for a lost write where power cuts had left zeros. Other findings stay as they are. */
export function withAdviceOnZeros(finding: Finding, plan: Plan, history: History, faults: readonly FaultReport[]): Finding {
  const usual = losses.includes(nameOfAnomaly(finding)) ? adviceFor(finding) : undefined;
  // The finding of a run that is checked again may have this advice already.
  if (usual === undefined || usual.fix.endsWith(FIX)) return finding;
  const blamed = faults.filter(({ id }) => finding.cause?.faults.includes(id));
  if (blamed.some(({ kind }) => stateUnder(kind) !== 'down')) return finding;

  const cuts = faults.filter(({ kind, beganAtMs = 0 }) => kind === 'power-cut' && beganAtMs <= (finding.when?.toMs ?? Infinity));
  const places = cuts.length === 0 ? [] : placesOfZeros(finding, plan, history, cuts);
  if (places.length === 0) return finding;
  const named = places.slice(0, PLACES_NAMED_MAX);
  if (places.length > named.length) named.push(`and ${places.length - named.length} more`);
  const cause = `${usual.cause} Or recovery misreads the zeros that a power cut left in place of unsynced bytes: ${named.join('; ')}.`;
  return { ...finding, about: { ...finding.about, advice: { cause, fix: `${usual.fix} ${FIX}` } } };
}

/** Only on the nodes of the finding's operations and on their stores, and before its last answer. The cuts nearest to its start come first. */
function placesOfZeros({ events }: Finding, plan: Plan, history: History, cuts: readonly FaultReport[]): string[] {
  const indexes = new Set(events);
  const cited = history.filter(({ index }) => indexes.has(index)).filter(isClientEvent);
  const nodes = new Set(cited.flatMap(({ node }) => (node === undefined ? [] : [...withAllNeeded(plan.system, node)])));
  const fromMs = (cited[0]?.time ?? 0) / 1e6;
  const toMs = (cited.at(-1)?.time ?? 0) / 1e6;
  const distanceMs = ({ beganAtMs = 0 }: FaultReport): number => Math.abs(beganAtMs - fromMs);
  return cuts
    .filter(({ beganAtMs }) => beganAtMs !== undefined && beganAtMs <= toMs)
    .sort((a, b) => distanceMs(a) - distanceMs(b))
    .flatMap((cut) => [...nodes].flatMap((node) => describeZeros(cut, node)));
}

/** `in wal on n1 (f2, lost from offset 4096)`, for each file. */
function describeZeros({ id, effect }: FaultReport, node: NodeId): string[] {
  const { files } = lossOf(effect, node);
  if (!Array.isArray(files)) return [];
  return files
    .filter(isJsonObject)
    .filter(({ hasZeros }) => hasZeros === true)
    .map(({ file, offset, copy }) => {
      const kept = typeof copy === 'string' ? `, kept as ${copy}` : '';
      return readable(`in ${brief(String(file), FILE_CHARS_MAX)} on ${node} (${id}, lost from offset ${offset}${kept})`);
    });
}

/**
 * What to know about a violation after a power cut of a FUSE disk, which alone lists files and names. Empty if another fault is the cause,
 * and in the world `local`, whose disks are told of all syncs.
 */
export function unseenSyncRemarks(finding: Finding | undefined, faults: readonly FaultReport[], { world }: Pick<Plan, 'world'>): string[] {
  if (!worldNamed(world).privateNamespaces) return [];
  const blamed = finding?.cause?.faults ?? [];
  const isSuspect = ({ id, target, effect, beganAtMs = 0 }: FaultReport): boolean =>
    (blamed.length === 0 || blamed.includes(id)) &&
    beganAtMs <= (finding?.when?.toMs ?? Infinity) &&
    target.some((node) => ['files', 'undone'].some((list) => list in lossOf(effect, node)));
  if (finding === undefined || !faults.some(isSuspect)) return [];
  return [
    'the FUSE disk cannot see sync, syncfs and sync_file_range. If the program relies on one of them, confirm this on real ext4: run it again as root with FAULTLINE_DISK=image',
  ];
}

/** What a power cut removed from the node's disk. Empty for other faults. */
export function lossOf(effect: Json | undefined, node: NodeId): JsonObject {
  const byNode = isJsonObject(effect) ? effect['loss'] : undefined;
  const loss = isJsonObject(byNode) ? byNode[node] : undefined;
  return isJsonObject(loss) ? loss : {};
}
