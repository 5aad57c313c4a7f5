import { expect, it } from 'vitest';
import { acceptableFindings, openFieldsOf, whatClassHides } from './index.ts';

const crash = { checker: 'crashes', rule: 'node-died', headline: '' };
const hang = { checker: 'liveness', rule: 'no-answer', headline: '' };
const unnamed = { checker: 'linearizability', rule: 'not-linearizable', headline: '' };

it('leaves out what is known or belongs to a control, and the silence after a new crash', () => {
  expect(acceptableFindings([crash, hang, unnamed])).toEqual([crash, unnamed]);
  expect(acceptableFindings([{ ...crash, knownReason: 'later' }, hang])).toEqual([hang]);
  expect(acceptableFindings([{ ...crash, expected: true }])).toEqual([]);
  expect(acceptableFindings([{ ...crash, expectsOther: true }])).toEqual([]);
});

it('names the fields that make an entry wider than its finding', () => {
  expect(openFieldsOf(unnamed, [])).toEqual(['anomaly']);
  expect(openFieldsOf({ ...unnamed, anomaly: 'stale read' }, [unnamed])).toEqual([]);
  expect(openFieldsOf(crash, [hang])).toEqual([]);
  expect(openFieldsOf(crash, [{ ...crash, service: 'api' }])).toEqual(['service']);
});

it('says what an entry hides, in the words of its rule if the run is kept', () => {
  const findings = [{ rule: 'node-died', message: '', about: { mayHide: 'everything' } }];
  expect(whatClassHides(crash)).toBe('crashes that have another cause');
  expect(whatClassHides(crash, { crashes: { verdict: 'invalid', findings } })).toBe('everything');
});
