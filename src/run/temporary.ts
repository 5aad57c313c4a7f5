/** Temporary files and folders of work that can take long. No signal leaves them behind, and the command needs no handler for that. */
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { type Guard, startGuard } from '../cluster/local/index.ts';

/** Removes `path` when `act` has settled. If this process ends before that, a guard process does. `act` creates the file or folder. */
export async function withTemporary<Result>(path: string, act: () => Result | Promise<Result>): Promise<Result> {
  const options = { runId: randomUUID(), runFolder: resolve(path), isTemporary: true, folders: [] };
  const guard = await new Promise<Guard>((started, failed) =>
    startGuard(options, (error, ready) => (ready === undefined ? failed(error) : started(ready))),
  );
  try {
    return await act();
  } finally {
    if (existsSync(path)) rmSync(path, { recursive: true, force: true });
    await new Promise<void>((ended) => guard.done(ended));
  }
}

/** Like `withTemporary`, for a new folder that only this user can read. */
export function withTemporaryFolder<Result>(prefix: string, act: (folder: string) => Promise<Result>): Promise<Result> {
  const folder = join(tmpdir(), `${prefix}${randomUUID().slice(0, 8)}`);
  return withTemporary(folder, () => {
    mkdirSync(folder, { mode: 0o700 });
    return act(folder);
  });
}
