import { describe, expect, it } from 'vitest';
import type { CheckerResult, Finding, Json } from '../../core/index.ts';
import { classOfRun, describeClass, firstFindingInClass } from './failure-class.ts';

const finding = (rule: string, kind?: Json): Finding => ({ rule, message: rule, ...(kind === undefined ? {} : { evidence: { kind } }) });
const invalid = (...findings: Finding[]): CheckerResult => ({ verdict: 'invalid', findings });
const valid: CheckerResult = { verdict: 'valid', findings: [] };

describe('the class of a failure', () => {
  it('is that of the first finding of the first checker that fails', () => {
    const results = {
      statistics: valid,
      'raft-safety': invalid(finding('log-matching'), finding('recovery')),
      liveness: invalid(finding('core-stuck')),
    };
    expect(classOfRun({ results })).toEqual({ checker: 'raft-safety', rule: 'log-matching', kind: 'log-matching' });
  });

  it('is linearizability if that checker fails too', () => {
    const results = { 'raft-safety': invalid(finding('log-matching')), linearizability: invalid(finding('not-linearizable')) };
    expect(classOfRun({ results })?.checker).toBe('linearizability');
  });

  it('is the crash of the headline, and not the silence after it', () => {
    const crashes = invalid({ ...finding('node-died'), evidence: { event: 141 } });
    expect(classOfRun({ results: { liveness: invalid(finding('no-recovery')), crashes } })?.rule).toBe('node-died');
  });

  it('is undefined without a violation', () => {
    const unknown: CheckerResult = { verdict: 'unknown', reason: 'budget', findings: [] };
    expect(classOfRun({ results: { linearizability: unknown, statistics: valid } })).toBeUndefined();
  });

  it('is equal only for the same checker, rule and kind', () => {
    const failure = { checker: 'bank', rule: 'total', kind: 'lost' };
    const found = finding('total', 'lost');
    expect(firstFindingInClass(failure, { bank: invalid(finding('total', 'made'), found) })).toBe(found);
    expect(firstFindingInClass(failure, { bank: invalid(finding('total', 'made')) })).toBeUndefined();
    expect(firstFindingInClass(failure, { queue: invalid(found) })).toBeUndefined();
    expect(firstFindingInClass(failure, {})).toBeUndefined();
    expect([describeClass(failure), describeClass({ ...failure, kind: 'total' })]).toEqual(['total (lost) by bank', 'total by bank']);
  });
});
