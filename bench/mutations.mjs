#!/usr/bin/env zx
/**
 * npm run mutations [-- --all --from N]: whether the gate detects mistakes in the harness. Each mutation changes one line in a copy of the
 * checkout. First the tests beside the changed file run, then all tests that import it. With --all, a mutation that survives is built, and
 * the gate runs. The exit code is the number of survivors. With --check, nothing runs: it only checks that each mutation still applies.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';
import { interrupted, onInterrupt, removeAtExit } from './interrupts.mjs';

/** [file, text that occurs once in it, replacement] */
const mutations = [
  ['src/core/json.ts', 'return keys.every((key)', 'return keys.some((key)'],
  ['src/core/links.ts', 'spare >= 0 &&', 'spare > 0 &&'],
  ['src/core/checker.ts', "gateFailed && outcome !== 'broken'", 'gateFailed'],
  ['src/network/link-decision.ts', '(rule.probability ?? 1) >= 1', '(rule.probability ?? 1) >= 0'],
  ['src/network/link-decision.ts', 'draw(linkRule.kind) < probability', 'draw(linkRule.kind) > probability'],
  ['src/network/lane.ts', 'if (this.#isSilent || this.#isDiscarded) return;', 'if (this.#isDiscarded) return;'],
  ['src/network/link-table.ts', 'return links.some(({ from, to }) =>', 'return links.every(({ from, to }) =>'],
  ['src/network/client-connection.ts', 'if (decoded.response.status < 200) return;', ''],
  ['src/cluster/simulated/event-loop.ts', 'a.sequence < b.sequence', 'a.sequence > b.sequence'],
  ['src/cluster/disk-model/file-model.ts', 'torn: lostFrom > offset', 'torn: lostFrom < offset'],
  ['src/cluster/local/local-node.ts', 'if (!byItself || neverUp) return;', 'if (!byItself) return;'],
  [
    'src/cluster/local/process-tree.ts',
    // Never one that matches more than this run's processes: they are killed.
    'return readLockLimit(pid) === mark || ',
    'return ',
  ],
  ['src/cluster/local/procfs.ts', "return state === 'Z' || state === 'X';", "return state === 'X';"],
  ['src/suite/values.ts', 'share > 0 && share <= 1', 'share >= 0 && share <= 1'],
  ['src/suite/check-steps.ts', 'return ids.includes(id) ? []', 'return ids.length > 0 ? []'],
  ['src/nemesis/nemesis.ts', "return proof.state === 'idle' ?", "return proof.state === 'missing' ?"],
  ['src/nemesis/node-keeper.ts', "return pausedBy.size > 0 ? 'none' : 'resume';", "return 'resume';"],
  [
    'src/core/faults/partition.ts',
    'from.flatMap((a) => to.map((b) => ({ from: a, to: b })))',
    'from.flatMap((a) => to.map((b) => ({ from: b, to: a })))',
  ],
  ['src/store/files.ts', "errorCode(error) === 'EPERM'", "errorCode(error) === 'ESRCH'"],
  ['src/store/campaigns.ts', 'newestMs < startedAt.getTime() ? startedAt', 'newestMs > 0 ? startedAt'],
  ['src/run/record/figures.ts', "if (ended !== 'ok' || toMs === undefined) continue;", 'if (toMs === undefined) continue;'],
  ['src/run/phases/liveness.ts', 'system.from !== undefined && okCount === 0', 'system.from !== undefined'],
  ['src/run/phases/liveness.ts', 'return isHealed && !start.isReady;', 'return !start.isReady;'],
  ['src/campaign/merge.ts', "return outcome === 'inconclusive' || outcome === 'broken';", "return outcome === 'broken';"],
  ['src/campaign/explore/draw-faults.ts', "return randomFault.weight === 'soft' &&", 'return'],
  ['src/campaign/sim/replay.ts', '(first.rule === first.checker || result.findings.some', '(result.findings.some'],
  ['src/run/record/secrets.ts', 'return [...new Set([value, ...value.split(/\\r?\\n/)])]', 'return [value]'],
  ['src/findings/causes.ts', 'return cut.some((link) => link.from === from', 'return cut.some((link) => link.to === from'],
  ['src/report/words/target.ts', 'a.size === b.size &&', ''],
  ['src/report/export/export-source.ts', 'atMs >= window.fromMs &&', ''],
  ['src/store/list-runs.ts', 'b.startedAt.getTime() - a.startedAt.getTime()', 'a.startedAt.getTime() - b.startedAt.getTime()'],
  ['src/cli/options/plan-runs.ts', '(!isPart && !isCi && !existsSync(file))', '(!isPart && !existsSync(file))'],
  ['src/cli/output/job-log.ts', "relative('', run.dir) || '.'", 'run.dir'],
  ['src/runtime/bytes.ts', '!this.failed && this.#at === this.#bytes.length', '!this.failed'],
];

