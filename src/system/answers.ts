/** What the functions of a user's module may return. */
import * as z from 'zod/mini';
import {
  type ClusterControl,
  type ClusterView,
  completeCommand,
  deliveries,
  FaultlineError,
  type FaultRequest,
  getOrInsert,
  type LaunchCommand,
  type NodeId,
  type NodeLaunch,
  type Probe,
  probeThrew,
  type ServiceFault,
  type ServiceNodes,
  type StdioProtocol,
  type Timing,
  unansweredDequeues,
} from '../core/index.ts';
import { type Guard, Unexpected } from './module-failure.ts';
import {
  aJsonValue,
  aString,
  checked,
  expectThat,
  isPort,
  isRequest,
  listOf,
  oneOf,
  type Schema,
  shape,
  that,
  trueOrFalse,
} from './schemas.ts';
import { isJson, isText, missingFunctions, shown } from './values.ts';

export const timing: Schema = that('{ roundMs, failoverMs: [shortest, longest] } with numbers above 0', (value) => {
  const { roundMs, failoverMs, operationsPerRound = 1 }: Partial<Record<keyof Timing, unknown>> = Object(value);
  const [shortest, longest] = Array.isArray(failoverMs) ? failoverMs : [];
  return [roundMs, shortest, longest, operationsPerRound].every((each) => Number.isFinite(each) && Number(each) > 0) && shortest <= longest;
});

export function nodeGroupsSchema({ nodes }: ClusterView): Schema {
  const isGroup = (group: unknown): boolean => Array.isArray(group) && group.every((node) => nodes.includes(node));
  return listOf(`a list of groups, each a list of nodes (${nodes.join(', ')})`, isGroup);
}

export const queue: Schema = shape(
  'the promises of a queue',
  {},
  { delivery: oneOf(deliveries), unansweredDequeue: oneOf(unansweredDequeues) },
);

const aNumber = z.number('a number');

export const observation: Schema = z.optional(
  shape(
    'an observation',
    {},
    {
      role: aString,
      leads: trueOrFalse,
      epoch: aNumber,
      progress: shape('the progress', {}, { stored: aNumber, committed: aNumber, applied: aNumber }),
      state: z.object({ index: aNumber, hash: aString }, '{ index, hash }'),
      atomic: trueOrFalse,
      halted: trueOrFalse,
      voters: z.array(aString, 'a list of the names of nodes'),
      hasReplica: trueOrFalse,
      canLead: trueOrFalse,
      installedSnapshots: aNumber,
      groups: z.record(
        z.string(),
        z.lazy(() => observation),
        'a status for each name of a group',
      ),
    },
  ),
);

const log = z.object({
  entries: z.array(z.object({ index: z.int(), term: z.int(), digest: z.string() })),
  committed: z.optional(z.int()),
  group: z.optional(z.string()),
});

export const logs: Schema = that(
  '{ entries: [{ index, term, digest }], committed?, group? }, a list of them, or nothing',
  (value) => value === undefined || z.safeParse(z.array(log), [value].flat()).success,
);

const program = {
  file: that('the program to run', (file) => isText(file) && file !== ''),
  args: z.array(aString, 'a list of strings'),
};

const listens = that('{ client, peer, status? }, as in `ports`', (value) => {
  const { client, peer, status = client } = Object(value);
  return [client, peer, status].every(isPort);
});

const absolutePath = that('an absolute path', (path) => isText(path) && path.startsWith('/'));
const container = {
  image: aString,
  user: aString,
  data: z.array(absolutePath, 'a list of folders'),
  mounts: z.array(z.object({ type: oneOf(['volume', 'bind', 'tmpfs', 'text']), target: absolutePath }), 'a list of mounts'),
  pid1: oneOf(['program', 'init']),
};

export function withCompleteCommand(launch: (launch: NodeLaunch) => Partial<LaunchCommand>): ServiceNodes['launch'] {
  return function (this: unknown, given) {
    return completeCommand(launch.call(this, given));
  };
}

export function command(sidecars: readonly string[] = [], hasImage = false): Schema {
  const programs = Object.fromEntries(sidecars.map((name) => [name, z.object(program, '{ file, args }')]));
  const further = { sidecars: z.strictObject(programs, "only the names in the system's `sidecars` are allowed") };
  return shape(
    'a command',
    { file: hasImage ? aString : program.file, ...(sidecars.length > 0 && further) },
    {
      args: program.args,
      env: z.unknown(),
      cwd: aString,
      files: z.record(z.string(), aString, 'texts by their paths'),
      listens,
      ...(hasImage && container),
      ...(sidecars.length === 0 && further),
    },
  );
}

