/**
 * The data folder is a mount of ours, so a rename or link across its edge fails with EXDEV, and most programs then copy the file. On the
 * user's machine the call may succeed. A crash in such a copy therefore proves nothing.
 */
import type { FileOperation, Goal, Ms } from '../core/index.ts';
import type { Example } from './kept-finding.ts';
import type { Crossing } from './sandbox.ts';
import type { Trials, WorkloadRun } from './trials.ts';

export const crossingAdvice =
  'Keep both paths in the data folder, as with TMPDIR={dir} in --run. If they are on two file systems in production too, use /dev/shm for the outer one.';

/** Runs the workload, and observes its crossings. Containers are not watched, because their volumes are mounts under Docker too. */
export async function recordWithCrossings(trials: Trials, limitMs: Ms): Promise<WorkloadRun> {
  const run = await trials.runWorkload({ limitMs, watchesRenames: !trials.program.isPrivileged });
  if (run.failure === undefined || run.isKilled || run.crossings.length > 0) return run;
  // A signal can make a watched call fail with EINTR, which a program need not expect.
  const hasRenames = run.record.operations.some(({ call }) => call === 'rename' || call === 'link');
  return hasRenames ? trials.runWorkload({ limitMs }) : run;
}

export function describeCrossing(path: string): string {
  return `A rename or link of "${path}" failed with EXDEV, because Faultline mounts the data folder and the other path is outside it.`;
}

export class Crossings {
  readonly #paths: readonly string[];
  readonly #operations: readonly FileOperation[];
  /** The files that the program has written in place of a failed call. */
  readonly #copies: ReadonlySet<string>;
  /** The positions of the changes to these files that the program would make anyway. */
  readonly #ownChanges: ReadonlySet<number>;
  #isUndecided: boolean;

  constructor({ crossings, record: { operations } }: WorkloadRun) {
    const paths = [...new Set(crossings.map(({ path }) => path))];
    const staged = operations.flatMap(({ from, file }) => (from !== undefined && paths.includes(file) ? from : []));
    this.#paths = paths;
    this.#operations = operations;
    this.#copies = new Set([...paths, ...staged]);
    const copied = staged.length > 0 ? [] : paths;
    this.#ownChanges = new Set(copied.flatMap((path) => ownChangesOf(path, crossings, operations)));
    // A program that stages its copy has code of its own for EXDEV, so its usual code has not run.
    this.#isUndecided = staged.length > 0;
  }

  /** Whether this failure comes from a copy. If so, the search can no longer pass. */
  excuse({ kind, point, losses = [], record }: Example): boolean {
    const last = kind === 'io-error' ? point : point - 1;
    const operations = record?.operations ?? this.#operations;
    const causes = losses.length > 0 ? losses.map(({ index }) => index) : [last];
    // The record of another run may end inside a copy.
    const isOwn = (index: number): boolean => record === undefined && this.#ownChanges.has(index);
    const isExcused = causes.some((index) => this.#isOfCopy(operations[index]) && !isOwn(index));
    this.#isUndecided ||= isExcused;
    return isExcused;
  }

  goals(): Goal[] {
    return this.#paths.slice(0, 1).map((path) => ({
      what: 'renames stay inside the data folder',
      test: `the rename or link of "${path}" across the edge of the data folder`,
      required: this.#isUndecided,
      lack: describeCrossing(path),
      advice: crossingAdvice,
    }));
  }

  #isOfCopy(operation: FileOperation | undefined): boolean {
    return operation !== undefined && [...this.#copies].some((path) => `${operation.file}/`.startsWith(`${path}/`));
  }
}

const contentChanges: readonly FileOperation['call'][] = ['create', 'remove', 'truncate', 'write', 'fallocate'];

/** The positions of the changes to a file that belong to no copy. A copy starts the file anew, and ends at the size of its source. */
function ownChangesOf(path: string, crossings: readonly Crossing[], operations: readonly FileOperation[]): number[] {
  const sizes = new Set(crossings.filter((crossing) => crossing.path === path).map(({ size }) => size));
  if (sizes.has(undefined)) return [];
  const own = new Set<number>();
  /** The changes since the file was started anew. */
  let possibleCopy: number[] = [];
  let length = 0;
  for (const [index, { call, file, offset = 0, size = 0 }] of operations.entries()) {
    if (file !== path || !contentChanges.includes(call)) continue;
    const isStart = call === 'create' || call === 'remove' || (call === 'truncate' && size === 0);
    if (isStart && length > 0) possibleCopy = [];
    length = isStart || call === 'truncate' ? size : Math.max(length, offset + size);
    own.add(index);
    possibleCopy.push(index);
    if (!sizes.has(length)) continue;
    for (const copied of possibleCopy) own.delete(copied);
    possibleCopy = [];
  }
  return [...own];
}
