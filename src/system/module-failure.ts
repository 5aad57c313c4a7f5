/** Turns what a function of a user's module throws or wrongly returns into an error that names it, and that is never a violation. */
import { FaultlineError, messageOf } from '../core/index.ts';
import { shown } from './values.ts';

const code = 'system-module-failed';
/** How many lines of a stack trace a message shows. */
const STACK_LINES = 4;

/** A value that a function of the module returned and that cannot be used. */
export class Unexpected extends Error {}

/** An error of a function that runs inside another one, like `request` inside `client.attempt`. It is reported with the inner name. */
export class FunctionFailure extends Error {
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
 * The error for a mistake in a user's module that shows when one of its functions is called. It names the module and the function, and never
 * counts as a violation of the system. `hint`: a sentence about the probable cause. An error that is already a module failure is returned
 * unchanged.
 */
export function moduleFailure(from: string, name: string, error: unknown, hint?: string): FaultlineError {
  if (error instanceof FunctionFailure) return moduleFailure(from, error.function, error.thrown, hint);
  if (error instanceof FaultlineError && (error.code === code || error.code === 'platform-unsupported')) return error;
  const what = error instanceof Unexpected ? `${name} returned an invalid value: ${error.message}` : `${name} threw: ${whereOf(error)}`;
  const message = `${from}: ${what}\nThis is a mistake in the description of the system, so the run proves nothing against the system.${hint === undefined ? '' : ` ${hint}`}`;
  return new FaultlineError(code, message, { cause: error });
}

/** The error's message, and where it was thrown. */
function whereOf(error: unknown): string {
  if (!(error instanceof Error)) return shown(error);
  return (error.stack ?? error.message).split('\n').slice(0, STACK_LINES).join('\n');
}

/** Calls the functions of the module `from`, and reports their mistakes to `failed`. Without `failed`, each mistake is thrown. */
export class Guard {
  readonly #from: string;
  readonly #failed: ((error: FaultlineError) => void) | undefined;

  constructor(from: string, failed?: (error: FaultlineError) => void) {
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
