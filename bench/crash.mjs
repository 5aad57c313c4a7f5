#!/usr/bin/env zx
/**
 * npm run bench -- crash [--steps 100 --rounds 5]: what `faultline crash` itself costs. The workload appends 1 KB to a log and syncs it in
 * each step, and replaces a second file in every tenth. The check does nothing, so all time is Faultline's, with the start of `sh`. The time
 * of a state is the difference to a search of a single point, divided by that of their states. Medians. Build first (`npm run build`).
 *
 * With `--systems etcd,redis --beside OLD_BUILD`: how many points each build covers in the default budget. `--time-limit` lengthens
 * the record.
 */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const steps = Number(argv.steps ?? 100);
const rounds = Number(argv.rounds ?? 5);
const program = fileURLToPath(new URL('../dist/src/cli/main.js', import.meta.url));
const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'faultline-crash-'));
const workload = `import fs from 'node:fs';
const [, , dir, count] = process.argv;
const write = (name, text) => fs.appendFileSync(dir + name, text, { flush: true });
for (let step = 0; step < count; step += 1) {
  write('/log', String(step).padEnd(1000, '.'));
  if (step % 10 === 0) write('/new', String(step)), fs.renameSync(dir + '/new', dir + '/meta');
  fs.writeSync(1, step + '\\n');
}`;

try {
  if (argv.systems === undefined) measureStates();
  else for (const system of argv.systems.split(',')) compareCoverage(system, path.resolve(argv.beside, 'dist/src/cli/main.js'));
} finally {
  fs.rmSync(folder, { recursive: true, force: true });
}

function compareCoverage(system, oldProgram) {
  const load = argv['time-limit'] === undefined ? [] : ['--time-limit', argv['time-limit']];
  const [before, now] = [oldProgram, program].map((each) => {
    const { stdout, stderr } = spawnSync('node', [each, 'crash', '--system', system, ...load, '--reporter', 'json'], {
      cwd: folder,
      encoding: 'utf8',
    });
    const { crash, durationMs } = JSON.parse(stdout).runs[0] ?? {};
    if (crash === undefined) throw new Error(stderr);
    const { coveredPoints, points, states, findings, goals } = crash;
    const open = goals === undefined ? '' : `, ${goals.filter(({ required, evidence }) => required && !evidence).length} open goals`;
    const seconds = Math.round(durationMs / 1000);
    echo(`${system}: ${coveredPoints} of ${points} points, ${states} states, ${findings.length} findings${open}, ${seconds} s (${each})`);
    return coveredPoints;
  });
  echo(`${system}: ${(now / before).toFixed(1)} times as many points`);
}

function measureStates() {
  fs.writeFileSync(path.join(folder, 'workload.mjs'), workload);
  const measured = Array.from({ length: rounds }, () => ({
    nodeMs: median(
      Array.from({ length: 20 }, () => timed(() => spawnSync('/bin/sh', ['-c', 'node -e ""'], { env: { PATH: process.env.PATH } })).ms),
    ),
    short: measure(steps, 1),
    long: measure(10 * steps, 10),
  }));
  const of = (figure) => median(measured.map(figure));
  for (const size of ['short', 'long']) {
    const { operations, states } = measured[0][size];
    const stateMs = of((round) => round[size].stateMs);
    echo(
      `${operations} operations, ${states} states: ${stateMs.toFixed(1)} ms for a state, ${of((round) => round[size].ms).toFixed(0)} ms in all`,
    );
  }
  const share = of(({ short, nodeMs }) => short.stateMs / nodeMs);
  echo(`A state takes ${share.toFixed(2)} of a check that starts Node (${of(({ nodeMs }) => nodeMs).toFixed(0)} ms)`);
  const [ofState, ofAll] = ['stateMs', 'ms'].map((name) => of(({ short, long }) => long[name] / short[name]).toFixed(1));
  echo(`With ten times the record, a state takes ${ofState} times as long, and the command ${ofAll} times`);
}

function measure(count, shards) {
  const all = search(count, `1/${shards}`);
  const one = search(count, '1/1000');
  return { ...all, stateMs: (all.ms - one.ms) / (all.states - one.states) };
}

function search(count, shard) {
  const args = ['--run', `node workload.mjs {dir} ${count}`, '--check', ': {dir}', '--jobs', '1', '--budget', '1h', '--shard', shard];
  const { ms, result } = timed(() =>
    spawnSync('node', [program, 'crash', ...args, '--reporter', 'json'], { cwd: folder, encoding: 'utf8' }),
  );
  const { crash } = JSON.parse(result.stdout).runs[0] ?? {};
  if (crash === undefined || crash.coveredPoints < crash.points) throw new Error(result.stderr);
  return { ms, ...crash };
}

function timed(act) {
  const startMs = performance.now();
  const result = act();
  return { result, ms: performance.now() - startMs };
}

function median(numbers) {
  return numbers.toSorted((a, b) => a - b)[numbers.length >> 1];
}
