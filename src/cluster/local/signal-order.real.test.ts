import { expect, it, vi } from 'vitest';
import { ProcessTree } from './process-tree.ts';

it('a signal reaches a parent before its children, in whatever order /proc lists them', () => {
  const tree = new ProcessTree([], () => false);
  const entry = (pid: number, parent: number) => ({ pid, parent, group: pid, session: pid, startTime: '1', isZombie: false });
  vi.spyOn(tree, 'members').mockReturnValue([entry(10_004, 10_003), entry(10_003, 9650), entry(9650, 1)]);
  const kill = vi.spyOn(process, 'kill').mockReturnValue(true);
  tree.signal('SIGKILL');
  const groups = kill.mock.calls.map(([pid]) => -pid);
  kill.mockRestore();
  expect(groups).toEqual([9650, 10_003, 10_004]);
});
