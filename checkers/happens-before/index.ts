import {
  type About,
  boundFindings,
  type Checker,
  type CheckerResult,
  type CheckerRule,
  type Finding,
  getOrInsert,
  isJsonObject,
  referTo,
  type TraceEvent,
  type TraceReader,
  traceSession,
} from '../../src/core/index.ts';

const about: About = {
  property:
    'Event a happened before event b if the same process did a first, or if b received a message that was sent at a or later. Then a has the lower Lamport time, and b counts a in its vector clock. The other way round, a vector clock counts nothing else.',
  broken: 'Two events that the clocks put in the wrong order, or in none. Whoever resolves conflicts by such clocks loses data.',
  cannotSee:
    'What a restarted node learns from its disk: it counts as a new process, which knows nothing. The setting `clocks: true` gives these clocks to a `protocol`.',
  from: 'Lamport, "Time, clocks, and the ordering of events in a distributed system" (1978); Fidge (1988) and Mattern (1989) for vector clocks.',
};

const rules = {
  'lamport-order': {
    holds: 'An event has a later Lamport time than every event that happened before it.',
    title: 'a Lamport clock put two events in the wrong order',
    why: 'Whoever sorts events by these times puts an effect before its cause.',
    rank: 1,
  },
  'vector-order': {
    holds: 'The vector clock of an event counts exactly the events that happened before it.',
    title: 'a vector clock did not show what had happened before',
    why: 'Whoever compares two versions by these clocks may throw away the newer one.',
    rank: 2,
  },
} satisfies Record<string, CheckerRule>;

/** More findings are not listed. */
const FINDINGS_MAX = 10;

/** Compares the fields `lamport` and `vector` of trace events with the order that follows from the numbers of messages. */
export const happensBefore: Checker = {
  name: 'happens-before',
  description: 'The logical clocks of the nodes show which event happened before which.',
  about,
  rules,
  open: (context) => traceSession(context, new HappensBeforeSession(context.traced)),
};

/** What the messages prove about the last event of a process. */
interface Process {
  readonly name: string;
  /** By process: the number of its last event that happened before. */
  known: Readonly<Record<string, number>>;
  last: TraceEvent | undefined;
  /** Events that must wait until the trace of another node shows the message that they received. */
  readonly waiting: TraceEvent[];
}

interface Sent {
  readonly event: TraceEvent;
  readonly known: Readonly<Record<string, number>>;
}

class HappensBeforeSession implements TraceReader {
  readonly #processes = new Map<string, Process>();
  /** By process and number of the event. */
  readonly #sent = new Map<string, Sent>();
  /** By message: the process that waits for it. */
  readonly #wanted = new Map<string, Process[]>();
  /** Processes whose vector clocks were wrong: they stay wrong. */
  readonly #wrong = new Set<string>();
  readonly #findings: Finding[] = [];
  readonly #traced: boolean;
  #count = 0;

  constructor(traced: boolean) {
    this.#traced = traced;
  }

  event(event: TraceEvent): void {
    const name = processOf(event.node, event.boot);
    const process = getOrInsert(this.#processes, name, () => ({ name, known: {}, last: undefined, waiting: [] }));
    process.waiting.push(event);
    if (process.waiting.length === 1) this.#goOn(process);
  }

  finish(blindSpot: string | undefined): CheckerResult {
    const reason = this.#traced && this.#count === 0 ? 'the nodes have no logical clocks: the setting `clocks: true` adds them' : blindSpot;
    if (reason !== undefined && this.#findings.length === 0) return { verdict: 'unknown', reason, findings: [] };
    return {
      verdict: this.#findings.length === 0 ? 'valid' : 'invalid',
      ...(reason !== undefined && { undecided: reason }),
      findings: boundFindings(this.#findings, FINDINGS_MAX, ({ rule }) => rule),
      counts: { 'lamport-order': this.#count, 'vector-order': this.#count },
    };
  }

  /** Checks the events of a process until one of them received a message that is not known yet. */
  #goOn(first: Process): void {
    const ready = [first];
    for (let process = ready.pop(); process !== undefined; process = ready.pop()) {
      for (let event = process.waiting[0]; event !== undefined; event = process.waiting[0]) {
        const message =
          event.event === 'receive' ? `${processOf(String(event['from']), Number(event['fromBoot']))} ${event['fromSeq']}` : undefined;
        const sent = message === undefined ? undefined : this.#sent.get(message);
        if (message !== undefined && sent === undefined) {
          this.#wanted.set(message, [...(this.#wanted.get(message) ?? []), process]);
          break;
        }
        process.waiting.shift();
        this.#check(process, event, sent);
        if (event.event !== 'send') continue;
        const id = `${process.name} ${event.seq}`;
        this.#sent.set(id, { event, known: process.known });
        ready.push(...(this.#wanted.get(id) ?? []));
        this.#wanted.delete(id);
      }
    }
  }

  #check(process: Process, event: TraceEvent, sent: Sent | undefined): void {
    const before = [process.last, sent?.event].filter((each) => each !== undefined);
    const known: Record<string, number> = { ...process.known, [process.name]: event.seq };
    for (const [name, seq] of Object.entries(sent?.known ?? {})) known[name] = Math.max(known[name] ?? 0, seq);
    process.known = known;
    process.last = event;
    const { lamport, vector } = event;
    if (typeof lamport !== 'number' || !isJsonObject(vector)) return;
    this.#count += 1;
    const later = before.find((each) => Number(each['lamport']) >= lamport);
    if (later !== undefined) {
      const title =
        later === sent?.event
          ? `${event.node} gave the receipt of a message the Lamport time ${lamport}, though ${later.node} had given its sending ${later['lamport']}`
          : `${nameTraceEvent(event)} had the Lamport time ${lamport}, and the event before it had ${later['lamport']}`;
      this.#found('lamport-order', [later, event], title);
    }
    if (this.#wrong.has(process.name)) return;
    for (const name of new Set([...Object.keys(known), ...Object.keys(vector)])) {
      const right = known[name] ?? 0;
      const shown = Number(vector[name] ?? 0);
      if (right === shown) continue;
      this.#wrong.add(process.name);
      const isOwn = name === process.name;
      const whose = isOwn ? 'of its own events' : `events of ${readable(name)}`;
      const title = `the vector clock of ${nameTraceEvent(event)} counts ${shown} ${whose}, and should count ${right}`;
      const anew = isOwn && event.boot > 1 ? ` A restarted node is a new process, whose entry is ${name}.` : '';
      this.#found('vector-order', [event], title, anew);
      return;
    }
  }

  #found(rule: keyof typeof rules, events: readonly TraceEvent[], title: string, further = ''): void {
    const trace = events.map(referTo);
    // The clock of the last event is wrong.
    const node = events.at(-1)?.node ?? '';
    this.#findings.push({ rule, title, message: `${title.charAt(0).toUpperCase()}${title.slice(1)}.${further}`, node, trace });
  }
}

/** A restarted node is another process. */
function processOf(node: string, boot: number): string {
  return boot === 1 ? node : `${node}/${boot}`;
}

function nameTraceEvent({ node, boot, seq }: TraceEvent): string {
  return `event ${seq} of ${readable(processOf(node, boot))}`;
}

/** `n2/3` is the process of `n2` after its second restart. */
function readable(process: string): string {
  const [node, boot] = process.split('/');
  return boot === undefined ? process : `${node} (boot ${boot})`;
}
