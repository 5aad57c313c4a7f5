/** `FAULTLINE_ORACLE_HISTORIES=100000 npx vitest run checkers/transactions/oracle.random.test.ts` compares more histories of each model. */
import { expect, it } from 'vitest';
import { consistencyLevels } from '../../src/core/index.ts';
import { compareWithOracle } from './test-support/histories.ts';

const FULL_COUNT = 2000;
const count = Number(process.env['FAULTLINE_ORACLE_HISTORIES'] ?? FULL_COUNT * Number(process.env['FUZZ_ROUNDS'] ?? 1));
/** Otherwise the verdict is compared at two levels, and the others are compared by `refuted`. */
const promised = process.env['FAULTLINE_ORACLE_LEVELS'] === 'all' ? consistencyLevels : undefined;
const common = [
  'G1a',
  'G-single-item',
  'G2-item',
  'G-single-item-process',
  'G-single-item-realtime',
  'G1c-realtime',
  'internal',
  'lost-update',
  'unwritten-value',
];
/** The sample of the gate may lack these, and those of a single model. */
const rare = ['G1b', 'G1c', 'future-read', 'cyclic-versions'];

it.each([
  ['list-append', ['G0', 'G0-process', 'G0-realtime', 'dirty-update', 'duplicate-elements', 'incompatible-order']],
  ['rw-register', ['non-monotonic-read']],
] as const)(
  '%s agrees with the definitions of all levels, and prints only true edges',
  (model, own) => {
    const mistakes: string[] = [];
    const seen: Record<string, number> = {};
    const holds: Record<string, number> = {};
    let edges = 0;
    let cases = 0;
    for (let seed = 1; seed <= count && mistakes.length < 5; seed += 1) {
      const compared = compareWithOracle(seed, model, promised);
      mistakes.push(...compared.mistakes.slice(0, 1));
      for (const name of compared.anomalies) seen[name] = (seen[name] ?? 0) + 1;
      for (const level of compared.holding) holds[level] = (holds[level] ?? 0) + 1;
      edges += compared.edgeCount;
      cases += compared.caseCount;
    }
    expect(mistakes).toEqual([]);
    expect(cases).toBeGreaterThan(0);
    const expected = count < FULL_COUNT ? common : [...common, ...rare, ...own];
    expect(expected.filter((name) => seen[name] === undefined)).toEqual([]);
    for (const level of consistencyLevels) expect([holds[level] === undefined, holds[level] === count], level).toEqual([false, false]);
    if ('FAULTLINE_ORACLE_HISTORIES' in process.env) console.log({ model, count, edges, cases, seen, holds });
  },
  60_000 + count * 100,
);
