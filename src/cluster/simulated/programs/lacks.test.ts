import { expect, it } from 'vitest';
import { FaultlineError } from '../../../core/index.ts';
import { Lacks } from './lacks.ts';

const message = 'The native addon a.node cannot be simulated';
const refusal = new FaultlineError('cannot-simulate', message);

function started(): Lacks {
  const lacks = new Lacks();
  lacks.add(message, refusal, 0);
  lacks.ready();
  return lacks;
}

it('an addon without which a node has started is not the cause of an exit, nor of a failed restart', () => {
  expect(started().causeOfExit(1)).toBeUndefined();
  const restarted = new Lacks();
  restarted.inherit(started());
  restarted.add(message, refusal, 5_000_000);
  restarted.printed(`warning: ${message}`, 5_000_000);
  expect(restarted.causeOfExit(5_000_000)).toBeUndefined();
});

it('an addon that is loaded on demand is the cause of an exit that follows at once', () => {
  const lacks = new Lacks();
  lacks.ready();
  lacks.add(message, refusal, 2_000_000);
  expect(lacks.causeOfExit(2_000_500)).toBe(refusal);
  lacks.add(message, refusal, 3_000_000);
  expect(lacks.causeOfExit(3_000_000)).toBeUndefined();
});
