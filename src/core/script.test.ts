import { expect, it } from 'vitest';
import type { FaultStep } from './fault.ts';
import type { FaultSpec } from './faults/kinds.ts';
import { fromSteps, heal, inject, type Script, sleep, unroll, unrollWithResult } from './script.ts';

const kill: FaultSpec = { kind: 'kill', target: 'one' };

it('times injected faults by the sleeps before them, and leaves scheduled steps as they are', () => {
  const scheduled: FaultStep = { ...kill, id: 'early', when: { atMs: 5 } };
  function* script(): Script {
    yield* sleep(100);
    yield* inject(kill, { forMs: 500 });
    yield* fromSteps([scheduled]);
    yield* sleep(20);
    yield* inject(kill);
  }
  expect(unroll(script())).toStrictEqual([
    { ...kill, id: 'f1', when: { atMs: 100 }, forMs: 500 },
    scheduled,
    { ...kill, id: 'f3', when: { atMs: 120 } },
  ]);
});

it('tells a script the id of its fault, and returns its result', () => {
  expect(unrollWithResult(inject(kill)).result).toBe('f1');
  expect(unrollWithResult(inject(kill, { id: 'mine' })).result).toBe('mine');
});

it('refuses a script that depends on the run', () => {
  expect(() => unroll(heal())).toThrow('got the command heal');
});
