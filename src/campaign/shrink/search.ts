import { createHash } from 'node:crypto';
import {
  type Finding,
  type HistoryEvent,
  isClientEvent,
  isJsonObject,
  type Json,
  type Ms,
  type PhaseName,
  type Plan,
  roundMs,
} from '../../core/index.ts';

/** The result of running one plan. */
export interface Trial {
  /** A finding of the failure class that the search looks for. Undefined if the run has none. */
  readonly finding: Finding | undefined;
  readonly history: readonly HistoryEvent[];
}

export interface SearchOptions {
  /** Runs a plan. For a plan that cannot be run, it returns no finding. */
  readonly oracle: (plan: Plan) => Trial | Promise<Trial>;
  readonly budgetMs: Ms;
  /** Real time; only differences matter. */
  readonly now: () => Ms;
  readonly interrupted: () => boolean;
  /** Called after each trial. */
  readonly progress?: (state: SearchState) => void;
}

interface SearchState {
  readonly trials: number;
  readonly elapsedMs: Ms;
  /** The smallest failing plan so far, and its trial. */
  readonly plan: Plan;
  readonly trial: Trial & { readonly finding: Finding };
}

/**
 * Why a search ended: nothing more could be removed, the time was over, or the user interrupted it. `scenarios`: the result has
 * scenarios, whose single faults and operations were not tried.
 */
export type SearchEnd = 'minimal' | 'budget' | 'interrupted' | 'scenarios';

/** Keeps the smallest failing plan found so far, and runs trials of smaller ones. */
export class Search {
  readonly #options: SearchOptions;
  readonly #beganAtMs: Ms;
  /** Digests of the plans already tried: thousands of plans with thousands of operations would fill the memory. */
  readonly #tried = new Set<string>();
  #best: Plan;
  #trial: Trial & { readonly finding: Finding };
  #trials = 0;

  /** `trial` is the result of running `plan`. */
  constructor(plan: Plan, trial: Trial & { readonly finding: Finding }, options: SearchOptions) {
    this.#options = options;
    this.#beganAtMs = options.now();
    this.#best = plan;
    this.#trial = trial;
    this.#tried.add(hashPlan(plan));
  }

  get best(): Plan {
    return this.#best;
  }

  /** The trial of the best plan. */
  get trial(): Trial & { readonly finding: Finding } {
    return this.#trial;
  }

  get trials(): number {
    return this.#trials;
  }

  /** `minimal` while the search may continue. */
  get end(): SearchEnd {
    const { interrupted, now, budgetMs } = this.#options;
    if (interrupted()) return 'interrupted';
    return now() - this.#beganAtMs >= budgetMs ? 'budget' : 'minimal';
  }

  get stopped(): boolean {
    return this.end !== 'minimal';
  }

