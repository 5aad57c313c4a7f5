import { expect, it } from 'vitest';
import { createLeadership, withLeaderProof } from './leadership.ts';

it.each(['steps down', 'dies'])('without epochs, the node that was elected last leads until it %s', (end) => {
  const leadership = createLeadership();
  const poll = (node: string, role = 'leader') => leadership.observe({ node, atMs: 0, role, leads: role === 'leader' });
  for (const node of ['old', 'new', 'old']) poll(node);
  expect(leadership.leader()).toBe('new');
  if (end === 'dies') leadership.down('new');
  else poll('new', 'follower');
  poll('old');
  expect(leadership.leader()).toBe('old');
});

it('follows a leader of a lower epoch only after every node has forgotten the higher one', () => {
  const leadership = createLeadership();
  const report = (node: string, boot: number, epoch: number, leads = false) => leadership.observe({ node, atMs: 0, boot, epoch, leads });
  report('n1', 1, 7, true);
  report('n2', 1, 7);
  for (const node of ['n1', 'n2']) leadership.down(node);
  report('n2', 2, 1, true);
  expect(leadership.leader()).toBeUndefined();
  report('n1', 2, 1);
  report('n2', 2, 2, true);
  expect([leadership.leader(), leadership.highestEpoch()]).toEqual(['n2', 2]);
});

it.each([
  [0, 'missing'],
  [3000, 'in-force'],
])('with copies of heartbeats that come up to %i ms late, four seconds without a new leader make a fault %s', (lateCopiesMs, state) => {
  const absence = { epochBefore: 2, epochAtEnd: 2, othersCanLead: true, disturbed: false, awayMs: 4000 };
  const timing = { epochName: 'term', failoverMaxMs: 1000, lateCopiesMs };
  expect(withLeaderProof({ state: 'in-force', effect: {} }, absence, createLeadership(), timing).state).toBe(state);
});
