/** Asks nodes for their status, and says in words why some gave none or how the others differ. */
import type { Cluster, ProbeFailure } from '../../cluster/index.ts';
import {
  all,
  brief,
  forAll,
  fromCallback,
  getOrInsert,
  isJsonObject,
  type Json,
  type NodeId,
  probeThrew,
  type ResolvedService,
  type ResolvedSystem,
  serviceOf,
  type Task,
  waitMs,
} from '../../core/index.ts';

const HEALTH_POLL_MS = 100;
const REASON_CHARS_MAX = 240;
const VALUE_CHARS_MAX = 40;
const FIELDS_MAX = 3;
/** After the fields with two values, and before those with more. */
const RANK_IF_ONLY_ABSENT = 2.5;

/** Status responses by node, in the order of the requests; undefined for nodes that did not answer, which are also in `failures`. */
export type StatusResponses = ReadonlyMap<NodeId, Json | undefined> & { readonly failures?: ReadonlyMap<NodeId, ProbeFailure> };

/** Asks these nodes for their status. The requests bypass all links. */
export function* askNodes(cluster: Cluster, system: ResolvedSystem, nodes: readonly NodeId[]): Task<StatusResponses> {
  const failures = new Map<NodeId, ProbeFailure>();
  const bodies = new Map<NodeId, Json | undefined>(nodes.map((node) => [node, undefined]));
  const ask = (node: NodeId, answered: () => void): void =>
    cluster.ask(node, serviceOf(system, node).probes.status, (error, answer) => {
      bodies.set(node, answer);
      if (error !== undefined) {
        const reason = typeof error.cause === 'string' ? error.cause : error.message;
        failures.set(node, { reason, isException: Object(error).code === probeThrew });
      }
      answered();
    });
  yield* fromCallback((done) => forAll(nodes, ask, done));
  return Object.assign(bodies, { failures });
}

/**
 * Waits until these nodes have passed their health checks, or their start periods are over. A node can be up before that: if others wait
 * only for its port, or if `restart` has started its program.
 */
export function* awaitHealth(cluster: Cluster, system: ResolvedSystem, nodes: readonly NodeId[]): Task {
  function* awaitOne(node: NodeId): Task {
    // A program that keeps restarting gets no further periods.
    const period = cluster.startPeriodOf?.(node);
    while (period !== undefined && !period.isExpired() && cluster.state(node) === 'up') {
      const bodies = yield* askNodes(cluster, system, [node]);
      if (bodies.get(node) !== undefined) return;
      yield* waitMs(cluster.clock, HEALTH_POLL_MS);
    }
  }
  yield* all(nodes.map(awaitOne));
}

type Statuses = ReadonlyMap<NodeId, Json>;

/** The statuses of the nodes that answered. */
export function answersIn(bodies: StatusResponses): Statuses {
  return new Map([...bodies].flatMap(([node, body]) => (body === undefined ? [] : [[node, body] as const])));
}

/** Each service with the statuses of its nodes. The functions of a service see no others. */
export function byService(system: ResolvedSystem, statuses: Statuses): [ResolvedService, Statuses][] {
  const grouped = new Map<ResolvedService, Map<NodeId, Json>>();
  for (const [node, body] of statuses) getOrInsert(grouped, serviceOf(system, node), () => new Map()).set(node, body);
  return [...grouped];
}

/** The services whose nodes do not hold the same data. The system has converged if there is none. */
export function divergedServices(system: ResolvedSystem, statuses: Statuses): [ResolvedService, Statuses][] {
  return byService(system, statuses).filter(([{ probes }, own]) => !probes.converged(own));
}

/** A truthy value that has every member, so that no use of it throws. */
const anything: unknown = new Proxy(() => anything, {
  get: (_, name) => (name === Symbol.toPrimitive ? () => 1 : name === Symbol.iterator ? () => [anything].values() : anything),
});

/**
 * A difference that `converged` has accepted by mistake: it has looked only for fields that no status has, or has taken the Map for a plain
 * object. A function that looks for nothing, like `() => true`, means to compare nothing.
 */
export function describeOverlooked(system: ResolvedSystem, bodies: StatusResponses = new Map()): string | undefined {
  for (const [{ probes }, own] of byService(system, answersIn(bodies))) {
    const difference = describeValues(own);
    if (difference === undefined || ![...own.values()].every(isJsonObject)) continue;
    let hasMissed = false;
    let hasRead = false;
    let valueOfMissing: unknown;
    const missingFields = new Proxy(
      {},
      {
        get(inherited, name) {
          if (typeof name !== 'string' || name in inherited || name === 'toJSON') return Reflect.get(inherited, name);
          hasMissed = true;
          return valueOfMissing;
        },
      },
    );
    const watch = (value: Json): Json => {
      if (!isJsonObject(value)) {
        hasRead = true;
        return value;
      }
      const getters = Object.entries(value).map(([name, item = null]) => [name, { enumerable: true, get: () => watch(item) }]);
      return Object.create(missingFields, Object.fromEntries(getters));
    };
    const watched = new Proxy(new Map([...own].map(([node, body]) => [node, watch(body)])), {
      get(map, name) {
        hasMissed ||= !(name in map);
        const member = Reflect.get(map, name);
        return typeof member === 'function' ? member.bind(map) : member;
      },
      ownKeys() {
        hasMissed = true;
        return [];
      },
    });
    if (!probes.converged(watched) || !hasMissed || hasRead) continue;
    // A function that wants a field to be absent, like `!status.error`, objects if every node has it.
    valueOfMissing = anything;
    if (probes.converged(watched)) return difference;
  }
  return undefined;
}

