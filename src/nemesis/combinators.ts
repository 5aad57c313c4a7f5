/** Scripts that are made of other scripts. `yield*` puts two in a row. */
import { isDeepStrictEqual } from 'node:util';
import {
  awaitEnd,
  awaitWork,
  type FaultSpec,
  type FaultStep,
  heal,
  type Injection,
  inject,
  type Ms,
  type Schedule,
  type Script,
} from '../core/index.ts';
import { specOf } from '../scenarios/index.ts';

/** One fault by itself: it begins when the nodes work, and the script goes on when it has ended. */
export function* underLoad(spec: FaultSpec, forMs: Ms): Script {
  yield* awaitWork();
  const id = yield* inject(spec, { forMs });
  // Nodes that a reset has disconnected get a moment to notice it.
  yield* awaitEnd(spec.kind === 'reset' ? undefined : id);
}

/** Runs a schedule, so that the report lists its faults under its name. */
export function withSchedule<Request>(schedule: Schedule<Request>, request: Request): Script {
  return asScenario(schedule.name, schedule.run(request));
}

/** Attributes the faults of the script to a scenario, unless one that it calls has claimed them. */
export function* asScenario<Result>(name: string, script: Script<Result>): Script<Result> {
  let next = script.next();
  while (next.done !== true) {
    const command = next.value;
    next = script.next(yield command.type === 'inject' ? { scenario: name, ...command } : command);
  }
  return next.value;
}

/** Ends the script before its next fault once the condition is false, and heals what it has left. */
export function* onlyWhile(condition: () => boolean, script: Script<unknown>): Script {
  if (!condition()) return;
  for (let next = script.next(); next.done !== true; ) {
    const command = next.value;
    if (command.type === 'inject' && !condition()) return yield* heal();
    next = script.next(yield command);
  }
}

/**
 * Runs the script for as long as it injects the stored faults, in their order. Returns those that
 * are left when it wants another one, or ends. A simulated run of the same code never deviates, so
 * it repeats the stored run exactly.
 */
export function* whileAgreeing(stored: readonly FaultStep[], script: Script): Script<readonly FaultStep[]> {
  let agreedCount = 0;
  for (let next = script.next(); next.done !== true; ) {
    let command = next.value;
    const expected = stored[agreedCount];
    if (command.type === 'inject' && expected !== undefined) {
      if (!isSameFault(command, expected)) {
        yield* heal();
        break;
      }
      command = { ...command, id: expected.id };
      agreedCount += 1;
    }
    next = script.next(yield command);
  }
  return stored.slice(agreedCount);
}

/** A fault that its script heals has a duration only in the stored run. */
function isSameFault({ spec, forMs }: Injection, step: FaultStep): boolean {
  const isSameDuration = forMs === undefined || forMs === step.forMs;
  return isSameDuration && isDeepStrictEqual(spec, specOf(step));
}
