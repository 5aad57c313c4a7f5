/** A variable may have one of our own words as its value by chance, like `LOG_FORMAT=text`. The words here come from stored runs. */
import { cpSync, existsSync, readdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, describe, expect, it } from 'vitest';
import { type EvidenceType, isJsonObject, type Json, type Plan, type RunVerdict } from '../../../src/core/index.ts';
import { failureKindOf, findingOperations, findingsInOrder, otherFieldsOf } from '../../../src/findings/index.ts';
import { formatVerdict } from '../../../src/report/index.ts';
import { declarationsOf } from '../../../src/run/record/declarations.ts';
import { simulatedPlan } from '../../../src/run/test-support/simulated.ts';
import { lineShape, logTimeShape, noteShape, observationShape, Secrets, verdictShape } from '../../../src/secrets/index.ts';
import { latestRun, makeFolder, runCli } from '../support/cli.ts';
import { writeShop } from '../support/shop.ts';
import { writeSmallSystem } from '../support/small-system.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const simulated = ['--world', 'simulated', '--seed', '1'];
const raft = [...simulated, '--system', 'raft', '--nodes', '3'];
const stuckPlan: Plan = {
  ...simulatedPlan,
  system: { ...simulatedPlan.system, config: { heartbeatMs: 50, electionTimeoutMs: [3000, 3500] } },
  phases: { ...simulatedPlan.phases, coreMs: 1000, convergenceMs: 10_000 },
  faults: [{ id: 'f1', kind: 'power-cut', target: 'all', when: { atMs: 2900 } }],
  core: { stops: [{ node: 'n3', how: 'dead' }], cuts: [] },
};

/** The arguments of a run with each kind of finding. */
const runs: Readonly<Record<EvidenceType, () => string[]>> = {
  linearizability: () => [join(import.meta.dirname, '../../fixtures/simulated-run-1/plan.json')],
  logs: () => [...raft, '--bug', 'nothing-durable', '--time-limit', '3s', '--nemesis', 'power-cut'],
  transactions: () => [...raft, '--bug', 'transaction-reads-early', '--workload', 'list-append', '--rate', '500', ...calm],
  operations() {
    writeShop(folder.path, true);
    return ['suite.yaml', ...simulated];
  },
  liveness() {
    writeFileSync(join(folder.path, 'stuck.json'), JSON.stringify(stuckPlan));
    return ['stuck.json'];
  },
  crash() {
    writeSmallSystem(folder.path, 'crashing', { atOperation: "if (count === 20) throw new Error('no')" }, { timeLimit: '1s' });
    return ['crashing.yaml'];
  },
};
const calm = ['--nemesis', 'none', '--time-limit', '500ms'];

