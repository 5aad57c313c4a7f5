import { expect, it } from 'vitest';
import type { Goal } from './goal.ts';
import { describeUntested, listUntested, testOfScenarios } from './untested.ts';

const goal = (test: string, more: Partial<Goal> = {}): Goal => ({ what: test, test, required: false, advice: '', ...more });

it('lists what was not tested in one line', () => {
  expect(describeUntested([goal('kills', { place: 'db', evidence: 'f1' })])).toBeUndefined();
  const goals = [
    goal('kills', { place: 'api', evidence: 'f1' }),
    goal('kills', { place: 'db' }),
    goal('pauses', { place: 'api' }),
    goal('partitions', { place: 'api' }),
    goal('resets', { place: 'api > db', evidence: 'r1' }),
    goal('lost replies', { place: 'api > db' }),
    goal('reads'),
  ];
  expect(describeUntested(goals)).toBe('kills of db; pauses, partitions of api; lost replies on the link from api to db; reads');
});

it('names the faults that a link lacks, since others may have met it', () => {
  const goals = [goal('partitions', { place: 'db', evidence: 'f1' }), goal('resets', { place: 'web > db' })];
  expect(describeUntested(goals)).toBe('resets on the link from web to db');
});

it('names a scenario once, also if runs have missed it for different reasons', () => {
  const missed = (name: string, advice: string) => goal(testOfScenarios([name]), { advice, hasRemedy: true });
  expect(listUntested([missed('a', 'Add seeds'), missed('a', 'Select it'), missed('b', 'Select it')])).toMatchObject([
    { what: 'the scenario a', remedy: 'Add seeds' },
    { what: 'the scenario b', remedy: 'Select it' },
  ]);
});

it('has an entry for each remedy, the easy ones first', () => {
  const goals = [
    goal('kills', { place: 'db', advice: 'Add kill' }),
    goal('power cuts', { advice: 'Declare it', hasRemedy: true }),
    goal('kills', { place: 'api', advice: 'Add kill' }),
  ];
  expect(listUntested(goals).map(({ what, remedy }) => [what, remedy])).toEqual([
    ['power cuts', 'Declare it'],
    ['kills of db, api', 'Add kill'],
  ]);
});

it('names up to three scenarios briefly, and counts more', () => {
  const of = (...names: string[]) => listUntested(names.map((name) => goal(testOfScenarios([name]))))[0];
  expect(of('a', 'b', 'c')?.briefly).toBe('the scenarios a, b, c');
  expect(of('a', 'b', 'c', 'd')).toMatchObject({ what: 'the scenarios a, b, c, d', briefly: '4 scenarios' });
});

it('gives missed scenarios one remedy if they have many', () => {
  const missed = (...names: string[]) => listUntested(names.map((name) => goal(testOfScenarios([name]), { advice: `Mend ${name}` })));
  expect(missed('a', 'b').map(({ remedy }) => remedy)).toEqual(['Mend a', 'Mend b']);
  expect(missed('a', 'b', 'c')).toMatchObject([{ what: 'the scenarios a, b, c', remedy: 'Try --scenario NAME' }]);
});
