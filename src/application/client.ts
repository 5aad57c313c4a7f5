/** The client of a service: turns the operations of the workload `actions` into calls, and their results into those of the history. */
import {
  type AttemptResult,
  brief,
  type CallDetail,
  type Client,
  type ClientContext,
  Deadline,
  type FinalQuery,
  getOrInsert,
  messageOf,
  type NodeId,
  type Operation,
  operationErrors,
} from '../core/index.ts';
import { type ActionDefinition, type CallValues, error, ok } from '../system/index.ts';
import { FunctionFailure, withThrown } from '../system/resolve.ts';
import { type Answer, CallFailure, callErrors, isMistake } from './calls.ts';
import { type MistakeAt, Mistakes } from './mistakes.ts';
import { Query } from './queries.ts';
import { Session, type Target } from './sessions.ts';
import { ActionCall, type ActionContext, actionSteps } from './steps.ts';
import { AGAIN_MS, type Invariant } from './workload.ts';

const MESSAGE_CHARS_MAX = 400;

/** What the clients of an application need of its description. */
export interface Calls {
  readonly actions: Readonly<Record<string, ActionDefinition>>;
  readonly invariants: readonly Invariant[];
  readonly targets: ReadonlyMap<string, Target>;
  readonly mistakeAt: MistakeAt;
}

/** What all clients of one run share. */
interface Shared {
  readonly mistakes: Mistakes;
  readonly queries: Map<Invariant['f'], Query>;
  readonly seenAnswers: ActionContext['seenAnswers'];
}

/** By the `state` of a run. */
const sharedOfRun = new WeakMap<object, Shared>();