describe.each(Object.entries(runs))('a finding of the kind %s', (type, argumentsOf) => {
  let dir = '';
  let words: string[] = [];
  const read = <T>(name: string): T => JSON.parse(readFileSync(join(dir, name), 'utf8'));
  const secretsWith = (values: readonly string[]): Secrets =>
    new Secrets(Object.fromEntries(values.entries()), declarationsOf(read<Plan>('plan.json')));

  it('is in a stored run', async () => {
    const { code, stdout, stderr } = await runCli(folder.path, 'run', ...argumentsOf());
    expect(code, stdout + stderr).toBe(1);
    dir = realpathSync(latestRun(folder.path));
    expect(findingsInOrder(read<RunVerdict>('verdict.json').results).map(({ finding }) => finding.evidence?.['type'])).toContain(type);
    words = [...new Set([read<Json>('verdict.json'), ...filesOf(dir).flatMap(linesOf)].flatMap(wordsOf))];
    expect(words.length).toBeGreaterThan(50);
  });

  it('keeps its proof with any keys and tags of that run as the values of variables', () => {
    const verdict = read<RunVerdict>('verdict.json');
    const keepsProof = (values: string[]): void => {
      const secrets = secretsWith(values);
      const masked = secrets.maskValue(verdict, verdictShape);
      expect(wordsOf(masked as unknown as Json)).toEqual(wordsOf(verdict as unknown as Json));
      expect(proofOf(masked)).toEqual(proofOf(verdict));
      expect(formatVerdict(masked)).toContain('VIOLATION');
    };
    keepsProof(words);
    fc.assert(fc.property(fc.subarray(words, { minLength: 1, maxLength: 3 }), keepsProof), { numRuns: 20 });
  });

  it('keeps them in its history, notes and traces, so it is judged in the same way again', async () => {
    const secrets = secretsWith(words);
    const copy = join(folder.path, `masked-${type}`);
    cpSync(dir, copy, { recursive: true });
    const mask = (file: string, line: Json): Json => {
      if (file.endsWith('history.jsonl')) return secrets.maskEvent(line);
      if (file.endsWith('notes.jsonl')) return secrets.maskValue(line, noteShape);
      if (file.endsWith('log-times.jsonl')) return secrets.maskValue(line, logTimeShape);
      return secrets.maskValue(line, file.endsWith('observations.jsonl') ? observationShape : lineShape);
    };
    for (const file of filesOf(copy)) {
      const lines = linesOf(file);
      const masked = lines.map((line) => mask(file, line));
      expect([...new Set(masked.flatMap(wordsOf))], file).toEqual([...new Set(lines.flatMap(wordsOf))]);
      writeFileSync(file, masked.map((line) => `${JSON.stringify(line)}\n`).join(''));
    }
    const check = async (run: string) =>
      JSON.parse((await runCli(folder.path, 'check', run, '--reporter', 'json')).stdout).runs[0].checkers;
    expect(await check(copy)).toEqual(await check(dir));
  });
});

it('a run on real processes prints and stores its proof with all its keys in --env', async () => {
  writeSmallSystem(folder.path, 'forgetful', { atOperation: 'if (count % 10 === 0) store.clear()' }, { timeLimit: '1s' });
  const run = async (words: readonly string[]) => {
    const { stdout } = await runCli(folder.path, 'run', 'forgetful.yaml', ...words.flatMap((word, i) => ['--env', `V${i}=${word}`]));
    const verdict: RunVerdict = JSON.parse(readFileSync(join(latestRun(folder.path), 'verdict.json'), 'utf8'));
    expect(stdout).toMatch(/^ +2\. /m);
    expect(proofOf(verdict)[0]?.operations).not.toEqual([]);
    return wordsOf(verdict as unknown as Json);
  };
  const masked = await run([...new Set(await run([]))]);
  expect(masked.filter((word) => word.includes('***'))).toEqual([]);
});

function proofOf({ results }: RunVerdict) {
  return findingsInOrder(results).map(({ finding }) => ({
    kind: failureKindOf(finding),
    operations: findingOperations(finding).map(({ event }) => event),
    otherFields: Object.keys(otherFieldsOf(finding, true)),
  }));
}

function filesOf(dir: string): string[] {
  const folders = [dir, join(dir, 'trace')].filter((each) => existsSync(each));
  return folders.flatMap((each) => readdirSync(each).flatMap((name) => (name.endsWith('.jsonl') ? join(each, name) : [])));
}

function linesOf(file: string): Json[] {
  const lines = readFileSync(file, 'utf8').split('\n');
  return lines.filter((line) => line !== '').map((line) => JSON.parse(line));
}

const tags = ['type', 'f', 'outcome', 'verdict', 'kind', 'event', 'role', 'rule', 'checker', 'anomaly', 'process', 'next', 'weakened'];

/** All keys, and the tags among the values. The names of a node's assertions are its own free text. */
function wordsOf(value: Json): string[] {
  if (Array.isArray(value)) return value.flatMap(wordsOf);
  if (!isJsonObject(value)) return [];
  return Object.entries(value).flatMap(([key, item]) => {
    if (key === 'sometimes') return [key];
    return tags.includes(key) && typeof item === 'string' ? [key, item] : [key, ...wordsOf(item)];
  });
}
