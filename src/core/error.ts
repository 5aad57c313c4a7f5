import type { FailedNode } from './failed-node.ts';

/** A place in a file: line and column from 1. */
export interface SourceLocation {
  readonly file: string;
  readonly line?: number;
  readonly column?: number;
}

/** An error for the user. Its message says what was expected, what was found, where, and what to try; its code is stable. */
export class FaultlineError extends Error {
  override readonly name: string = 'FaultlineError';
  readonly code: string;
  /** 254 for invalid usage, suites and inputs; 255 for a failure of the harness. */
  readonly exitCode: 254 | 255;
  readonly place: SourceLocation | undefined;
  /** The node that could not be started. */
  readonly failedNode: FailedNode | undefined;

  constructor(
    code: string,
    message: string,
    options: { exitCode?: 254 | 255; place?: SourceLocation; cause?: unknown; failedNode?: FailedNode | undefined } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.exitCode = options.exitCode ?? 255;
    this.place = options.place;
    this.failedNode = options.failedNode;
  }
}

/** The code of an exception in a module's `status` or `ready`. It says nothing about the node. */
export const probeThrew = 'probe-threw';

/** The code of a mistake in the description of an application that shows only when it runs. The run is broken, and exits with 254. */
export const descriptionMistake = 'description-mistake';

/** The user gave something that cannot be used: exit 254. */
export function badInput(code: string, message: string, place?: SourceLocation): FaultlineError {
  return new FaultlineError(code, message, place === undefined ? { exitCode: 254 } : { exitCode: 254, place });
}

/** The message of anything that was thrown. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** The code of an error of Node, like `ENOENT`. */
export function errorCode(error: unknown): string | undefined {
  return error instanceof Error && 'code' in error && typeof error.code === 'string' ? error.code : undefined;
}

/** The result of `act`, or undefined if it throws. For callers to whom the reason makes no difference. */
export function orUndefined<T>(act: () => T): T | undefined {
  try {
    return act();
  } catch {
    return undefined;
  }
}

/** Anything that was thrown, as an `Error`. */
export function toError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}

/** `file:line:col`, as far as it is known. */
export function formatLocation(place: SourceLocation): string {
  return [place.file, place.line, place.column].filter((part) => part !== undefined).join(':');
}

/** Returns a function that adds the defaults to some settings, and throws bad input if `problemIn` describes one. */
export function settingsReader<Config extends object>(
  defaults: Config,
  problemIn: (config: Config) => string | undefined,
): (settings: object) => Config {
  return (settings) => {
    const config = { ...defaults, ...settings };
    const problem = problemIn(config);
    if (problem !== undefined) throw badInput('bad-config', `system config: ${problem}`);
    return config;
  };
}
