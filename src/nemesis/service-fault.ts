import { type Cluster, refusedNow, tooLate } from '../cluster/index.ts';
import {
  type Clock,
  Deadline,
  type Done,
  FaultlineError,
  type FaultRequest,
  forAll,
  type Json,
  type LeaderRequest,
  type Ms,
  messageOf,
  type NodeId,
  type Probe,
  type Request,
  type ServiceFault,
} from '../core/index.ts';
import { type ActiveFault, proveInjection } from './active-fault.ts';
import type { NodeEffect } from './targets.ts';

/** How long the leader is asked to begin a fault. There may be no leader for longer: then the fault has no effect. */
const BEGIN_BY_LEADER_MS = 2000;
/** How long a request is repeated that another fault may have made fail. If it still fails then, it is itself to blame. */
const BEGIN_WHILE_ISOLATED_MS = 5000;
/**
 * How long the request to end a fault is repeated. A fault that stays active would look like the system's failure to recover. A leader may
 * first have to be elected, and to bring other nodes up to date.
 */
const END_RETRY_MS = 5000;
const END_BY_LEADER_MS = 30_000;
/**
 * How long the answer to `begin` or `end` may take if the fault has an `end`. This is much more than for a probe, because a `begin` that is
 * given up may take effect after the `end`.
 */
const ANSWER_TIMEOUT_MS = 30_000;
const ASK_AGAIN_MS = 250;
/** The connections of a node that ends may break this long before its end is known. */
const END_NOTICED_MS = 1000;

/** What these faults need from the run. */
export interface ServiceFaultContext {
  readonly cluster: Pick<Cluster, 'ask' | 'boot' | 'lost' | 'state'>;
  readonly clock: Clock;
  readonly nodes: readonly NodeId[];
  /** Nodes that the run takes away for good, sooner or later, by damage to their disks. */
  readonly doomed: readonly NodeId[];
  leader(service?: string): NodeId | undefined;
  /** Ends the run because a fault stays active: the rest of the run would prove nothing. */
  failed(error: Error): void;
  /** Gets the result of each `begin` at a node that has not ended meanwhile. */
  noteAnswer?(kind: string, node: NodeId, error: Error | undefined): void;
  /** Whether the plan has aimed another fault at this request, and so expects it to fail. */
  mayFail?(): boolean;
  /** Whether another of the system's own faults may keep this node from answering, although the node is up. */
  isNodeIsolated?(node: NodeId): boolean;
  /** Finds out whether a node that used to give its status now gives none. Absent: it is taken to answer. */
  readonly isNodeSilent?: ((node: NodeId, done: (isSilent: boolean) => void) => void) | undefined;
}

interface FaultRequests {
  readonly begin: FaultRequest;
  readonly end?: FaultRequest | undefined;
  readonly timeoutMs?: Ms | undefined;
}

/**
 * A fault that nodes begin and end on request. A node that restarted meanwhile no longer has it, unless the leader ends it.
 */
