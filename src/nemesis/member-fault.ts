/**
 * A fault with the purpose `membership`. Its end is sent even after a refusal, and is repeated until the node votes again. If that never
 * happens, the run asks nothing more of the node.
 */
import type { NodeDeath } from '../cluster/index.ts';
import { Deadline, type Json, type Ms, type NodeId, type ServiceFault } from '../core/index.ts';
import type { ActiveFault, Proof } from './active-fault.ts';
import { type ClusterFaultContext, type ClusterFaultStep, createController, holdOf, isControl, isRefusal } from './cluster-fault.ts';
import { askLeader, hadNothingToChange, isByLeader, isMistake, type ServiceFaultContext } from './service-fault.ts';

const END_WITHIN_MS: Ms = 60_000;
const REPEAT_MS: Ms = 1000;
/** A leader that has not answered by then may be partitioned, so the next one is asked. */
const ANSWER_MS: Ms = 5000;
/** `EX_SOFTWARE`, with which our runtime and many programs end after an internal error. */
const INTERNAL_ERROR = 'exit code 70';

/** Holds down a node that has exited and was not added again. It would only exit once more. */
export const OF_MISSING_VOTER = 'missing voter';

type Answered = (error: Error | undefined, answer?: Json) => void;

export function createMemberFault(
  step: ClusterFaultStep,
  node: NodeId,
  { begin, end, rebuildWith, timeoutMs }: ServiceFault,
  context: ClusterFaultContext & ServiceFaultContext,
): ActiveFault {
  const { membership, keeper, cluster, clock } = context;
  const controller = createController({ ...step, changesMembers: true }, context);
  let proof: Proof = { state: 'missing', effect: {}, reason: 'it has not ended' };
  let wasAnswered = false;

  return {
    begin(done) {
      const away = membership.change ?? membership.missingVoters()[0];
      if (away !== undefined) {
        proof = { state: 'idle', effect: {}, reason: `${away.node} may be no voter now` };
        return done();
      }
      membership.change = { step: step.id, node };
      send(begin, (error, answer = null) => {
        const effect = { answer, actions: controller.actions };
        wasAnswered = error === undefined;
        if (error === undefined) proof = { state: 'in-force', effect };
        else proof = { state: breaksRun(error) ? 'missing' : 'idle', effect, reason: error.message };
        if (error !== undefined) membership.noteUnknownOutcome(node);
        if (error !== undefined && breaksRun(error)) controller.fail(error);
        done();
      });
    },
    end(done) {
      if (membership.change?.step !== step.id) return done();
      const finish = (): void => {
        membership.change = undefined;
        controller.undo(done);
      };
      if (proof.state === 'missing') return finish();
      if (!wasAnswered && membership.isVoter(node) === false) proof = { state: 'in-force', effect: proof.effect };
      emptyIfRemoved(() => addUntil(new Deadline(clock, { ms: Math.max(END_WITHIN_MS, timeoutMs ?? 0) }), finish));
    },
    proof: () => proof,
  };

  function send(request: ServiceFault['begin'] | undefined, done: Answered): void {
    if (request === undefined || 'restartWith' in request) throw new TypeError(`Expected requests or functions in the fault ${step.kind}.`);
    const answerMs = timeoutMs ?? ANSWER_MS;
    if (isControl(request)) controller.call(request, done);
    else if (isByLeader(request)) askLeader(request, node, { deadline: new Deadline(clock, { ms: REPEAT_MS }), answerMs }, context, done);
    else cluster.ask(node, request, done, answerMs);
  }

  function breaksRun(error: Error): boolean {
    return isControl(begin) ? !isRefusal(error) : isMistake(error);
  }

  /** Nodes may follow a change that is not committed, so their reports count only together with the answer. */
  function emptyIfRemoved(done: () => void): void {
    if (rebuildWith === undefined || !wasAnswered) return done();
    membership.awaitRemoval(node, (isRemoved) => {
      if (!isRemoved) return done();
      controller.actions.push(`rebuild ${node}`);
      keeper.addSettings(step.kind, node, rebuildWith);
      keeper.kill(holdOf(step.id, node), [node], () => done(), context.rebuild);
    });
  }

  function addUntil(deadline: Deadline, done: () => void): void {
    const again = (reason: string): void => {
      if (!deadline.isExpired()) return addUntil(deadline, done);
      if (membership.isVoter(node) !== true) membership.noteNotAdded(node, reason);
      done();
    };
    const answered: Answered = (error) => {
      if (error === undefined || hadNothingToChange(error)) {
        membership.awaitReturn(node, REPEAT_MS, (isVoter) => (isVoter ? done() : again('the reported `voters` lack it')));
      } else if (breaksRun(error)) {
        controller.fail(error);
        done();
      } else clock.timer(REPEAT_MS, () => again(error.message));
    };
    // A function that controls the cluster chooses when the node starts. A request does not wait: the node may be ready only as a member.
    if (!isControl(end)) keeper.release(holdOf(step.id, node), () => {});
    send(end, answered);
  }
}

/** Returns whether the node may have exited because it is no member any more. It then stays down until it is added. */
export function acceptExit({ node, how, uncaught }: NodeDeath, { membership, keeper }: ClusterFaultContext): boolean {
  const isDeliberate = how.startsWith('exit code') && how !== INTERNAL_ERROR && uncaught !== 'certain';
  if (!isDeliberate || !membership.mayBeRemoved(node)) return false;
  const { change } = membership;
  keeper.left(change?.node === node ? holdOf(change.step, node) : OF_MISSING_VOTER, node);
  return true;
}
