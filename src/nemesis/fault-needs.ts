/**
 * What a fault needs from the system under test and from the world of its nodes. Without this a fault can never become active: it would
 * wait for a leader that nothing reports, or for a message that nothing can read, and the run would prove nothing. All of this is known
 * before the run begins, so it is checked wherever a fault is chosen. A random schedule contains no fault with an unmet need. If the user
 * asks for such a fault, it is refused with an error that names the missing field of the module and what is possible instead.
 *
 * What depends on the run itself is not known here: whether there is a leader at a given time, and whether clients use HTTP/1 or another
 * protocol.
 */
import type { Capabilities } from '../cluster/index.ts';
import {
  type FaultSpec,
  type FaultStep,
  faultKindOf,
  fileCalls,
  filePatternOf,
  holdsOperation,
  isClient,
  isJsonObject,
  isTolerated,
  isTraced,
  type JsonObject,
  type LinkEnd,
  type LinkRule,
  lastingServices,
  linkRuleOf,
  logTextOf,
  type Ms,
  notesDurable,
  type RandomFault,
  type ResetRule,
  type ResolvedSystem,
  randomFaultsWith,
  readsStatus,
  runsPrograms,
  type ServiceFault,
  type SystemFaults,
  servicesWithClients,
  stdioOf,
  type Target,
  timingOf,
  type When,
} from '../core/index.ts';
import { cutsLink, type Framing, http1, lengthPrefixed, matches, ruleApplies, stream, UNDESCRIBED } from '../network/index.ts';
import { isByLeader } from './service-fault.ts';

/** The faults that one system in one world supports. */
export interface FaultSupport {
  /** For error messages: the system's name. */
  readonly system: string;
  /** Which kinds of faults this world supports for any system. */
  readonly can: Capabilities['can'];
  /** Whether the leader can be known. */
  readonly leader: boolean;
  /** Whether there are trace events, which can start a fault. */
  readonly trace: boolean;
  /** Whether the nodes can have FUSE disks, whose operations can start a fault, or why not. */
  files(): true | string;
  /** Whether single messages between nodes can be recognized, lost and corrupted. */
  readonly messages: boolean;
  /** Whether bytes travel on connections, whose requests and replies can be told apart. Otherwise there are only messages. */
  readonly connections: boolean;
  /** Whether single packets can be dropped. */
  readonly packets: boolean;
  /** Why only partitions can affect links between nodes. Undefined if other faults can too. */
  readonly onlyCuts: string | undefined;
  /** The types of these messages, if the system names them. */
  readonly messageTypes: readonly string[];
  /** Whether the requests and replies of clients are such messages too. */
  readonly clientMessages: boolean;
  /** Whether clients use a library of their own, whose protocol is taken for a stream. */
  readonly clientStreams: boolean;
  /** Whether nodes use TLS, so that clients' connections are a stream too. */
  readonly isEncrypted: boolean;
  /** Whether it can be known which data on a node's disk would survive a power cut, or why not. */
  readonly durable: true | string;
  /** Whether its nodes can restart on another program, or why not. */
  readonly binaries: true | string;
  /** The system's own roles. */
  readonly roles: readonly string[];
  /** Kinds of faults that the system defines. */
  readonly faults: SystemFaults;
  /** The names that a random schedule may use with the system. */
  readonly randomFaults: ReadonlyMap<string, RandomFault>;
  readonly isSimulated: boolean;
  /** The time between its heartbeats. */
  roundMs(): Ms;
  /** Whether the system promises to survive this kind of fault. */
  tolerates(kind: string): boolean;
  /** Whether this kind is possible only on some machines. It is drawn only if the user names it, so that a seed means the same everywhere. */
  dependsOnMachine(kind: string): boolean;
}

/**
 * `capabilities`: those of real processes on this machine. Absent for the simulated world, which sees everything that its nodes do.
 * `settings`: those of the system, which decide what it tolerates, and whether real processes use TLS.
 */
