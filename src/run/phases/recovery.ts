/**
 * After the faults, each kind of write must succeed again wherever it did before. A health check may well pass, and reads too, while every
 * write hangs.
 */
import {
  type Bound,
  type Clock,
  type Completion,
  Deadline,
  type Finding,
  forAll,
  type Goal,
  type Ms,
  type NodeId,
  nodesNeededBy,
  type Operation,
  type Plan,
  requiredScriptOf,
  servicePlanOf,
} from '../../core/index.ts';
import { formatDuration } from '../../report/index.ts';
import type { ClientThread } from '../clients/client-thread.ts';
import type { Activity } from '../goals/activity.ts';
import { isUnanswered } from '../goals/application-goals.ts';
import { goal } from '../goals/goal.ts';
import { lastingServicesOf, serviceLabel } from '../goals/places.ts';

const RETRY_MS: Ms = 200;
/** A write that the node turns down for a reason of its own is drawn anew this many times. Any other is tried at least as often. */
export const ATTEMPTS = 3;
/** A replica that has still failed after the faults must answer this many calls in a row, since a part of its pool may be dead. */
const STREAK = 8;
/** The probes of the majority phase, and the writes after a crash point, have lower numbers. */
export const FIRST_PROBE = 5000;
/** So many writes are drawn to learn their kinds. One is too few, because a compare-and-swap may never succeed. */
const SAMPLED_WRITES = 16;

/** One kind of write at one node. */
interface Owed {
  readonly f: string;
  readonly node: NodeId;
  /** False if the nodes leave writes to one of them, so that any node may take it. */
  readonly mustStay: boolean;
}

export interface Probed extends Owed {
  /** `declined`: the node answered, but said no each time. */
  readonly state: 'acknowledged' | 'declined' | 'failed';
  readonly waitedMs: Ms;
  /** The error of each attempt. */
  readonly errors: readonly string[];
  /** The node declined only for reasons that this kind of write had also met before the first fault. */
  readonly isUsual?: boolean;
  /** The successes between these errors. */
  readonly okCount?: number;
  /** The part of `waitedMs` that was granted for a backoff. */
  readonly extraMs?: Ms | undefined;
  /** The plan accepts a failure of this node, so the wait was shorter than the bound. */
  readonly isKnown?: true;
}

interface Tries {
  readonly deadline: Deadline;
  readonly errors: string[];
  okCount: number;
  streak: number;
}

interface ProbesOptions {
  readonly plan: Plan;
  readonly threads: readonly ClientThread[];
  readonly activity: Activity;
  readonly clock: Clock;
  isOver(): boolean;
}

export class WriteProbes {
  /** The number of writes that were drawn. `probe` sends each of its own. */
  drawnCount = 0;
  readonly #options: ProbesOptions;

  constructor(options: ProbesOptions) {
    this.#options = options;
  }

  /** All threads must be idle. A write that the load has made since the last fault ended is not repeated. */
  probe(nodes: readonly NodeId[], bound: Bound, done: (probed: readonly Probed[]) => void): void {
    const { threads, activity, clock } = this.#options;
    const waiting = [...this.#owed(nodes), ...this.#owedByScript(nodes)];
    const probed: Probed[] = [];
    const deadline = new Deadline(clock, bound);
    const next = (thread: ClientThread, idle: () => void): void => {
      const position = waiting.findIndex((each) => this.#maySend(thread, each));
      const [owed] = position < 0 ? [] : waiting.splice(position, 1);
      if (owed === undefined) return idle();
      const goOn = (result?: Probed): void => {
        if (result !== undefined) probed.push(result);
        next(thread, idle);
      };
      const times = [...(activity.writes.get(owed.f) ?? [])].flatMap(([node, atMs]) => (node === owed.node || !owed.mustStay ? atMs : []));
      if (Math.max(0, ...times) > this.#lastDoubtMs(owed) && !this.#needsStreak(owed))
        goOn({ ...owed, state: 'acknowledged', waitedMs: 0, errors: [] });
      else this.#write(thread, owed, { deadline, errors: [], okCount: 0, streak: 0 }, goOn);
    };
    forAll(threads, next, () => done(probed));
  }

  /** Draws a write that no other operation of the run repeats; undefined if the workload has none, or none of the kind `f`. */
  draw(thread: ClientThread, f?: string): Operation | undefined {
    const operation = thread.probeWrite(FIRST_PROBE + this.drawnCount, undefined, f);
    if (operation !== undefined) this.drawnCount += 1;
    return operation;
  }

  /** A client of a cluster may belong to one node, so each node is probed by a client that it has served. */
  #maySend(thread: ClientThread, { node, mustStay }: Owed): boolean {
    const { plan, threads, activity } = this.#options;
    const writer = mustStay && plan.workload.invariants === undefined ? activity.lastWriters.get(node) : undefined;
    return writer === undefined || (threads[writer] ?? thread) === thread;
  }

  #owed(nodes: readonly NodeId[]): Owed[] {
    const { plan, activity } = this.#options;
    const onlyInControls = [...activity.controlWrites].filter(([f]) => !activity.writes.has(f));
    return [...activity.writes, ...onlyInControls].flatMap(([f, writers]): Owed[] => {
      const services = new Set([...writers.keys()].map((node) => servicePlanOf(plan.system, node)));
      // Each replica of an application gets actions, and one that does not lead says so.
      if (plan.workload.invariants !== undefined)
        return nodes.filter((node) => services.has(servicePlanOf(plan.system, node))).map((node) => ({ f, node, mustStay: true }));
      const own = nodes.filter((node) => writers.has(node));
      if (activity.hasSeveralWriters && !writers.has('')) return own.map((node) => ({ f, node, mustStay: true }));
      const node = own[0] ?? nodes.find((each) => servicePlanOf(plan.system, each)?.takesClients);
      return node === undefined ? [] : [{ f, node, mustStay: false }];
    });
  }

  /** A fixed program may refuse the few writes of a shrunk script. Each of its actions must still succeed once, or else any write. */
  #owedByScript(nodes: readonly NodeId[]): Owed[] {
    const { plan, activity, threads } = this.#options;
    const script = requiredScriptOf(plan);
    const [thread] = threads;
    if (script === undefined || thread === undefined) return [];
    const writes: Operation[] = script.filter(({ f, readOnly }) => !readOnly && !activity.writes.has(f) && !activity.controlWrites.has(f));
    const hasActions = plan.workload.invariants !== undefined && writes.length > 0;
    const sampleCount = hasActions || activity.writes.size > 0 ? 0 : SAMPLED_WRITES;
    for (let attempt = 0; attempt < sampleCount; attempt += 1) {
      const write = thread.probeWrite(attempt, undefined);
      if (write !== undefined) writes.push(write);
    }
    const byKind = new Map(writes.map((write) => [write.f, write]));
    return [...byKind].flatMap(([f, write]) => {
      const node = thread.nodesOf(write).find((each) => nodes.includes(each));
      return node === undefined ? [] : [{ f, node, mustStay: false }];
    });
  }