/** The nodes that gave no answer although the system's `status` worked. */
export function silentNodes(bodies: StatusResponses): NodeId[] {
  return [...bodies].flatMap(([node, body]) => (body === undefined && bodies.failures?.get(node)?.isException !== true ? [node] : []));
}

/** `for n1, status threw TypeError: ...`; undefined if the system's `status` threw no exception. */
export function describeException({ failures = new Map() }: StatusResponses): string | undefined {
  const [node, failure] = [...failures].find(([, { isException }]) => isException) ?? [];
  return failure === undefined ? undefined : `for ${node}, ${quoteFailure(failure)}`;
}

export function quoteFailure({ reason }: ProbeFailure): string {
  return brief(reason.replace(/\s+/g, ' ').replace(/\.$/, ''), REASON_CHARS_MAX);
}

export function describeStatuses(bodies: StatusResponses): string[] {
  return [...bodies].map(([node, body]) => {
    const failure = bodies.failures?.get(node);
    if (body !== undefined) return `${node}: ${JSON.stringify(body)}`;
    return `${node}: no answer${failure === undefined ? '' : ` (${quoteFailure(failure)})`}`;
  });
}

/**
 * `index is 7 on n1 and n2, 5 on n3`; undefined if the bodies are equal. Fields in which fewer nodes differ come first, since those that
 * differ on all nodes are often only names and counters. With `converged`, fields that it does not read are left out, if others differ.
 */
export function describeValues(bodies: ReadonlyMap<NodeId, Json>, converged?: (statuses: Statuses) => boolean): string | undefined {
  const byField = new Map<string, Map<NodeId, Json>>();
  for (const [node, body] of bodies)
    for (const [field, value] of leavesOf(body, '')) byField.set(field, (byField.get(field) ?? new Map()).set(node, value));
  const differing = [...byField]
    .map(([field, values]) => ({ field, groups: describeValueGroups([...bodies.keys()], values), rank: rankDisagreement(values) }))
    .filter(({ groups }) => groups.length > 1)
    .sort((a, b) => a.rank - b.rank);
  const read = converged === undefined ? new Set() : fieldsReadBy(converged, bodies);
  const compared = differing.filter(({ field }) => read.has(field));
  const shown = (compared.length > 0 ? compared : differing)
    .slice(0, FIELDS_MAX)
    .map(({ field, groups }) => `${brief(field, VALUE_CHARS_MAX) || 'the status'} is ${groups.join(', ')}`);
  return shown.length === 0 ? undefined : shown.join('; ');
}

/** The paths of the fields that `converged` reads in these statuses. It sees the same values as before, through getters. */
function fieldsReadBy(converged: (statuses: Statuses) => boolean, bodies: ReadonlyMap<NodeId, Json>): ReadonlySet<string> {
  const read = new Set<string>();
  const watch = (value: Json, path: string): Json => {
    read.add(path);
    if (!isJsonObject(value)) return value;
    const copy: Record<string, Json> = {};
    for (const [name, item = null] of Object.entries(value)) {
      const get = (): Json => watch(item, path === '' ? name : `${path}.${name}`);
      // A function may overwrite or delete the fields that it wants to ignore.
      const set = (other: Json): void => void Object.defineProperty(copy, name, { value: other, writable: true });
      Object.defineProperty(copy, name, { enumerable: true, configurable: true, get, set });
    }
    return copy;
  };
  converged(new Map([...bodies].map(([node, body]) => [node, watch(body, '')])));
  return read;
}

/** A node without data lacks many fields. Those must not displace a field in which the others disagree. */
function rankDisagreement(values: ReadonlyMap<NodeId, Json>): number {
  const valueCount = describeValueGroups([...values.keys()], values).length;
  return valueCount === 1 ? RANK_IF_ONLY_ABSENT : valueCount;
}

function leavesOf(value: Json, path: string): [path: string, value: Json][] {
  if (!isJsonObject(value)) return [[path, value]];
  return Object.entries(value).flatMap(([name, item]) => leavesOf(item, path === '' ? name : `${path}.${name}`));
}

/** Each value with its nodes: `7 on n1 and n2`. */
function describeValueGroups(nodes: readonly NodeId[], values: ReadonlyMap<NodeId, Json>): string[] {
  const textOf = (node: NodeId): string => JSON.stringify(values.get(node)) ?? 'absent';
  return [...new Set(nodes.map(textOf))].map(
    (text) => `${brief(text, VALUE_CHARS_MAX)} on ${nodes.filter((node) => textOf(node) === text).join(' and ')}`,
  );
}
