/**
 * A program that the harness talks to on its standard streams, and that is no node: no fault affects it, and it needs no cluster. It has
 * the marks of its run, by which the guard finds it. Its standard error becomes a log of the run.
 */
import { mkdirSync } from 'node:fs';
import { resolve } from 'node:path';
import { Deadline, type Ms, type ProgramCommand } from '../../core/index.ts';
import { processClock } from './clock.ts';
import { openNodeOutputs } from './log-file.ts';
import type { NodeSecrets } from './node-context.ts';
import { type NodeProcess, spawnProcess } from './process.ts';
import { findProgram, isProgram } from './system-programs.ts';

/** How long the program may take to exit after the end of its input. */
const EXIT_MAX_MS: Ms = 1000;

export interface LineProcessOptions {
  /** Its log is `logs/NAME.log`. */
  readonly name: string;
  /** A relative path in `file` begins at `cwd`. */
  readonly command: ProgramCommand & { readonly cwd: string };
  readonly runId: string;
  readonly runFolder: string;
  readonly secrets: Required<Pick<NodeSecrets, 'filter' | 'openLogFilter'>>;
  received(chunk: Buffer): void;
  outputEnded(): void;
  /** `how`: `exit code 1`, `SIGSEGV`. */
  exited(how: string): void;
}

export interface LineProcess {
  /** Returns the number of bytes that wait in the harness, because the program has not read those before them. */
  write(text: string): number;
  lastLines(): string[];
  /** Ends its input, and kills it with its descendants unless it exits soon. Resolves to an error if its log is incomplete. */
  close(): Promise<Error | undefined>;
}

/** Throws if the program cannot be started. */
export function startLineProcess(options: LineProcessOptions): LineProcess {
  const { name, command, runId } = options;
  const { filter, openLogFilter } = options.secrets;
  const file = resolveExecutable(command);
  const runFolder = resolve(options.runFolder);
  const clock = processClock();
  mkdirSync(runFolder, { recursive: true });
  const outputs = openNodeOutputs({ runFolder, nodes: [name], clock, openLogFilter });
  const { logFile, lines } = outputs.of(name);
  let spawned: NodeProcess;
  try {
    spawned = spawnProcess({
      node: name,
      command: { ...command, file },
      clock,
      runId,
      logFile,
      logPipe: lines && { folder: runFolder, lines },
      filter,
      heading: name,
      pipeFolder: runFolder,
      firstExited: ({ how }) => options.exited(how),
    });
  } catch (error) {
    outputs.close();
    throw error;
  }
  const { input, output } = spawned.pipes ?? {};
  // A write fails if the program has ended, which is reported as its exit.
  input?.on('error', () => {});
  output?.on('data', options.received).on('end', options.outputEnded).on('error', options.outputEnded);
  let isClosed = false;
  return {
    write(text) {
      input?.write(text);
      return input?.writableLength ?? 0;
    },
    lastLines: () => (isClosed ? [] : spawned.lastLines()),
    async close() {
      input?.end();
      const deadline = new Deadline(clock, { ms: EXIT_MAX_MS }).onExpiry(() => spawned.kill());
      await new Promise((exited) => spawned.whenExited(exited));
      deadline.cancel();
      input?.destroy();
      output?.destroy();
      isClosed = true;
      return outputs.close();
    },
  };
}

function resolveExecutable({ file, cwd }: LineProcessOptions['command']): string {
  const isPath = file.includes('/');
  const path = isPath ? resolve(cwd, file) : findProgram(file);
  if (path !== undefined && isProgram(path)) return path;
  throw new Error(
    isPath ? `${path} is no executable file. Build it first` : `${file} is not in PATH. For a file in ${cwd}, write ./${file}`,
  );
}