export function supportOf(system: ResolvedSystem, capabilities?: Capabilities, settings: JsonObject = {}): FaultSupport {
  const { name } = system;
  const services = lastingServices(system);
  const stdio = stdioOf(system);
  const isDurable = notesDurable(system);
  // A fault on single messages may affect any link, so all must carry frames, and none TLS.
  const isFramed = services.every(({ nodes }) => nodes.framed === true);
  const { faults = {} } = system.catalog;
  const isSimulated = capabilities === undefined;
  // The simulation sees the messages and events of classes over `Env`. Other programs are as opaque as on real processes.
  const seesAll = isSimulated && !runsPrograms(system);
  const isEncrypted = !isSimulated && services.some(({ nodes }) => nodes.access?.(settings)?.caFile !== undefined);
  return {
    system: name,
    can(kind) {
      if (Object.hasOwn(faults, kind)) return capabilities?.canOwn?.(kind) ?? true;
      const isMonotonic = !isSimulated && !runsPrograms(system) && faultKindOf(kind)?.acts?.on === 'clocks';
      return isMonotonic ? `the nodes of "${name}" use only the monotonic clock, which nobody can set` : (capabilities?.can(kind) ?? true);
    },
    leader: services.some(({ observation: { traced, observe } }) => (seesAll || traced) && observe !== undefined) || readsStatus(system),
    trace: seesAll || isTraced(system),
    files: () => capabilities?.watchesFiles?.() ?? 'only real processes in `--world namespaces` have them',
    messages: seesAll || stdio !== undefined || (!isSimulated && isFramed && !isEncrypted),
    connections: !seesAll && stdio === undefined,
    packets: capabilities?.dropsPackets === true && stdio === undefined,
    onlyCuts: capabilities?.onlyCutsBetweenNodes,
    messageTypes: [...new Set(services.flatMap(({ observation }) => observation.messageTypes ?? []))],
    clientMessages: stdio !== undefined,
    clientStreams: servicesWithClients(system).some(({ clients }) => clients.transport === 'stream'),
    isEncrypted,
    durable: isSimulated || isDurable || (capabilities.separateDisks?.() ?? 'their disks are not known'),
    binaries: isSimulated ? 'the simulation runs no binaries' : Object.hasOwn(settings, 'binary') || `"${name}" has no setting \`binary\``,
    roles: services.flatMap(({ observation }) => observation.roles ?? []),
    faults,
    randomFaults: isSimulated ? randomFaultsWith(faults) : onRealProcesses(randomFaultsWith(faults)),
    isSimulated,
    roundMs: () => timingOf(system, settings).roundMs,
    tolerates: (kind) => isTolerated(system, kind, settings),
    dependsOnMachine: (kind) => {
      const { needsTracer, needsCompiler, needsSeparateDisk, acts } = faultKindOf(kind) ?? {};
      const isPowerCut = acts?.on === 'processes' && acts.how === 'power-cut';
      const needsMore = needsTracer === true || needsCompiler === true || needsSeparateDisk === true;
      return !isSimulated && (needsMore || (isPowerCut && !isDurable));
    },
  };
}

function onRealProcesses(randomFaults: ReadonlyMap<string, RandomFault>): ReadonlyMap<string, RandomFault> {
  return new Map(
    [...randomFaults].map(([name, fault]) => [name, fault.drawReal === undefined ? fault : { ...fault, draw: fault.drawReal }]),
  );
}

/** An unmet need, as the parts of a sentence: what was expected, what was found, and why. */
export interface UnmetNeed {
  /** The field of the step that has the need, as a plan names it. */
  readonly path: readonly string[];
  readonly expected: string;
  readonly got: string;
  /** What is missing, and what the system's module must define. */
  readonly why: string;
}

/** The error code for a fault that the user asks for and that is not possible. */
export const faultUnavailable = 'fault-unavailable';

export function describeUnmet({ expected, got, why }: UnmetNeed): string {
  return `expected ${expected}, got ${got}: ${why}`;
}

/** The first unmet need of this fault; undefined if the fault can become active. */
export function unmetNeed(step: FaultSpec | FaultStep, support: FaultSupport): UnmetNeed | undefined {
  const ofKind = holdsOperation(step) ? unmetByHold(support) : unmetByKind(step, support);
  return ofKind ?? unmetByTarget(step, support) ?? unmetByMessages(step, support) ?? unmetByTriggers(step, support);
}

/** The first unmet need of a random fault, for any seed. `expected` is another random fault that does the same to any node. */
export function unmetByRandomFault(name: string, support: FaultSupport): UnmetNeed | undefined {
  const randomFault = support.randomFaults.get(name);
  if (randomFault === undefined) return { ...ofAnotherSystem(name, support.system), path: [] };
  const spec = sampleOf(randomFault, support);
  const unmet = unmetNeed(spec, support);
  if (unmet === undefined) return undefined;
  const equivalent = [...support.randomFaults].find(([, other]) => {
    const found = sampleOf(other, support);
    return found.kind === spec.kind && partitionShape(found) === partitionShape(spec) && unmetNeed(found, support) === undefined;
  });
  return {
    ...unmet,
    path: [],
    expected: equivalent === undefined || unmet.path[0] === 'packets' ? unmet.expected : `${equivalent[0]}, which affects any node`,
    got: `"${name}"`,
  };
}

