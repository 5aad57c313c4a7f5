/**
 * Tests the queries of an application, so that a wrong query or a slow worker is not taken for a wrong service. This file only makes the
 * experiments. Their operations are in the history, from which `checkers/invariants` draws the conclusions.
 */

import {
  all,
  type Completion,
  Deadline,
  type EffectTime,
  FIRST_ACTION_ID,
  type FinalQuery,
  finalOperations,
  fromCallback,
  GRACE_FACTOR,
  getOrInsert,
  type HistoryEvent,
  type InvariantPlan,
  isJsonObject,
  type Link,
  listingOf,
  type Ms,
  type NodeId,
  type Operation,
  type QueryAnswer,
  type SilentLink,
  servicePlanOf,
  type Task,
  waitMs,
} from '../../../core/index.ts';
import type { ClientThread } from '../../clients/client-thread.ts';
import { perform, performFinal } from '../../clients/thread-tasks.ts';
import type { RunParts } from '../../phases/run-parts.ts';
import { feedersOf } from './feeders.ts';

/** The calls of each action in one round before the faults. */
const CALLS_PER_ROUND = 4;
/** The calls that show whether a list still grows, even if the service loses most of them. */
const GROWTH_CALLS = 12;
const EFFECT_WAIT_MAX_MS: Ms = 15_000;
/** How long a list gets to grow after a restart, unless `within` is longer. */
const GROWTH_WAIT_MS: Ms = 5000;
/** The pause between two polls is a fifth of the time so far, within these bounds. */
const POLL_MIN_MS: Ms = 20;
const POLL_MAX_MS: Ms = 250;
/** The other probes of a run have lower numbers. */
const FIRST_PROBE = 50_000;

/** By action. */
type Ids = Map<string, number[]>;

export class QueryControls {
  readonly #run: RunParts;
  readonly #invariants: readonly InvariantPlan[];
  readonly #actions: readonly string[];
  readonly #acknowledged: Ids = new Map();
  /** By action: when the last call began that was acknowledged. */
  readonly #calledAtMs = new Map<string, Ms>();
  readonly #openSinceMs = new Map<number, Ms>();
  readonly #effectTimes = new Map<InvariantPlan, EffectTime>();
  readonly #rowCounts = new Map<InvariantPlan, number>();
  /** The actions of which a list has lacked calls after the faults. */
  readonly #unlisted = new Set<string>();
  /** By query: the length of its longest list before any restart of a control. */
  readonly #longestCounts = new Map<string, number>();
  #workingLinks: readonly Link[] = [];
  #beforeRestart: { readonly silentLinks: SilentLink[] | undefined } | undefined;
  #callCount = 0;

