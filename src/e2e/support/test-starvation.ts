/** The one way in which a test may be repeated: after a run on real processes that did not get the CPU that it needs. */
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterEach, beforeEach } from 'vitest';
import { measureCpu } from '../../cluster/local/platform.ts';
import { type HistoryEvent, orUndefined, type RunVerdict } from '../../core/index.ts';
import { isLivenessFinding, starvationOf } from '../../run/shared-machine.ts';

/** While this file exists, a test is being repeated, and no other begins. All workers of Vitest have the same parent. */
const repeatLock = join(tmpdir(), `faultline-repeat-${process.ppid}`);
/** A repeat waits at most this long for the tests that have begun, and for other programs. */
const QUIET_WAIT_SECONDS_MAX = 45;
/** The share of the CPU that others may use when a repeat begins. */
const QUIET_SHARE_MAX = 0.3;

/**
 * Repeats a failed test of this file if Faultline has recorded that one of its runs below `folder` was starved. The repeat has the machine
 * to itself, so it shows whether starvation was the cause. The tests must not be concurrent, and must make their runs themselves.
 */
export function repeatStarvedRuns(folder: string): void {
  let startedAtMs = 0;
  let hasLock = false;

  beforeEach(async ({ task }) => {
    const isRepeat = (task.result?.retryCount ?? 0) > 0;
    if (isRepeat) {
      while (!takeLock()) await delay(200);
      hasLock = true;
      await untilQuiet();
    } else {
      while (existsSync(repeatLock)) await delay(200);
    }
    startedAtMs = Date.now();
  });

  afterEach(({ task }) => {
    if (hasLock) rmSync(repeatLock);
    hasLock = false;
    const error = task.result?.state === 'fail' ? task.result.errors?.at(-1) : undefined;
    if (error === undefined) return;
    const starvation = starvationAmong(runsSince(folder, startedAtMs));
    if (starvation === undefined) return;
    console.warn(`"${task.name}" failed after a starved run (${starvation}): ${error.message}`);
    // The option `retry` in vitest.config.ts looks for these first words.
    error.message = `After a starved run (${starvation}): ${error.message}`;
  });
}

/** How one of these runs was starved. No lack of CPU excuses a wrong answer, so there is no result if one of them has an unexpected one. */
export function starvationAmong(dirs: readonly string[]): string | undefined {
  const runs = dirs.map((dir) => ({ dir, verdict: JSON.parse(readFileSync(join(dir, 'verdict.json'), 'utf8')) as RunVerdict }));
  if (runs.some(({ verdict }) => verdict.expected !== true && violatesSafety(verdict))) return undefined;
  return runs.map(({ dir, verdict }) => starvationOf(verdict.figures?.cpu, historyOf(dir))).find((how) => how !== undefined);
}

function violatesSafety({ results }: RunVerdict): boolean {
  return Object.entries(results).some(
    ([checker, { verdict, findings }]) => verdict === 'invalid' && findings.some((finding) => !isLivenessFinding(checker, finding)),
  );
}

function historyOf(dir: string): HistoryEvent[] {
  const text = orUndefined(() => readFileSync(join(dir, 'history.jsonl'), 'utf8')) ?? '';
  // The last line is empty, or incomplete.
  const lines = text.split('\n').slice(0, -1);
  return lines.map((line) => JSON.parse(line) as HistoryEvent);
}

/** The folders of the runs that have ended since then. Links are not followed: a project links to this whole checkout. */
function runsSince(folder: string, sinceMs: number): string[] {
  const entries = orUndefined(() => readdirSync(folder, { withFileTypes: true })) ?? [];
  return entries.flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return runsSince(path, sinceMs);
    return entry.name === 'verdict.json' && statSync(path).mtimeMs >= sinceMs ? [dirname(path)] : [];
  });
}

function takeLock(): boolean {
  try {
    writeFileSync(repeatLock, '', { flag: 'wx' });
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
}

async function untilQuiet(): Promise<void> {
  for (let seconds = 0; seconds < QUIET_WAIT_SECONDS_MAX; seconds += 1) {
    const measured = measureCpu();
    await delay(1000);
    if ((measured()?.others ?? 0) < QUIET_SHARE_MAX) return;
  }
}