/** Any seed will do: kind, shape and target do not depend on it where they decide about needs. */
function sampleOf(randomFault: RandomFault, { leader }: FaultSupport): FaultSpec {
  return randomFault.draw(1, 'sample', ['n1', 'n2', 'n3'], leader);
}

function partitionShape(spec: FaultSpec): string | undefined {
  return spec.kind === 'partition' ? spec.shape : undefined;
}

function unmetByHold(support: FaultSupport): UnmetNeed | undefined {
  const files = support.files();
  if (files === true) return undefined;
  return { path: ['call'], expected: 'a slow disk without `call`', got: 'one that holds a call', why: `it needs FUSE disks: ${files}` };
}

function unmetByKind(
  step: FaultSpec,
  { system, can, durable, binaries, leader, faults, isSimulated, onlyCuts }: FaultSupport,
): UnmetNeed | undefined {
  const { kind } = step;
  if (step.kind === 'slow-disk' && (step.file ?? step.occurrence) !== undefined) {
    const field = step.file === undefined ? 'occurrence' : 'file';
    const why = 'without `call` a slow disk delays every sync';
    return { path: [field], expected: '`call` beside it', got: `only \`${field}\``, why };
  }
  if (step.kind === 'restart' && step.binary !== undefined && binaries !== true)
    return { path: ['binary'], expected: 'a restart on the same program', got: `"${step.binary}"`, why: binaries };
  const described = faultKindOf(kind, faults);
  if (described === undefined) return ofAnotherSystem(kind, system);
  const possible = can(kind);
  const where = onlyCuts === undefined ? 'with real processes on this machine' : 'on this cluster';
  if (possible !== true) return { path: ['kind'], expected: `a fault that is possible ${where}`, got: `"${kind}"`, why: possible };
  const { acts } = described;
  const own = faults[kind];
  if (own !== undefined && isSimulated && !areRequests(own)) {
    const why = 'in the simulated world a node can only get requests, but this fault begins or ends with a command or a function';
    return { path: ['kind'], expected: 'a fault that begins and ends with requests', got: `"${kind}"`, why };
  }
  if (own !== undefined && !leader && [own.begin, own.end].some(isByLeader)) {
    const why = `it is not known who leads in "${system}", and this fault is a request to the leader`;
    return { path: ['kind'], expected: 'a fault that needs no leader', got: `"${kind}"`, why };
  }
  if (durable === true || acts?.on !== 'processes' || acts.how !== 'power-cut') return undefined;
  const why = `power cuts of "${system}" need FUSE disks or root: ${durable}`;
  return { path: ['kind'], expected: 'kill', got: `"${kind}"`, why };
}

function ofAnotherSystem(name: string, system: string): UnmetNeed {
  const why = `another system defines this fault, and "${system}" does not have it`;
  return { path: ['kind'], expected: 'a fault of Faultline or of this system', got: `"${name}"`, why };
}

function areRequests({ begin, end }: Pick<ServiceFault, 'begin' | 'end'>): boolean {
  return [begin, end ?? begin].every((act) => isByLeader(act) || (typeof act === 'object' && ('path' in act || 'restartWith' in act)));
}

const leaderRoles: readonly string[] = ['leader', 'follower', 'followers'];

function unmetByTarget(step: FaultSpec, { system, leader, trace, roles }: FaultSupport): UnmetNeed | undefined {
  if (leader) return undefined;
  const ends: [string, Target | undefined][] =
    'from' in step
      ? [
          ['from', step.from],
          ['to', step.to],
        ]
      : [['target', step.target]];
  const found = ends.find(([, target]) => typeof target === 'string' && (leaderRoles.includes(target) || roles.includes(target)));
  if (found === undefined) return undefined;
  const [field, target] = found;
  const missing = trace
    ? '`observe`, which reads the leader from a trace event'
    : '`readStatus`, which reads the leader from the status of a node';
  const why = `it is not known who leads in "${system}"; its module would have to define ${missing}`;
  return { path: [field], expected: "one, minority, majority, all or a node's name", got: `"${String(target)}"`, why };
}

