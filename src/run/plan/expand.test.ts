import { describe, expect, it } from 'vitest';
import { raft } from '../../../nodes/raft/system.ts';
import { testEntry } from '../../campaign/test-support/entry.ts';
import type { System } from '../../core/index.ts';
import { resolved } from '../../system/test-support/resolve.ts';
import { directedEntry, expandEntry, overrideEntry } from './expand.ts';
import { builtInSystems } from './systems.ts';

const withSystem = (changes: Partial<System>) => new Map([...builtInSystems, ['raft', resolved({ ...raft, ...changes })]]);

describe('the operations of a plan', () => {
  it('are those that the client of the system supports', () => {
    const entry = { ...testEntry, workload: { name: 'register' }, nemesis: { kind: 'none' } } as const;
    expect(expandEntry(entry, 1, withSystem({ operations: ['read', 'write'] })).plan.workload.mix).toEqual({ read: 50, write: 25 });
    expect(() => expandEntry(entry, 1, withSystem({ operations: ['get'] }))).toThrow(
      expect.objectContaining({ code: 'unsupported-workload', message: expect.stringContaining('which has read, write, cas') }),
    );
  });
});

describe('the workload of an entry', () => {
  const overrides = { bugs: [], nodeArgs: [] };

  it('is that of the system if the command line chooses another system, and stays otherwise', () => {
    const entry = { ...testEntry, workload: { name: 'register' } };
    expect(overrideEntry(entry, { ...overrides, system: { name: 'etcd' } }).workload).toEqual({ name: 'kv' });
    expect(overrideEntry(entry, { ...overrides, system: { name: 'raft' } }).workload).toEqual({ name: 'register' });
    const plan = directedEntry('etcd', 'lost-lease', 'plan');
    expect(overrideEntry(plan, { ...overrides, system: { name: 'etcd' } }).workload).toMatchObject({ name: 'lease' });
  });
});
