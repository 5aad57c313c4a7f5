import {
  isClientEvent,
  isJsonObject,
  type Json,
  type JsonObject,
  type NodeId,
  type NodeObservation,
  stateUnder,
} from '../../core/index.ts';
import { brief, describeTarget, formatCount, readable } from '../words/index.ts';
import {
  type ExportedOperation,
  type ExportOptions,
  type ExportSource,
  eventPayload,
  isInside,
  type NodeStep,
  nodeSteps,
  type SentMessage,
  streamOperations,
} from './export-source.ts';

/**
 * Chrome's trace event format as a JSON object, which Perfetto (ui.perfetto.dev, "Open trace file") and chrome://tracing read. Each client
 * is a thread of one process; its operations are complete events (`X`), named after the called function and key. Counters (`C`) show how
 * many operations ended each second. Phases and lags of the harness are threads of another process, and faults are its async spans (`b`,
 * `e`). Each node has three threads: its role and epoch, the messages it sent, and those it received. A flow (`s`, `f`) connects the two
 * ends of a message that arrived.
 * Times are microseconds since the run began. Several messages in one microsecond are drawn side by side, one microsecond apart.
 *
 * The format cannot carry the order of events within one microsecond, values longer than a few hundred characters, which are cut, and
 * verdicts.
 */
export function* writeChromeTrace(source: ExportSource, options: ExportOptions): Generator<string> {
  const { plan, name } = source;
  const about = { run: name, plan: plan.name, seed: plan.seed, build: plan.build, system: plan.system.name, workload: plan.workload.name };
  yield `{"displayTimeUnit":"ms","otherData":${JSON.stringify(about)},"traceEvents":[\n`;
  let separator = '';
  for (const tracks of [clientTracks, faultTracks, nodeTracks]) {
    for (const event of tracks(source, options)) {
      yield `${separator}${JSON.stringify(event)}`;
      separator = ',\n';
    }
  }
  yield '\n]}\n';
}

const NAME_CHARS_MAX = 100;
const ARGUMENT_CHARS_MAX = 400;

/** One event as written to the file. */
type ChromeEvent = JsonObject;

/** One row of the picture: a thread of a process. */
interface Track {
  readonly pid: number;
  readonly tid: number;
}

/** The processes of the picture, from top to bottom. */
const processes = { clients: 1, run: 2, nodes: 3 } as const;

/**
 * Viewers identify threads by `tid` alone, and treat a thread whose `tid` equals the `pid` as the main thread. So every `tid` is unique.
 */
const THREADS_OF_A_PROCESS = 1_000_000;

function trackOf(pid: number, index: number): Track {
  return { pid, tid: pid * THREADS_OF_A_PROCESS + index };
}

function processNamed(pid: number, name: string): ChromeEvent[] {
  return [
    { ph: 'M', pid, name: 'process_name', args: { name } },
    { ph: 'M', pid, name: 'process_sort_index', args: { sort_index: pid } },
  ];
}

function threadNamed(track: Track, name: string): ChromeEvent[] {
  return [
    { ph: 'M', ...track, name: 'thread_name', args: { name: shown(name) } },
    { ph: 'M', ...track, name: 'thread_sort_index', args: { sort_index: track.tid } },
  ];
}

function complete(track: Track, cat: string, name: string, fromUs: number, toUs: number, args: JsonObject): ChromeEvent {
  return { ph: 'X', ...track, cat, name: shown(name), ts: fromUs, dur: Math.max(0, toUs - fromUs), args };
}

function shown(text: string): string {
  return brief(readable(text), NAME_CHARS_MAX);
}

/** A value as an argument of an event: JSON text, shortened. */
function argument(json: string): string {
  return brief(readable(json), ARGUMENT_CHARS_MAX);
}