/** One direction of a kind of connection. A link fault is possible if its rule can apply to any message of any carrier. */
interface Carrier {
  readonly framing: Framing;
  /** The type of its messages; undefined if the system names them. */
  readonly type?: string;
}

function unmetByMessages(step: FaultSpec, support: FaultSupport): UnmetNeed | undefined {
  const rule = linkRuleOf(step);
  if (!('from' in step) || rule === undefined) return undefined;
  const ofProxies = unmetByProxies(step, rule, support);
  if (ofProxies !== undefined) return ofProxies;
  if (rule.kind === 'reset') return unmetByReset(rule, support);
  if (rule.kind === 'drop' && rule.packets === true) return unmetByPackets(step, rule.match !== undefined, support);
  const described = faultKindOf(step.kind);
  if (described?.silencesConnections === true) return unmetBySilence(step, support);
  if (described?.needsStream === true) return unmetByStream(step.kind, support);
  if (support.clientMessages && rule.kind !== 'duplicate') return undefined;
  const from = whoseEnd(step.from);
  const to = whoseEnd(step.to);
  const { messages, isEncrypted } = support;
  const pieces: Carrier = { framing: stream, type: UNDESCRIBED };
  const betweenNodes: Carrier = messages ? { framing: lengthPrefixed } : pieces;
  const carriers: Carrier[] = [
    ...(from.nodes && to.nodes ? [betweenNodes] : []),
    ...(from.clients && to.nodes ? [isEncrypted ? pieces : { framing: http1, type: 'request' }] : []),
    ...(from.nodes && to.clients ? [isEncrypted ? pieces : { framing: http1, type: 'response' }] : []),
  ];
  const match = 'match' in rule ? rule.match : undefined;
  const meets = ({ framing, type }: Carrier): boolean => {
    if (framing.losesNothing && cutsLink(rule)) return true;
    if (type === undefined) return true;
    if (support.clientMessages) return false;
    const isPicked = match?.type === undefined || matches({ type, fields: {} }, { type: match.type });
    return isPicked && ruleApplies(framing, rule, type);
  };
  if (carriers.length === 0 || carriers.some(meets)) return undefined;
  const got = `"${step.kind}" of single messages`;
  if (isEncrypted || (from.nodes && to.nodes)) return { path: ['kind'], expected: wholeLinks, got, why: noMessages(support) };
  if (support.clientMessages)
    return {
      path: ['kind'],
      expected: 'links between nodes',
      got,
      why: 'a request that is executed twice makes a correct system look wrong',
    };
  const why = http1.refusals[rule.kind] ?? 'HTTP/1 has only requests and responses, and matches them by their order';
  return { path: ['kind'], expected: wholeLinks, got, why };
}

function unmetByProxies(
  { from, to }: { from: LinkEnd; to: LinkEnd },
  rule: LinkRule,
  { onlyCuts, can }: FaultSupport,
): UnmetNeed | undefined {
  if (onlyCuts === undefined || !whoseEnd(from).nodes || !whoseEnd(to).nodes) return undefined;
  const why = cutsLink(rule) ? can('partition') : onlyCuts;
  return why === true
    ? undefined
    : { path: ['kind'], expected: 'a fault that is possible on this cluster', got: `"${rule.kind}" between nodes`, why };
}

function unmetBySilence(
  { kind, from, to }: { kind: string; from: LinkEnd; to: LinkEnd },
  { packets }: FaultSupport,
): UnmetNeed | undefined {
  const unmet = (expected: string, why: string): UnmetNeed => ({ path: ['kind'], expected, got: `"${kind}"`, why });
  const ofWorld =
    'it drops packets, so that TCP keepalive works, and only sockets of real processes in `--world namespaces` can lose packets';
  if (!packets) return unmet('a fault that is possible in this world', ofWorld);
  return whoseEnd(from).clients || whoseEnd(to).clients ? unmet('links between nodes', 'the packets of clients pass no router') : undefined;
}

function unmetByStream(kind: string, { system, messages }: FaultSupport): UnmetNeed | undefined {
  if (!messages) return undefined;
  const why = `the nodes of "${system}" exchange whole messages, and only a stream can be split`;
  return { path: ['kind'], expected: 'a fault of messages or links', got: `"${kind}"`, why };
}

