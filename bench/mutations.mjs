#!/usr/bin/env zx
/**
 * npm run mutations [-- --all --from N]: whether the gate detects mistakes in the harness. Each mutation changes one line in a copy of the
 * checkout. First the tests beside the changed file run, then all tests that import it. With --all, a mutation that survives is built, and
 * the gate's tests run. A failed test counts only if its file passes without the mutation. The exit code is the number of mutations that
 * were not caught. With --check, nothing runs: it only checks that each mutation still applies.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';
import { interrupted, onInterrupt, removeAtExit } from './interrupts.mjs';

/** [file, text that occurs once in it, replacement, the tests to try first if they are not named like the file] */
const mutations = [
  ['src/core/json.ts', 'return keys.every((key)', 'return keys.some((key)'],
  ['src/core/links.ts', 'spare >= 0 &&', 'spare > 0 &&', 'test/runs/unavailable'],
  ['src/core/checker.ts', "gateFailed && outcome !== 'broken'", 'gateFailed', 'src/core/verdict'],
  ['src/network/link-decision.ts', '(rule.probability ?? 1) >= 1', '(rule.probability ?? 1) >= 0'],
  ['src/network/link-decision.ts', 'draw(linkRule.kind) < probability', 'draw(linkRule.kind) > probability', 'src/network/link-table'],
  [
    'src/network/lane.ts',
    'if (this.#isSilent || this.#isDiscarded) return;',
    'if (this.#isDiscarded) return;',
    'src/network/client-connection',
  ],
  ['src/network/link-table.ts', 'return links.some(({ from, to }) =>', 'return links.every(({ from, to }) =>', 'src/network/resets'],
  ['src/network/client-connection.ts', 'if (decoded.response.status < 200) return;', ''],
  ['src/cluster/simulated/event-loop.ts', 'a.sequence < b.sequence', 'a.sequence > b.sequence', 'src/cluster/simulated/programs/like-node'],
  ['src/cluster/disk-model/file-model.ts', 'torn: lostFrom > offset', 'torn: lostFrom < offset', 'src/cluster/simulated/disk'],
  ['src/cluster/local/local-node.ts', 'if (!byItself || neverUp) return;', 'if (!byItself) return;'],
  [
    'src/cluster/local/process-tree.ts',
    // Never one that matches more than this run's processes: they are killed.
    'return readLockLimit(pid) === mark || ',
    'return ',
  ],
  ['src/cluster/local/procfs.ts', "return state === 'Z' || state === 'X';", "return state === 'X';"],
  ['src/suite/values.ts', 'share > 0 && share <= 1', 'share >= 0 && share <= 1'],
  ['src/suite/check-steps.ts', 'return ids.includes(id) ? []', 'return ids.length > 0 ? []', 'src/suite/parse-plan'],
  ['src/nemesis/nemesis.ts', "return proof.state === 'idle' &&", "return proof.state === 'missing' &&", 'src/nemesis/majority-steps'],
  ['src/nemesis/node-keeper.ts', "return pausedBy.size > 0 ? 'none' : 'resume';", "return 'resume';", 'src/nemesis/nemesis'],
  [
    'src/core/faults/partition.ts',
    'from.flatMap((a) => to.map((b) => ({ from: a, to: b })))',
    'from.flatMap((a) => to.map((b) => ({ from: b, to: a })))',
  ],
  ['src/store/files.ts', "errorCode(error) === 'EPERM'", "errorCode(error) === 'ESRCH'", 'src/store/running'],
  ['src/store/campaigns.ts', 'newestMs < startedAt.getTime() ? startedAt', 'newestMs > 0 ? startedAt'],
  ['src/run/record/figures.ts', "if (ended !== 'ok' || overlapsAny(", 'if (overlapsAny(', 'src/campaign/gate/figures'],
  ['src/run/phases/liveness.ts', 'system.from !== undefined && okCount === 0', 'system.from !== undefined'],
  ['src/run/phases/late-starts.ts', 'return isHealed && !start.isReady;', 'return !start.isReady;', 'src/run/phases/late-starts'],
  ['src/campaign/merge.ts', "return outcome === 'inconclusive' || outcome === 'broken';", "return outcome === 'broken';"],
  ['src/nemesis/schedules/fault-subset.ts', "return randomFault.weight === 'soft' &&", 'return', 'src/campaign/explore/fault-subset'],
  ['src/campaign/sim/replay.ts', '(first.rule === first.checker || result.findings.some', '(result.findings.some'],
  ['src/secrets/encodings.ts', 'return [...new Set([value, ...value.split(/\\r?\\n/)])]', 'return [value]'],
  ['src/findings/causes.ts', 'return cut.some((link) => link.from === from', 'return cut.some((link) => link.to === from'],
  ['src/report/words/target.ts', 'a.size === b.size &&', '', 'src/report/words/words'],
  ['src/report/export/export-source.ts', 'atMs >= window.fromMs &&', '', 'src/report/export/csv'],
  [
    'src/store/list-runs.ts',
    'b.startedAt.getTime() - a.startedAt.getTime()',
    'a.startedAt.getTime() - b.startedAt.getTime()',
    'src/store/read-runs',
  ],
  [
    'src/cli/options/plan-runs.ts',
    '(!isPart && !isCi && !existsSync(file))',
    '(!isPart && !existsSync(file))',
    'test/e2e/campaigns/missing-baseline',
  ],
  ['src/cli/output/job-log.ts', "relative('', run.dir) || '.'", 'run.dir', 'test/e2e/commands/job-log'],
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
for (const [i, [file, from, to, firstTests = file.replace(/ts$/, '')]] of mutations.entries()) {
  if (interrupted()) break;
  if (i + 1 < (argv.from ?? 1)) continue;
  const target = path.join(copy, file);
  const text = readFileSync(target, 'utf8');
  writeFileSync(
    target,
    text.replace(from, () => to),
  );
  // The file's own tests and those beside it catch most mutations within seconds.
  let caughtBy = await testsAt(firstTests);
  caughtBy ??= await testsAt(`${path.dirname(file)}/`);
  caughtBy ??= await firstFailure('vitest', 'related', file, '--run', gateOnly, ...shortTimeouts);
  const isBuilt = caughtBy === undefined && argv.all === true;
  if (isBuilt)
    caughtBy = (await firstFailure('tsc', '-p', 'tsconfig.json')) ?? (await firstFailure('vitest', 'run', gateOnly, '--bail', '1'));
  writeFileSync(target, text);
  // Otherwise the next mutation would be tested with a program that still contains this one.
  if (isBuilt && (await firstFailure('tsc', '-p', 'tsconfig.json')) !== undefined) throw new Error('the unchanged code does not build');
  const outcome = await outcomeOf(caughtBy);
  if (interrupted()) break;
  triedCount += 1;
  if (outcome !== 'caught') survivors.push(file);
  echo(`${String(i + 1).padStart(2)}  ${outcome}  ${file}: ${to === '' ? `without ${from}` : to}  ${caughtBy ?? ''}`);
}
echo(`${triedCount - survivors.length} of ${triedCount} caught`);
process.exitCode = survivors.length;

/** To be called when the code is unchanged again. A test that fails anyway, as by a timeout on a busy machine, has caught nothing. */
async function outcomeOf(failure) {
  if (failure === undefined) return 'SURVIVED';
  if (failure === 'tsc failed') return 'caught';
  const testFile = /\S+\.test\.ts/.exec(failure)?.[0];
  return testFile !== undefined && (await testsAt(testFile)) === undefined ? 'caught' : 'UNDECIDED';
}

function testsAt(prefix) {
  return firstFailure('vitest', 'run', '--passWithNoTests', gateOnly, ...shortTimeouts, prefix);
}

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
