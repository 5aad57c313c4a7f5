import {
  type AttemptResult,
  type Client,
  type ClientContext,
  type Connection,
  defined,
  FaultlineError,
  type FinalRead,
  isOperationError,
  type LaunchCommand,
  type Listening,
  majority,
  type NodeId,
  type Observation,
  type Operation,
  type OperationKind,
  type Probe,
  type ProgramCommand,
  probeThrew,
  type StdioProtocol,
  type System,
  timingOf,
  type Workload,
} from '../core/index.ts';
import {
  expectOrNothing,
  expectThat,
  isJson,
  isPort,
  isText,
  isThenable,
  missingFunctions,
  moduleFailure,
  shown,
  Unexpected,
} from './check-definition.ts';
import type { System as PublicSystem } from './deprecated.ts';

/**
 * Guards a user's system during one run. If a function of it throws or returns an invalid value, the error is reported to `failed` with the
 * names of the module and the function, and has no other effect: a mistake in the description is never a violation of the system. `launch`
 * and `simulate` throw the error instead, because a node cannot start without them.
 */
export function guardSystem(system: System, from: string, failed: (error: FaultlineError) => void): PublicSystem;
export function guardSystem(system: System, from: string, failed: (error: FaultlineError) => void): System {
  const guard = new Guard(from, failed);
  const { stdio } = system;
  const portOwners = new Map<number, NodeId>();
  const { describeFile, describeStatus, describeApart, observe, readStatus, simulate, status, ready, timing, tolerates, whoServes } =
    system;
  const { backlog, noteOn, readLog, setUp, bootstrap, version } = system;
  const client = (context: ClientContext): Client => {
    const made = guard.call('client', undefined, () =>
      expectClient(system.client(guardContext(context, (act) => guard.call('client', undefined, act)))),
    );
    return made === undefined ? silentClient : guardClient(made, guard, system.errors, context);
  };
  return {
    ...system,
    ...(setUp === undefined ? {} : { setUp: (launch, cluster) => guard.awaitOrThrow('setUp', () => setUp.call(system, launch, cluster)) }),
    ...(bootstrap === undefined ? {} : { bootstrap: (cluster) => guard.awaitOrThrow('bootstrap', () => bootstrap.call(system, cluster)) }),
    ...(version === undefined
      ? {}
      : { version: (settings) => guard.callOrThrow('version', () => expectCommand(version.call(system, settings))) }),
    // Keeps the property `isStream`, which `asyncClient` sets on its function.
    client: Object.assign(client, system.client),
    launch: (launch) =>
      guard.callOrThrow('launch', () => {
        const command = expectCommand(system.launch(launch), system.sidecars);
        if (system.ports !== undefined) return expectDeclared(command, launch.ports);
        for (const port of new Set(Object.values(command.listens ?? {}))) {
          const other = portOwners.get(port) ?? launch.node;
          if (other !== launch.node)
            throw new Unexpected(
              `listens: expected ports that no other node has (those in \`ports\`), got ${port}, which is that of ${other}. To use the same ports on all nodes, declare them in the system's \`ports\``,
            );
          portOwners.set(port, launch.node);
        }
        return command;
      }),
    ...(stdio && {
      stdio: (network) =>
        guardStdio(
          guard.callOrThrow('stdio', () => expectStdio(stdio.call(system, network))),
          guard,
        ),
    }),
    status: guardProbe('status', status, guard),
    ...(ready === undefined ? {} : { ready: guardProbe('ready', ready, guard) }),
    describeFrame: (payload) => guard.call('describeFrame', undefined, () => notAPromise(system.describeFrame(payload))),
    ...(describeFile === undefined
      ? {}
      : {
          describeFile: (name, bytes) =>
            guard.call('describeFile', undefined, () =>
              expectThat(
                describeFile.call(system, name, bytes),
                (records) => records === undefined || (Array.isArray(records) && isJson(records)),
                'a list of JSON objects, or undefined',
              ),
            ),
        }),
    ...(observe === undefined
      ? {}
      : { observe: (event) => guard.call('observe', undefined, () => expectObservation(observe.call(system, event))) }),
    ...(readStatus === undefined
      ? {}
      : { readStatus: (body) => guard.call('readStatus', undefined, () => expectObservation(readStatus.call(system, body))) }),
    ...(readLog === undefined ? {} : { readLog: (node) => guard.call('readLog', undefined, () => expectLogs(readLog.call(system, node))) }),
    converged: (bodies) =>
      guard.call('converged', false, () => expectThat(system.converged(bodies), (same) => typeof same === 'boolean', 'true or false')),
    ...(describeStatus === undefined
      ? {}
      : {
          describeStatus: (body) =>
            guard.call('describeStatus', '', () => expectThat(describeStatus.call(system, body), isText, 'a string')),
        }),
    ...(describeApart === undefined
      ? {}
      : {
          describeApart: (bodies) =>
            guard.call('describeApart', undefined, () =>
              expectOrNothing(describeApart.call(system, bodies), isText, 'a string or nothing'),
            ),
        }),
    ...(noteOn && {
      noteOn: (finding) =>
        guard.call('noteOn', undefined, () => expectOrNothing(noteOn.call(system, finding), isText, 'a string or nothing')),
    }),
    ...(backlog === undefined
      ? {}
      : {
          backlog: (bodies) =>
            guard.call('backlog', undefined, () => expectOrNothing(backlog.call(system, bodies), isCount, 'a natural number or nothing')),
        }),
    ...(timing === undefined
      ? {}
      : { timing: (settings) => guard.call('timing', timingOf({}, settings), () => timing.call(system, settings)) }),
    ...(whoServes === undefined || whoServes === majority
      ? {}
      : { whoServes: (view, settings) => guard.call('whoServes', [], () => whoServes.call(system, view, settings)) }),
    ...(tolerates === undefined
      ? {}
      : { tolerates: (kind, settings) => guard.call('tolerates', true, () => tolerates.call(system, kind, settings)) }),
    ...(simulate === undefined ? {} : { simulate: (launch) => guard.callOrThrow('simulate', () => simulate.call(system, launch)) }),
  };
}

