/** Writes files that the user asked for. `code` is that of the error if a file cannot be written. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { FaultlineError, messageOf } from '../../core/index.ts';

/** Also creates the folder. */
export function writeFile(code: string, file: string, text: string): void {
  orUnwritable(code, file, () => {
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  });
}

export function orUnwritable<T>(code: string, file: string, act: () => T): T {
  try {
    return act();
  } catch (error) {
    throw new FaultlineError(code, `cannot write ${file}: ${messageOf(error)}`, { place: { file }, cause: error });
  }
}
