/** The folders and programs of a test file, which must not outlast it. */
import type { ChildProcess } from 'node:child_process';
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'vitest';

export interface TestFolder {
  readonly path: string;
  remove(): void;
}

/** A line of the file that FAULTLINE_TEST_FOLDERS names. */
export interface ListedFolder {
  readonly testFile: string;
  readonly path: string;
}

/**
 * A temporary folder, by default with a blank in its name, as users have them. Under `.ci/run` it is only listed, and `.ci/reporter.ts`
 * removes it after the file, because the runs in it are kept if the file fails.
 */
export function makeFolder(prefix = 'faultline test '): TestFolder {
  const path = mkdtempSync(join(tmpdir(), prefix));
  const list = process.env['FAULTLINE_TEST_FOLDERS'];
  const testFile = expect.getState().testPath;
  if (list === undefined || testFile === undefined) return { path, remove: () => rmSync(path, { recursive: true, force: true }) };
  const listed: ListedFolder = { testFile, path };
  appendFileSync(list, `${JSON.stringify(listed)}\n`);
  return { path, remove: () => {} };
}

const running = new Set<ChildProcess>();

/** A failed test may leave its program running, which would starve the later files. The child must lead its process group. */
export function killAfterFile(child: ChildProcess): void {
  running.add(child);
  child.on('exit', () => running.delete(child));
}

/** The guard of each run then ends its nodes. */
export function killRunningPrograms(): void {
  for (const { pid } of running) if (pid !== undefined) process.kill(-pid, 'SIGKILL');
  running.clear();
}
