/** The settings that the user has stated, which no strategy draws. */

import { defined, type JsonObject, type LimitsPlan, type LoadPlan, type PhasesPlan, type WorkloadPlan } from '../../core/index.ts';
import type { KeptFaults } from '../../nemesis/index.ts';
import type { Overrides } from '../../run/index.ts';
import type { OpenKey, SuiteEntry } from '../../suite/index.ts';

/** What the user has fixed. `randomFaults`: the faults to draw from; undefined: all faults. */
export type Fixed = Pick<Overrides, 'workload' | 'randomFaults' | 'nodeCount' | 'concurrency' | 'ratePerSecond' | 'timeLimitMs'> & {
  /** The entry is from the user's own suite: its settings are kept too, and only settings that it leaves open are drawn. */
  readonly keepSuite?: boolean;
  /** The plans also fit real processes: they have no fault that only the simulation has. */
  readonly isMovable?: boolean;
};

/** The settings of one entry that are never drawn. Absent settings are drawn. */
export interface Kept {
  readonly nodes: boolean;
  /** Settings of the system, by name. */
  readonly config: JsonObject;
  readonly workload: Partial<WorkloadPlan>;
  readonly load: Partial<LoadPlan>;
  readonly phases: Partial<PhasesPlan>;
  readonly limits: Partial<LimitsPlan>;
  readonly faults: KeptFaults;
  /** As in `Fixed`. */
  readonly isMovable: boolean;
}

export function keptSettings(entry: SuiteEntry, fixed: Fixed): Kept {
  const { workload, nodeCount, concurrency, ratePerSecond, timeLimitMs, isMovable = false } = fixed;
  const stated = fixed.keepSuite === true ? withoutDefaults(entry) : undefined;
  return {
    nodes:
      entry.nemesis.kind === 'schedule' || nodeCount !== undefined || (stated !== undefined && stated.open?.includes('nodes') !== true),
    config: stated?.system.config ?? {},
    // Checkers or a level that the user has chosen may not fit another workload.
    workload:
      stated?.workload ??
      (workload === undefined && (entry.checkers ?? entry.consistency) === undefined ? {} : { name: entry.workload.name }),
    load: {
      ...stated?.load,
      ...defined({ concurrency, ratePerSecond }),
    },
    phases: { ...stated?.phases, ...defined({ safetyMs: timeLimitMs }) },
    limits: stated?.limits ?? {},
    faults: keptFaults(entry, stated, fixed.randomFaults),
    isMovable,
  };
}

/** Leaves out what came with the default faults. */
function withoutDefaults(entry: SuiteEntry): SuiteEntry {
  const { safetyMs: _safetyMs, ...phases } = entry.phases;
  const { minOkDuringFaults: _minOk, ...limits } = entry.limits;
  return {
    ...entry,
    ...(entry.open?.includes('timeLimit') === true && { phases }),
    ...(entry.open?.includes('minOkDuringFaults') === true && { limits }),
  };
}

function keptFaults({ nemesis }: SuiteEntry, stated: SuiteEntry | undefined, randomFaults: readonly string[] | undefined): KeptFaults {
  switch (nemesis.kind) {
    case 'schedule':
      return { steps: stated !== undefined, only: randomFaults, every: false };
    case 'none':
      return { steps: stated !== undefined, only: randomFaults, every: false };
    case 'random': {
      if (stated === undefined) return { steps: false, only: randomFaults, every: false };
      const isOpen = (what: OpenKey): boolean => stated.open?.includes(what) === true;
      return {
        steps: false,
        only: randomFaults ?? nemesis.randomFaults,
        every: randomFaults === undefined && !isOpen('faults'),
        ...(isOpen('interval') ? {} : { intervalMs: nemesis.intervalMs }),
        ...(isOpen('duration') ? {} : { durationMs: nemesis.durationMs }),
      };
    }
  }
}
