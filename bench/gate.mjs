#!/usr/bin/env zx
/**
 * npm run bench -- gate [--right 30 --slow 10 --wrong 10 --seeds 1..5 --repeat 5]: how often the gate has the wrong outcome.
 * A service (bench/majority) is compared with its baseline: unchanged (half of these gates run beside a busy loop on one core), twice as
 * slow, and with a real bug. The gate must pass for the unchanged service, and fail for the others. Each gate takes about 40 s. The exit
 * code is 1 if any gate was wrong. Build first (`npm run build`).
 */
import { spawn } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';
import { interrupted, killAtExit, onInterrupt, removeAtExit } from './interrupts.mjs';

const repository = fileURLToPath(new URL('..', import.meta.url));
const program = path.join(repository, 'dist/src/cli/main.js');
const count = (name, defaultCount) => Number(argv[name] ?? defaultCount);
const right = count('right', 30);
const kinds = [
  { name: 'unchanged', gates: Math.ceil(right / 2), exitCode: 0 },
  { name: 'unchanged, one core busy', gates: Math.floor(right / 2), exitCode: 0, isBusy: true },
  { name: 'twice as slow', gates: count('slow', 10), exitCode: 1, variant: 'slow', violated: 'limit' },
  { name: 'with a bug', gates: count('wrong', 10), exitCode: 1, variant: 'local-reads', violated: 'property' },
];

const project = mkdtempSync(path.join(tmpdir(), 'faultline-gate-'));
removeAtExit(project);
cpSync(path.join(repository, 'bench/majority'), path.join(project, 'faultline'), { recursive: true });
const suite = path.join(project, 'faultline/suite.yaml');
if (argv.seeds !== undefined) writeFileSync(suite, readFileSync(suite, 'utf8').replace(/seeds: .*/, `seeds: ${argv.seeds}`));
mkdirSync(path.join(project, 'node_modules'));
symlinkSync(repository, path.join(project, 'node_modules/faultline'));

const measuring = ['--repeat', String(count('repeat', 5)), '--update-baseline'];
echo(`faultline run faultline/suite.yaml ${measuring.join(' ')}`);
const baseline = await faultline(measuring);
if (baseline.summary.outcome !== 'pass') throw new Error(`no baseline: ${baseline.errors}`);

let wrong = 0;
for (const { name, gates, exitCode, violated, variant, isBusy } of kinds) {
  const busy = isBusy ? spawn(process.execPath, ['-e', 'for (;;);']) : undefined;
  if (busy !== undefined) killAtExit(busy);
  let correctCount = 0;
  let done = 0;
  for (; done < gates && !interrupted(); done += 1) {
    const { summary } = await faultline([], variant === undefined ? {} : { MAJORITY_VARIANT: variant });
    const isCorrect = summary.exitCode === exitCode && summary.violated === violated;
    correctCount += isCorrect ? 1 : 0;
    const limits = summary.gate.filter(({ limit, state }) => state !== 'met' || limit === 'baseline-latency');
    const results = limits.map(({ limit, state, measured, allowed, note }) => `${limit} ${state}: ${measured}, ${allowed} (${note ?? ''})`);
    echo(`  ${isCorrect ? 'right' : 'WRONG'}  ${name} ${done + 1}: exit code ${summary.exitCode}  ${results.join('; ')}`);
  }
  busy?.kill('SIGKILL');
  wrong += done - correctCount;
  echo(`${name}: ${correctCount} of ${done} gates right`);
}
process.exitCode = wrong === 0 && !interrupted() ? 0 : 1;

async function faultline(args, env = {}) {
  const child = spawn(process.execPath, [program, 'run', 'faultline/suite.yaml', '--reporter', 'json', ...args], {
    cwd: project,
    env: { ...process.env, ...env },
  });
  const removeListener = onInterrupt(() => child.kill('SIGINT'));
  const [output, errors] = await Promise.all([child.stdout, child.stderr].map(async (stream) => (await stream.toArray()).join('')));
  removeListener();
  if (!output.startsWith('{')) throw new Error(errors);
  return { summary: JSON.parse(output), errors };
}