export function createClient({ actions, invariants, targets, mistakeAt }: Calls, context: ClientContext): Client {
  const { clock, warn } = context;
  const { mistakes, queries, seenAnswers } = getOrInsert(sharedOfRun, context.state ?? context, () => ({
    mistakes: new Mistakes(mistakeAt),
    queries: new Map(),
    seenAnswers: new Map(),
  }));
  const sessions = new Map<string, Session>();
  let current: AbortController | undefined;

  return {
    attempt(node, operation, _identity, done) {
      const attempt = new AbortController();
      current = attempt;
      void carryOut(node, operation, attempt.signal).then((result) =>
        // A timer leaves the promise, so that an error in the callback does not become a rejection that nobody handles.
        clock.timer(0, () => {
          if (current !== attempt) return;
          current = undefined;
          done(result);
        }),
      );
    },
    abandon() {
      giveUp();
      for (const session of sessions.values()) session.abandon();
    },
    close() {
      giveUp();
      for (const session of sessions.values()) session.close();
      mistakes.conclude();
    },
  };

  function giveUp(): void {
    current?.abort('given up');
    current = undefined;
  }

  function sessionOf(service: string): Session {
    const target = targets.get(service);
    if (target === undefined) throw new Error(`expected a service of the system, got ${service}`);
    return getOrInsert(sessions, service, () => new Session(service, target, context, mistakes));
  }

  function carryOut(node: NodeId, { f, value }: Operation, signal: AbortSignal): Promise<AttemptResult> {
    const invariant = invariants.find((each) => each.f === f);
    return invariant === undefined ? act(f, node, value as CallValues, signal) : ask(invariant, node, value as FinalQuery | null, signal);
  }

  async function act(f: string, node: NodeId, values: CallValues, signal: AbortSignal): Promise<AttemptResult> {
    const action = actions[f] ?? { service: '' };
    const call = new ActionCall(f, action, node, values, { clock, mistakes, signal, seenAnswers, sessionOf });
    const detailOf = (more: CallDetail = {}): { detail?: CallDetail } => {
      const detail = {
        ...((action.steps !== undefined || call.log.length > 1 || call.shapes.length > 0) && { steps: [...call.log] }),
        ...(actionSteps(action).some(({ retry = 0 }) => retry > 0) && { retried: call.retriedCount }),
        ...(call.redirects.length > 0 && { redirects: [...call.redirects] }),
        ...(call.shapes.length > 0 && { shapes: [...call.shapes] }),
        ...(call.variants.size > 0 && { variants: Object.fromEntries(call.variants) }),
        ...(call.followsRead && { followsRead: true as const }),
        ...more,
      };
      return Object.keys(detail).length === 0 ? {} : { detail };
    };
    try {
      await call.run();
      return { ...ok(), ...detailOf() };
    } catch (cause) {
      if (!(cause instanceof CallFailure)) return failedByMistake(`the action ${f}`, cause);
      const seen = brief(cause.message, MESSAGE_CHARS_MAX);
      if (cause.error === 'unexpected') return { ...error<string>(cause.error), ...detailOf({ violation: seen }) };
      if (cause.error === 'assertion') return { ...error<string>(cause.error), ...detailOf({ assertion: seen }) };
      const ofStatus: CallDetail = cause.error.startsWith('rejected') && isServerError(cause.code) ? { isServerError: true } : {};
      if (cause.error === 'rejected' || cause.error === 'login-failed')
        return { ...error<string>(cause.error, { seen }), ...detailOf(ofStatus) };
      const isKnown = Object.hasOwn(callErrors, cause.error) || Object.hasOwn(operationErrors, cause.error);
      if (!signal.aborted && isLikelyMistake(cause)) warn?.(`${f}: ${seen}`);
      const detail = detailOf({ ...ofStatus, ...(call.isWritten && { isWritten: true }) });
      return withThrown({ ...error<string>(isKnown ? cause.error : 'internal'), ...detail }, `the action ${f}`, cause.thrown);
    }
  }

  async function ask(invariant: Invariant, node: NodeId, final: FinalQuery | null, signal: AbortSignal): Promise<AttemptResult> {
    const { f, name, query } = invariant;
    const send = async (values: CallValues): Promise<Answer> => {
      try {
        return await sessionOf(query.service).call(query, values, { node, isDirect: true, signal });
      } finally {
        if (invariant.isForEachId && !signal.aborted) context.renewTimeout?.();
      }
    };
    // Before the first write, a table or a file may not exist yet. That says nothing about how to read later answers.
    const isBeforeLoad = final?.control === 'before-load';
    const reader = isBeforeLoad ? new Query(invariant, mistakeAt) : getOrInsert(queries, f, () => new Query(invariant, mistakeAt));
    try {
      if ((final?.waitedMs ?? 0) > 0) await new Promise<void>((waited) => new Deadline(clock, { ms: AGAIN_MS }).onExpiry(waited));
      return ok(await reader.run(send, final));
    } catch (cause) {
      if (isBeforeLoad) return error<string>('control-failed');
      if (isMistake(cause)) return failedByMistake(`the query of "${name}"`, cause);
      if (cause instanceof CallFailure && cause.error === 'not-leader') return error('not-leader');
      const seen = brief(messageOf(cause), MESSAGE_CHARS_MAX);
      const code = final?.control === 'before-faults' ? 'control-failed' : 'query-failed';
      return withThrown(error<string>(code, { seen }), `the query of "${name}"`, cause);
    }
  }
}

/** The guard of the client ends the run with the error that the result carries. */
function failedByMistake(name: string, mistake: unknown): AttemptResult {
  return withThrown(error('bad-request', { seen: messageOf(mistake) }), name, new FunctionFailure(name, mistake));
}

/** Faults cause errors of the server and of the network all the time. Others are probably mistakes in the description. */
function isLikelyMistake({ error: code, message }: CallFailure): boolean {
  return /^(?:internal|bad-request|unmatched|exit-\d+|http-[34]\d\d)$/.test(code) && !/connect|ECONN|EPIPE|socket|shut/i.test(message);
}

function isServerError(code: CallFailure['code']): boolean {
  return typeof code === 'number' && code >= 500 && code <= 599;
}
