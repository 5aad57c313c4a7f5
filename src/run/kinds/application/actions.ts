/** The load of an application: actions, and the queries of its invariants. */
import {
  type ClientEvent,
  type Completion,
  defined,
  type FinalQuery,
  GRACE_FACTOR,
  type JsonObject,
  type Ms,
  type NodeId,
  type Operation,
  type Plan,
  type QueryAnswer,
  type SilentLink,
  servicePlanOf,
  type Task,
  type Workload,
} from '../../../core/index.ts';
import type { RunParts } from '../../phases/run-parts.ts';
import type { Continuation, LoadRules, LoadSteps, Overdue } from '../run-kind.ts';
import { actionProbes, failedActions } from './action-probes.ts';
import { AssertionRetries } from './assertion-retries.ts';
import { feedersOf } from './feeders.ts';
import { applicationGoals } from './goals.ts';
import { HangWatch } from './hang-watch.ts';
import { QueryControls } from './query-controls.ts';

export const actions: LoadRules = {
  mayChooseNodes: false,
  // Queries have their own deadlines.
  readsKeysBack: false,
  // Many applications answer any exception with a 400.
  distrustsNewStatuses: true,
  recordsTraffic: true,
  // Actions need not reach the service whose nodes differ.
  writesReachReplicas: false,
  alwaysProbesWrites: true,
  // A query that fails is never a violation, and the load does not show which nodes must answer one.
  judgesReadsByNode: false,
  readsAfterScenarios: true,
  readsFirstAfterCrash: false,
  defersGoalsWhenStuck: true,
  probes: actionProbes,
  failedWrites: failedActions,
  finalRounds,
  continueWorkload,
  // A correct application may turn every action down in the end, as when it is sold out.
  weighWriteGoal: () => ({ required: false }),
  operationGoals: () => [],
  historyGoals: applicationGoals,
  open: (run) => new ActionSteps(run),
};

/** Work that ends while a query waits may break another invariant, so the queries that wait longest come first. */
function finalRounds({ workload: { invariants = [] }, phases }: Plan, queries: readonly Operation[]): ReturnType<LoadRules['finalRounds']> {
  const ofKind = (kind: string): Operation[] => queries.filter(({ f }) => invariants.some((each) => each.f === f && each.kind === kind));
  // A query of `once` waits longer for the newest ids.
  const waitsMs = invariants.map(({ kind, withinMs }) => withinMs * (kind === 'once' ? GRACE_FACTOR : 2));
  return { rounds: ['eventually', 'once', 'always'].map(ofKind), boundMs: phases.finalReadsMs + Math.max(0, ...waitsMs) };
}

/** Actions go on where those before the crash ended. An id that was sent again would look like a duplicate, or hide a lost write. */
function continueWorkload(workload: Workload, plan: Plan, events: readonly ClientEvent[]): Workload {
  const ofRun = workload.forRun?.(plan);
  if (ofRun === undefined) return workload;
  const sent = new Map<number, Operation>();
  for (const { type, process, f, value } of events) {
    if (type === 'invoke') sent.set(process, { f, value, readOnly: ofRun.operations[f]?.readOnly === true });
    const operation = sent.get(process);
    if (operation !== undefined) ofRun.remember?.(undefined, operation, type === 'ok' ? { type, value } : { type: 'info', error: 'reset' });
  }
  return { ...workload, forRun: () => ofRun };
}

class ActionSteps implements LoadSteps {
  readonly #run: RunParts;
  readonly #controls: QueryControls;
  readonly #assertions: AssertionRetries;
  #hangWatch: HangWatch | undefined;
  /** The workers whose restart has cleared a known backlog. Undefined until that was tried. */
  #hungWorkers: readonly NodeId[] | undefined;

  constructor(run: RunParts) {
    this.#run = run;
    this.#controls = new QueryControls(run);
    this.#assertions = new AssertionRetries(run);
  }

  *beforeLoad(): Task<JsonObject> {
    yield* this.#controls.beforeFaults();
    return defined({ controls: this.#controls.effectTimes() });
  }

  hasWritten(): boolean {
    return this.#controls.hasCalled;
  }

  watchLoad(): void {
    this.#hangWatch = HangWatch.begin(this.#run);
  }

  awaitsKnownHang(): boolean {
    return this.#hangWatch?.isDeciding() === true;
  }

  /** Restarts the workers with a known hang. The queries would otherwise wait for them in vain each time. */
  *beforeChecks(): Task {
    const { hangs, clock } = this.#run;
    yield* hangs.restart(this.#hungWorkers ?? [], clock.now());
  }

  beforeReads(): Task {
    return this.#controls.afterFaults();
  }

  continueRead(query: Operation, completion: Completion): Continuation {
    const { plan, threads, outages } = this.#run;
    const next = threads[0]?.continuation(query, completion);
    const invariant = plan.workload.invariants?.find(({ f }) => f === query.f);
    if (next !== undefined && invariant !== undefined && outages.backoffLeftMs() > 0) {
      // `within` begins after the backoff. A time of 0 would mark the first query of a wait.
      return { next: { ...next, value: { ...(next.value as FinalQuery), waitedMs: 1 } } };
    }
    if (next !== undefined || invariant === undefined || invariant.kind === 'always') return { next };
    if (invariant.kind === 'eventually' && completion.type === 'ok' && (completion.value as QueryAnswer).count === 0) return {};
    // A query ends when nothing is left, or when its time is over. With the time set back, only the first reason remains.
    const { ids } = query.value as FinalQuery;
    const earlier = { ...query, value: { ...(ids && { ids }), waitedMs: -1 } };
    return { isOverdue: threads[0]?.continuation(earlier, completion) !== undefined };
  }

  /** Only a restart shows whether the overdue effects were lost, or their workers hang. A run tries that once. */
  *retryOverdue(overdue: Overdue, readAgain: () => Task<Overdue>): Task<Overdue | undefined> {
    const { hangs, clock } = this.#run;
    if (overdue.size === 0 || this.#hungWorkers !== undefined) return undefined;
    const workers = this.#workersOf(overdue);
    this.#hungWorkers = [];
    if (!(yield* hangs.restart(workers, clock.now()))) return undefined;
    const stillOverdue = yield* readAgain();
    if (stillOverdue.size === 0) this.#hungWorkers = workers;
    return stillOverdue;
  }

  retryFailed(): Task {
    return this.#assertions.retry();
  }

  recoveredAtMs(): Ms | undefined {
    return this.#assertions.recoveredAtMs;
  }

  afterFinalReads(): Task {
    return this.#controls.afterFinalReads();
  }

  silentLinks(): SilentLink[] | undefined {
    return this.#controls.silentLinks();
  }

  /** The services with clients are left out, because the probes have just shown that they work. */
  #workersOf(overdue: Overdue): NodeId[] {
    const { plan, system, workload, activity } = this.#run;
    const queried = [...overdue].flatMap((f) => workload.operations[f]?.service ?? []);
    const feeders = feedersOf(queried, plan.system, system, activity.links());
    return feeders.filter((node) => servicePlanOf(plan.system, node)?.takesClients !== true);
  }
}
