import {
  type CheckerResult,
  evictOldest,
  type Finding,
  getOrInsert,
  isJsonObject,
  type Json,
  type JsonObject,
  type Link,
  type NodeId,
  type Plan,
  Rebuilds,
  type ResolvedSystem,
  type SentFrame,
  sameJson,
  serviceOf,
  type TraceEvent,
  type TraceItem,
  worldNamed,
} from '../../core/index.ts';

/** Messages of each node that wait for their trace event, and `send` events that wait for their message. The oldest are given up. */
const WAITING_MAX = 10_000;
/** The newest durable records of each file that are compared. */
const RECORDS_MAX = 10_000;

/** Fields of a `send` event that the runtime writes. A field of the message with the same name is not in the trace. */
const ownFields: ReadonlySet<string> = new Set(['node', 'boot', 'seq', 'at', 'event', 'to', 'type']);

interface TraceCheckOptions {
  readonly plan: Pick<Plan, 'world' | 'seed'> & { readonly system: Pick<Plan['system'], 'nodes'> };
  readonly system: Pick<ResolvedSystem, 'services'>;
  readonly found: (finding: Finding) => void;
}

/** In the simulated world, the files of each node are compared in one of this many seeds. */
const SEEDS_PER_FILE = 10;

/**
 * Compares what nodes say about themselves with what the harness can see itself: a message with the `send` event that its stamp names, and
 * the files that a node leaves behind with its `persist` events.
 *
 * A correct node is never accused. Its runtime writes the event before the message leaves and after the data is durable, and a kill loses no
 * event. So each message has its event, and each durable record is in its file. The reverse is not required: a message may be lost before it
 * reaches the proxy, and a file may have records that were never synced. Whatever is uncertain is not compared: nodes whose trace has a gap,
 * damaged disks, and a file that the node was replacing when it ended.
 *
 * In the simulated world there are no proxies: a message and its event come from the same code. There some seeds compare the files of one
 * node, because reading all of them would slow down a campaign of many seeds.
 */
export class TraceCheck {
  readonly rebuilds: Rebuilds = new Rebuilds();
  readonly #options: TraceCheckOptions;
  readonly #isSimulated: boolean;
  /** The nodes whose files are compared. */
  readonly #owners: ReadonlySet<NodeId>;
  readonly #nodes = new Map<NodeId, NodeStatements>();
  readonly #findings: Finding[] = [];
  readonly #reported = new Set<string>();
  readonly #counts = { messages: 0, records: 0, contradictions: 0 };

  constructor(options: TraceCheckOptions) {
    const { world, seed, system } = options.plan;
    this.#options = options;
    this.#isSimulated = !worldNamed(world).realProcesses;
    this.#owners = new Set(system.nodes.filter((_, i) => !this.#isSimulated || i === seed % SEEDS_PER_FILE));
  }

