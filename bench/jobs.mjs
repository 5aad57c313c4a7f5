#!/usr/bin/env zx
/**
 * npm run bench -- jobs [--system etcd --budget 10m --jobs 1,auto --options='--nodes 3']: how many runs `faultline run --budget` completes in an
 * hour with each value of `--jobs`, and how they end. The time includes the start and the last runs, so a short budget understates the gain.
 * The system is taken to be correct: a violation, a broken run, or 3 % of inconclusive runs fail the benchmark, and its results are then kept.
 * Needs an idle machine. Build first (`npm run build`).
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { interrupted, killAtExit, onInterrupt } from './interrupts.mjs';

const HOUR_MS = 3_600_000;
const INCONCLUSIVE_SHARE_MAX = 0.03;

const program = fileURLToPath(new URL('../dist/src/cli/main.js', import.meta.url));
const subject = [
  '--system',
  argv.system ?? 'etcd',
  '--explore',
  'random',
  '--budget',
  String(argv.budget ?? '10m'),
  ...(argv.options?.split(' ') ?? []),
];
const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'faultline-jobs-'));
let firstPerHour;

for (const jobs of String(argv.jobs ?? '1,auto').split(',')) {
  const { runs, error, ms } = await campaign(jobs);
  if (interrupted()) break;
  const count = (wanted) => runs.filter(({ outcome }) => outcome === wanted).length;
  const outcomes = ['pass', 'inconclusive', 'violation', 'broken'].map((outcome) => `${count(outcome)} ${outcome}`).join(', ');
  const repeats = runs.filter(({ note }) => note?.startsWith('repeated alone')).length;
  const perHour = (runs.length * HOUR_MS) / ms;
  const gain = firstPerHour ? `; ${(perHour / firstPerHour).toFixed(2)} times as many` : '';
  firstPerHour ??= perHour;
  echo(
    `--jobs ${jobs}: ${perHour.toFixed(0)} runs an hour (${runs.length} in ${(ms / 1000).toFixed(0)} s: ${outcomes}; ${repeats} repeated alone)${gain}`,
  );
  if (error !== undefined) echo(error.message);
  if (error !== undefined || count('violation') > 0 || count('inconclusive') >= runs.length * INCONCLUSIVE_SHARE_MAX) process.exitCode = 1;
}
if (process.exitCode === 1 && fs.readdirSync(folder).length > 0) echo(`The results are in ${folder}`);
else fs.rmSync(folder, { recursive: true, force: true });
if (interrupted()) process.exitCode = 130;

async function campaign(jobs) {
  const args = [program, 'run', ...subject, '--jobs', jobs, '--results', path.join(folder, jobs), '--reporter', 'json'];
  const startMs = performance.now();
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  killAtExit(child);
  const removeListener = onInterrupt(() => child.kill('SIGINT'));
  const [output] = await Promise.all([text(child.stdout), once(child, 'exit')]);
  removeListener();
  return { ...(interrupted() ? {} : JSON.parse(output)), ms: performance.now() - startMs };
}
