import { describe, expect, it } from 'vitest';
import { checkHistory } from '../../../checkers/linearizability/index.ts';
import { entry } from '../../../checkers/raft-safety/test-support/scenario.ts';
import { clusterWithLeader, expectBroken } from '../../../checkers/raft-safety/test-support/scenario-cluster.ts';
import type { ClientEvent, Finding } from '../../core/index.ts';
import { describeFinding, findingOperations, nodeToBlame, otherFieldsOf, readLogsEvidence, weightOf } from '../index.ts';

function staleRead(): Finding {
  const calls = [
    ['put', 'a'],
    ['put', 'b'],
    ['get', 'a'],
    ['get', 'b'],
  ] as const;
  const history = calls.flatMap(([f, value], i): ClientEvent[] => {
    const common = { process: i, f, key: 'k', node: `n${i + 1}`, time: i * 1e6 };
    return [
      { ...common, index: 2 * i, type: 'invoke', value: f === 'get' ? null : value },
      { ...common, index: 2 * i + 1, type: 'ok', value },
    ];
  });
  return checkHistory(history, 'kv').findings[0] ?? expect.fail();
}

function differentLogs(): Finding {
  const { scenario, trio } = clusterWithLeader();
  const [n1, n2] = trio;
  n1.propose('a:1');
  n2.append(entry(n2.log.at(-1), 1, 'b:1'));
  return expectBroken(scenario.items, 'log-matching')[0] ?? expect.fail();
}

const crashed: Finding = {
  rule: 'node-died',
  message: 'Died.',
  evidence: { type: 'crash', node: 'n2', what: 'exited with code 1', lastLines: ['Error: no disk'] },
};

const meaningOf = (finding: Finding) => ({
  headline: describeFinding(finding),
  weight: weightOf(finding),
  node: nodeToBlame(finding),
  operations: findingOperations(finding),
  logs: readLogsEvidence(finding),
  otherFields: otherFieldsOf(finding, true),
});

describe('the kinds of evidence', () => {
  it('give a finding its headline and its operations', () => {
    expect(meaningOf(staleRead())).toMatchObject({
      headline: 'Stale read: n3 answered a read of k with an old value',
      node: 'n3',
      operations: [
        { event: 0, role: 'the older value' },
        { event: 2, role: 'acknowledged' },
        { event: 6, role: 'the write is there' },
        { event: 4, role: 'old value' },
      ],
    });
    expect(describeFinding(crashed)).toBe('Node died: n2 exited with code 1; its log ends with "Error: no disk"');
    expect(readLogsEvidence(differentLogs())).toMatchObject({ index: 2, logs: [{ lastIndex: 2 }, { lastIndex: 2 }] });
  });

  it.each([
    ['linearizability', staleRead],
    ['logs', differentLogs],
    ['crash', () => crashed],
  ])('are recognized without the tag, which stored runs lack: %s', (tag, find) => {
    const finding = find();
    const { type, ...evidence } = finding.evidence ?? {};
    expect(type).toBe(tag);
    expect(meaningOf({ ...finding, evidence })).toEqual(meaningOf(finding));
  });

  it('are not guessed from fields if the tag names another kind', () => {
    expect(readLogsEvidence({ evidence: { ...crashed.evidence, logs: { n1: [] } } })).toBeUndefined();
  });

  it.each(['crash', 'overdraft', 7])("leave a user's own evidence whole, also with the type %s", (type) => {
    const finding = { rule: 'no-overdraft', message: 'Below zero.', key: 'a', evidence: { type, balance: -1 } };
    expect(meaningOf(finding)).toMatchObject({ headline: 'No overdraft (key a)', operations: [], otherFields: finding.evidence });
  });
});