/** Guards a module's workload in the same way: mistakes are reported, and the run continues with default values to its end. */
export function guardWorkload(workload: Workload, from: string, failed: (error: FaultlineError) => void): Workload {
  const guard = new Guard(from, failed);
  const { name, operations, next, key, finalReads, forRun, remember } = workload;
  const [first = ''] = Object.keys(operations);
  const guarded = ([f, kind]: [string, OperationKind]): [string, OperationKind] => {
    const hook = <A extends unknown[], R>(
      part: string,
      act: ((...args: A) => R) | undefined,
      otherwise: R,
      isRight: (result: unknown) => boolean,
      expected: string,
    ) =>
      act &&
      ((...args: A): R => guard.call(`${name}.operations.${f}.${part}`, otherwise, () => expectThat(act(...args), isRight, expected)));
    const hooks = {
      value: hook('value', kind.value, null, isJson, 'a JSON value'),
      leaves: hook('leaves', kind.leaves, null, isJson, 'a JSON value'),
      keys: hook('keys', kind.keys, [], (keys) => Array.isArray(keys) && keys.every(isText), 'a list of strings'),
      onlyReads: hook('onlyReads', kind.onlyReads, false, (is) => typeof is === 'boolean', 'true or false'),
      observed: hook('observed', kind.observed, [], (values) => Array.isArray(values) && isJson(values), 'a list of JSON values'),
      again: hook('again', kind.again, undefined, (value) => value === undefined || isJson(value), 'a JSON value or undefined'),
    };
    return [f, { ...kind, ...defined(hooks) }];
  };
  return {
    ...workload,
    operations: Object.fromEntries(Object.entries(operations).map(guarded)),
    ...(next === undefined
      ? {}
      : {
          next: (context) =>
            guard.call(`${name}.next`, first, () =>
              expectThat(next(context), (f) => isText(f) && Object.hasOwn(operations, f), `one of ${Object.keys(operations).join(', ')}`),
            ),
        }),
    ...(key === undefined ? {} : { key: (context) => guard.call(`${name}.key`, '', () => expectThat(key(context), isText, 'a string')) }),
    ...(forRun && {
      forRun: (plan) => guard.call(`${name}.forRun`, workload, () => guardWorkload({ ...workload, ...forRun(plan) }, from, failed)),
    }),
    ...(remember && {
      remember: (...args) => guard.call(`${name}.remember`, null, () => expectThat(remember(...args), isJson, 'a JSON value')),
    }),
    ...(finalReads && {
      finalReads: (keys) => guard.call(`${name}.finalReads`, [], () => expectFinalReads(finalReads(keys), operations)),
    }),
  };
}

