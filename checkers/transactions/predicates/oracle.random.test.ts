/** `FAULTLINE_ORACLE_HISTORIES=100000 npx vitest run checkers/transactions/predicates/oracle.random.test.ts` compares more histories. */
import { expect, it } from 'vitest';
import { implies } from '../levels.ts';
import { drawsOf } from '../test-support/histories.ts';
import { eventsOfExample, holdsByDefinition, oracleLevels, randomExample } from '../test-support/predicates-oracle.ts';
import { checkRows } from './check.ts';
import { RowHistory } from './history.ts';

const FULL_COUNT = 20_000;
const count = Number(process.env['FAULTLINE_ORACLE_HISTORIES'] ?? (Number(process.env['FUZZ_ROUNDS'] ?? 1) < 1 ? 400 : FULL_COUNT));

it('agrees with the definitions of the levels, and refutes none that holds', () => {
  const mistakes: string[] = [];
  const seen: Record<string, number> = {};
  for (let seed = 1; seed <= count && mistakes.length < 5; seed += 1) {
    const example = randomExample(drawsOf(seed));
    const history = new RowHistory();
    for (const event of eventsOfExample(example)) history.add(event);
    const holding = oracleLevels.filter((level) => holdsByDefinition(example, level));
    // Two levels for each history: one in turn, and the weakest that does not hold.
    for (const level of new Set([oracleLevels[seed % oracleLevels.length], oracleLevels.find((each) => !holding.includes(each))])) {
      if (level === undefined) continue;
      const { verdict, reason, anomalies, refuted, findings } = checkRows(history, level, { isDeterministic: true });
      const expected = holding.includes(level) ? 'valid' : 'invalid';
      const note = (mistake: string) => mistakes.push(`seed ${seed}, ${level}: ${mistake}: ${JSON.stringify(example)}`);
      if (verdict !== expected && !(expected === 'valid' && reason?.includes('nothing to check'))) note(`${verdict} (${reason})`);
      if (holding.some((each) => refuted.some((weaker) => implies(each, weaker)))) note(`refutes ${refuted}`);
      if (/undefined|NaN|key ""/.test(JSON.stringify(findings))) note('a sentence lacks a word');
      for (const name of [verdict, ...anomalies]) seen[name] = (seen[name] ?? 0) + 1;
    }
  }
  expect(mistakes).toEqual([]);
  const rare = count < FULL_COUNT ? [] : ['G-nonadjacent', 'G2-item', 'G-single-item', 'G1a'];
  expect(['valid', 'G2', 'G-single', 'G-single-realtime', ...rare].filter((name) => seen[name] === undefined)).toEqual([]);
  if ('FAULTLINE_ORACLE_HISTORIES' in process.env) console.log({ count, seen });
});