  /** Calls back without a result if the workload cannot draw this write by itself, like the release of a lock. */
  #write(thread: ClientThread, owed: Owed, tries: Tries, done: (result?: Probed) => void): void {
    const { clock } = this.#options;
    const { deadline, errors } = tries;
    if (this.#options.isOver()) return;
    const operation = this.draw(thread, owed.f);
    if (operation === undefined) return done();
    const completed = (completion: Completion): void => {
      const waitedMs = deadline.elapsedMs();
      if (completion.type === 'ok') {
        tries.okCount += 1;
        tries.streak += 1;
        if (tries.streak < STREAK && this.#needsStreak(owed)) return this.#write(thread, owed, tries, done);
        return done({ ...owed, state: 'acknowledged', waitedMs, errors });
      }
      const { okCount } = tries;
      // An action that is sometimes turned down may never have a streak.
      if (okCount > 0 && !isUnanswered(completion.error)) return done({ ...owed, state: 'acknowledged', waitedMs, errors });
      tries.streak = 0;
      errors.push(completion.error);
      const isDeclined = (error: string): boolean => this.#isDeclined(owed, error);
      const reasons = errors.filter(isDeclined);
      if (reasons.length >= ATTEMPTS) {
        const isUsual = reasons.every((reason) => this.#cameBeforeFaults(owed, reason));
        return done({ ...owed, state: 'declined', waitedMs, errors, isUsual });
      }
      if (isDeclined(completion.error)) return this.#write(thread, owed, tries, done);
      if (waitedMs < deadline.limitMs || errors.length < ATTEMPTS)
        return void clock.timer(RETRY_MS, () => this.#write(thread, owed, tries, done));
      done({ ...owed, state: errors.some(isDeclined) ? 'declined' : 'failed', waitedMs, errors, okCount, extraMs: deadline.bound.extraMs });
    };
    if (owed.mustStay) thread.performFinal(operation, owed.node, completed);
    else thread.perform(operation, owed.node, completed);
  }

  /** A write before this time does not show that the node still works. A replica may also get stuck without any fault. */
  #lastDoubtMs({ f, node }: Owed): Ms {
    const { plan, activity } = this.#options;
    const unansweredMs = plan.workload.invariants === undefined ? undefined : activity.unanswered.get(f)?.get(node);
    return Math.max(activity.lastFaultEndMs, activity.silentAtMs, unansweredMs ?? 0);
  }

  #needsStreak({ f, node }: Owed): boolean {
    const { plan, activity } = this.#options;
    if (plan.workload.invariants === undefined || [...(activity.errorsBeforeFaults.get(f) ?? [])].some(isUnanswered)) return false;
    return (activity.unanswered.get(f)?.get(node) ?? 0) > activity.lastFaultEndMs;
  }

  #isDeclined({ f, mustStay }: Owed, error: string): boolean {
    return this.#options.activity.isOwnRefusal(f, error) && (mustStay || error !== 'not-leader');
  }

