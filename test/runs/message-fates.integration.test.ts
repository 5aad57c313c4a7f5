import { describe, expect, it } from 'vitest';
import { drawPlan, type ExploreStrategy } from '../../src/campaign/explore/index.ts';
import { testEntry } from '../../src/campaign/test-support/entry.ts';
import type { HistoryEvent, Plan, RunVerdict, TraceEvent } from '../../src/core/index.ts';
import { collectReport, type MessageColumns, type MessageOutcome, messageOutcomeCodes } from '../../src/report/index.ts';
import { simulateRun } from '../../src/run/simulated-run.ts';
import { flat, resolved } from '../../src/system/test-support/resolve.ts';
import { MessageWitness, type WitnessedMessage } from './support/message-witness.ts';

/** More seeds: `FATES_SEEDS=300 npx vitest run test/runs/message-fates.integration.test.ts`. */
const seedCount = Number(process.env['FATES_SEEDS'] ?? 5);
const seeds = Array.from({ length: seedCount }, (_, i) => i + 1);
const strategies: readonly ExploreStrategy[] = ['swarm', 'pct'];
/** Limit of messages with an unknown outcome: those in transit when the run ended. */
const UNKNOWN_SHARE_MAX = 0.05;

interface Watched {
  readonly plan: Plan;
  readonly verdict: RunVerdict;
  readonly history: readonly HistoryEvent[];
  readonly trace: readonly TraceEvent[];
  readonly witness: MessageWitness;
}

/** Whether the outcome that the report has for a message is true. */
type Truth = (fate: MessageOutcome, untilMs: number, message: WitnessedMessage, witness: MessageWitness) => boolean;

describe.each(strategies)('message outcomes in the report, for plans of %s', (strategy) => {
  const counts = new Map<string, number>();

  it.each(seeds)('are exact with `receive` events, and never wrong without them: seed %i', (seed) => {
    const run = watch(strategy, seed);
    const { messages, wrong } = compare(run, run.trace, isExactlyTrue);
    // A single node sends no messages.
    expect(messages.exact).toBe(run.plan.system.nodes.length > 1);
    expect(wrong).toEqual([]);
    count(messages, counts);
    const without = run.trace.filter(({ event }) => event !== 'receive');
    const inferred = compare(run, without, isNotFalse);
    expect(inferred.messages.exact).toBe(false);
    expect(inferred.wrong).toEqual([]);
    expect(inferred.messages.fate.length).toBe(messages.fate.length);
  });

  it('are rarely unknown, and include every kind', () => {
    const total = [...counts.values()].reduce((sum, some) => sum + some, 0);
    expect(total).toBeGreaterThan(1000);
    expect((counts.get('sent') ?? 0) / total).toBeLessThan(UNKNOWN_SHARE_MAX);
    for (const fate of ['arrived', 'doubled', 'lost']) expect(counts.get(fate), fate).toBeGreaterThan(0);
    if (seedCount > 5) console.log(strategy, JSON.stringify(Object.fromEntries(counts)));
  });
});

function watch(strategy: ExploreStrategy, seed: number): Watched {
  const expansion = drawPlan(testEntry, seed, strategy);
  const witness = new MessageWitness();
  const trace: TraceEvent[] = [];
  const { history, verdict } = simulateRun({
    expansion: { ...expansion, system: resolved(witness.watch(flat(expansion.system))) },
    reproduce: () => '',
    onEvent: (line) => witness.line(line),
    onTrace: (item) => {
      if (item.kind === 'event') trace.push(item.event);
    },
  });
  return { plan: expansion.plan, verdict, history, trace, witness };
}

function compare({ plan, verdict, history, witness }: Watched, trace: readonly TraceEvent[], isTrue: Truth) {
  const { messages, nodes } = collectReport({ plan, verdict, history, trace, observations: [], epochName: 'term' });
  const { fate, untilUs, atUs, from, to, type, types, details, detail } = messages;
  const sent = new Map<string, WitnessedMessage[]>();
  for (const message of witness.messages) {
    const key = `${message.from}>${message.to} ${Math.round(message.atMs * 1000)} ${message.described.type}`;
    sent.set(key, [...(sent.get(key) ?? []), message]);
  }
  const wrong: string[] = [];
  for (let i = 0; i < messages.count; i += 1) {
    const name = (places: ArrayLike<number>) => nodes[places[i] ?? -1]?.node ?? '';
    const key = `${name(from)}>${name(to)} ${atUs[i]} ${types[type[i] ?? -1]}`;
    const message = sent.get(key)?.shift();
    const reported = fateName(fate[i]);
    if (message !== undefined && isTrue(reported, (untilUs[i] ?? 0) / 1000, message, witness)) continue;
    wrong.push(`${key}, ${details[detail[i] ?? -1]}: reported ${reported} ${untilUs[i]}, received at ${JSON.stringify(message?.takenMs)}`);
  }
  return { messages, wrong };
}

/** Whether the outcome is complete and exact to the microsecond. */
function isExactlyTrue(fate: MessageOutcome, untilMs: number, message: WitnessedMessage, witness: MessageWitness): boolean {
  const [first, ...again] = message.takenMs;
  switch (fate) {
    case 'arrived':
    case 'delayed':
    case 'held':
      return first !== undefined && again.length === 0 && isSame(first, untilMs);
    case 'doubled':
      return first !== undefined && again.length > 0 && isSame(first, untilMs);
    case 'lost':
      return first === undefined && witness.isThrough(message);
    case 'sent':
      return first === undefined;
    default:
      return false;
  }
}

/** Without `receive` events, outcomes follow from the faults. They may be unknown, but not wrong. */
function isNotFalse(fate: MessageOutcome, _untilMs: number, { takenMs: [first] }: WitnessedMessage): boolean {
  return fate !== 'lost' || first === undefined;
}

function isSame(oneMs: number, otherMs: number): boolean {
  return Math.round(oneMs * 1000) === Math.round(otherMs * 1000);
}

function count({ fate }: MessageColumns, counts: Map<string, number>): void {
  for (let i = 0; i < fate.length; i += 1) counts.set(fateName(fate[i]), (counts.get(fateName(fate[i])) ?? 0) + 1);
}

function fateName(code: number | undefined): MessageOutcome {
  return (Object.keys(messageOutcomeCodes) as MessageOutcome[])[code ?? messageOutcomeCodes.sent] ?? 'sent';
}
