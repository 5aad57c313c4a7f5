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
  messageOf,
  type NodeId,
  type Probe,
  type Request,
  type ServiceFault,
} from '../core/index.ts';
import { type ActiveFault, proveStrikes } from './active-fault.ts';
import type { Strike } from './targets.ts';

/** How long the leader is asked to begin a fault. There may be no leader for longer: then the fault has no effect. */
const BEGIN_BY_LEADER_MS = 2000;
/**
 * How long the request to end a fault is repeated. A fault that stays in force would look like the system's failure to recover. A leader may
 * first have to be elected, and to bring other nodes up to date.
 */
const END_TIMEOUT_MS = 5000;
const END_BY_LEADER_MS = 30_000;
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
  /** Ends the run because a fault stays in force: the rest of the run would prove nothing. */
  failed(error: Error): void;
  /** Whether the plan has aimed another fault at this request, and so expects it to fail. */
  mayFail?(): boolean;
}

/**
 * A fault that nodes begin and end on request. A node that restarted meanwhile no longer has it, unless the leader ends it. `title`: for
 * people.
 */
export function createServiceFault(
  title: string,
  { begin, end }: { readonly begin: FaultRequest; readonly end?: FaultRequest | undefined },
  nodes: readonly NodeId[],
  context: ServiceFaultContext,
): ActiveFault {
  const { cluster, clock, failed } = context;
  const answers: Record<NodeId, Json> = {};
  const strikes = new Map<NodeId, Strike>();

  function beginOn(node: NodeId, done: () => void): void {
    const isGone = (): boolean => cluster.lost(node) !== undefined || cluster.state(node) !== 'up';
    const boot = cluster.boot(node);
    const conclude = (strike: Strike): void => {
      strikes.set(node, strike);
      done();
    };
    const answered = (error: Error | undefined, answer: Json = null): void => {
      if (error === undefined) {
        answers[node] = answer;
        conclude({ state: 'in-force' });
      } else if (isGone()) conclude({ state: 'merged' });
      else if (hadNoEffect(error)) conclude({ state: 'idle', reason: error.message });
      else {
        strikes.set(node, { state: 'missing', reason: error.message });
        const hasEnded = (): boolean => cluster.state(node) === 'down' || cluster.boot(node) !== boot;
        clock.timer(END_NOTICED_MS, () => (hasEnded() ? conclude({ state: 'merged' }) : done()));
      }
    };
    if (isByLeader(begin)) askLeader(begin, node, new Deadline(clock, { ms: BEGIN_BY_LEADER_MS }), context, answered);
    else if (isGone()) conclude({ state: 'merged' });
    else cluster.ask(node, begin, answered);
  }

  /**
   * Whether the system could not do this now, so the fault is not to blame. There may be no leader for some time. A slow node may still do
   * what it was asked for, and a fault that is aimed at it may make it fail; this is no problem if nothing has to be undone.
   */
  function hadNoEffect(error: Error): boolean {
    const code = codeOf(error);
    if (isByLeader(begin)) return code !== mistaken;
    return code === refusedNow || (end === undefined && (code === tooLate || context.mayFail?.() === true));
  }

  function endOn(node: NodeId, done: () => void): void {
    const ended = (error?: Error): void => {
      if (error !== undefined && !(isByLeader(end) && leftToChecks.has(codeOf(error)))) {
        const message = `${title} could not be ended on ${node}, so nothing after it shows what the system does: ${error.message}`;
        failed(new FaultlineError('fault-not-ended', message, { cause: error }));
      }
      done();
    };
    if (end === undefined) done();
    else if (isByLeader(end)) askLeader(end, node, new Deadline(clock, { ms: END_BY_LEADER_MS }), context, ended);
    else askUntil(end, node, new Deadline(clock, { ms: END_TIMEOUT_MS }), ended);
  }

  function askUntil(probe: Probe, node: NodeId, deadline: Deadline, done: Done): void {
    const state = cluster.state(node);
    // A paused node still has the fault when it goes on, and then gets the whole time.
    if (state === 'paused') return void clock.timer(ASK_AGAIN_MS, () => askUntil(probe, node, new Deadline(clock, deadline.bound), done));
    if (state !== 'up') return done();
    cluster.ask(node, probe, (error) => {
      if (error !== undefined && !deadline.isExpired()) clock.timer(ASK_AGAIN_MS, () => askUntil(probe, node, deadline, done));
      else done(error);
    });
  }

  /** A leader that gave no answer may nevertheless have done what it was asked for. */
  function mayLast(node: NodeId): boolean {
    const state = strikes.get(node)?.state;
    return state === 'in-force' || (state !== undefined && isByLeader(begin));
  }

  return {
    begin: (done) => forAll(nodes, beginOn, done),
    end: (done) => forAll(nodes.filter(mayLast), endOn, done),
    proof: () => proveStrikes(strikes, { answers: { ...answers } }),
  };
}

/**
 * Asks whoever leads, and again after a failure, because leaders change. The error is the last one. `wasAsked`: a leader was asked for the
 * change and gave no answer. If there is nothing left to change then, the request had its effect.
 */
function askLeader(
  request: LeaderRequest,
  node: NodeId,
  deadline: Deadline,
  context: ServiceFaultContext,
  done: (error: Error | undefined, answer?: Json) => void,
  wasAsked = false,
): void {
  const { cluster, clock } = context;
  const again = (error: Error, asked = wasAsked): void => {
    if (!deadline.isExpired()) clock.timer(ASK_AGAIN_MS, () => askLeader(request, node, deadline, context, done, asked));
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
    cluster.ask(leader, change, (refusal, changed) => (refusal === undefined ? done(undefined, changed) : again(refusal, true)));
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

function codeOf(error: Error): string | undefined {
  return error instanceof FaultlineError ? error.code : undefined;
}

/** Whether the leader is asked, not the struck node. */
export function isByLeader(request: ServiceFault['begin'] | undefined): request is LeaderRequest {
  return typeof request === 'object' && 'reads' in request;
}
