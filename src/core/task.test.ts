import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { all, fromCallback, fromDone, race, type Task, TaskScope, toPromise } from './task.ts';

/** Tasks that log their steps, and wait until the test ends their wait by name. */
function stage() {
  const log: string[] = [];
  const waits = new Map<string, (error?: Error) => void>();
  function* step(name: string): Task<string> {
    try {
      yield* fromDone((done) => {
        log.push(`${name} waits`);
        waits.set(name, done);
      });
      log.push(`${name} goes on`);
      return name;
    } finally {
      log.push(`${name} ends`);
    }
  }
  const scope = new TaskScope();
  const run = (task: Task<unknown>): void =>
    scope.run(
      task,
      (result) => log.push(`result ${result}`),
      (error) => log.push(`${error}`),
    );
  return { log, step, scope, run, end: (name: string, error?: Error) => waits.get(name)?.(error) };
}

describe('a task', () => {
  it('goes on within the callback that ends its wait, and only once', () => {
    const { log, step, run, end } = stage();
    run(
      (function* () {
        yield* step('a');
        return yield* step('b');
      })(),
    );
    end('a');
    end('a');
    expect(log).toEqual(['a waits', 'a goes on', 'a ends', 'b waits']);
  });

  it('does not grow the stack with waits that end at once', async () => {
    function* count(): Task<number> {
      let sum = 0;
      for (let round = 0; round < 100_000; round += 1) sum += yield* fromCallback<number>((done) => done(1));
      return sum;
    }
    expect(await toPromise(count())).toBe(100_000);
  });

  it('throws an exception that nobody handles to the caller that resumed it', () => {
    const { step, scope, end } = stage();
    scope.run(step('a'));
    expect(() => end('a', new Error('lost'))).toThrow('lost');
  });
});

describe('a cancelled scope', () => {
  it('runs the finally blocks of nested tasks, and resumes and begins nothing', () => {
    const { log, step, scope, run, end } = stage();
    run(all([step('a'), race([step('b')])]));
    scope.cancel();
    end('a');
    end('b');
    run(step('c'));
    expect(log).toEqual(['a waits', 'b waits', 'a ends', 'b ends']);
  });

  it('ends the task that has cancelled it at the next wait', () => {
    const { log, step, scope, run } = stage();
    function* cancelling(): Task<string> {
      scope.cancel();
      return yield* step('a');
    }
    run(all([cancelling(), step('b')]));
    expect(log).toEqual(['a ends']);
  });
});

describe('tasks side by side', () => {
  it('give their results in their order, however they end', () => {
    const names = ['a', 'b', 'c', 'd'];
    fc.assert(
      fc.property(fc.shuffledSubarray(names), (order) => {
        const { log, step, run, end } = stage();
        run(all(names.map(step)));
        for (const name of order) end(name);
        expect(log.filter((line) => line.startsWith('result'))).toEqual(order.length === names.length ? ['result a,b,c,d'] : []);
      }),
    );
  });

  it('end at once if there are none', async () => {
    expect(await toPromise(all([]))).toEqual([]);
  });

  it('are cancelled when one throws', () => {
    const { log, step, run, end } = stage();
    run(all([step('a'), step('b')]));
    end('b', new Error('broken'));
    end('a');
    expect(log.slice(2)).toEqual(['b ends', 'a ends', 'Error: broken']);
  });

  it('are cancelled before the winner of a race goes on', () => {
    const { log, step, run, end } = stage();
    run(race([step('a'), step('b')]));
    end('b');
    end('a');
    expect(log.slice(2)).toEqual(['b goes on', 'b ends', 'a ends', 'result b']);
  });

  it('do not begin after a race is decided', () => {
    const { log, step, run } = stage();
    run(race([fromCallback<string>((done) => done('at once')), step('b')]));
    expect(log).toEqual(['result at once']);
  });
});