export function createServiceFault(
  { id, kind }: { readonly id: string; readonly kind: string },
  { begin, end, timeoutMs }: FaultRequests,
  nodes: readonly NodeId[],
  context: ServiceFaultContext,
): ActiveFault {
  const { cluster, clock, failed } = context;
  const answerMs = timeoutMs ?? (end === undefined ? undefined : ANSWER_TIMEOUT_MS);
  const answers: Record<NodeId, Json> = {};
  const nodeEffects = new Map<NodeId, NodeEffect>();
  /** The nodes on which `begin` may have taken effect. */
  const affected = new Set<NodeId>();
  /** The nodes that may still be carrying out `begin`, each with the error of that request. */
  const overdue = new Map<NodeId, Error>();
  /** The nodes that gave no status even before `begin`, and have not carried that out either. Each has its boot. */
  const silentBefore = new Map<NodeId, number>();

  /** A fault that cannot be ended breaks the run, unless its node hung already. Only a look before `begin` can show that. */
  function lookAndBeginOn(node: NodeId, done: () => void): void {
    const beginNow = (): void => beginOn(node, done, retryFor(BEGIN_WHILE_ISOLATED_MS));
    const isExplained = cluster.state(node) !== 'up' || context.isNodeIsolated?.(node) === true;
    if (end === undefined || isByLeader(begin) || isExplained || context.isNodeSilent === undefined) return beginNow();
    const boot = cluster.boot(node);
    context.isNodeSilent(node, (isSilent) => {
      if (isSilent && cluster.state(node) === 'up') silentBefore.set(node, boot);
      beginNow();
    });
  }

  function beginOn(node: NodeId, done: () => void, retries: Deadline): void {
    const isGone = (): boolean => cluster.lost(node) !== undefined || cluster.state(node) !== 'up';
    const boot = cluster.boot(node);
    const hasEnded = (): boolean => cluster.state(node) === 'down' || cluster.boot(node) !== boot;
    const askedAtMs = clock.now();
    const conclude = (nodeEffect: NodeEffect): void => {
      nodeEffects.set(node, nodeEffect);
      done();
    };
    const answered = (error: Error | undefined, answer: Json = null): void => {
      if (!hasEnded()) context.noteAnswer?.(kind, node, error);
      // A leader that gave no answer may nevertheless have done what it was asked for, and a paused node does it when it goes on.
      if (error === undefined || isByLeader(begin) || !(hasEnded() || hadNoEffect(error))) affected.add(node);
      if (error === undefined) {
        answers[node] = answer;
        silentBefore.delete(node);
        conclude({ state: 'in-force' });
      } else if (isGone()) conclude({ state: 'merged' });
      else if (hadNoEffect(error)) conclude({ state: 'idle', reason: error.message });
      else if (end === undefined && context.isNodeIsolated?.(node) === true && !retries.isExpired())
        clock.timer(ASK_AGAIN_MS, () => beginOn(node, done, retries));
      else {
        nodeEffects.set(node, { state: 'missing', reason: error.message });
        const isLate = faultlineErrorCode(error) === tooLate || clock.now() - askedAtMs >= (answerMs ?? Number.POSITIVE_INFINITY);
        clock.timer(END_NOTICED_MS, () => {
          if (hasEnded() && !isByLeader(begin)) affected.delete(node);
          if (hasEnded()) return conclude({ state: 'merged' });
          if (isLate) overdue.set(node, error);
          done();
        });
      }
    };
    if (isByLeader(begin)) askLeader(begin, node, { deadline: retryFor(BEGIN_BY_LEADER_MS), answerMs }, context, answered);
    else if (isGone()) conclude({ state: 'merged' });
    else cluster.ask(node, begin, answered, answerMs);
  }

  function retryFor(ms: Ms): Deadline {
    return new Deadline(clock, { ms: Math.max(ms, timeoutMs ?? 0) });
  }

  /**
   * Whether the system could not do this now, so the fault is not to blame. There may be no leader for some time. A slow node may still do
   * what it was asked for, and a fault that is aimed at it may make it fail; this is no problem if nothing has to be undone.
   */
  function hadNoEffect(error: Error): boolean {
    const code = faultlineErrorCode(error);
    if (isByLeader(begin)) return code !== mistaken;
    return code === refusedNow || (end === undefined && (code === tooLate || context.mayFail?.() === true));
  }

  function endOn(node: NodeId, done: () => void): void {
    const giveUp = (what: string, cause: Error): void => {
      const advice = 'If the node only needs longer, give the fault a `timeoutMs`.';
      const message = `${id} (${kind}) ${what} on ${node}, so nothing after it shows what the system does: ${cause.message} ${advice}`;
      failed(new FaultlineError('fault-not-ended', message, { cause }));
    };
    const ended = (error?: Error): void => {
      const lateBegin = overdue.get(node);
      if (error !== undefined && !(isByLeader(end) && leftToChecks.has(faultlineErrorCode(error))))
        unlessStillHung(node, () => giveUp('could not be ended', error));
      else if (lateBegin !== undefined) giveUp('may still begin after its end', lateBegin);
      done();
    };
    if (end === undefined) done();
    // A short wait lets the next leader be asked. If a late answer had its effect, that leader has nothing left to change.
    else if (isByLeader(end)) askLeader(end, node, { deadline: retryFor(END_BY_LEADER_MS), answerMs: timeoutMs }, context, ended);
    else askUntil(end, node, retryFor(END_RETRY_MS), ended);
  }

  /** The checks judge a node that has hung since before the fault. If it answers again, it may have the fault, and `giveUp` is called then. */
  function unlessStillHung(node: NodeId, giveUp: () => void): void {
    const boot = cluster.boot(node);
    if (silentBefore.get(node) !== boot) return giveUp();
    const look = (): void =>
      context.isNodeSilent?.(node, (isSilent) => {
        if (cluster.boot(node) !== boot) return;
        if (isSilent) clock.timer(ASK_AGAIN_MS, look);
        else giveUp();
      });
    look();
  }

  function askUntil(probe: Probe, node: NodeId, deadline: Deadline, done: Done): void {
    const again = (until: Deadline): void => void clock.timer(ASK_AGAIN_MS, () => askUntil(probe, node, until, done));
    const state = cluster.state(node);
    // A paused node still has the fault when it goes on, and then gets the whole time.
    if (state === 'paused') return again(new Deadline(clock, deadline.bound));
    if (state !== 'up') return done();
    const boot = cluster.boot(node);
    const answered: Done = (error) => {
      if (error === undefined || cluster.boot(node) !== boot) done();
      else if (cluster.state(node) !== 'up' || !deadline.isExpired()) again(deadline);
      else done(error);
    };
    cluster.ask(node, probe, answered, answerMs);
  }

  return {
    begin: (done) => forAll(nodes, lookAndBeginOn, done),
    end: (done) =>
      forAll(
        nodes.filter((node) => affected.has(node)),
        endOn,
        done,
      ),
    proof: () => proveInjection(nodeEffects, { answers: { ...answers } }),
  };
}