const repository = fileURLToPath(new URL('..', import.meta.url));
const stale = mutations.filter(([file, from]) => readFileSync(path.join(repository, file), 'utf8').split(from).length !== 2);
if (stale.length > 0) throw new Error(stale.map(([file, from]) => `expected this text once in ${file}: ${from}`).join('\n'));
echo(`${mutations.length} mutations apply`);
if (argv.check) process.exit(0);

const copy = mkdtempSync(path.join(tmpdir(), 'faultline-mutations-'));
removeAtExit(copy);
for (const file of execFileSync('git', ['ls-files'], { cwd: repository, encoding: 'utf8' }).trimEnd().split('\n'))
  cpSync(path.join(repository, file), path.join(copy, file));
for (const folder of ['dist', 'checkers/porcupine-wasm/dist'])
  cpSync(path.join(repository, folder), path.join(copy, folder), { recursive: true });
symlinkSync(path.join(repository, 'node_modules'), path.join(copy, 'node_modules'));

/** Short timeouts, because a mistake often makes a test wait for an event that never happens. */
const shortTimeouts = ['--bail', '1', '--testTimeout', '40000', '--expect.poll.timeout', '15000'];

/** A mistake that only the full tier notices could land. */
const gateOnly = '--project=!full*';

const survivors = [];
let triedCount = 0;
for (const [i, [file, from, to]] of mutations.entries()) {
  if (interrupted()) break;
  if (i + 1 < (argv.from ?? 1)) continue;
  const target = path.join(copy, file);
  const text = readFileSync(target, 'utf8');
  writeFileSync(
    target,
    text.replace(from, () => to),
  );
  // The tests beside the file catch most mutations within seconds.
  const beside = ['vitest', 'run', '--passWithNoTests', gateOnly, ...shortTimeouts, `${path.dirname(file)}/`];
  let caughtBy = (await firstFailure(...beside)) ?? (await firstFailure('vitest', 'related', file, '--run', gateOnly, ...shortTimeouts));
  const isBuilt = caughtBy === undefined && argv.all === true;
  if (isBuilt)
    caughtBy = (await firstFailure('tsc', '-p', 'tsconfig.json')) ?? (await firstFailure('vitest', 'run', gateOnly, '--bail', '1'));
  writeFileSync(target, text);
  // Otherwise the next mutation would be tested with a program that still contains this one.
  if (isBuilt && (await firstFailure('tsc', '-p', 'tsconfig.json')) !== undefined) throw new Error('the unchanged code does not build');
  triedCount += 1;
  if (caughtBy === undefined) survivors.push(file);
  echo(
    `${String(i + 1).padStart(2)}  ${caughtBy === undefined ? 'SURVIVED' : 'caught'}  ${file}: ${to === '' ? `without ${from}` : to}  ${caughtBy ?? ''}`,
  );
}
echo(`${triedCount - survivors.length} of ${triedCount} caught`);
process.exitCode = survivors.length;

/** Runs a command. Returns the name of the first failed test, or undefined if the command succeeds. */
async function firstFailure(command, ...args) {
  const running = $({
    cwd: copy,
    nothrow: true,
    quiet: true,
    env: { ...process.env, NO_COLOR: '1' },
  })`npx --no-install ${command} ${args}`;
  const removeListener = onInterrupt(() => running.kill('SIGTERM'));
  const { exitCode, stdout, stderr } = await running;
  removeListener();
  if (exitCode === 0) return undefined;
  return /FAIL +(.*)/.exec(stdout + stderr)?.[1] ?? `${command} failed`;
}