function expectFinalReads(reads: readonly FinalRead[], operations: Workload['operations']): readonly FinalRead[] {
  const isRight = (read: unknown): boolean => {
    const { f, key, value = null }: Partial<Record<string, unknown>> = Object(read);
    if (!isText(f) || !Object.hasOwn(operations, f) || !isJson(value)) return false;
    return operations[f]?.keyless === true ? key === undefined : isText(key);
  };
  const expected = `{ f, key, value? } with f one of ${Object.keys(operations).join(', ')}, and no key if f is keyless`;
  return expectThat(reads, Array.isArray, 'a list of operations').map((read) => expectThat(read, isRight, expected));
}

class Guard {
  readonly #from: string;
  readonly #failed: (error: FaultlineError) => void;

  constructor(from: string, failed: (error: FaultlineError) => void) {
    this.#from = from;
    this.#failed = failed;
  }

  call<T>(name: string, otherwise: T, act: () => T): T {
    try {
      return act();
    } catch (error) {
      this.fail(name, error);
      return otherwise;
    }
  }

  callOrThrow<T>(name: string, act: () => T): T {
    try {
      return act();
    } catch (error) {
      throw moduleFailure(this.#from, name, error);
    }
  }

  /** The error of a command that has failed is kept: it has the command's last lines. */
  async awaitOrThrow(name: string, act: () => unknown): Promise<void> {
    try {
      await act();
    } catch (error) {
      throw error instanceof FaultlineError && error.failedNode !== undefined ? error : moduleFailure(this.#from, name, error);
    }
  }

  /** `hint`: a sentence about the probable cause. */
  fail(name: string, error: unknown, hint?: string): void {
    this.#failed(moduleFailure(this.#from, name, error, hint));
  }
}

function expectStdio(protocol: StdioProtocol): StdioProtocol {
  const missing = missingFunctions(protocol, ['started', 'read', 'arrived', 'request'] satisfies (keyof StdioProtocol)[]);
  if (missing.length > 0)
    throw new Unexpected(`expected { started, read, arrived, request }, got ${shown(protocol)} without ${missing.join(', ')}`);
  return protocol;
}

function guardStdio(protocol: StdioProtocol, guard: Guard): StdioProtocol {
  const isMistake = (mistake: unknown): boolean => isText(Object(mistake).what) && isText(Object(mistake).remedy);
  return {
    started: (node, boot) => guard.call('stdio.started', undefined, () => protocol.started(node, boot)),
    read: (node, line) =>
      guard.call('stdio.read', undefined, () => expectOrNothing(protocol.read(node, line), isMistake, '{ what, remedy } or nothing')),
    arrived: (message) => guard.call('stdio.arrived', undefined, () => protocol.arrived(message)),
    request(...request) {
      const giveUp = guard.call('stdio.request', undefined, () => protocol.request(...request));
      return typeof giveUp === 'function' ? () => guard.call('stdio.request', undefined, giveUp) : undefined;
    },
    logged: (node, line) => guard.call('stdio.logged', undefined, () => protocol.logged?.(node, line)),
    toBeReady: (node) => guard.call('stdio.toBeReady', undefined, () => protocol.toBeReady?.(node)),
    finish: () => guard.call('stdio.finish', undefined, () => protocol.finish?.()),
  };
}

const commandFields: readonly string[] = ['file', 'args', 'env', 'listens', 'sidecars'] satisfies (keyof LaunchCommand)[];

function guardClient(client: Client, guard: Guard, errors: System['errors'], context: ClientContext): Client {
  const isSimulated = context.address === undefined;
  return {
    attempt(node, operation, identity, done) {
      let over = false;
      // Only the first call counts. After a time-out the caller ignores the result.
      const once = (result: AttemptResult): void => {
        if (over) return;
        over = true;
        const checked = guard.call('client.attempt', undefined, () => withNode(expectResult(result, operation, errors), result, context));
        if (checked !== undefined) done(checked);
      };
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
        returned.then(undefined, failed);
        // A simulated run ends before a promise settles.
        if (isSimulated) failed(new Unexpected('expected a callback in the simulated world, where nothing can be awaited, got a promise'));
      } catch (error) {
        failed(error);
      }
    },
    abandon: () => guard.call('client.abandon', undefined, () => client.abandon()),
    close: () => guard.call('client.close', undefined, () => client.close()),
  };
}

/** An error that the function throws means that there is no answer. An answer that JSON cannot hold is a mistake of the module. */
function guardProbe(name: string, probe: Probe, guard: Guard): Probe {
  if (typeof probe !== 'function') return probe;
  return async (node) => {
    let answer: unknown;
    try {
      answer = await probe(node);
    } catch (error) {
      if (isOfNode(error)) throw error;
      const [place] = /^ +at .*/m.exec(String(Object(error).stack)) ?? [''];
      const what = isText(Object(error).message) ? String(error) : shown(error);
      throw new FaultlineError(probeThrew, `${name} threw ${what} ${place.trim().replace(/file:\/\/\S*\//, '')}`.trimEnd());
    }
    // A `ready` function may return nothing. A `status` may not: statuses are compared, and two empty ones would count as equal.
    if ((answer === undefined && name === 'ready') || isJson(answer)) return answer;
    guard.fail(name, new Unexpected(`expected a JSON value, got ${shown(answer)}`));
    throw new Unexpected(`${name} gave no JSON value`);
  };
}

/** Whether a probe's error shows that the node did not answer: the connection failed, the time ran out, or an HTTP status says so. */
function isOfNode(error: unknown, depthLeft = 4): boolean {
  const { code, name, status, cause, errors } = Object(error);
  const ofNetwork =
    /^(?:ECONN|EPIPE|ETIMEDOUT|EHOST|ENET|UND_ERR_(?:SOCKET|\w+_TIMEOUT)|ERR_STREAM_PREMATURE_CLOSE|PROTOCOL_CONNECTION_LOST)/;
  if (ofNetwork.test(code) || name === 'AbortError' || name === 'TimeoutError' || status >= 400) return true;
  return depthLeft > 0 && [cause, errors].flat().some((inner) => inner !== undefined && isOfNode(inner, depthLeft - 1));
}

const silentClient: Client = { attempt: () => {}, abandon: () => {}, close: () => {} };

function expectClient(client: Client): Client {
  const missing = missingFunctions(client, ['attempt', 'abandon', 'close'] satisfies (keyof Client)[]);
  if (missing.length > 0) throw new Unexpected(`expected { attempt, abandon, close }, got ${shown(client)} without ${missing.join(', ')}`);
  return client;
}

function expectCommand(command: LaunchCommand, sidecars: readonly string[] = []): LaunchCommand {
  const unchecked: Partial<LaunchCommand> | undefined = command;
  const { listens } = unchecked ?? {};
  if (typeof unchecked === 'object' && unchecked !== null) {
    const stranger = Object.keys(unchecked).find((key) => !commandFields.includes(key));
    if (stranger !== undefined) throw new Unexpected(`expected only the fields ${commandFields.join(', ')}, got "${stranger}"`);
  }
  expectProgram(command, '');
  const commands: Readonly<Record<string, ProgramCommand | undefined>> = command.sidecars ?? {};
  const stray = Object.keys(commands).find((name) => !sidecars.includes(name));
  if (stray !== undefined) throw new Unexpected(`sidecars: expected only the names in the system's \`sidecars\`, got "${stray}"`);
  for (const name of sidecars) expectProgram(commands[name], `sidecars.${name}: `);
  if (listens !== undefined && ![listens.client, listens.peer, listens.status ?? listens.client].every(isPort))
    throw new Unexpected(`listens: expected { client, peer, status? }, as in \`ports\`, got ${shown(listens)}`);
  return command;
}

function expectDeclared(command: LaunchCommand, ports: Required<Listening>): LaunchCommand {
  const { client = ports.client, peer = ports.peer, status = ports.status } = command.listens ?? {};
  if (client === ports.client && peer === ports.peer && status === ports.status) return command;
  throw new Unexpected(`listens: expected nothing, or the system's \`ports\`, got ${shown(command.listens)}`);
}

function expectProgram(command: ProgramCommand | undefined, where: string): void {
  const { file, args }: Partial<ProgramCommand> = command ?? {};
  if (!isText(file) || file === '') throw new Unexpected(`${where}expected { file, args }, file the program to run, got ${shown(command)}`);
  if (!Array.isArray(args)) throw new Unexpected(`${where}args: expected a list of strings, got ${shown(args)}`);
  const odd = args.findIndex((item) => !isText(item));
  if (odd >= 0)
    throw new Unexpected(`${where}args: expected a list of strings, got ${shown(args[odd])} at position ${odd + 1} of ${args.length}`);
}

function expectResult(result: AttemptResult, { readOnly, answers }: Operation, errors: System['errors'] = {}): AttemptResult {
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

/** Drivers know a server by its address, so `n2`, `n2:5000` and its IP address with or without a port all stand for n2. */
function withNode(checked: AttemptResult, { node: given }: AttemptResult, { nodes, hosts = {} }: ClientContext): AttemptResult {
  if (given === undefined) return checked;
  const host = isText(given) ? given.replace(/:\d+$/, '') : undefined;
  const [node, ...others] = nodes.filter((each) => host !== undefined && (each === host || hosts[each] === host));
  if (node === undefined || others.length > 0)
    throw new Unexpected(`node: expected one of ${nodes.join(', ')}, or an address that only this node has, got ${shown(given)}`);
  return { ...checked, node };
}

/** For each field of an observation: what is expected, as text for a message, and the check. */
const observationFields: Readonly<Record<keyof Observation, readonly [expected: string, isRight: (value: unknown) => boolean]>> = {
  role: ['a string', isText],
  leads: ['true or false', (value) => typeof value === 'boolean'],
  epoch: ['a number', Number.isFinite],
  progress: [
    '{ stored?, committed?, applied? }, each a number',
    (value) =>
      typeof value === 'object' &&
      value !== null &&
      Object.entries(value).every(([name, count]) => ['stored', 'committed', 'applied'].includes(name) && Number.isFinite(count)),
  ],
  state: ['{ index, hash }, a number and a string', (value) => Number.isFinite(Object(value).index) && isText(Object(value).hash)],
  atomic: ['true or false', (value) => typeof value === 'boolean'],
  groups: [
    'a status for each name of a group',
    (value) => typeof value === 'object' && value !== null && !Array.isArray(value) && Object.values(value).every(expectObservation),
  ],
};

function expectObservation(observation: Observation | undefined): Observation | undefined {
  if (observation === undefined) return undefined;
  const unchecked: unknown = observation;
  if (typeof unchecked !== 'object' || unchecked === null || isThenable(unchecked))
    throw new Unexpected(`expected { role?, leads?, epoch?, progress? } or nothing, got ${shown(unchecked)}`);
  for (const [name, value] of Object.entries(unchecked)) {
    if (!Object.hasOwn(observationFields, name))
      throw new Unexpected(`expected only ${Object.keys(observationFields).join(', ')}, got "${name}"`);
    const [expected, isRight] = observationFields[name as keyof Observation];
    if (value !== undefined && !isRight(value)) throw new Unexpected(`${name}: expected ${expected}, got ${shown(value)}`);
  }
  return observation;
}

function expectLogs<Logs>(logs: Logs): Logs {
  const isEntry = (entry: unknown): boolean => {
    const { index, term, digest } = Object(entry);
    return Number.isSafeInteger(index) && Number.isSafeInteger(term) && isText(digest);
  };
  const isLog = (log: unknown): boolean => {
    const { entries, committed = 0, group = '' } = Object(log);
    return Array.isArray(entries) && entries.every(isEntry) && Number.isSafeInteger(committed) && isText(group);
  };
  const expected = '{ entries: [{ index, term, digest }], committed?, group? }, a list of them, or nothing';
  return expectThat(logs, (given) => given === undefined || [given].flat().every(isLog), expected);
}

function notAPromise<T>(value: T): T {
  return expectThat(value, (answer) => !isThenable(answer), 'a value, not a promise');
}

function isCount(value: unknown): boolean {
  return Number.isSafeInteger(value) && Number(value) >= 0;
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
