/** Draws the size and the settings of a cluster. */

import {
  type DrawSetting,
  type JsonObject,
  type Ms,
  type NodeId,
  type ResolvedSystem,
  type SystemPlan,
  type Systems,
  sameJson,
  timingOf,
} from '../../core/index.ts';
import { drawFromTable } from '../../nemesis/index.ts';
import { resolveSystemAndWorkload } from '../../run/index.ts';
import type { SuiteEntry } from '../../suite/index.ts';
import type { Kept } from './kept.ts';

/** 3 and 5 nodes are common in production. Clusters of 1, 2 or an even number of nodes have bugs of their own. */
const nodeCounts = [1, 2, 3, 3, 3, 3, 3, 3, 4, 4, 5, 5, 5, 5, 5, 5, 6, 7];

export function drawNodeCount(seed: number): number {
  return drawFromTable(seed, 'nodes', nodeCounts);
}

/** `unusual` leaves out the first value of each setting, which the default run of the search has had. */
export type SettingValues = 'all' | 'unusual';

/** The settings of a run: `kept` stays unchanged, the system draws others, and the rest comes from the entry. */
export function drawSettings(
  system: ResolvedSystem,
  entry: SuiteEntry,
  seed: number,
  kept: JsonObject,
  among: SettingValues = 'all',
): JsonObject {
  const draw: DrawSetting = (name, values) => {
    const unusual = among === 'all' ? [] : values.filter((value) => !sameJson(value, values[0] ?? null));
    return drawFromTable(seed, name, unusual.length === 0 ? values : unusual);
  };
  const drawn = system.catalog.drawSettings?.(draw, kept);
  return { ...system.config, ...entry.system.config, ...drawn, ...kept };
}

/** On a busy machine, real processes that replace their leader sooner than this would do nothing else. */
const localFailoverMinMs: Ms = 250;

/** Keeps the timing of the entry if the one of this seed is too fast for real processes. */
export function unhurried(kept: Kept, entry: SuiteEntry, seed: number, systems: Systems, among: SettingValues = 'all'): Kept {
  const { system } = resolveSystemAndWorkload(entry, systems);
  const isHasty = timingOf(system, drawSettings(system, entry, seed, kept.config, among)).failoverMs[0] < localFailoverMinMs;
  return isHasty ? { ...kept, config: { ...entry.system.config, ...kept.config } } : kept;
}

/** A bug of all nodes is planted in all drawn nodes. A bug of a single node stays there, or moves to the first node if its own is gone. */
export function variantsFor(variants: SystemPlan['variants'], before: readonly NodeId[], after: readonly NodeId[]): SystemPlan['variants'] {
  const [first] = before;
  const everywhere = first === undefined ? undefined : variants[first];
  if (everywhere !== undefined && before.every((node) => variants[node] === everywhere))
    return Object.fromEntries(after.map((node) => [node, everywhere]));
  const kept = Object.entries(variants).filter(([node]) => after.includes(node));
  const [lost] = Object.values(variants);
  const [target] = after;
  return Object.fromEntries(kept.length === 0 && lost !== undefined && target !== undefined ? [[target, lost]] : kept);
}
