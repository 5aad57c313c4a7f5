/**
 * Runs the callbacks of simulated processes. After each callback, Node empties its nextTick and microtask queues, and so does a step here.
 * Only one process runs in a step, so every tick and promise job of the step belongs to it.
 */
import { createRequire } from 'node:module';
import { performance } from 'node:perf_hooks';
import { Script } from 'node:vm';
import { FaultlineError } from '../../../core/index.ts';
import { type EventLoop, SLICE_MS, type Slices } from '../event-loop.ts';
import type { RunningProcess } from './running-process.ts';

/** More ticks than this after one callback are an endless loop. */
export const TICKS_MAX = 2_000_000;
export const STEP_SECONDS_DEFAULT = 60;

/** Runs Node's own tick queue, the microtasks, and the handlers of unhandled rejections. */
const runHostQueues = (process as unknown as { _tickCallback(): void })._tickCallback;

let current: RunningProcess | undefined;
let ticks: (() => void)[] = [];
const afterStep: (() => void)[] = [];
let slice: { readonly loop: EventLoop; readonly endsAt: number; isOver: boolean } | undefined;

/** The process whose code is running; undefined while the harness runs. */
export function currentBoot(): RunningProcess | undefined {
  return current;
}

/** For the refusals of a class that all processes share. */
export const whoeverRuns: Pick<RunningProcess, 'refuse'> = { refuse: (api, advice) => (current as RunningProcess).refuse(api, advice) };

export function queueTick(tick: () => void): void {
  if (current?.alive === true) ticks.push(current.bind(tick));
}

/** Calls code of the harness, which may itself begin a step, as soon as no process runs. */
export function outsideSteps(act: () => void): void {
  if (current === undefined) act();
  else afterStep.push(act);
}

/** Calls synchronous code of the harness in the middle of a step, with the real clock and the real `process`. */
export function outsideProcesses<Result>(act: () => Result): Result {
  const interrupted = current;
  current = undefined;
  try {
    return act();
  } finally {
    current = interrupted;
  }
}

/** Runs `callback` in a process, then its ticks and promise jobs. What any of them throws is an uncaught exception of the process. */
export function step(boot: RunningProcess, callback: () => void): void {
  if (current !== undefined) throw new Error(`a step of ${boot.node} began inside a step of ${current.node}`);
  current = boot;
  boot.beginStep();
  ticks.push(callback);
  let count = 0;
  do {
    while (ticks.length > 0) {
      const batch = ticks;
      ticks = [];
      for (const tick of batch) boot.attempt(tick);
      count += batch.length;
      if (count > TICKS_MAX) boot.fail(endlessLoop(boot, `called process.nextTick ${TICKS_MAX} times without returning to its event loop`));
    }
    drain(boot);
  } while (ticks.length > 0);
  current = undefined;
  boot.endStep();
  if (afterStep.length > 0) for (const act of afterStep.splice(0)) act();
  if (slice !== undefined && performance.now() > slice.endsAt) {
    slice.isOver = true;
    slice.loop.stop();
  }
}

/** Node's own queue is used only by code that has kept the real `process.nextTick`. After an error, the rest of it is still there. */
function drain(boot: RunningProcess): void {
  try {
    runHostQueues();
  } catch (error) {
    boot.uncaught(error, 'uncaughtException');
    drain(boot);
  }
}

/** V8 runs no microtask while another one is on the stack, so a simulation cannot run after an `await`. See `inNewTask`. */
export function expectNewTask(): void {
  let hasRun = false;
  void Promise.resolve().then(() => {
    hasRun = true;
  });
  runHostQueues();
  if (!hasRun) throw new Error('the simulation of a Node program began inside a promise job');
}

const CALLEE = Symbol.for('faultline.watched');
const caller = new Script(`globalThis[Symbol.for('faultline.watched')]()`);

/**
 * Runs the loop until `isOver` or its last event. A step that takes too much real time is interrupted, except under a debugger. The
 * watchdog starts again with each slice, so only a single step can exceed its limit.
 */
export function* runWatched(loop: EventLoop, isOver: () => boolean): Slices {
  const seconds = Number(process.env['FAULTLINE_STEP_SECONDS']) || STEP_SECONDS_DEFAULT;
  const limit = isDebugged() ? {} : { timeout: Math.ceil(seconds * 1000) + SLICE_MS };
  Reflect.set(globalThis, CALLEE, () => loop.proceed());
  try {
    while (!isOver()) {
      slice = { loop, endsAt: performance.now() + SLICE_MS, isOver: false };
      caller.runInThisContext({ ...limit, displayErrors: false });
      if (!slice.isOver) return;
      yield;
    }
  } catch (error) {
    if (Object(error).code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error;
    const what = `did not return to its event loop within ${seconds} s of real time (FAULTLINE_STEP_SECONDS sets this limit)`;
    throw endlessLoop(current, what);
  } finally {
    Reflect.deleteProperty(globalThis, CALLEE);
    slice = undefined;
    current = undefined;
    ticks = [];
    afterStep.length = 0;
  }
}

function isDebugged(): boolean {
  return process.features.inspector && createRequire(import.meta.url)('node:inspector').url() !== undefined;
}

function endlessLoop(boot: RunningProcess | undefined, what: string): FaultlineError {
  const who = boot === undefined ? 'A function of the module' : `At ${boot.world.loop.nowUs / 1000} ms of virtual time, ${boot.title}`;
  return new FaultlineError(
    'endless-loop',
    `${who} ${what}: probably an endless loop. Replay the run under node --inspect-brk to see where.`,
  );
}
