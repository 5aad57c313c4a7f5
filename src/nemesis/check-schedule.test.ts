import { describe, expect, it } from 'vitest';
import { localCapabilities } from '../cluster/local/index.ts';
import { type FaultSpec, faultKinds, type LinkEnd } from '../core/index.ts';
import { resolved } from '../system/test-support/resolve.ts';
import { checkSchedule } from './check-schedule.ts';
import { supportOf } from './fault-needs.ts';

const nodes = ['n1', 'n2', 'n3'];
const system = { name: 'mine', traced: true, framed: true, notesDurable: true, observe: () => undefined };
const support = {
  local: supportOf(resolved(system), localCapabilities('linux')),
  simulated: supportOf(resolved({ ...system, simulate: () => undefined })),
};

function check(spec: FaultSpec, world?: 'local' | 'simulated'): void {
  checkSchedule([{ ...spec, id: 'f1', when: { atMs: 0 } }], nodes, world === undefined ? undefined : support[world]);
}

describe('checkSchedule', () => {
  it('refuses to duplicate messages from clients to nodes', () => {
    const senders: LinkEnd[] = ['clients', 'any', 'c0', ['n1', 'c12']];
    for (const from of senders)
      for (const to of ['nodes', 'any', 'n1', 'leader', ['n2']])
        expect(() => check({ kind: 'duplicate', from, to }), `${from} -> ${to}`).toThrow(
          expect.objectContaining({ code: 'duplicate-to-nodes', exitCode: 254, message: expect.stringContaining('definite error') }),
        );
  });

  it('allows duplicates between nodes and to clients, and other faults on messages of clients', () => {
    check({ kind: 'duplicate', from: 'nodes', to: 'nodes' });
    check({ kind: 'duplicate', from: 'leader', to: 'any' });
    check({ kind: 'duplicate', from: ['n1'], to: 'clients' });
    check({ kind: 'delay', from: 'clients', to: 'nodes', latencyMs: 5 });
    check({ kind: 'drop', from: 'any', to: 'nodes' });
  });

  it('refuses faults on real processes that only the simulated world can cause', () => {
    const impossible: FaultSpec[] = [{ kind: 'misdirected-write', target: 'one' }];
    for (const spec of impossible) {
      check(spec, 'simulated');
      expect(() => check(spec, 'local')).toThrow(
        expect.objectContaining({ code: 'fault-unavailable', exitCode: 254, message: expect.stringContaining('only the simulated world') }),
      );
    }
    expect(impossible.length).toBe(Object.values(faultKinds).filter(({ simulatedOnly }) => simulatedOnly !== undefined).length);
    check({ kind: 'power-cut', target: 'all' }, 'local');
  });
});