  constructor(run: RunParts) {
    const { plan, workload, recorder } = run;
    const { invariants = [], mix } = plan.workload;
    this.#run = run;
    this.#invariants = plan.hasControls === true ? invariants : [];
    this.#actions = Object.keys(mix).filter((f) => mix[f] !== 0 && workload.operations[f]?.readOnly !== true);
    if (this.#invariants.length > 0) recorder.listen((event) => this.#note(event));
  }

  /** Whether any action has been sent. */
  get hasCalled(): boolean {
    return this.#callCount > 0;
  }

  effectTimes(): EffectTime[] | undefined {
    return this.#effectTimes.size === 0 ? undefined : [...this.#effectTimes.values()];
  }

  /** The links between two services that carried the work of the controls, and no request since the last call of any action. */
  silentLinks(): SilentLink[] | undefined {
    if (this.#beforeRestart !== undefined) return this.#beforeRestart.silentLinks;
    const { plan, activity } = this.#run;
    const servicesOf = ({ from, to }: Link): string => [from, to].map((node) => servicePlanOf(plan.system, node)?.name).join(' ');
    const calledAtMs = Math.min(...this.#calledAtMs.values());
    const silent = [...new Set(this.#workingLinks.map(servicesOf))].flatMap((services) => {
      const links = activity.links().filter((link) => servicesOf(link) === services);
      return links.every(({ lastRequestAtMs }) => lastRequestAtMs < calledAtMs) ? links : [];
    });
    return silent.length === 0 ? undefined : silent.map(({ from, to, lastRequestAtMs }) => ({ from, to, lastRequestAtMs }));
  }

  /** Makes each query before any call, and then measures how long effects take. All threads must be idle. */
  *beforeFaults(): Task {
    const { cluster, activity } = this.#run;
    const firstIds = Array.from({ length: CALLS_PER_ROUND * this.#actions.length }, (_, i) => FIRST_ACTION_ID + i);
    for (const invariant of this.#invariants) {
      const [answer] = yield* this.#ask(invariant, 'before-load', firstIds);
      this.#rowCounts.set(invariant, answer?.count ?? 0);
    }
    const awaited = this.#invariants.filter(({ kind }) => kind !== 'always');
    if (awaited.length === 0) return;

    // The second round begins just when a worker on a timer has run, so it takes a whole period.
    yield* this.#measureEffects(awaited);
    const secondRoundMs = cluster.clock.now();
    yield* this.#measureEffects(awaited.filter((invariant) => this.#effectTimes.get(invariant)?.isShown !== false));
    this.#workingLinks = activity.links().filter(({ lastRequestAtMs }) => lastRequestAtMs > secondRoundMs);

    for (const invariant of awaited.filter(({ kind }) => kind === 'once')) yield* this.#compareClients(invariant);
  }

  *#measureEffects(invariants: readonly InvariantPlan[]): Task {
    const { plan, cluster, watch } = this.#run;
    const ids: Ids = new Map();
    for (const action of this.#actions) {
      const acknowledged = yield* this.#call(action, CALLS_PER_ROUND);
      if (acknowledged.length > 0) ids.set(action, acknowledged);
    }
    const deadline = new Deadline(cluster.clock, { ms: EFFECT_WAIT_MAX_MS });
    const waiting = new Set(invariants.filter(({ action }) => (action === undefined ? ids.size > 0 : ids.has(action))));
    while (waiting.size > 0 && watch.fitNodes().length === plan.system.nodes.length) {
      for (const invariant of waiting) {
        const waitedMs = Math.round(deadline.elapsedMs());
        const isShown = yield* this.#showsEffect(invariant, ids);
        const boundMs = invariant.withinMs * (invariant.kind === 'once' ? GRACE_FACTOR : 1);
        if (!isShown && waitedMs < Math.min(boundMs, deadline.limitMs)) continue;
        this.#effectTimes.set(invariant, { f: invariant.f, waitedMs, isShown });
        waiting.delete(invariant);
      }
      const pauseMs = Math.min(POLL_MAX_MS, Math.max(POLL_MIN_MS, Math.round(deadline.elapsedMs() / 5)));
      if (waiting.size > 0) yield* waitMs(cluster.clock, pauseMs);
    }
  }

  /** Whether the work of any of these calls is done. A service may lose the others even without a fault. */
  *#showsEffect(invariant: InvariantPlan, ids: Ids): Task<boolean> {
    const own = ids.get(invariant.action ?? '') ?? [];
    const answers = yield* this.#ask(invariant, 'before-faults', own);
    if (invariant.kind === 'once') return answers.some(({ rows }) => own.some((id) => rows.includes(String(id))));

    const [answer] = answers;
    if (answer === undefined) return false;
    const newRowCount = answer.count - (this.#rowCounts.get(invariant) ?? 0);
    const isShown = [...ids.values()].every(({ length }) => newRowCount < length);
    if (isShown) this.#rowCounts.set(invariant, answer.count);
    return isShown;
  }

  /** If the first client misses ids, the second one asks, and then the first again. */
  *#compareClients(invariant: InvariantPlan): Task {
    const [, second] = this.#run.threads;
    const ids = this.#acknowledged.get(invariant.action ?? '') ?? [];
    const shown = new Set((yield* this.#ask(invariant, 'before-faults', ids)).flatMap(({ rows }) => rows));
    if (second === undefined || ids.every((id) => shown.has(String(id)))) return;
    yield* this.#ask(invariant, 'before-faults', ids, second);
    yield* this.#ask(invariant, 'before-faults', ids);
  }

  /** If a list lacks ids, more calls follow, so that the final queries show whether it can still grow. All threads must be idle. */
  *afterFaults(): Task {
    this.#unlisted.clear();
    for (const invariant of this.#invariants) {
      const lastId = this.#acknowledged.get(invariant.action ?? '')?.slice(-1) ?? [];
      const answers = yield* this.#ask(invariant, 'after-faults', lastId);
      for (const listing of answers.flatMap((answer) => listingOf(invariant, answer) ?? [])) {
        const listed = new Set(listing.ids.map(Number));
        for (const [action, ids] of this.#acknowledged) {
          const belongsThere = invariant.action === undefined ? ids.some((id) => listed.has(id)) : action === invariant.action;
          if (belongsThere && ids.some((id) => !listed.has(id))) this.#unlisted.add(action);
        }
      }
    }
    for (const action of this.#unlisted) yield* this.#call(action, GROWTH_CALLS);
  }

  /** A list that has stopped growing is no page if it grows once the services that feed it are restarted. This ends the run's checks. */
  *afterFinalReads(): Task {
    const { plan, system, workload, cluster, activity, options } = this.#run;
    if (this.#unlisted.size === 0) return;
    const silentLinks = this.silentLinks();
    const names = options.stoppedLists?.(silentLinks ?? []) ?? [];
    const stopped = this.#invariants.filter(({ f }) => names.includes(f));
    const queried = stopped.flatMap(({ f }) => workload.operations[f]?.service ?? []);
    const feeders = feedersOf(queried, plan.system, system, activity.links()).filter((node) => cluster.state(node) === 'up');
    if (feeders.length === 0) return;

    this.#beforeRestart = { silentLinks };
    yield* this.#restart(feeders);
    for (const action of this.#unlisted) yield* this.#call(action, GROWTH_CALLS);
    for (const invariant of stopped) yield* this.#awaitGrowth(invariant);
  }

  /** Restarts these nodes gracefully. From then on, nothing is held against the system. */
  *#restart(nodes: readonly NodeId[]): Task {
    const run = this.#run;
    run.watch.stopJudging();
    run.remarks.add(`after the final queries, a control restarted ${nodes.join(', ')} to see whether a list could still grow`);
    run.enter('final-reads', { restarted: nodes });
    yield* fromCallback((restarted) => run.nemesis.restart(nodes, restarted));
  }

  *#awaitGrowth(invariant: InvariantPlan): Task {
    const { clock } = this.#run.cluster;
    const countBefore = this.#longestCounts.get(invariant.f) ?? 0;
    const deadline = new Deadline(clock, { ms: Math.max(GROWTH_WAIT_MS, invariant.withinMs) });
    while (!deadline.isExpired()) {
      const answers = yield* this.#ask(invariant, 'after-restart', []);
      const counts = answers.flatMap((answer) => listingOf(invariant, answer)?.count ?? []);
      if (counts.length > 0 && counts.every((count) => count > countBefore)) return;
      yield* waitMs(clock, POLL_MAX_MS);
    }
  }

  /** Shares the calls among the threads. Returns the ids of those that were acknowledged. */
  *#call(action: string, count: number): Task<number[]> {
    const countBefore = this.#acknowledged.get(action)?.length ?? 0;
    const callCountAtEnd = this.#callCount + count;
    yield* all(this.#run.threads.map((thread) => this.#callUntil(callCountAtEnd, action, thread)));
    return this.#acknowledged.get(action)?.slice(countBefore) ?? [];
  }

  *#callUntil(callCount: number, action: string, thread: ClientThread): Task {
    while (this.#callCount < callCount) {
      const operation = thread.probeWrite(FIRST_PROBE + this.#callCount, undefined, action);
      if (operation === undefined) return;
      this.#callCount += 1;
      yield* perform(thread, operation, undefined);
    }
  }

  /** Makes the query at each node of its service, and returns the answers. A query by id is made for `ids`. */
  *#ask(
    { f, action }: InvariantPlan,
    control: NonNullable<FinalQuery['control']>,
    ids: readonly number[],
    thread: ClientThread | undefined = this.#run.threads[0],
  ): Task<QueryAnswer[]> {
    const { workload, watch } = this.#run;
    if (thread === undefined) return [];
    const answers: QueryAnswer[] = [];
    const keys = ids.map((id) => `${action} ${id}`);
    for (const query of finalOperations(workload, keys).filter((operation) => operation.f === f)) {
      const value = { ...(query.value as FinalQuery), control };
      for (const node of thread.nodesOf(query).filter((each) => watch.fitNodes().includes(each))) {
        for (let part: Operation | undefined = { ...query, value }; part !== undefined; ) {
          const { completion }: { completion: Completion } = yield* performFinal(thread, part, node);
          if (completion.type === 'ok') answers.push(completion.value as QueryAnswer);
          part = thread.continuation(part, completion);
        }
      }
    }
    return answers;
  }

  #note(event: HistoryEvent): void {
    const invariant = event.type === 'ok' ? this.#invariants.find(({ f }) => f === event.f) : undefined;
    if (invariant === undefined) return this.#noteCall(event);
    const count = listingOf(invariant, event.value as QueryAnswer)?.count ?? 0;
    if (this.#beforeRestart === undefined) this.#longestCounts.set(event.f, Math.max(count, this.#longestCounts.get(event.f) ?? 0));
  }

  #noteCall({ process, type, f, value, time }: HistoryEvent): void {
    if (process === 'nemesis' || !this.#actions.includes(f) || !isJsonObject(value)) return;
    if (type === 'invoke') this.#openSinceMs.set(process, time / 1e6);
    if (type !== 'ok') return;
    getOrInsert(this.#acknowledged, f, () => []).push(Number(value['id']));
    this.#calledAtMs.set(f, this.#openSinceMs.get(process) ?? 0);
  }
}
