import { describe, expect, it } from 'vitest';
import type { Finding, Host, JsonObject, Link, SentFrame, SimulatedLaunch, System, TraceEvent } from '../../core/index.ts';
import { flat, resolved } from '../../system/test-support/resolve.ts';
import { runPlan, simulatedPlan } from '../test-support/simulated.ts';
import { TraceCheck } from './trace-check.ts';

type Sent = readonly [Link, SentFrame];

/** What nodes said and sent, in order, in a simulated run with restarts. */
interface Conversation {
  readonly events: readonly TraceEvent[];
  readonly messages: readonly Sent[];
}

const restarts: typeof simulatedPlan = {
  ...simulatedPlan,
  faults: [{ id: 'restart', kind: 'kill', target: 'leader', when: { atMs: 1000 }, forMs: 500 }],
};

describe('the messages of a node', () => {
  const { events, messages } = converse();

  it('agree with a true trace, whichever is read first', () => {
    const inTrace = events.filter(({ event }) => event === 'send').length;
    expect(messages.length).toBeGreaterThan(500);
    expect(inTrace).toBe(messages.length);
    const sound = { verdict: 'valid', counts: { messages: messages.length, contradictions: 0 } };
    expect(checked(events, messages).result).toMatchObject(sound);
    expect(checked(events, messages, 'messages first').result).toMatchObject(sound);
  });

  it('may get lost before the proxy sees them', () => {
    const rest = messages.filter((_, i) => i % 3 !== 0);
    expect(checked(events, rest).result).toMatchObject({ verdict: 'valid', counts: { messages: rest.length } });
  });

  const isAcknowledgement = ({ event, type, success }: TraceEvent) => event === 'send' && type === 'append-reply' && success === true;
  const place = events.findIndex(isAcknowledgement);
  const acknowledgement = events[place] as TraceEvent;
  const { node, boot, seq, at, to } = acknowledgement;

  it.each(['trace first', 'messages first'] as const)('reveal an acknowledgement that the trace changes: %s', (order) => {
    const changed = { ...acknowledgement, matchIndex: 12_345 };
    const { result, found } = checked(events.with(place, changed), messages, order);
    const finding = {
      rule: 'false-send',
      message: expect.stringMatching(new RegExp(`^${node} sent ${to} the message append-reply .* says instead: .*12345`)),
      trace: [{ node, boot, seq, at }],
    };
    expect(result).toMatchObject({ verdict: 'invalid', findings: [finding] });
    expect(found).toEqual(result?.findings);
  });

  it.each(['trace first', 'messages first'] as const)('reveal an acknowledgement that the trace leaves out: %s', (order) => {
    const other: TraceEvent = { node, boot, seq, at, event: 'idle' };
    expect(checked(events.with(place, other), messages, order).result).toMatchObject({ findings: [{ rule: 'false-send' }] });
  });

  it('reveal a trace that ends too early', () => {
    const last = messages.findLastIndex(([link]) => link.from === node);
    const upTo = events.findLastIndex((event) => event.node === node && event.event === 'send');
    const short = events.filter((event, i) => event.node !== node || i < upTo);
    const message = expect.stringContaining(`the trace of ${node} has no event about it`);
    expect(checked(short, messages.slice(0, last + 1)).result).toMatchObject({ findings: [{ rule: 'false-send', message }] });
  });

  it('prove nothing about a trace with a gap', () => {
    const check = openCheck();
    check.trace({ kind: 'gap', node, boot, afterSeq: seq - 1, reason: 'unreadable' });
    for (const [link, frame] of messages.filter(([{ from }]) => from === node)) check.sent(link, frame);
    expect(check.result()).toBeUndefined();
  });
});

