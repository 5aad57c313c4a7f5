/** Guards the client of a user's module: its mistakes are reported, and never reach the history. */
import {
  type AttemptResult,
  type Client,
  type ClientContext,
  type Connection,
  defined,
  isOperationError,
  messageOf,
  type NodeId,
  type Operation,
  type ServiceClient,
} from '../core/index.ts';
import { expectFunctions } from './answers.ts';
import { FunctionFailure, type Guard, Unexpected } from './module-failure.ts';
import { isJson, isText, isThenable, shown } from './values.ts';

export function guardClients(open: ServiceClient['client'], guard: Guard, errors: ServiceClient['errors']): ServiceClient['client'] {
  return (context) => {
    const current: CurrentAttempt = { excuses: undefined };
    const guarded = guardContext(context, (act) => {
      try {
        act();
      } catch (error) {
        if (current.excuses?.(error) !== true) guard.fail('client', error);
      }
    });
    const client = guard.call('client', undefined, () => expectFunctions(open(guarded), ['attempt', 'abandon', 'close']));
    return client === undefined
      ? { attempt: () => {}, abandon: () => {}, close: () => {} }
      : guardClient(client, guard, errors, context, current);
  };
}

interface CurrentAttempt {
  /** Ends the open attempt as indefinite, if the node's answer may have caused this error. Returns whether it did. */
  excuses: ((error: unknown) => boolean) | undefined;
}

function guardClient(
  client: Client,
  guard: Guard,
  errors: ServiceClient['errors'],
  context: ClientContext,
  current: CurrentAttempt,
): Client {
  const isSimulated = context.address === undefined;
  const abandon = (): void => guard.call('client.abandon', undefined, () => client.abandon());
  /** The node of the last attempt. Its caller abandons it only for lack of a result. */
  let awaited: NodeId | undefined;
  return {
    attempt(node, operation, identity, done) {
      awaited = node;
      const reading = { name: 'client.attempt', subject: `operation ${operation.f}`, operation: operation.f, node };
      let over = false;
      // Only the first call counts. After a time-out the caller ignores the result.
      const once = (result: AttemptResult): void => {
        if (over) return;
        over = true;
        const { mistake } = Object(result);
        if (!(mistake instanceof FunctionFailure)) guard.returned(reading, Object(result).type === 'ok');
        else if (!guard.excuses(reading, mistake)) return guard.fail(reading.name, mistake);
        const checked = guard.call(reading.name, undefined, () => withNode(expectResult(result, operation, errors), result, context));
        if (checked !== undefined) done(withDetail(checked, result));
      };
      const excuses = (error: unknown): boolean => {
        if (over || !guard.excuses(reading, error)) return false;
        over = true;
        context.warn?.(`an attempt failed: ${messageOf(error)}`);
        abandon();
        // In a simulation this is still a step of the module's process.
        context.clock.timer(0, () => done({ type: 'error', error: 'internal' }));
        return true;
      };
      current.excuses = excuses;
      const failed = (error: unknown): void =>
        guard.fail(
          'client.attempt',
          error,
          `The operation was "${operation.f}". If the system has no such operation, leave it out of \`workload.mix\` in the suite.`,
        );
      try {
        const returned: unknown = client.attempt(node, operation, identity, once);
        if (!isThenable(returned)) return;
        // An async function reports its error as a rejection, which nothing else would handle.
        returned.then(undefined, (error) => excuses(error) || failed(error));
        // A simulated run ends before a promise settles.
        if (isSimulated) failed(new Unexpected('expected a callback in the simulated world, where nothing can be awaited, got a promise'));
      } catch (error) {
        failed(error);
      }
    },
    abandon() {
      if (awaited !== undefined) guard.timedOut(awaited);
      abandon();
    },
    close: () => guard.call('client.close', undefined, () => client.close()),
  };
}

function expectResult(result: AttemptResult, { readOnly, answers }: Operation, errors: ServiceClient['errors'] = {}): AttemptResult {
  const unchecked: Partial<Record<string, unknown>> | undefined = typeof result === 'object' && result !== null ? { ...result } : undefined;
  if (unchecked?.['type'] === 'ok') {
    if (!readOnly && answers !== true) return { type: 'ok', value: null };
    if (isJson(unchecked['value'])) return { type: 'ok', value: unchecked['value'] };
    throw new Unexpected(`expected the value of a successful read (null: the key has none), got ${shown(unchecked['value'])}`);
  }
  const { error, seen, hint } = unchecked ?? {};
  if (unchecked?.['type'] !== 'error') throw new Unexpected(`expected ok(value) or error(code), got ${shown(result)}`);
  if (!isOperationError(error) && !(isText(error) && Object.hasOwn(errors, error)))
    throw new Unexpected(`expected a code of operationErrors, or of the system (errors), got ${shown(error)}`);
  if (seen !== undefined && !isJson(seen)) throw new Unexpected(`seen: expected a JSON value, got ${shown(seen)}`);
  return { type: 'error', error, ...defined({ seen }), ...(isText(hint) ? { hint } : {}) };
}

function withDetail(checked: AttemptResult, { detail }: AttemptResult): AttemptResult {
  return detail !== undefined && isJson(detail) ? { ...checked, detail } : checked;
}

/** Drivers know a server by its address, so `n2`, `n2:5000` and its IP address with or without a port all stand for n2. */
function withNode(checked: AttemptResult, { node: given }: AttemptResult, { nodes, hosts = {} }: ClientContext): AttemptResult {
  if (given === undefined) return checked;
  const host = isText(given) ? given.replace(/:\d+$/, '') : undefined;
  const [node, ...others] = nodes.filter((each) => host !== undefined && (each === host || hosts[each] === host));
  if (node === undefined || others.length > 0)
    throw new Unexpected(`node: expected one of ${nodes.join(', ')}, or an address that only this node has, got ${shown(given)}`);
  return { ...checked, node };
}

/** Calls a callback that a user's client has passed to Faultline. */
type Run = (act: () => void) => void;

/** Wraps a client's context so that each callback runs through `run`, which reports an error in it as the client's own. */
function guardContext(context: ClientContext, run: Run): ClientContext {
  const { clock, address } = context;
  return {
    ...context,
    clock: {
      now: () => clock.now(),
      get awakeMs() {
        return clock.awakeMs?.bind(clock);
      },
      timer: (delayMs, callback) => clock.timer(delayMs, () => run(callback)),
      cancel: (timer) => clock.cancel(timer),
    },
    connect: (node) => guardConnection(context.connect(node), run),
    ...(address === undefined
      ? {}
      : { address: (node, done) => address.call(context, node, (error, found) => run(() => done(error, found))) }),
  };
}

function guardConnection(connection: Connection, run: Run): Connection {
  return {
    send: (request, done) => connection.send(request, (reply) => run(() => done(reply))),
    close: () => connection.close(),
    get open() {
      return connection.open;
    },
  };
}