  #cameBeforeFaults({ f }: Owed, error: string): boolean {
    return this.#options.activity.errorsBeforeFaults.get(f)?.has(error) === true;
  }
}

/** A node is not blamed while one that it needs does not serve either. `doubt`: why it is unknown whether another node has recovered. */
export function recoveryFindings(probed: readonly Probed[], plan: Plan): { findings: Finding[]; doubt: string | undefined } {
  const { system } = plan;
  const isApplication = plan.workload.invariants !== undefined;
  const failed = probed.filter(({ state }) => state === 'failed');
  const isLeft = (node: NodeId): boolean => failed.some((each) => each.node === node);
  const blamed = failed.filter(({ node }) => !nodesNeededBy(system, node).flat().some(isLeft));
  const isCertain = ({ errors, okCount = 0 }: Probed): boolean => !isApplication || (okCount === 0 && errors.every(isUnanswered));
  const unasked = (node: NodeId): string => {
    const needed = nodesNeededBy(system, node)
      .flat()
      .filter((other) => servicePlanOf(system, other)?.takesClients !== true);
    return needed.length === 0 || !isApplication ? '' : ` The cause may also be in ${needed.join(', ')}, to which no action is sent.`;
  };
  const certain = blamed.filter(isCertain);
  const findings = certain
    .filter(({ node }, i) => certain.findIndex((other) => other.node === node) === i)
    .map((each): Finding => {
      const { node, f, mustStay, errors, extraMs = 0 } = each;
      const backoff = extraMs > 0 ? `, plus ${formatDuration(extraMs)} for a backoff or a keepalive` : '';
      const bound = each.isKnown ? 'The finding is known, so the run did not wait longer' : `The bound is \`convergence\`${backoff}`;
      const isAnyNode = !mustStay && system.nodes.length > 1;
      const about = isApplication ? 'a replica did not serve again after the faults' : 'writes did not succeed again after the faults';
      const ofWrite = `${isAnyNode ? 'no node took a' : `${node} took no`} ${f} after the faults`;
      const state = isApplication ? 'every service that it needs ready' : 'every node ready';
      return {
        rule: 'no-recovery',
        ...(!isAnyNode && { node }),
        title: isApplication ? `${node} did not serve again after the faults` : ofWrite,
        message: `After the faults, with ${state}, ${describe(each, plan)}. ${bound}.${unasked(node)}`,
        about: {
          title: about,
          ...(isApplication && { mayHide: 'other hangs and slow recoveries of the same service, and bugs that its restarts repair' }),
          advice: {
            cause: 'The process keeps a broken connection, or a lock or flag that an interrupted request never released.',
            fix: 'Replace a connection after an error, give each call a timeout, and let locks expire.',
          },
        },
        evidence: { node, operation: f, errors: [...errors] },
      };
    });
  const unsure = blamed.find((each) => !isCertain(each));
  return {
    findings,
    doubt: unsure && `after the faults, ${describe(unsure, plan)}. If the application means that, list it under \`refused\``,
  };
}

function describe({ node, f, mustStay, waitedMs, errors, okCount = 0 }: Probed, { system, workload }: Plan): string {
  const who = mustStay || system.nodes.length === 1 ? node : 'the nodes';
  const what = workload.invariants === undefined ? `operations ${f}` : `actions ${f}`;
  const share = `${okCount === 0 ? 'none' : `only ${okCount}`} of ${okCount + errors.length}`;
  return `${who} carried out ${share} ${what} in ${formatDuration(waitedMs)} (${[...new Set(errors)].join(', ')})`;
}

/**
 * A correct application may turn every action down in the end, as when it is sold out, and a compare-and-swap may find another value each
 * time. But a store that takes no write at all has not shown that it works. Another run can make up for that only if the store gave its
 * usual reasons, since the faults may have caused a new one.
 */
export function writeGoals(probed: readonly Probed[], plan: Plan): Goal[] {
  return lastingServicesOf(plan).flatMap((service) => {
    const own = probed.filter(({ node }) => service.nodes.includes(node));
    const kinds = [...new Set(own.map(({ f }) => f))];
    const isTaken = (kind: string): boolean => own.some(({ f, state }) => f === kind && state === 'acknowledged');
    const isApplication = plan.workload.invariants !== undefined;
    const left = own.find(({ f, state }) => state === 'failed' || (isApplication ? !isTaken(f) : !kinds.some(isTaken)));
    const text = {
      id: `writes-after-faults/${service.name || 'cluster'}`,
      what: `${serviceLabel(service)} takes writes again after the faults`,
      test: 'writes after the faults',
      place: serviceLabel(service),
      lack: left === undefined ? '' : `after the faults, ${describe(left, plan)}`,
      required: !isApplication,
      ...(!isApplication && !own.every(({ isUsual }) => isUsual) && { isPerRun: true as const }),
      advice: 'Let the workload or the actions stay possible until the end of the run',
    };
    return own.length === 0 ? [] : [goal(text, left === undefined && `${kinds.filter(isTaken).join(', ')} succeeded`)];
  });
}