/** Operations of every client, and counters of how many ended in each second. */
function* clientTracks({ plan, history }: ExportSource, { window }: ExportOptions): Generator<ChromeEvent> {
  const pid = processes.clients;
  yield* processNamed(pid, 'clients');
  const known = new Set<number>();
  let second = { index: -1, ok: 0, fail: 0, info: 0 };
  let lastUs = 0;
  const count = (): ChromeEvent => {
    const { index, ...args } = second;
    return { ph: 'C', pid, name: 'operations ended a second', ts: Math.max(0, index) * 1e6, args };
  };
  for (const operation of streamOperations(history(), ({ time }) => {
    lastUs = Math.max(lastUs, time / 1000);
  })) {
    const { invocation, completion } = operation;
    lastUs = Math.max(lastUs, (completion ?? invocation).time / 1000);
    if (!isInside(window, invocation.time / 1e6)) continue;
    const { concurrency } = plan.load;
    const client = concurrency > 0 ? invocation.process % concurrency : invocation.process;
    const track = trackOf(pid, client);
    if (!known.has(client)) yield* threadNamed(track, `client ${client}`);
    known.add(client);
    yield operationEvent(operation, track, lastUs);
    if (completion === undefined || completion.type === 'invoke') continue;
    const index = Math.floor(completion.time / 1e9);
    if (index !== second.index) {
      if (second.index >= 0) yield count();
      second = { index, ok: 0, fail: 0, info: 0 };
    }
    second[completion.type] += 1;
  }
  if (second.index < 0) return;
  yield count();
  yield { ph: 'C', pid, name: 'operations ended a second', ts: (second.index + 1) * 1e6, args: { ok: 0, fail: 0, info: 0 } };
}

/** An operation without an answer lasts until the end. */
function operationEvent({ invocation, completion }: ExportedOperation, track: Track, lastUs: number): ChromeEvent {
  const { f, key, process, index, value, time } = invocation;
  const outcome = completion?.type ?? 'open';
  const node = completion?.node ?? invocation.node;
  const args = {
    outcome,
    process,
    input: argument(JSON.stringify(value)),
    ...(key === undefined ? {} : { key: shown(key) }),
    ...(completion?.type === 'ok' ? { output: argument(JSON.stringify(completion.value)) } : {}),
    ...(completion?.seen === undefined ? {} : { seen: argument(JSON.stringify(completion.seen)) }),
    ...(completion?.error === undefined ? {} : { error: shown(completion.error) }),
    ...(node === undefined ? {} : { node: shown(node) }),
    invokeIndex: index,
    ...(completion === undefined ? {} : { completeIndex: completion.index }),
  };
  const name = `${f}${key === undefined ? '' : ` ${key}`}${outcome === 'ok' ? '' : ` (${outcome})`}`;
  return complete(track, `operation,${outcome}`, name, time / 1000, completion === undefined ? lastUs : completion.time / 1000, args);
}

const phaseTrack = trackOf(processes.run, 0);
const lagTrack = trackOf(processes.run, 1);
const deathTrack = trackOf(processes.run, 2);

/** Phases, faults as async spans, lags of the harness, and nodes that ended by themselves. They are few, so a window does not cut them. */
function* faultTracks({ history }: ExportSource, _options: ExportOptions): Generator<ChromeEvent> {
  yield* processNamed(processes.run, 'run');
  yield* threadNamed(phaseTrack, 'phases');
  yield* threadNamed(lagTrack, 'harness late');
  yield* threadNamed(deathTrack, 'nodes that ended by themselves');
  const open = new Map<string, ChromeEvent>();
  let phase: { readonly name: string; readonly fromUs: number } | undefined;
  let lastUs = 0;
  for (const event of history()) {
    const us = event.time / 1000;
    lastUs = Math.max(lastUs, us);
    if (isClientEvent(event) || !isJsonObject(event.value)) continue;
    const { value } = event;
    switch (event.f) {
      case 'phase':
        if (phase !== undefined) yield complete(phaseTrack, 'phase', phase.name, phase.fromUs, us, {});
        phase = { name: String(value['name']), fromUs: us };
        break;
      case 'fault-begin': {
        const begin = faultBegin(value, us);
        open.set(String(value['id']), begin);
        yield begin;
        break;
      }
      case 'fault-end': {
        const begin = open.get(String(value['id']));
        open.delete(String(value['id']));
        if (begin !== undefined)
          yield {
            ...begin,
            ph: 'e',
            ts: us,
            args: { state: shown(String(value['state'])), effect: argument(JSON.stringify(value['effect'] ?? null)) },
          };
        break;
      }
      case 'lag':
        if (typeof value['fromMs'] === 'number' && typeof value['toMs'] === 'number')
          yield complete(lagTrack, 'lag', 'late', value['fromMs'] * 1000, value['toMs'] * 1000, {});
        break;
      case 'node-died':
        yield { ph: 'i', s: 't', ...deathTrack, cat: 'death', name: shown(`${String(value['node'])} ended`), ts: us, args: {} };
        break;
      case 'node-rebuilt':
        yield { ph: 'i', s: 't', ...deathTrack, cat: 'death', name: shown(`${String(value['node'])} was emptied`), ts: us, args: {} };
        break;
      default:
        event satisfies never;
    }
  }
  if (phase !== undefined) yield complete(phaseTrack, 'phase', phase.name, phase.fromUs, lastUs, {});
  for (const begin of open.values()) yield { ...begin, ph: 'e', ts: lastUs, args: { state: 'not ended' } };
}

