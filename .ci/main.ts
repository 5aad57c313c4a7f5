/** The stages of `.ci/run`, which has installed what they need. The last line of the output is `N passed, M failed`. */
import { randomInt } from 'node:crypto';
import { rmSync } from 'node:fs';
import { delimiter, resolve } from 'node:path';
import { execa } from 'execa';
import { describeSlowestFiles, runStage, type Stage, type StageResult } from './stage.ts';

const SEED_MAX = 1_000_000;

const isFull = process.argv.includes('--full');
const seed = isFull ? (process.env['FUZZ_SEED'] ?? String(randomInt(2, SEED_MAX))) : '1';
const resultsFolder = resolve('results/ci');

const gateStages: Stage[] = [
  { name: 'unit', script: 'test' },
  { name: 'integration', script: 'test:integration' },
];
const fullStages: Stage[] = [
  { name: 'node24', script: 'test:programs', env: { PATH: `${process.env['FAULTLINE_NODE24']}${delimiter}${process.env['PATH']}` } },
  { name: 'full', script: 'test:full' },
];

process.env['FUZZ_SEED'] = seed;
rmSync(resultsFolder, { recursive: true, force: true });
console.log(`Random tests use FUZZ_SEED=${seed}`);
printSummary(await runStages());

async function runStages(): Promise<StageResult[]> {
  for (const script of ['lint', 'types', 'unused']) {
    const result = await runCheck(script);
    if (result.failed > 0) return [result];
  }
  const results: StageResult[] = [];
  for (const stage of isFull ? [...gateStages, ...fullStages] : gateStages) {
    const result = await runStage(stage, { root: process.cwd(), resultsFolder, output: 'inherit', isStrict: isFull });
    results.push(result);
    // Somebody waits for the gate's answer. The full tier goes on, to show every failure.
    if (result.failed > 0 && !isFull) return results;
  }
  return results;
}

/** A script that runs no tests of Vitest. It counts only if it fails. */
async function runCheck(...args: string[]): Promise<StageResult> {
  const { failed, durationMs } = await execa('npm', ['run', ...args], { stdio: 'inherit', reject: false });
  const ending = failed ? 'failed' : `took ${Math.round(durationMs / 1000)} s`;
  return { passed: 0, failed: failed ? 1 : 0, notes: [`npm run ${args.join(' ')} ${ending}`], repeated: [] };
}

function printSummary(results: readonly StageResult[]): void {
  const passed = results.reduce((sum, result) => sum + result.passed, 0);
  const failed = results.reduce((sum, result) => sum + result.failed, 0);
  console.log();
  for (const line of describeSlowestFiles(results)) console.log(line);
  for (const note of results.flatMap(({ notes }) => notes)) console.log(note);
  if (isFull) console.log(`The same random tests again: FUZZ_SEED=${seed} .ci/run --full`);
  for (const file of results.flatMap(({ repeated }) => repeated)) console.log(`Passed only when repeated: ${file}`);
  console.log(`${passed} passed, ${failed} failed`);
  process.exitCode = failed === 0 ? 0 : 1;
}
