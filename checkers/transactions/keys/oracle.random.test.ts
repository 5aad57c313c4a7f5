/** `FAULTLINE_ORACLE_HISTORIES=100000 npx vitest run checkers/transactions/keys/oracle.random.test.ts` compares more histories. */
import { kv } from 'porcupine-wasm';
import { expect, it } from 'vitest';
import type { TransactionsEvidence } from '../../../src/core/index.ts';
import { drawsOf } from '../test-support/histories.ts';
import { eventsOfCalls, holdsByDefinition, randomCalls } from '../test-support/keys-oracle.ts';
import { checkKeys } from './check.ts';
import { keyRules } from './findings.ts';
import { minimumOf } from './minimum.ts';

const FULL_COUNT = 20_000;
const count = Number(process.env['FAULTLINE_ORACLE_HISTORIES'] ?? (Number(process.env['FUZZ_ROUNDS'] ?? 1) < 1 ? 500 : FULL_COUNT));

it.each(['sequential', 'causal'] as const)('%s agrees with its definition, and a minimum is invalid by itself', (level) => {
  const mistakes: string[] = [];
  const seen: Record<string, number> = {};
  for (let seed = 1; seed <= count && mistakes.length < 5; seed += 1) {
    const draw = drawsOf(seed);
    const calls = randomCalls(draw);
    const events = eventsOfCalls(calls, draw);
    const checked = checkKeys(kv, events, level, { isDeterministic: true });
    const expected = holdsByDefinition(calls, level) ? 'valid' : 'invalid';
    if (checked.verdict !== expected) mistakes.push(`seed ${seed}: ${checked.verdict}, not ${expected}: ${JSON.stringify(calls)}`);
    const { findings } = checked.explain();
    for (const name of [expected, ...findings.map(({ rule }) => rule)]) seen[name] = (seen[name] ?? 0) + 1;
    if (checked.verdict !== 'invalid') continue;
    const minimum = minimumOf(checked, calls.length)?.events ?? [];
    if (checkKeys(kv, minimum, level).verdict !== 'invalid') mistakes.push(`seed ${seed}: the minimum is not invalid`);
    for (const { evidence } of findings)
      mistakes.push(...falseEdges(evidence as TransactionsEvidence).map((edge) => `seed ${seed}: ${edge}`));
  }
  expect(mistakes).toEqual([]);
  // A history has only one final read, so none can differ.
  const all = Object.keys(keyRules).filter((rule) => rule !== 'final-reads-differ');
  const expected = count < FULL_COUNT ? ['acknowledged-write-lost', 'unwritten-value', 'read-your-writes', 'cycle'] : all;
  expect(['valid', ...expected].filter((name) => seen[name] === undefined)).toEqual([]);
  if ('FAULTLINE_ORACLE_HISTORIES' in process.env) console.log({ level, count, seen });
});

function falseEdges({ transactions, edges, cases = [], isCycle }: TransactionsEvidence): string[] {
  const wrong = [...edges, ...cases.flatMap((each) => each.edges)].filter(({ kind, from, to, sentence }) => {
    const [a, b] = [transactions[from.transaction], transactions[to.transaction]];
    if (a === undefined || b === undefined || !sentence.includes(a.name) || /undefined|transaction| {2}/.test(sentence)) return true;
    const isInOrder = a.outcome !== 'info' && a.complete !== null && a.complete < b.invoke;
    if (kind === 'process') return !isInOrder || a.process !== b.process;
    return kind === 'realtime' ? !isInOrder : a.steps[0]?.key !== b.steps[0]?.key;
  });
  const isClosed = edges.every(({ to }, i) => to.transaction === edges[(i + 1) % edges.length]?.from.transaction);
  return [...wrong.map(({ sentence }) => sentence), ...(isCycle && !isClosed ? ['no cycle'] : [])];
}