describe('the files of a node', () => {
  it('have every record that the trace calls durable, after kills and power cuts', () => {
    const power = { id: 'power', kind: 'power-cut', target: 'n2', when: { atMs: 2000 }, forMs: 300 } as const;
    const config = { ...simulatedPlan.system.config, snapshotEntries: 20 };
    const plan = { ...restarts, seed: 31, system: { ...restarts.system, config }, faults: [...restarts.faults, power] };
    const { trace } = runPlan(plan).verdict.results;
    expect(trace).toMatchObject({ verdict: 'valid' });
    expect(trace?.counts?.['records']).toBeGreaterThan(5);
  });

  it.each(['raft', 'primary-backup'])('reveal a record of %s that was never written', (name) => {
    const plan = { ...simulatedPlan, seed: 11, system: { ...simulatedPlan.system, name, config: {} }, checkers: ['linearizability'] };
    const invented = { kind: 'invented', by: 'the node' };
    const { verdict } = runPlan(plan, (expansion) => ({
      ...expansion,
      system: resolved(
        tracing(flat(expansion.system), (event) =>
          event.event === 'persist' ? { ...event, records: [...(event['records'] as JsonObject[]), invented] } : event,
        ),
      ),
    }));
    const message = expect.stringMatching(/^The trace of n2 says that {"kind":"invented","by":"the node"} is durable in its file /);
    expect(verdict).toMatchObject({ outcome: 'violation', results: { trace: { findings: [{ rule: 'false-persist', message }] } } });
  });

  const vote = (term: number) => ({ kind: 'vote', term, votedFor: 'n1' });
  const persist = (seq: number, ...records: JsonObject[]) => ({ seq, event: 'persist', file: 'wal', length: seq, records });
  const replace = (seq: number) => ({ seq, event: 'replace', file: 'wal' });

  it.each([
    ['has what was replaced', [persist(1, vote(1)), replace(2), persist(3, { kind: 'reset' }, vote(2))], [vote(2)], 'valid'],
    ['lacks what was replaced', [persist(1, vote(1)), replace(2), persist(3, { kind: 'reset' }, vote(2))], [vote(1)], 'invalid'],
    ['has more than was synced', [persist(1, vote(1)), persist(2, vote(3))], [vote(1), vote(2), vote(3), vote(4)], 'valid'],
    ['has another order', [persist(1, vote(1)), persist(2, vote(2))], [vote(2), vote(1)], 'invalid'],
    ['may be old or new while it is replaced', [persist(1, vote(1)), replace(2), persist(3, vote(2))], [vote(3)], undefined],
  ])('a file %s', (_, events, stored, verdict) => {
    const check = openCheck({ describeFile: () => stored });
    for (const event of events) check.trace({ kind: 'event', event: { node: 'n1', boot: 1, at: 0, ...event } as TraceEvent });
    check.ended(() => new Uint8Array(1));
    expect(check.result()?.verdict).toBe(verdict);
  });
});

function openCheck(system: Pick<System, 'describeFile'> = {}, found: (finding: Finding) => void = () => {}): TraceCheck {
  return new TraceCheck({ plan: { ...simulatedPlan, world: 'local' }, system: resolved(system), found });
}

function checked(events: readonly TraceEvent[], messages: readonly Sent[], order = 'trace first') {
  const found: Finding[] = [];
  const check = openCheck({}, (finding) => found.push(finding));
  const traces = () => {
    for (const event of events) check.trace({ kind: 'event', event });
  };
  if (order === 'trace first') traces();
  for (const [link, frame] of messages) check.sent(link, frame);
  if (order !== 'trace first') traces();
  return { result: check.result(), found };
}

/** Reads each message from its bytes, as the proxies of real processes do. */
function converse(): Conversation {
  const events: TraceEvent[] = [];
  const messages: Sent[] = [];
  runPlan(restarts, (expansion) => ({
    ...expansion,
    system: resolved(
      withPorts(flat(expansion.system), ({ node, ports }) => ({
        ...ports,
        trace: (step) => {
          events.push(...(JSON.parse(JSON.stringify(step)) as TraceEvent[]));
          ports.trace?.(step);
        },
        send: (to, bytes, described) => {
          const frame = expansion.system.services[0].observation.describeFrame(bytes);
          if (frame !== undefined) messages.push([{ from: node, to }, frame]);
          ports.send(to, bytes, described);
        },
      })),
    ),
  }));
  return { events, messages };
}

/** The same system, whose nodes write other events than those that happened. */
function tracing(system: System, change: (event: TraceEvent) => TraceEvent): System {
  return withPorts(system, ({ ports }) => ({ ...ports, trace: (events) => ports.trace?.(events.map(change)) }));
}

function withPorts(system: System, change: (launch: SimulatedLaunch) => SimulatedLaunch['ports']): System {
  const simulate = (launch: SimulatedLaunch): Host => {
    const host = system.simulate?.({ ...launch, ports: change(launch) });
    if (host === undefined) throw new Error(`${system.name} cannot be simulated`);
    return host;
  };
  return { ...system, simulate };
}
