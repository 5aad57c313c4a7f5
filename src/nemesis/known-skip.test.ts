import { describe, expect, it } from 'vitest';
import { judgeKnownSkip } from './known-skip.ts';
import { ScriptedRun } from './test-support/scripted-run.ts';

const readStatus = () => ({ role: 'follower' });

function knownResultsOf(name: string, system: object = {}) {
  const agenda = {
    profile: 'alone',
    groups: ['failover', 'coverage', 'database'],
    checksRecovery: true,
    hasDefaultFaults: true,
    items: [{ scenario: name, state: 'selected' }],
  } as const;
  const { view } = new ScriptedRun({
    faults: ['partition-isolate', 'reset'],
    system,
    aims: { agenda, only: { name, isRequired: false }, scenarioFaults: ['hold', 'delay'] },
    view: { clusters: [''] },
  });
  return judgeKnownSkip(view, view.services())?.results;
}

describe('a skip before the run', () => {
  it('is not known for a scenario that can run', () => {
    expect(knownResultsOf('deposed-leader')).toBeUndefined();
  });

  it.each([
    ['member-returns', /purpose: 'membership'/],
    ['voter-restarts', /Add kill to the faults/],
  ])('is known for %s, which lacks a fault', (name, advice) => {
    expect(knownResultsOf(name, { readStatus })).toMatchObject([{ state: 'unavailable', advice: expect.stringMatching(advice) }]);
  });

  it.each(['figure-eight', 'snapshot-catch-up'])('is known for %s only if the nodes can report nothing', (name) => {
    expect(knownResultsOf(name)).toMatchObject([{ state: 'unavailable' }]);
    expect(knownResultsOf(name, { readStatus })).toBeUndefined();
    expect(knownResultsOf(name, { observe: () => undefined })).toBeUndefined();
  });

  it('is not known if the places are links', () => {
    expect(knownResultsOf('broken-link')).toBeUndefined();
  });

  it('follows from `uses` for a scenario of a module, and never from its functions', () => {
    const withOwn = (uses: string[]) => ({ scenarios: [{ name: 'own', uses, places: () => [], *run() {} }] });
    expect(knownResultsOf('own', withOwn(['pause']))).toMatchObject([{ state: 'unavailable', advice: 'Add pause to the faults' }]);
    expect(knownResultsOf('own', withOwn(['partition']))).toBeUndefined();
  });
});