/** Until when a request is repeated, and how long each change may take. */
interface Limits {
  readonly deadline: Deadline;
  readonly answerMs: Ms | undefined;
}

/**
 * Asks whoever leads, and again after a failure, because leaders change. The error is the last one. `wasAsked`: a leader was asked for the
 * change and gave no answer. If there is nothing left to change then, the request had its effect.
 */
export function askLeader(
  request: LeaderRequest,
  node: NodeId,
  limits: Limits,
  context: ServiceFaultContext,
  done: (error: Error | undefined, answer?: Json) => void,
  wasAsked = false,
): void {
  const { cluster, clock } = context;
  const again = (error: Error, asked = wasAsked): void => {
    if (!limits.deadline.isExpired()) clock.timer(ASK_AGAIN_MS, () => askLeader(request, node, limits, context, done, asked));
    else done(error);
  };
  const leader = context.leader();
  if (leader === undefined) return again(new FaultlineError(leaderless, 'nobody led'));
  cluster.ask(leader, { method: 'GET', path: request.reads }, (error, answer = null) => {
    if (error !== undefined) return again(error);
    let change: Request | undefined;
    try {
      const up = context.nodes.filter((other) => cluster.state(other) === 'up' && !context.doomed.includes(other));
      change = request.change(node, answer, up);
    } catch (cause) {
      return done(new FaultlineError(mistaken, messageOf(cause), { cause }));
    }
    if (change === undefined && wasAsked) return done(undefined, answer);
    if (change === undefined) return done(new FaultlineError(unchanged, `${leader} had nothing to change`));
    const answered: typeof done = (refusal, changed) => (refusal === undefined ? done(undefined, changed) : again(refusal, true));
    cluster.ask(leader, change, answered, limits.answerMs);
  });
}

/** Error codes: nobody leads, there is nothing to change, and the system's `change` threw an error. */
const leaderless = 'no-leader';
const unchanged = 'nothing-to-change';
const mistaken = 'change-failed';

/**
 * Errors of a request to the leader that do not break the run. If there is no leader for so long, or if it refuses for so long, the system
 * itself has failed, and the checks of the healed cluster show it.
 */
const leftToChecks: ReadonlySet<string | undefined> = new Set([leaderless, unchanged, refusedNow, tooLate]);

export function hadNothingToChange(error: Error): boolean {
  return faultlineErrorCode(error) === unchanged;
}

/** Whether `change` of the module has thrown. */
export function isMistake(error: Error): boolean {
  return faultlineErrorCode(error) === mistaken;
}

function faultlineErrorCode(error: Error): string | undefined {
  return error instanceof FaultlineError ? error.code : undefined;
}

/** Whether the leader is asked, not the affected node. */
export function isByLeader(request: ServiceFault['begin'] | undefined): request is LeaderRequest {
  return typeof request === 'object' && 'reads' in request;
}
