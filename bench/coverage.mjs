#!/usr/bin/env zx
/**
 * npm run bench -- coverage [--seeds 1000 --first 1]: the branches of nodes/raft that the default seeds of `faultline sim` never take, and
 * in how many seeds each `sometimes` assertion is reached. V8 counts every block of the compiled code; source maps give the lines.
 * Build first (`npm run build`). The result does not depend on the machine.
 */
import { copyFileSync, mkdtempSync, readFileSync, realpathSync, symlinkSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { SourceMap } from 'node:module';
import { tmpdir } from 'node:os';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { removeAtExit } from './interrupts.mjs';

/** The protocol. The other files are the program, its description for the harness, the planted bugs, and the format of messages. */
const files = 'election follower leader log member-changes members node peer reads rules snapshots state storage'.split(' ');
const seedCount = Number(argv.seeds ?? 1000);
const firstSeed = Number(argv.first ?? 1);

// The build bundles each system, so the sources are compiled again, file by file.
const root = fileURLToPath(new URL('..', import.meta.url));
const folder = realpathSync(mkdtempSync(path.join(tmpdir(), 'faultline-coverage-')));
removeAtExit(folder);
copyFileSync(path.join(root, 'package.json'), path.join(folder, 'package.json'));
for (const name of ['node_modules', 'workloads']) symlinkSync(path.join(root, name), path.join(folder, name));
await $({ cwd: root })`node_modules/.bin/tsc -p tsconfig.json --noCheck --incremental false --outDir ${path.join(folder, 'dist')}`;
copyFileSync(path.join(root, 'dist/code-hash.txt'), path.join(folder, 'dist/code-hash.txt'));
const compiled = (file) => pathToFileURL(path.join(folder, 'dist', file));

// V8 counts only in code that is loaded after this.
const session = new Session();
session.connect();
await session.post('Profiler.enable');
await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
const { drawPlan } = await import(compiled('src/campaign/explore/index.js'));
const { subjectWithoutPlans } = await import(compiled('src/cli/options/subject.js'));
const { simulateRun, summarize } = await import(compiled('src/run/index.js'));

const { entries } = await subjectWithoutPlans(undefined, { bug: [], nodeArg: [] }, 'simulated');
const outcomes = new Map();
const reached = new Map();
for (let seed = firstSeed; seed < firstSeed + seedCount; seed += 1) {
  const { verdict } = simulateRun({ expansion: drawPlan(entries[0], seed, 'swarm'), reproduce: () => '' });
  outcomes.set(verdict.outcome, [...(outcomes.get(verdict.outcome) ?? []), seed]);
  for (const [name, isReached] of Object.entries(summarize(verdict).sometimes ?? {}))
    reached.set(name, (reached.get(name) ?? 0) + Number(isReached));
}

const { result } = await session.post('Profiler.takePreciseCoverage');
const missed = files.flatMap((name) => missedIn(name, result));
for (const { place, text } of missed) echo(`${place}  ${text}`);
echo('');
for (const [name, count] of [...reached].sort(([, a], [, b]) => a - b)) echo(`${String(count).padStart(5)}  ${name}`);
echo('');
for (const [outcome, seeds] of outcomes) echo(`${seeds.length} ${outcome}${outcome === 'pass' ? '' : `: seeds ${seeds.join(', ')}`}`);
echo(`${seedCount} seeds: ${missed.length} blocks of ${files.length} files were never executed`);

/** The functions and blocks of one file whose count is 0, without those inside another one. */
function missedIn(name, scripts) {
  const url = compiled(`nodes/raft/${name}.js`);
  const code = readFileSync(url, 'utf8');
  const map = new SourceMap(JSON.parse(readFileSync(new URL(`${url}.map`), 'utf8')));
  const script = scripts.find((each) => each.url === url.href);
  if (script === undefined) throw new Error(`${url} was not loaded`);
  const ranges = script.functions.flatMap((each) => each.ranges).filter(({ count }) => count === 0);
  const isInside = (a, b) => a !== b && b.startOffset <= a.startOffset && a.endOffset <= b.endOffset;
  return ranges
    .filter((range) => !ranges.some((other) => isInside(range, other)))
    .sort((a, b) => a.startOffset - b.startOffset)
    .flatMap(({ startOffset, endOffset }) => {
      const block = code.slice(startOffset, endOffset);
      // V8 also reports the gap after a statement that never completes.
      const start = block.search(/[^\s;}]/);
      if (start < 0) return [];
      const lines = code.slice(0, startOffset + start).split('\n');
      const { originalLine } = map.findEntry(lines.length - 1, lines.at(-1).length);
      return [{ place: `${name}.ts:${originalLine + 1}`, text: block.slice(start).replace(/\s+/g, ' ').slice(0, 110) }];
    });
}
