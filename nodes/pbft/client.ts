import type { Client, ClientContext, Connection, NodeId, OperationError, Reply, Request, Response, Timer } from '../../src/core/index.ts';
import { isJsonObject } from '../../src/runtime/index.ts';
import { keyValueRequest, keyValueResult, SEQUENCE_HEADER, SESSION_HEADER } from '../../src/state-machine/index.ts';
import { faultyMax, quorumOf } from './rules.ts';

/** Requests to one replica that may be unanswered at the same time: the client needs only the fastest answers. */
const UNANSWERED_MAX = 4;

interface Line {
  readonly connection: Connection;
  isBusy: boolean;
}

/** How long a fast read may take until it is ordered like a write instead. */
const FAST_READ_MS = 100;

/**
 * A client thread of a replicated store whose replicas may lie. It sends each request to all replicas, and believes an answer that `f + 1` of
 * them give: one of these is correct.
 *
 * With the setting `fastReads`, replicas answer reads from their present state, without an order among them. Then reads and writes need the
 * same answer of a quorum, so that each read meets a correct replica that knows the last write. The price: one replica that lies and another
 * one that lags are enough to leave a write unanswered.
 */
export function createQuorumClient(context: ClientContext): Client {
  const { nodes, config, clock } = context;
  const isFast = config['fastReads'] === true;
  const needed = isFast ? quorumOf(nodes.length) : faultyMax(nodes.length) + 1;
  const lines = new Map<NodeId, Line[]>(nodes.map((node) => [node, []]));
  /** Answers to earlier questions are ignored. */
  let questions = 0;
  let timeout: Timer | undefined;

  function send(node: NodeId, request: Request, done: (reply: Reply) => void): void {
    const open = (lines.get(node) ?? []).filter(({ connection }) => connection.open);
    while (open.length >= UNANSWERED_MAX && open.every(({ isBusy }) => isBusy)) open.shift()?.connection.close();
    let line = open.find(({ isBusy }) => !isBusy);
    if (line === undefined) {
      line = { connection: context.connect(node), isBusy: false };
      open.push(line);
    }
    lines.set(node, open);
    const used = line;
    used.isBusy = true;
    used.connection.send(request, (reply) => {
      used.isBusy = false;
      done(reply);
    });
  }

  /** Sends the request to all replicas. Calls `done` with the answer that enough of them give, or with the error if none can come any more. */
  function ask(request: Request, done: (answer: Response | OperationError) => void): void {
    questions += 1;
    const question = questions;
    const answers: Response[] = [];
    const failures: string[] = [];
    const finish = (answer: Response | OperationError): void => {
      questions += 1;
      done(answer);
    };
    for (const node of nodes)
      send(node, request, (reply) => {
        if (question !== questions) return;
        const failure = replyFailure(reply);
        if (failure !== undefined) failures.push(failure);
        else if (reply.ok) {
          answers.push(reply.response);
          const same = answers.filter((answer) => comparableContent(answer) === comparableContent(reply.response));
          if (same.length >= needed) return finish(reply.response);
        }
        if (answers.length + failures.length < nodes.length) return;
        // Only if no replica has accepted the request, it certainly has no effect.
        finish(failures.length === nodes.length && failures.every((each) => each === 'refused') ? 'refused' : 'internal');
      });
  }

  function closeAll(): void {
    questions += 1;
    stopWaiting();
    for (const [node, open] of lines) {
      for (const { connection } of open) connection.close();
      lines.set(node, []);
    }
  }

  function stopWaiting(): void {
    if (timeout !== undefined) clock.cancel(timeout);
    timeout = undefined;
  }

  return {
    attempt(_node, operation, { session, sequence }, done) {
      const request = keyValueRequest(operation, { session, sequence });
      const headers = { [SESSION_HEADER]: session, [SEQUENCE_HEADER]: String(sequence) };
      const finish = (answer: Response | OperationError): void =>
        done(typeof answer === 'string' ? { type: 'error', error: answer } : keyValueResult(operation, answer));
      const askInOrder = (): void => ask({ ...request, headers }, finish);
      if (!isFast || request.method !== 'GET') return askInOrder();
      timeout = clock.timer(FAST_READ_MS, askInOrder);
      ask({ ...request, path: `${request.path}?stale=true` }, (answer) => {
        stopWaiting();
        if (typeof answer === 'string') askInOrder();
        else finish(answer);
      });
    },
    abandon: closeAll,
    close: closeAll,
  };
}

/** Why the replica did not answer. A replica that cannot execute requests now says nothing about their answers. */
function replyFailure(reply: Reply): string | undefined {
  if (!reply.ok) return reply.error;
  return reply.response.status === 503 ? 'unavailable' : undefined;
}

/** What correct replicas agree on. The index is left out: a repeated request may have another one. */
function comparableContent({ status, body }: Response): string {
  const { value, error, seen } = isJsonObject(body) ? body : {};
  return JSON.stringify([status, value, error, seen]);
}
