/**
 * A baseline stores a hash of what its runs did to the system. If that has changed since, worse figures do not show a regression.
 * The system itself is left out, with its settings and planted bugs, because it is what a baseline compares.
 */
import { createHash } from 'node:crypto';
import { faultNamesOf, isJsonObject, orUndefined, type Plan, type ResolvedSystem, type Systems, type WorldName } from '../../core/index.ts';
import { buildPlan, systemOf } from '../../run/index.ts';
import type { SuiteEntry, SuiteNemesis } from '../../suite/index.ts';
import type { ExploreStrategy } from '../explore/index.ts';

/** How a command runs an entry. */
interface RunOptions {
  readonly world: WorldName;
  readonly strategy: ExploreStrategy;
  /** `--upgrade-to` adds its restarts to the faults. */
  readonly hasUpgrade: boolean;
}

/** The hash has nothing that a seed draws, so any seed will do. */
const ANY_SEED = 1;

/** A hash of the entry's scenarios, faults and load, with those that Faultline chooses. */
export function planHashOf(entry: SuiteEntry, systems: Systems, { world, strategy, hasUpgrade }: RunOptions): string {
  const { nemesis } = entry;
  // An entry may lack the nodes for its faults, if a swarm draws them.
  const plan =
    orUndefined(() => buildPlan(entry, ANY_SEED, systems, world)) ??
    buildPlan({ ...entry, nemesis: { kind: 'none' } }, ANY_SEED, systems, world);
  const planned = whatIsRun(plan, systemOf(systems, entry.system));
  const text = JSON.stringify({ ...planned, schedule: drawnScheduleOf(nemesis), strategy, hasUpgrade }, withSortedKeys);
  return createHash('sha256').update(text).digest('hex').slice(0, 16);
}

/** The fields are named one by one, because any change of this object makes the baselines of all users old. */
function whatIsRun({ aims, faults, faultsDrawn, workload, load, phases }: Plan, { catalog }: ResolvedSystem): object {
  const selected = (aims?.agenda.items ?? []).filter(({ state }) => state === 'selected').map(({ scenario }) => scenario);
  const ofModule = aims === undefined ? [] : (catalog.scenarios ?? []).map(({ name }) => name);
  const { name, keyCount, operationsPerRotation, changesPerKey, mix } = workload;
  const { concurrency, ratePerSecond, attemptTimeoutMs, operationTimeoutMs, roles } = load;
  return {
    scenarios: [...selected, ...ofModule].toSorted(),
    faults: faultNamesOf(aims).toSorted(),
    steps: faultsDrawn === true ? [] : faults,
    workload: { name, keyCount, operationsPerRotation, changesPerKey, mix },
    load: { concurrency, ratePerSecond, attemptTimeoutMs, operationTimeoutMs, hasRoles: roles !== undefined },
    timeLimitMs: phases.safetyMs,
  };
}

/** What a schedule is drawn from. A plan has only the result, which depends on its seed. */
function drawnScheduleOf(nemesis: SuiteNemesis): object | undefined {
  if (nemesis.kind !== 'random') return undefined;
  const { randomFaults, intervalMs, durationMs } = nemesis;
  return { faults: randomFaults.toSorted(), intervalMs, durationMs };
}

function withSortedKeys(_key: string, value: unknown): unknown {
  if (!isJsonObject(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}
