import { FaultlineError } from '../../core/index.ts';
import type { Slices } from './event-loop.ts';

/** Globals with access to the real world. Their results would differ between two runs of the same plan. */
const names = ['Date', 'setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask', 'performance', 'crypto', 'fetch'] as const;
const processMethods = ['hrtime', 'nextTick'] as const;

let isAllowed = false;
let touched: FaultlineError | undefined;

/**
 * Blocks every global clock, timer and source of entropy during each slice of `simulation`. Code that uses one gets the error
 * `real-world-touched` with its name. This function throws the same error at the end, even if that code caught it, so that a node that ends
 * because of it is not reported as a crash of the system. References that code has kept from before are not blocked; the lint rules of
 * protocol code prevent them.
 */
export function* withoutRealWorld(simulation: Slices): Slices {
  let firstTouch: FaultlineError | undefined;
  for (;;) {
    const kept = close();
    touched = firstTouch;
    try {
      if (simulation.next().done === true) break;
    } finally {
      firstTouch = touched;
      for (const open of kept) open();
    }
    yield;
  }
  if (firstTouch !== undefined) throw firstTouch;
}

/** Lifts the block for work of the harness whose result the simulation does not depend on, or that a replay gets from the record. */
export function withRealWorld<Result>(act: () => Result): Result {
  const wasAllowed = isAllowed;
  isAllowed = true;
  try {
    return act();
  } finally {
    isAllowed = wasAllowed;
  }
}

function close(): (() => void)[] {
  return [
    ...names.map((name) => block(globalThis, name, name)),
    ...processMethods.map((name) => block(process, name, `process.${name}`)),
    blockRandom(),
  ];
}

function block(owner: object, key: string, name: string): () => void {
  const before = Object.getOwnPropertyDescriptor(owner, key);
  const real = (): unknown => (before?.get === undefined ? before?.value : before.get.call(owner));
  Object.defineProperty(owner, key, { configurable: true, get: () => (isAllowed ? real() : refuse(name)), set: () => refuse(name) });
  return () => {
    if (before === undefined) Reflect.deleteProperty(owner, key);
    else Object.defineProperty(owner, key, before);
  };
}

/** Assigns a function: an accessor would turn `Math` into a hash table, after which V8 no longer inlines `Math.imul` or `Math.floor`. */
function blockRandom(): () => void {
  const { random } = Math;
  Math.random = () => (isAllowed ? random() : refuse('Math.random'));
  return () => {
    Math.random = random;
  };
}

function refuse(name: string): never {
  touched ??= new FaultlineError(
    'real-world-touched',
    `${name} was used in the simulated world: a run would not be repeatable. Protocol code reaches time, timers and chance through Env alone.`,
  );
  throw touched;
}
