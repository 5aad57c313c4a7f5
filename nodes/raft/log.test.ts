import { expect, it } from 'vitest';
import { emptyBase, RaftLog } from './log.ts';

const first = { index: 0, voters: ['n1', 'n2', 'n3'], formerVoters: null, learners: [] };

/** Entries 2 and 4 change the members. */
function logWithChanges(): RaftLog {
  const log = new RaftLog(emptyBase(first));
  for (const voters of [undefined, ['n1', 'n2'], undefined, ['n1']])
    log.push(1, voters === undefined ? { kind: 'noop' } : { kind: 'protocol', value: { voters, learners: [] } }, 0);
  return log;
}

it.each([1, 2, 3, 4])('the members follow the entries when the log is cut or compacted at index %i', (index) => {
  const cut = logWithChanges();
  const compacted = logWithChanges();
  cut.removeFrom(index);
  compacted.compactTo(index, 0);
  expect([cut.hasMembersOfEntries(), cut.members.index]).toEqual([true, index > 2 ? 2 : 0]);
  expect([compacted.hasMembersOfEntries(), compacted.members.index]).toEqual([true, 4]);
});

it('a base with the members of a later entry is noticed', () => {
  const log = logWithChanges();
  log.replaceBy({ index: 3, term: 1, hash: log.hashAt(3), members: log.members }, 0);
  expect(log.hasMembersOfEntries()).toBe(false);
});