function faultBegin({ id, kind, target }: JsonObject, us: number): ChromeEvent {
  const targets = Array.isArray(target) ? (target as readonly Json[]).filter((item) => typeof item === 'string') : [];
  const name = shown(`${String(kind)} ${describeTarget(targets)}`.trim());
  return { ph: 'b', pid: processes.run, cat: 'fault', id: shown(String(id)), name, ts: us, args: { id: shown(String(id)) } };
}

/** Further messages are left out with a warning: viewers can handle about a million events. */
export const CHROME_MESSAGES_MAX = 200_000;
/** Sending and receiving take no time; a slice of one microsecond can be clicked. */
const MESSAGE_US = 1;

/** Each node's role, the messages it sent and received, and the flows between them. */
function* nodeTracks(source: ExportSource, options: ExportOptions): Generator<ChromeEvent> {
  yield* processNamed(processes.nodes, 'nodes');
  const downs = downsOf(source);
  if (source.lacksTraces === true) options.warn(`${source.name}: the run's folder has no traces, so the file has no messages`);
  const names = source.lacksTraces === true ? source.plan.system.nodes : [...source.traces.keys()];
  const nodes = new Map(names.map((node, i) => [node, new NodeTracks(i, downs.get(node) ?? [])]));
  for (const [node, { role, sends, receives }] of nodes) {
    yield* threadNamed(role, node);
    if (source.lacksTraces === true) continue;
    yield* threadNamed(sends, `${node} sends`);
    yield* threadNamed(receives, `${node} receives`);
  }
  let lastUs = 0;
  for (const observation of source.observations()) {
    if (source.lacksTraces === true) lastUs = Math.max(lastUs, observation.atMs * 1000);
    yield* nodes.get(observation.node)?.observe(observation, source.epochName) ?? [];
  }
  const flows = new Flows();
  for (const step of nodeSteps(source, options)) {
    const tracks = nodes.get(step.node);
    if (tracks === undefined) continue;
    const us = step.atMs * 1000;
    lastUs = Math.max(lastUs, us);
    if (isInside(options.window, step.atMs)) yield* flows.of(step, tracks, us);
  }
  for (const tracks of nodes.values()) yield* tracks.end(lastUs);
  if (flows.omitted > 0)
    options.warn(
      `${source.name}: the first ${formatCount(CHROME_MESSAGES_MAX)} messages are in the file, ${formatCount(flows.omitted)} are not`,
    );
}

class NodeTracks {
  readonly role: Track;
  readonly sends: Track;
  readonly receives: Track;
  /** When the last slice of each of the two tracks ends. */
  readonly freeUs = { sends: 0, receives: 0 };
  readonly #downs: number[];
  #name: string | undefined;
  #boot: number | undefined;
  #sinceUs = 0;
  #role: string | undefined;
  #epoch: number | undefined;

