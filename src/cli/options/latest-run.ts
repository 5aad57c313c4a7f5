/** After `crash`, `latest` is its search. Commands that need a run take the newest one, and say so. */
import { findRun, runBeforeSearch } from '../../store/index.ts';

/** For an argument that may be `results/latest`, or a file in it. */
export function pathInRun(path: string): string {
  return runBeforeSearch(path, note) ?? path;
}

/** For an argument that may also be the name of a run. */
export function findRunFolder(root: string, reference: string): string {
  return findRun(root, reference, note);
}

function note(text: string): void {
  process.stderr.write(`faultline: ${text}\n`);
}
