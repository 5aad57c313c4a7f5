import { type Output, runCommandLine } from '../cli/command.ts';

export interface Ended {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs `porcupine-wasm` in this process, which is much faster than starting it. Names of files are relative to `folder`. */
export function runCommand(folder: string, ...args: string[]): Ended {
  const written = { stdout: '', stderr: '' };
  const output: Output = {
    stdout: { write: (text) => (written.stdout += text) },
    stderr: { write: (text) => (written.stderr += text) },
  };
  const before = process.cwd();
  process.chdir(folder);
  try {
    return { code: runCommandLine(args, output), ...written };
  } finally {
    process.chdir(before);
  }
}
