/** The stages of `.ci/run`, which has installed what they need. The last line of the output is `N passed, M failed`. */
import { randomInt } from 'node:crypto';
import { rmSync } from 'node:fs';
import { delimiter, resolve } from 'node:path';
import { execa } from 'execa';
import { runStage, type Stage, type StageResult } from './stage.ts';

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
    const { failed } = await execa('npm', ['run', script], { stdio: 'inherit', reject: false });
    if (failed) return [{ passed: 0, failed: 1, notes: [`npm run ${script} failed`] }];
  }
  const results: StageResult[] = [];
  for (const stage of isFull ? [...gateStages, ...fullStages] : gateStages) {
    const result = await runStage(stage, { root: process.cwd(), resultsFolder, output: 'inherit' });
    results.push(result);
    // Somebody waits for the gate's answer. The full tier goes on, to show every failure.
    if (result.failed > 0 && !isFull) break;
  }
  return results;
}

function printSummary(results: readonly StageResult[]): void {
  const passed = results.reduce((sum, result) => sum + result.passed, 0);
  const failed = results.reduce((sum, result) => sum + result.failed, 0);
  console.log();
  for (const note of results.flatMap(({ notes }) => notes)) console.log(note);
  if (isFull) console.log(`The same random tests again: FUZZ_SEED=${seed} .ci/run --full`);
  console.log(`${passed} passed, ${failed} failed`);
  process.exitCode = failed === 0 ? 0 : 1;
}
