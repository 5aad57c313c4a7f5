import { describe, expect, it } from 'vitest';
import { FaultlineError } from '../../core/index.ts';
import { directedEntry, nodeNames, overrideEntry } from './expand.ts';

const entry = directedEntry('raft', 'stale-read', 'bug-stale-read');
const nothing = { bugs: [], nodeArgs: [] };

describe('options of the command line for an entry', () => {
  it('change nothing if there are none', () => {
    expect(overrideEntry(entry, nothing)).toEqual(entry);
  });

  it('plant a bug in every node, or in one', () => {
    expect(overrideEntry(entry, { ...nothing, bugs: ['stale-read'] }).system.variants).toEqual(
      Object.fromEntries(nodeNames(5).map((node) => [node, 'stale-read'])),
    );
    expect(overrideEntry(entry, { ...nothing, bugs: ['stale-read@n2', 'ack-before-fsync@n3'] }).system.variants).toEqual({
      n2: 'stale-read',
      n3: 'ack-before-fsync',
    });
  });

  it.each([
    ['no-such-bug', 'unknown-bug'],
    ['stale-read@n9', 'unknown-node'],
  ])('are refused for --bug %s', (bug, code) => {
    expect(() => overrideEntry(entry, { ...nothing, bugs: [bug] })).toThrow(expect.objectContaining({ code, exitCode: 254 }));
  });

  it('are refused for two bugs in one node', () => {
    expect(() => overrideEntry(entry, { ...nothing, bugs: ['stale-read', 'ack-before-fsync@n1'] })).toThrow(FaultlineError);
  });

  it('remove all faults, or choose others', () => {
    expect(overrideEntry(entry, { ...nothing, randomFaults: [] }).nemesis).toEqual({ kind: 'none' });
    expect(overrideEntry(entry, { ...nothing, randomFaults: ['kill'] }).nemesis).toMatchObject({ kind: 'random', randomFaults: ['kill'] });
  });
});