  /** Runs a plan that was not tried yet. If it fails in the same way, it becomes the best plan. */
  async attempt(plan: Plan): Promise<boolean> {
    if (this.stopped) return false;
    const digest = hashPlan(plan);
    if (this.#tried.has(digest)) return false;
    this.#tried.add(digest);
    // A trial blocks the thread, so signals and timers are handled between two trials.
    await new Promise((resolve) => setImmediate(resolve));
    if (this.stopped) return false;
    const { finding, history } = await this.#options.oracle(plan);
    this.#trials += 1;
    if (finding !== undefined) {
      this.#best = plan;
      this.#trial = { finding, history };
    }
    const elapsedMs = this.#options.now() - this.#beganAtMs;
    this.#options.progress?.({ trials: this.#trials, elapsedMs, plan: this.#best, trial: this.#trial });
    return finding !== undefined;
  }

  /** Tries these plans until one fails in the same way; returns whether one did. Plans are generated only when they are needed. */
  async attemptAny(plans: Iterable<Plan>): Promise<boolean> {
    for (const plan of plans) if (await this.attempt(plan)) return true;
    return false;
  }
}

function hashPlan(plan: Plan): string {
  return createHash('sha256').update(JSON.stringify(plan)).digest('base64');
}

/**
 * Delta debugging (Zeller and Hildebrandt, "Simplifying and isolating failure-inducing input", 2002): removes ever smaller pieces while the
 * rest still fails. Of the two steps of the algorithm only "try the complement" is used: if a part alone fails, removing the other parts
 * finds it too. Pieces are tried from the end, because events after a failure do not influence it.
 *
 * Returns the remaining items. Unless the search was stopped, no single item of them can be removed (1-minimal), for any `fails`. If
 * `fails` is not monotone, a smaller set may still exist.
 */
export async function ddmin<T>(
  items: readonly T[],
  fails: (kept: readonly T[]) => Promise<boolean>,
  stopped: () => boolean = () => false,
): Promise<readonly T[]> {
  if (items.length === 0 || (await fails([]))) return [];
  let kept = items;
  let size = Math.ceil(kept.length / 2);
  while (!stopped()) {
    const left = await sweep(kept, size, fails, stopped);
    // If a sweep of single items removed one, an item that was tried before it may now be removable too.
    if (size === 1 && left.length === kept.length) break;
    kept = left;
    size = Math.max(1, Math.floor(Math.min(size, kept.length) / 2));
    if (kept.length <= 1) break;
  }
  return kept;
}

/** Tries once to remove each piece of `size` items, from the last to the first. */
async function sweep<T>(
  items: readonly T[],
  size: number,
  fails: (kept: readonly T[]) => Promise<boolean>,
  stopped: () => boolean,
): Promise<readonly T[]> {
  let kept = items;
  for (let end = items.length; end > 0 && !stopped(); end -= size) {
    const without = [...kept.slice(0, Math.max(0, end - size)), ...kept.slice(end)];
    // The empty list was already tried.
    if (without.length > 0 && (await fails(without))) kept = without;
  }
  return kept;
}

/** The size of a failing run. */
export interface PlanSize {
  /**
   * Invocations of the plan's clients in the run. Operations of the phases after the load (probes of the majority phase, final reads) count
   * only if the finding names an event of that phase: then the violation needs them.
   */
  readonly operations: number;
  /** Steps of the schedule, and the stops and cuts of the majority phase. */
  readonly faults: number;
  readonly nodes: number;
}

export function measurePlanSize(plan: Plan, history: readonly HistoryEvent[], finding: Finding): PlanSize {
  const byPhase = invocationsByPhase(history);
  const needed = phasesNamed(history, finding);
  let operations = 0;
  for (const [phase, count] of byPhase) if (phase === 'safety' || needed.has(phase)) operations += count;
  return { operations, faults: faultCount(plan, history), nodes: plan.system.nodes.length };
}

/** The size of the run that is shrunk, which no result may exceed in any respect. */
export interface SizeLimit extends PlanSize {
  /** Its time limit, or the length of its load if scenarios went on for longer. */
  readonly loadMs: Ms;
}

export function limitOf(size: PlanSize, plan: Plan, history: readonly HistoryEvent[]): SizeLimit {
  const { lastCompletedMs, lastFaultMs } = timelineOf(history);
  return { ...size, loadMs: Math.max(plan.phases.safetyMs, Math.ceil(lastCompletedMs), Math.ceil(lastFaultMs)) };
}

export function exceeds(limit: SizeLimit, size: PlanSize, { phases }: Plan): boolean {
  return hasMore(size, limit) || phases.safetyMs > limit.loadMs;
}

/** Whether the first size has more operations, more faults or more nodes. */
export function hasMore(size: PlanSize, other: PlanSize): boolean {
  return size.operations > other.operations || size.faults > other.faults || size.nodes > other.nodes;
}

/** The size of a plan that is being shrunk. A trial ends at its violation, but the rest of its script counts too. */
export function sizeOfTrial(plan: Plan, { history, finding }: Trial & { readonly finding: Finding }): PlanSize {
  const size = measurePlanSize(plan, history, finding);
  const { script } = plan.load;
  if (script === undefined) return size;
  const performed = invocationsByPhase(history).get('safety') ?? 0;
  return { ...size, operations: size.operations + Math.max(0, script.length - performed) };
}

function invocationsByPhase(history: readonly HistoryEvent[]): ReadonlyMap<PhaseName, number> {
  const counts = new Map<PhaseName, number>();
  let phase: PhaseName = 'set-up';
  for (const event of history) {
    phase = phaseOf(event) ?? phase;
    if (isClientEvent(event) && event.type === 'invoke') counts.set(phase, (counts.get(phase) ?? 0) + 1);
  }
  return counts;
}

function phasesNamed(history: readonly HistoryEvent[], { events = [] }: Finding): ReadonlySet<PhaseName> {
  const named = new Set(events);
  const phases = new Set<PhaseName>();
  let phase: PhaseName = 'set-up';
  for (const event of history) {
    phase = phaseOf(event) ?? phase;
    if (named.has(event.index)) phases.add(phase);
  }
  return phases;
}

function faultCount({ faults, core, aims }: Plan, history: readonly HistoryEvent[]): number {
  // A scenario that runs alone chooses its faults anew.
  if (aims?.kind === 'sequence') return history.filter(({ process, f }) => process === 'nemesis' && f === 'fault-begin').length;
  return faults.length + (core === undefined ? 0 : core.stops.length + core.cuts.length);
}

/** When one step of the schedule began and ended, since the start of the load phase. */
interface StepTimes {
  readonly beganMs: Ms;
  readonly endedMs?: Ms;
  /** The resolved target: node names, or `from -> to` for links. */
  readonly target: readonly string[];
}

/** Times from a run's history. All count from the start of the load phase. */
export interface Timeline {
  /** Keyed by id. A step that never began is missing. */
  readonly steps: ReadonlyMap<string, StepTimes>;
  /** Times of client operations in the load phase; 0 if there are none. */
  readonly lastInvokedMs: Ms;
  readonly lastCompletedMs: Ms;
  /** Time of the last start or end of a fault before the heal. */
  readonly lastFaultMs: Ms;
  since(event: HistoryEvent): Ms;
}

export function timelineOf(history: readonly HistoryEvent[]): Timeline {
  const loadStart = history.find((event) => phaseOf(event) === 'safety');
  const zero = loadStart?.time ?? 0;
  const since = (event: HistoryEvent): Ms => roundMs((event.time - zero) / 1e6);
  const steps = new Map<string, StepTimes>();
  let phase: PhaseName = 'set-up';
  let lastInvokedMs = 0;
  let lastCompletedMs = 0;
  let lastFaultMs = 0;
  for (const event of history) {
    phase = phaseOf(event) ?? phase;
    if (isClientEvent(event)) {
      if (phase !== 'safety') continue;
      if (event.type === 'invoke') lastInvokedMs = since(event);
      else lastCompletedMs = since(event);
      continue;
    }
    if (!isJsonObject(event.value)) continue;
    const id = String(event.value['id']);
    const begun = steps.get(id);
    if (event.f === 'fault-begin') steps.set(id, { beganMs: since(event), target: stringsOrEmpty(event.value['target']) });
    if (event.f === 'fault-end' && begun !== undefined) steps.set(id, { ...begun, endedMs: since(event) });
    if (phase === 'safety' && (event.f === 'fault-begin' || event.f === 'fault-end')) lastFaultMs = since(event);
  }
  return { steps, lastInvokedMs, lastCompletedMs, lastFaultMs, since };
}

export function phaseOf({ process, f, value }: HistoryEvent): PhaseName | undefined {
  return process === 'nemesis' && f === 'phase' && isJsonObject(value) ? (value['name'] as PhaseName) : undefined;
}

function stringsOrEmpty(value: Json | undefined): string[] {
  return Array.isArray(value) ? value.map(String) : [];
}