  trace(item: TraceItem): void {
    if (item.kind === 'gap') {
      this.#of(item.node).hasGap = true;
      return;
    }
    const { event } = item;
    // Read once: a campaign passes here for each event of every seed.
    const name = event.event;
    const isOfFile = name === 'persist' || name === 'replace';
    if (this.#isSimulated && !isOfFile) return;
    const node = this.#of(event.node);
    if (isOfFile && this.#owners.has(event.node)) {
      this.#forgetDeletedFiles(event.node, event.boot);
      node.fileOf(event)?.take(event);
    }
    if (this.#isSimulated) return;
    const number = eventOrdinal(event);
    const message = node.messages.get(number);
    node.read = number;
    if (message !== undefined) {
      node.messages.delete(number);
      this.#compare(node, message, event);
    } else if (name === 'send' && event['routed'] === undefined) {
      node.sends.set(number, event);
      node.givenUp = evictOldest(node.sends, WAITING_MAX) ?? node.givenUp;
    }
  }

  /** A proxy has got this message. Its event was written before, but may not have been read yet. */
  sent(link: Link, { sentAs, ...frame }: SentFrame): void {
    if (sentAs === undefined) return;
    const node = this.#of(link.from);
    const message = { ...frame, link, sentAs };
    const number = eventOrdinal(sentAs);
    if (sentAs.seq > 0 && number > node.read) {
      node.messages.set(number, message);
      evictOldest(node.messages, WAITING_MAX);
      return;
    }
    const event = node.sends.get(number);
    if (event === undefined && sentAs.seq > 0 && number <= node.givenUp) return;
    node.sends.delete(number);
    this.#compare(node, message, event);
  }

  /** All nodes have ended, and their traces are complete. */
  ended(read: (node: NodeId, file: string) => Uint8Array | undefined): void {
    const { system } = this.#options;
    for (const [name, node] of this.#nodes) {
      const { describeFile } = serviceOf(system, name).observation;
      if (describeFile === undefined) continue;
      this.#forgetDeletedFiles(name, Number.POSITIVE_INFINITY);
      for (const [file, { records }] of node.files) {
        if (node.hasGap || records.length === 0) continue;
        const bytes = read(name, file);
        const stored = bytes === undefined ? undefined : describeFile(file, bytes);
        if (stored === undefined) continue;
        this.#counts.records += records.length;
        const missing = lastMissing(records, stored);
        if (missing !== undefined) this.#found(name, missingRecord(name, file, missing, stored));
      }
    }
  }

  /** Undefined if nothing could be compared. */
  result(): CheckerResult | undefined {
    // The traces are complete, so these messages have no event.
    for (const node of this.#nodes.values()) for (const message of node.messages.values()) this.#compare(node, message, undefined);
    const { messages, records } = this.#counts;
    if (messages + records === 0) return undefined;
    const counts = { ...this.#counts };
    const findings = this.#findings;
    if (findings.length === 0) return { verdict: 'valid', findings, counts };
    const reason = 'what a node said about itself is false, so checkers that read its trace prove nothing about this run';
    return { verdict: 'invalid', reason, findings, counts };
  }

  #forgetDeletedFiles(name: NodeId, boot: number): void {
    const node = this.#of(name);
    if (this.rebuilds.liesBetween(name, node.bootOfFiles, boot)) node.files.clear();
    node.bootOfFiles = boot;
  }

  #compare(node: NodeStatements, message: Message, event: TraceEvent | undefined): void {
    if (node.hasGap) return;
    this.#counts.messages += 1;
    if (event === undefined || !isAbout(event, message)) this.#found(message.link.from, falseSend(message, event));
  }

  /** A false trace often contradicts the facts in many places. The first of each kind is enough for each node. */
  #found(node: NodeId, finding: Finding): void {
    this.#counts.contradictions += 1;
    const kind = `${finding.rule} ${node}`;
    if (this.#reported.has(kind)) return;
    this.#reported.add(kind);
    this.#findings.push(finding);
    this.#options.found(finding);
  }

  #of(node: NodeId): NodeStatements {
    return getOrInsert(this.#nodes, node, () => new NodeStatements());
  }
}

/** A message as the proxy saw it. */
interface Message extends Required<SentFrame> {
  readonly link: Link;
}

/** What one node has said, as far as it is not compared yet. Events are numbered across all boots. */
class NodeStatements {
  hasGap = false;
  /** The newest event that was read. */
  read = 0;
  readonly messages = new Map<number, Message>();
  readonly sends = new Map<number, TraceEvent>();
  /** No `send` event up to this number is waiting any more, even if its message has not been seen. */
  givenUp = 0;
  /** The last boot that has said something about `files`. */
  bootOfFiles = 0;
  readonly files = new Map<string, DurableRecords>();

  fileOf({ file }: TraceEvent): DurableRecords | undefined {
    if (typeof file !== 'string') return undefined;
    return getOrInsert(this.files, file, () => new DurableRecords());
  }
}

/** The records that one file must have, according to the trace. */
class DurableRecords {
  records: Json[] = [];
  #boot = 0;
  /** Replacements in this boot that have not ended. If the node ends now, the file may have the old or the new contents. */
  #replacing = 0;

  take({ boot, event, records }: TraceEvent): void {
    if (boot !== this.#boot) this.#replacing = 0;
    this.#boot = boot;
    if (event === 'replace') {
      this.#replacing += 1;
      this.records = [];
      return;
    }
    if (!Array.isArray(records)) return;
    const isWhole = isReset(records[0]);
    if (isWhole) {
      this.#replacing -= 1;
      this.records = [];
    }
    if (this.#replacing > 0) return;
    for (const record of isWhole ? records.slice(1) : records) this.records.push(record);
    if (this.records.length > 2 * RECORDS_MAX) this.records = this.records.slice(-RECORDS_MAX);
  }
}

/** The runtime puts this record in front of those of a file that was replaced. */
function isReset(record: Json | undefined): boolean {
  return isJsonObject(record) && record['kind'] === 'reset';
}

/** Numbers the events of a node across its boots, in order. */
function eventOrdinal({ boot, seq }: { readonly boot: number; readonly seq: number }): number {
  return boot * 2 ** 32 + seq;
}

/** Deletes the oldest item and returns its key. */
function isAbout(event: TraceEvent, { link, type, fields }: Message): boolean {
  if (event.event !== 'send' || event['to'] !== link.to || event['type'] !== type) return false;
  return Object.entries(fields).every(([name, value]) => {
    const said = event[name];
    return said === undefined || ownFields.has(name) || sameJson(said, value);
  });
}

/**
 * The newest record that is not in the file, if the records are not there in this order. Others may be between them: they were written, but
 * the node ended before it knew that they are durable.
 */
function lastMissing(records: readonly Json[], stored: readonly Json[]): Json | undefined {
  let left = records.length;
  for (let i = stored.length - 1; i >= 0 && left > 0; i -= 1) if (sameJson(stored[i] ?? null, records[left - 1] ?? null)) left -= 1;
  return records[left - 1];
}

const about = {
  title: 'a node said something false about itself',
  why: 'Checkers that read the trace believe what a node writes about itself. If it is false, they may overlook a broken rule, or report one that was kept.',
  // Before broken rules of the protocol, which may only be a consequence.
  rank: 0,
};

function falseSend({ link, type, fields, sentAs }: Message, event: TraceEvent | undefined): Finding {
  const { from, to } = link;
  const said = event === undefined ? 'has no event about it' : `says instead: ${JSON.stringify(stripEventEnvelope(event))}`;
  return {
    rule: 'false-send',
    title: `the trace of ${from} is false about a message to ${to}`,
    message: `${from} sent ${to} the message ${type} ${JSON.stringify(fields)}, as the proxy between them saw, but the trace of ${from} ${said}.`,
    about,
    ...(event === undefined ? {} : { trace: [{ node: from, boot: event.boot, seq: event.seq, at: event.at }] }),
    evidence: { node: from, to, seen: { type, fields }, sentAs, traced: event === undefined ? null : stripEventEnvelope(event) },
  };
}

function stripEventEnvelope({ node: _, boot: __, seq: ___, at: ____, ...content }: TraceEvent): JsonObject {
  return content as JsonObject;
}

function missingRecord(node: NodeId, file: string, record: Json, stored: readonly Json[]): Finding {
  const newest = stored.at(-1);
  return {
    rule: 'false-persist',
    title: `the trace of ${node} is false about its file ${file}`,
    message: `The trace of ${node} says that ${JSON.stringify(record)} is durable in its file ${file}, but after the run the file does not have this record, or not in this order; ${newest === undefined ? 'no record in it can be read' : `its last one is ${JSON.stringify(newest)}`}.`,
    about,
    evidence: { node, file, traced: record, ...(newest === undefined ? {} : { newest }), recordCount: stored.length },
  };
}