/** The command of each node. It listens on the ports that the system declares, or else on ports that no other node has. */
export function nodeCommand({ ports: declared, sidecars, image }: Partial<ServiceNodes>): (launch: NodeLaunch, made: unknown) => Schema {
  const owners = new Map<number, NodeId>();
  const onHost = command(sidecars);
  const inImage = command(sidecars, true);
  return ({ node, ports }, made) =>
    checked<LaunchCommand>((Object(made).image ?? image) === undefined ? onHost : inImage, ({ listens }) => {
      if (declared !== undefined) {
        const isOther = (['client', 'peer', 'status'] as const).some((name) => (listens?.[name] ?? ports[name]) !== ports[name]);
        return [isOther && [['listens'], "nothing, or the system's `ports`", listens]];
      }
      return [...new Set(Object.values(listens ?? {}))].map((port) => {
        const owner = getOrInsert(owners, port, () => node);
        const advice = "To use the same ports on all nodes, declare them in the system's `ports`";
        return (
          owner !== node && [
            ['listens'],
            `ports that no other node has (those in \`ports\`), got ${port}, which is that of ${owner}. ${advice}`,
          ]
        );
      });
    });
}

export function expectFunctions<T>(value: T, names: readonly (keyof T & string)[]): T {
  const missing = missingFunctions(value, names);
  if (missing.length > 0) throw new Unexpected(`expected { ${names.join(', ')} }, got ${shown(value)} without ${missing.join(', ')}`);
  return value;
}

const mistake = z.optional(that('{ what, remedy } or nothing', (value) => isText(Object(value).what) && isText(Object(value).remedy)));

export function guardStdio(protocol: StdioProtocol, guard: Guard): StdioProtocol {
  expectFunctions(protocol, ['started', 'read', 'arrived', 'request']);
  return {
    started: (node, boot) => guard.call('stdio.started', undefined, () => protocol.started(node, boot)),
    read: (node, line) => guard.call('stdio.read', undefined, () => expectThat(protocol.read(node, line), mistake)),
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

/** An error that the function throws means that there is no answer, unless it is a mistake in its code. So is an answer that JSON cannot hold. */
export function guardProbe(probe: Probe, guard: Guard, name: string, service: { readonly name?: string }): Probe {
  if (typeof probe !== 'function') return probe;
  return async (node) => {
    const reading = { name, subject: `${name} of ${service.name}`, node: node.node, isProbe: true } as const;
    let answer: unknown;
    try {
      answer = await probe(node);
      guard.returned(reading, answer !== false);
    } catch (error) {
      guard.threw(reading, error);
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

export function checkedFault({ begin, end, ...fault }: ServiceFault, kind: string, guard: Guard): ServiceFault {
  return {
    ...fault,
    begin: 'restartWith' in begin ? begin : withCheckedAnswer(begin, `faults.${kind}.begin`, guard),
    ...(end && { end: withCheckedAnswer(end, `faults.${kind}.end`, guard) }),
  };
}

const jsonOrNothing = z.optional(aJsonValue);
const requestOrNothing = z.optional(that('a request { method, path }', isRequest));

/** An error that the function throws is recorded as the reason why the node gave no answer; the fault then did not happen. */
function withCheckedAnswer(probe: FaultRequest | ClusterControl, name: string, guard: Guard): FaultRequest | ClusterControl {
  const reading = { name, subject: name, isProbe: true } as const;
  const noted = (error: unknown): never => {
    guard.threw(reading, error);
    throw error;
  };
  const returned = <Answer>(answer: Answer, expected: Schema): Answer => {
    guard.returned(reading, true);
    return expectThat(answer, expected);
  };
  const awaited = async <Answer>(act: () => Answer | Promise<Answer>): Promise<Answer> => {
    try {
      return returned(await act(), jsonOrNothing);
    } catch (error) {
      return noted(error);
    }
  };
  if (typeof probe === 'function') return (node) => awaited(() => probe(node));
  if ('control' in probe) return { control: (cluster) => awaited(async () => (await probe.control(cluster)) ?? undefined) };
  if (!('change' in probe)) return probe;
  return {
    ...probe,
    change(...args) {
      try {
        return returned(probe.change(...args), requestOrNothing);
      } catch (error) {
        return noted(error);
      }
    },
  };
}
