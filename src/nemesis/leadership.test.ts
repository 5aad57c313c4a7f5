import { expect, it } from 'vitest';
import { createLeadership } from './leadership.ts';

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
