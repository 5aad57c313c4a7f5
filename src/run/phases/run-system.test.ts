/** An error of a module voids only the findings that it can have caused. */
import { expect, it } from 'vitest';
import type { NodeId, Plan, System } from '../../core/index.ts';
import { withThrown } from '../../system/resolve.ts';
import { flat, resolved } from '../../system/test-support/resolve.ts';
import { runPlan, simulatedPlan } from '../test-support/simulated.ts';

const plan: Plan = { ...simulatedPlan, phases: { ...simulatedPlan.phases, coreMs: 0 } };
const killed: Plan = { ...plan, faults: [{ id: 'f1', kind: 'kill', target: 'n1', when: { atMs: 500 }, forMs: 200 }] };

type Change = (system: System) => Partial<System>;

function run(base: Plan, ...changes: Change[]) {
  const { verdict } = runPlan(base, (expansion) => {
    let system = flat(expansion.system);
    for (const change of changes) system = { ...system, ...change(system) };
    const ofModule = { ...expansion.plan, system: { ...expansion.plan.system, from: './mine.mjs' } };
    return { ...expansion, plan: ofModule, system: resolved(system) };
  });
  const { findings = [], reason, undecided } = verdict.results['liveness'] ?? {};
  return { outcome: verdict.outcome, found: findings.map(({ rule, node }) => `${rule} ${node ?? ''}`.trim()), doubt: undecided ?? reason };
}

/** After the load, the client throws the error when it reads an answer of this node. Without an error, the node gives no answer. */
function failingAt(failing: NodeId, error?: Error, fromMs = plan.phases.safetyMs): Change {
  return (system) => ({
    client(context) {
      const client = system.client(context);
      return {
        attempt(node, operation, identity, done) {
          if (node !== failing || context.clock.now() < fromMs) return client.attempt(node, operation, identity, done);
          if (error === undefined) return;
          context.clock.timer(1, () => done(withThrown({ type: 'error', error: 'internal' }, 'result', error)));
        },
        abandon: () => client.abandon(),
        close: () => client.close(),
      };
    },
  });
}

const oddAnswer = new TypeError('the answer has no value');

it('does not blame a node whose answers make the client throw', () => {
  expect(run(killed, failingAt('n2', oddAnswer))).toEqual({
    outcome: 'inconclusive',
    found: [],
    doubt: expect.stringMatching(/TypeError: the answer has no value.*not held against/),
  });
});

it('blames a node that stays silent after a single error of the client', () => {
  let hasThrown = false;
  const throwingOnce: Change = (system) => ({
    client(context) {
      const client = system.client(context);
      return {
        attempt(node, operation, identity, done) {
          const isFinalRead = context.clock.now() > plan.phases.safetyMs + 300;
          if (node !== 'n2' || !isFinalRead || hasThrown) return client.attempt(node, operation, identity, done);
          hasThrown = true;
          context.clock.timer(1, () => done(withThrown({ type: 'error', error: 'internal' }, 'result', oddAnswer)));
        },
        abandon: () => client.abandon(),
        close: () => client.close(),
      };
    },
  });
  const result = run(killed, failingAt('n2'), throwingOnce);
  expect(hasThrown).toBe(true);
  expect(result).toMatchObject({ outcome: 'violation', found: ['no-answer n2'] });
});

it('still blames another node, which answers nothing', () => {
  expect(run(killed, failingAt('n2', oddAnswer), failingAt('n3'))).toEqual({
    outcome: 'violation',
    found: ['no-answer n3'],
    doubt: expect.stringContaining('TypeError'),
  });
});

/** The nodes agree only at the start. */
function diverging(later: () => boolean): Change {
  let hasAgreed = false;
  return (system) => ({
    converged(statuses) {
      if (hasAgreed) return later();
      hasAgreed = system.converged?.(statuses) === true;
      return hasAgreed;
    },
  });
}

it('does not blame nodes whose statuses make `converged` throw', () => {
  const throwing = diverging(() => {
    throw oddAnswer;
  });
  expect(run(killed, throwing)).toMatchObject({ outcome: 'inconclusive', found: [] });
});

it.each([
  ['an unusual answer', oddAnswer],
  ['a mistake that ends the run', new ReferenceError('valu is not defined')],
])('still blames nodes that do not converge, if the client throws later for %s', (_, error) => {
  const neverAgain = diverging(() => false);
  expect(run(killed, neverAgain, failingAt('n2', error, plan.phases.safetyMs + plan.phases.convergenceMs))).toMatchObject({
    outcome: 'violation',
    found: ['no-convergence'],
  });
});

it('is broken by such a mistake if nothing was found before', () => {
  expect(run(killed, failingAt('n2', new ReferenceError('valu is not defined')))).toMatchObject({ outcome: 'broken', found: [] });
});