function unmetByReset({ loses, skip, count, keeps }: ResetRule, { system, connections }: FaultSupport): UnmetNeed | undefined {
  if (keeps !== undefined && loses !== 'reply') {
    return { path: ['keeps'], expected: '`loses: reply` beside it', got: '`keeps` without that', why: 'only a reply can be cut short' };
  }
  if (loses === undefined && (skip ?? count) !== undefined) {
    const field = skip === undefined ? 'count' : 'skip';
    const why = 'without `loses` a reset breaks all connections at once, and waits for nothing';
    return { path: [field], expected: '`loses: request` or `loses: reply` beside it', got: `only \`${field}\``, why };
  }
  if (loses === undefined || connections) return undefined;
  const why = `here the nodes of "${system}" exchange messages without connections, so nothing tells a request from a reply`;
  return { path: ['loses'], expected: 'a reset without `loses`, or `drop` with a `match`', got: `"${loses}"`, why };
}

function unmetByPackets({ from, to }: { from: LinkEnd; to: LinkEnd }, hasMatch: boolean, { packets }: FaultSupport): UnmetNeed | undefined {
  const unmet = (expected: string, why: string): UnmetNeed => ({ path: ['packets'], expected, got: 'a loss of packets', why });
  if (!packets) return unmet('a fault of messages or links', 'only sockets of real processes in `--world namespaces` can lose packets');
  if (hasMatch) return unmet('a loss of messages for a `match`', 'a packet is no message');
  return whoseEnd(from).clients || whoseEnd(to).clients ? unmet('links between nodes', 'the packets of clients pass no router') : undefined;
}

const wholeLinks = 'a fault of whole links, like partition or delay';

function noMessages({ system, isEncrypted }: FaultSupport): string {
  if (isEncrypted) return `with these settings "${system}" uses TLS, in which Faultline cannot recognise single messages`;
  return `the nodes of "${system}" exchange a stream, in which Faultline cannot recognise single messages; its module would have to set \`framed: true\`, and its nodes to use the frames of src/runtime`;
}

/** A role, a node and a reference to a step all stand for nodes. */
function whoseEnd(end: LinkEnd): { readonly nodes: boolean; readonly clients: boolean } {
  const names = [end].flat();
  const ofClients = (name: string): boolean => name === 'clients' || isClient(name);
  return { nodes: names.some((name) => !ofClients(name)), clients: names.some((name) => name === 'any' || ofClients(name)) };
}

function unmetByTriggers(step: FaultSpec | FaultStep, support: FaultSupport): UnmetNeed | undefined {
  if (!('when' in step)) return undefined;
  return (
    unmetByTrigger('when', step.when, support) ?? (step.until === undefined ? undefined : unmetByTrigger('until', step.until, support))
  );
}

/** The types of messages that no system describes: those of HTTP/1, and pieces of a stream. */
const knownTypes: readonly unknown[] = ['request', 'response', UNDESCRIBED];

function unmetByTrigger(field: 'when' | 'until', when: When, support: FaultSupport): UnmetNeed | undefined {
  if (!('event' in when)) return undefined;
  const { system, trace, messages, isEncrypted } = support;
  const { event, match } = when;
  // Nodes may write trace events of this name.
  if (filePatternOf(when) !== undefined && !trace) {
    const files = support.files();
    if (files === true) return undefined;
    return {
      path: [field, 'event'],
      expected: 'a time, or another event',
      got: '"file"',
      why: `a file trigger needs FUSE disks: ${files}`,
    };
  }
  if (event !== 'frame') {
    if (trace || (logTextOf(when) !== undefined && !support.isSimulated)) return undefined;
    if (event === 'log' && support.isSimulated)
      return { path: [field, 'event'], expected: 'a time, or another event', got: '"log"', why: 'a log trigger needs real processes' };
    if (event === 'file' || event === 'log') {
      const fields =
        event === 'log' ? '`line`, and at most `node`' : `\`call\` (${fileCalls.join(', ')} or any), and at most \`file\` and \`node\``;
      const why = `every other match selects trace events, and the nodes of "${system}" write none`;
      return { path: [field], expected: `a match with ${fields}`, got: JSON.stringify(match ?? {}), why };
    }
    const why = `the nodes of "${system}" write no trace; its module would have to set \`traced: true\`, and its nodes to write one`;
    return { path: [field, 'event'], expected: 'a time, or the event "frame"', got: `"${event}"`, why };
  }
  const type = isJsonObject(match) ? match['type'] : undefined;
  if (messages || type === undefined || (isEncrypted ? type === UNDESCRIBED : knownTypes.includes(type))) return undefined;
  const expected = 'a time, or a message that is selected only by `from` and `to`';
  return { path: [field, 'match', 'type'], expected, got: JSON.stringify(type), why: noMessages(support) };
}
