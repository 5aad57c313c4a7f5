import { describe, expect, it } from 'vitest';
import { parseSuite } from './index.ts';
import { known } from './test-support/names.ts';

const read = (text: string) => parseSuite(text, 'suites/s.yaml', known).entries;

describe('the gate of a suite', () => {
  it('is converted to the limits of the gate, with the path of the baseline relative to the suite', () => {
    const [entry] = read(`
name: s
system: raft
workload: kv
gate:
  availabilityDuringFaults: 95%
  p99: 500ms
  recovery: 5s
  downtime: 2s
  p99DuringFaults: 3s
  minOk: 1000
  coverage: { rules: 10, faultsInForce: 0.9 }
  baseline: { file: base.json, p99: 1.2 }
`);
    expect(entry?.gate).toEqual({
      availabilityDuringFaults: 0.95,
      p99Ms: 500,
      p99DuringFaultsMs: 3000,
      recoveryMs: 5000,
      downtimeMs: 2000,
      minOk: 1000,
      coverage: { rules: 10, faultsInForce: 0.9 },
      baseline: {
        file: 'suites/base.json',
        latency: 1.5,
        p99: 1.2,
        recovery: 2,
        downtime: 1.5,
        ok: 0.6,
        availabilityDuringFaults: 0.9,
        named: ['p99'],
      },
    });
  });

  it.each(['p99: 500', 'p99: 2', 'recovery: "500"', 'p99DuringFaults: 2'])('requires a unit for a duration: %s', (limit) => {
    expect(() => read(`name: s\nsystem: raft\nworkload: kv\ngate: { ${limit} }\n`)).toThrow(
      /^gate\.\w+: expected a duration with its unit, like 500ms or 2s/,
    );
  });

  it('applies to every entry if it is at the top, and an entry can replace single limits', () => {
    const entries = read(`
name: s
gate: { p99: 1s, recovery: 9s, minOk: 7 }
defaults: { system: raft, workload: kv, gate: { recovery: 8s } }
entries:
  - name: plain
  - name: own
    gate: { p99: 2s }
    matrix: { nodes: [3, 5] }
`);
    expect(entries.map(({ name, gate }) => [name, gate])).toEqual([
      ['s-plain', { p99Ms: 1000, recoveryMs: 8000, minOk: 7 }],
      ['s-own-nodes-3', { p99Ms: 2000, recoveryMs: 8000, minOk: 7 }],
      ['s-own-nodes-5', { p99Ms: 2000, recoveryMs: 8000, minOk: 7 }],
    ]);
  });

  it('is absent if the suite has no limits', () => {
    const [entry] = read('name: s\nsystem: raft\nworkload: kv\n');
    expect(entry).not.toHaveProperty('gate');
    expect(entry).not.toHaveProperty('expect');
  });
});

describe('the expected violation of an entry', () => {
  it.each([
    ['violation', {}],
    ['{ violation: raft-safety }', { checkers: ['raft-safety'] }],
    ['{ violation: [linearizability, liveness] }', { checkers: ['linearizability', 'liveness'] }],
  ])('%s', (text, expected) => {
    expect(read(`name: s\nsystem: raft\nworkload: kv\nexpect: ${text}\n`)[0]?.expect).toEqual(expected);
  });
});
