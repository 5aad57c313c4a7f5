import { describe, expect, it } from 'vitest';
import type { Finding, HistoryEvent } from '../../../../core/index.ts';
import { collectReport } from '../../../data/index.ts';
import { openRun } from '../../../story/run.ts';
import { makeRun } from '../../../test-support/runs/index.ts';
import { describeBlame } from './blame.ts';

const base = makeRun({ operationCount: 10, outcome: 'pass' });
const eventOf = (node: string) => ({ node, boot: 1, seq: 1 });

const voted: Finding = { rule: 'votes', message: 'Twice.', title: 'n3 voted twice in term 4', trace: [eventOf('n3')] };
const split: Finding = {
  rule: 'leaders',
  message: 'Two.',
  title: 'term 4 had two leaders',
  harm: 'split',
  trace: [eventOf('n1'), eventOf('n2')],
  cause: { clause: 'after n3 voted twice in term 4 and was killed in between', faults: [] },
};
const lost: Finding = { rule: 'not-linearizable', message: 'Lost.', cause: { clause: 'after term 4 had two leaders', faults: [] } };

/** `asked`: the attempts of a write that was reported as failed. */
function blame(
  finding: Finding,
  others: readonly Finding[] = [],
  asked: readonly (readonly [node: string, error: string])[] = [],
): string | undefined {
  const put = { process: 0, f: 'put', key: 'k', value: 'new' };
  const history: readonly HistoryEvent[] = [
    { index: 1, time: 0, type: 'invoke', ...put },
    { index: 2, time: 1, type: 'fail', ...put, error: 'no-leader' },
  ];
  const results = { checker: { verdict: 'invalid', findings: [finding, ...others] } } as const;
  const notes = asked.map(([node, error]) => ({ invocation: 1, node, error }));
  const run = openRun(collectReport({ ...base, verdict: { ...base.verdict, results }, history, notes, trace: [] }));
  const [first = finding] = run.findings.map((found) => found.finding).filter(({ rule }) => rule === finding.rule);
  return describeBlame(run, first);
}

describe('the node to blame', () => {
  it('is the only node of a broken rule, or the one that the checker names', () => {
    expect(blame(voted)).toBe('n3');
    expect(blame({ ...voted, trace: split.trace ?? [], node: 'n2' })).toBe('n2');
  });

  it('is the node whose mistake came first', () => {
    expect(blame(lost, [split, voted])).toMatch(/^n3 voted twice in term 4 \(finding \d\)$/);
  });

  it('is every node that a fault let lie before', () => {
    const lie = (id: string, node: string, time: number): HistoryEvent[] =>
      (['fault-begin', 'fault-end'] as const).map((f, i) => ({
        index: 0,
        time: time + i,
        process: 'nemesis',
        type: 'info',
        f,
        value: { id, kind: 'says-nonsense', target: [node], ...(i === 0 ? {} : { state: 'in-force', effect: null }) },
      }));
    const history = [...lie('lie1', 'n2', 0), ...lie('lie2', 'n1', 0)].map((event, index) => ({ ...event, index }));
    const results = { checker: { verdict: 'invalid', findings: [split] } } as const;
    const run = openRun(
      collectReport({ ...base, verdict: { ...base.verdict, results }, history, notes: [], trace: [], lies: ['says-nonsense'] }),
    );
    expect(describeBlame(run, split)).toBe('n1 lied (says-nonsense) and n2 lied (says-nonsense)');
  });

  it('is never the node of a later finding', () => {
    const wrong: Finding = { rule: 'not-linearizable', message: 'Wrong.', key: 'k', when: { fromMs: 1, toMs: 2 } };
    const ofKey = { ...voted, key: 'k', node: 'n3' };
    expect(blame(wrong, [{ ...ofKey, when: { fromMs: 2, toMs: 2 } }])).toMatch(/^n3 voted twice/);
    expect(blame(wrong, [{ ...ofKey, when: { fromMs: 3, toMs: 3 } }])).toBeUndefined();
  });

  it('is not claimed if the record does not prove it', () => {
    expect(blame(split)).toBeUndefined();
    expect(blame({ ...voted, about: { isConsequence: true } })).toBeUndefined();
  });

  it('is the node that gave an old value, or acknowledged a write while it was cut off', () => {
    const common = { process: 0, f: 'put', key: 'k', value: 'new', node: 'n1' };
    const cut = { id: 'f1', kind: 'partition', target: ['n1'] } as const;
    const nemesis = { process: 'nemesis', type: 'info' } as const;
    const history: readonly HistoryEvent[] = [
      { index: 0, time: 1e6, ...nemesis, f: 'fault-begin', value: cut },
      { index: 1, time: 2e6, type: 'invoke', ...common },
      { index: 2, time: 3e6, type: 'ok', ...common },
      { index: 3, time: 4e6, ...nemesis, f: 'fault-end', value: { id: 'f1', state: 'in-force', effect: null } },
      { index: 4, time: 5e6, type: 'invoke', ...common, f: 'get', value: null, node: 'n2' },
      { index: 5, time: 6e6, type: 'ok', ...common, f: 'get', value: null, node: 'n2' },
    ];
    const plan = { ...base.plan, faults: [{ id: 'f1', kind: 'partition', shape: 'isolate', target: ['n1'], when: { atMs: 0 } } as const] };
    const run = openRun(collectReport({ ...base, plan, verdict: { ...base.verdict, faults: [] }, history, trace: [] }));
    const missing = (kind: string): Finding => {
      const anomaly = { kind, missed: { invoke: 1 }, wrote: null };
      return { rule: 'not-linearizable', message: 'Old.', evidence: { order: [], stuck: 4, operation: { node: 'n2' }, anomaly } };
    };
    expect(describeBlame(run, missing('stale-read'))).toBe('n2 gave the answer');
    expect(describeBlame(run, missing('missed-write'))).toBe('n1 acknowledged the write while it was cut off from a majority');
  });

  it('is one of the nodes that refused a write which took effect', () => {
    const seen: Finding = {
      rule: 'not-linearizable',
      message: 'Seen.',
      evidence: { anomaly: { kind: 'failed-write-seen', wrote: { invoke: 1 } } },
    };
    expect(
      blame(
        seen,
        [],
        [
          ['n1', 'refused'],
          ['n2', 'no-leader'],
        ],
      ),
    ).toBe('n2, which reported the write as failed');
    expect(
      blame(
        seen,
        [],
        [
          ['n1', 'no-leader'],
          ['n2', 'no-leader'],
        ],
      ),
    ).toBe('One of n1 and n2, which reported the write as failed');
    expect(blame(seen)).toBeUndefined();
  });
});