  constructor(index: number, downs: number[]) {
    this.role = trackOf(processes.nodes, index * 3);
    this.sends = trackOf(processes.nodes, index * 3 + 1);
    this.receives = trackOf(processes.nodes, index * 3 + 2);
    this.#downs = downs;
  }

  *observe({ atMs, boot, role, epoch }: NodeObservation, epochName: string): Generator<ChromeEvent> {
    this.#role = role ?? this.#role;
    this.#epoch = epoch ?? this.#epoch;
    if (this.#role === undefined) return;
    const name = this.#epoch === undefined ? this.#role : `${this.#role}, ${epochName} ${this.#epoch}`;
    if (name === this.#name && boot === this.#boot) return;
    yield* this.end(atMs * 1000);
    this.#boot = boot;
    this.#name = name;
    this.#sinceUs = atMs * 1000;
  }

  /** Ends the current role, at this time or when the node went down. */
  *end(us: number): Generator<ChromeEvent> {
    if (this.#name === undefined) return;
    while ((this.#downs[0] ?? us) < this.#sinceUs) this.#downs.shift();
    const toUs = Math.min(us, this.#downs[0] ?? us);
    yield complete(this.role, 'role', this.#name, this.#sinceUs, toUs, {});
    this.#name = undefined;
  }
}

/** Messages as slices, with an arrow from send to receipt if the message is known to have arrived. */
class Flows {
  readonly #leftUs = new WeakMap<SentMessage, { readonly track: Track; readonly us: number }>();
  #count = 0;
  #flow = 0;
  omitted = 0;

  *of(step: NodeStep, tracks: NodeTracks, us: number): Generator<ChromeEvent> {
    if (step.kind === 'receive') yield* this.#arrived(step.message, tracks, us);
    if (step.kind !== 'send' || this.#isFull()) return;
    const { message, event } = step;
    const at = take(tracks.freeUs, 'sends', us);
    this.#leftUs.set(message, { track: tracks.sends, us: at });
    yield complete(tracks.sends, 'message,send', `${message.type} to ${message.to}`, at, at + MESSAGE_US, {
      content: argument(JSON.stringify(eventPayload(event))),
    });
  }

  *#arrived(message: SentMessage, tracks: NodeTracks, us: number): Generator<ChromeEvent> {
    const left = this.#leftUs.get(message);
    if (left === undefined || this.#isFull()) return;
    const at = take(tracks.freeUs, 'receives', us);
    yield complete(tracks.receives, 'message,receive', `${message.type} from ${message.from}`, at, at + MESSAGE_US, {});
    this.#flow += 1;
    const flow = { cat: 'message', name: message.type, id: this.#flow };
    yield { ph: 's', ...left.track, ...flow, ts: left.us };
    yield { ph: 'f', bp: 'e', ...tracks.receives, ...flow, ts: at };
  }

  #isFull(): boolean {
    if (this.#count >= CHROME_MESSAGES_MAX) {
      this.omitted += 1;
      return true;
    }
    this.#count += 1;
    return false;
  }
}

/** Slices of one track must not overlap, so messages of the same microsecond are placed side by side. */
function take(freeUs: { sends: number; receives: number }, which: 'sends' | 'receives', us: number): number {
  const at = Math.max(us, freeUs[which]);
  freeUs[which] = at + MESSAGE_US;
  return at;
}

/** When a fault stopped each node or the node ended by itself, in microseconds. */
function downsOf({ history }: ExportSource): Map<NodeId, number[]> {
  const downs = new Map<NodeId, number[]>();
  for (const event of history()) {
    if (isClientEvent(event) || !isJsonObject(event.value)) continue;
    const { kind, target, node } = event.value;
    const isStopped = event.f === 'fault-begin' && stateUnder(String(kind)) === 'down';
    const targets = isStopped && Array.isArray(target) ? (target as readonly Json[]) : [];
    for (const down of event.f === 'node-died' ? [node] : targets)
      if (typeof down === 'string') downs.set(down, [...(downs.get(down) ?? []), event.time / 1000]);
  }
  return downs;
}
