/** Turns what a function of a user's module throws or wrongly returns into an error that names it, and that is never a violation. */
import { fileURLToPath } from 'node:url';
import { types } from 'node:util';
import { type AttemptResult, descriptionMistake, FaultlineError, messageOf, type NodeId } from '../core/index.ts';
import type { Reading, TypeErrors } from './type-errors.ts';
import { shown } from './values.ts';

const code = 'system-module-failed';
/** Errors with these codes say already what is wrong. */
const keptCodes = [code, descriptionMistake, 'platform-unsupported', 'cannot-simulate'];
/** How many lines of a stack trace a message shows. */
const STACK_LINES = 4;
/** The folder of Faultline's built code, as a URL and as a path. */
const ownFolder = [import.meta.url, fileURLToPath(import.meta.url)].flatMap((file) => /^.*\/dist\//.exec(file) ?? []);

/** A value that a function of the module returned and that cannot be used. */
export class Unexpected extends Error {}

/** An error of a function that runs inside another one, like `request` inside `client.attempt`. It is reported with the inner name. */
export class FunctionFailure extends Error {
  /** A module may import another copy of this class than the harness has, so instances are known by their name. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return types.isNativeError(value) && value.name === 'FunctionFailure';
  }

  override readonly name = 'FunctionFailure';
  readonly function: string;
  readonly thrown: unknown;

  constructor(name: string, thrown: unknown) {
    super(`${name}: ${messageOf(thrown)}`, { cause: thrown });
    this.function = name;
    this.thrown = thrown;
  }
}

export function named<T>(name: string, act: () => T): T {
  try {
    return act();
  } catch (error) {
    throw new FunctionFailure(name, error);
  }
}

/**
 * The class of an error that wrong code causes; undefined for any other. The TypeError with which `fetch` reports a network failure has that
 * failure as its cause. Classes are compared by name, because simulated code has its own.
 */
export function classOfMistake(error: unknown, depthLeft = 4): 'ReferenceError' | 'TypeError' | undefined {
  if (error instanceof FunctionFailure) return classOfMistake(error.thrown, depthLeft);
  if (!types.isNativeError(error) || depthLeft === 0) return undefined;
  const { name } = error.constructor;
  if (name !== 'ReferenceError' && name !== 'TypeError') return undefined;
  return error.cause === undefined ? name : classOfMistake(error.cause, depthLeft - 1);
}

/**
 * The result of an attempt in which the module's function `name` threw. If that may be a mistake in its code, the result carries the error,
 * because it is the only way to the guard of the client.
 */
export function withThrown(result: AttemptResult, name: string, error: unknown): AttemptResult {
  if (error instanceof FunctionFailure) return Object.assign(result, { mistake: error });
  return classOfMistake(error) === undefined ? result : Object.assign(result, { mistake: new FunctionFailure(name, error) });
}

/** The error that a result of `withThrown` carries, as a mistake of the module. */
export function mistakeIn(from: string, result: AttemptResult): FaultlineError | undefined {
  const { mistake } = Object(result);
  return mistake instanceof FunctionFailure ? moduleFailure(from, 'client', mistake) : undefined;
}

/**
 * The error for a mistake in a user's module that shows when one of its functions is called. It names the module and the function, and never
 * counts as a violation of the system. `hint`: a sentence about the probable cause. An error that is already a module failure is returned
 * unchanged.
 */
function moduleFailure(from: string, name: string, error: unknown, hint?: string): FaultlineError {
  if (error instanceof FunctionFailure) return moduleFailure(from, error.function, error.thrown, hint);
  if (error instanceof FaultlineError && keptCodes.includes(error.code)) return error;
  const what = error instanceof Unexpected ? `${name} returned an invalid value: ${error.message}` : `${name} threw: ${whereOf(error)}`;
  const message = `${from}: ${what}${hint === undefined ? '' : `\n${hint}`}`;
  return new FaultlineError(code, message, { cause: error });
}

/** The error's message, and where it was thrown, without the frames of Faultline and Node. */
export function whereOf(error: unknown): string {
  if (!(error instanceof Error || types.isNativeError(error))) return shown(error);
  const isForeign = (line: string): boolean =>
    /^ +at /.test(line) && (/[ (]node:|\(<anonymous>\)/.test(line) || ownFolder.some((folder) => line.includes(folder)));
  const lines = (error.stack ?? error.message).split('\n');
  return lines
    .filter((line) => !isForeign(line))
    .slice(0, STACK_LINES)
    .join('\n');
}

/** Calls the functions of the module `from`, and reports their mistakes to `failed`. Without `failed`, each mistake is thrown. */
export class Guard {
  readonly #from: string;
  readonly #failed: ((error: FaultlineError) => void) | undefined;
  readonly #typeErrors: TypeErrors | undefined;

  /** Without `typeErrors`, only those of probes are excused. */
  constructor(from: string, failed?: (error: FaultlineError) => void, typeErrors?: TypeErrors) {
    this.#typeErrors = typeErrors;
    this.#from = from;
    this.#failed = failed;
  }

  call<T>(name: string, otherwise: T, act: () => T): T {
    try {
      return act();
    } catch (error) {
      this.fail(name, error);
      return otherwise;
    }
  }

  /** Like `call`, for a function that reads a node's answer. */
  read<T>(reading: Reading, otherwise: T, act: () => T): T {
    try {
      const answer = act();
      this.returned(reading, true);
      return answer;
    } catch (error) {
      if (!this.excuses(reading, error)) this.fail(reading.name, error);
      return otherwise;
    }
  }

  /** Whether this is a TypeError that an unusual answer of the node may have caused. */
  excuses(reading: Reading, error: unknown): boolean {
    if (classOfMistake(error) !== 'TypeError') return false;
    return this.#typeErrors?.excuses(reading, moduleFailure(this.#from, reading.name, error)) ?? reading.isProbe === true;
  }

  returned(reading: Reading, hasWorked: boolean): void {
    this.#typeErrors?.returned(reading, hasWorked);
  }

  timedOut(node: NodeId): void {
    this.#typeErrors?.timedOut(node);
  }

  /** For a function that may throw to say that its node gave no answer: during a run, reports a mistake in its code. */
  threw(reading: Reading, error: unknown): void {
    if (classOfMistake(error) === undefined) this.returned(reading, false);
    else if (this.#failed !== undefined && !this.excuses(reading, error)) this.fail(reading.name, error);
  }

  callOrThrow<T>(name: string, act: () => T, hint?: (error: unknown) => string | undefined): T {
    try {
      return act();
    } catch (error) {
      throw moduleFailure(this.#from, name, error, hint?.(error));
    }
  }

  /** The error of a command that has failed is kept: it has the command's last lines. */
  async awaitOrThrow(name: string, act: () => unknown): Promise<void> {
    try {
      await act();
    } catch (error) {
      throw error instanceof FaultlineError && error.failedNode !== undefined ? error : moduleFailure(this.#from, name, error);
    }
  }

  /** `hint`: a sentence about the probable cause. */
  fail(name: string, error: unknown, hint?: string): void {
    const failure = moduleFailure(this.#from, name, error, hint);
    if (this.#failed === undefined) throw failure;
    this.#failed(failure);
  }
}
