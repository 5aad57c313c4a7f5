import { type Connection, type Done, FaultlineError, toError } from '../../core/index.ts';

/**
 * The state of `Cluster.drive`. After `finish`, callbacks of calls that `main` made are no longer called, so nothing of `main` runs then,
 * as in the simulation. Calls that were made outside of `main` are not affected.
 */
export interface Drive {
  run(main: (finish: (error?: Error) => void) => void, done: Done): void;
  /** Wraps a callback. If `main` runs at the time of the wrapping, the callback is ignored after `finish`. */
  bound<Arguments extends unknown[]>(callback: (...args: Arguments) => void): (...args: Arguments) => void;
  /** Calls `end` when `main` finishes. Does nothing if `main` does not run. */
  atFinish(end: () => void): void;
  /** The same for a connection, which is forgotten some time after it has closed. A long run opens millions. */
  closeAtFinish(connection: Pick<Connection, 'open' | 'close'>): void;
  isOver(): boolean;
  /** Finishes `main` with this error, if it runs. */
  abandon(error: Error): void;
}

/** So many of the newest connections are kept even if they are closed, because they may still owe a reply. */
const RECENT_CONNECTIONS = 500;

/** `stopClock` cancels all timers that `main` may have set. */
export function createDrive(stopClock: () => void): Drive {
  let state: 'before' | 'within' | 'over' = 'before';
  const ends: (() => void)[] = [];
  let older: Pick<Connection, 'open' | 'close'>[] = [];
  let recent: typeof older = [];
  let driven: Done = () => {};

  function run(main: (finish: (error?: Error) => void) => void, done: Done): void {
    if (state !== 'before') {
      setImmediate(() => done(new FaultlineError('driven-already', 'A cluster is driven once; open another one for another run.')));
      return;
    }
    state = 'within';
    driven = done;
    try {
      main(finish);
    } catch (error) {
      finish(toError(error));
    }
  }

  function finish(error?: Error): void {
    if (state !== 'within') return;
    state = 'over';
    stopClock();
    for (const end of ends.splice(0)) end();
    for (const connection of [...older.splice(0), ...recent.splice(0)]) connection.close();
    // The function that called `finish` returns first.
    setImmediate(() => driven(error));
  }

  return {
    run,
    bound(callback) {
      if (state !== 'within') return callback;
      return (...args) => {
        if (state === 'within') callback(...args);
      };
    },
    atFinish(end) {
      if (state === 'within') ends.push(end);
    },
    closeAtFinish(connection) {
      if (state !== 'within' || recent.push(connection) < RECENT_CONNECTIONS) return;
      older = [...older.filter(({ open }) => open), ...recent];
      recent = [];
    },
    isOver: () => state === 'over',
    abandon: finish,
  };
}

/** Calls back outside the promise, so that an error in the callback does not become a rejection that nobody handles. */
export function callBack<Result>(promise: Promise<Result>, done: (error: Error | undefined, result?: Result) => void): void {
  promise.then(
    (result) => setImmediate(done, undefined, result),
    (error: unknown) => setImmediate(done, toError(error)),
  );
}
