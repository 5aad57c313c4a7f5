import { expect, it } from 'vitest';
import { Elections } from './elections.ts';
import type { NodeObservation } from './trace.ts';

const leader = (node: string, epoch?: number): NodeObservation => ({ node, atMs: 0, role: 'leader', leads: true, ...(epoch && { epoch }) });
const follower = (node: string): NodeObservation => ({ node, atMs: 0, role: 'follower' });

it.each([
  ['a replaced leader keeps its role', [leader('a', 1), leader('b', 2), leader('a', 1), leader('b', 2)], 'ab'],
  ['it does so without epochs', [leader('a'), leader('b'), leader('a'), leader('b')], 'ab'],
  ['a leader wins again between two polls', [leader('a', 1), leader('a', 3)], 'aa'],
  ['a leader resumes its epoch', [leader('a', 1), follower('a'), leader('a', 1)], 'a'],
  ['epochs begin again', [leader('a', 7), leader('b', 1), leader('a', 2)], 'aba'],
  ['leaders without epochs take turns', [leader('a'), follower('a'), leader('b'), follower('b'), leader('a')], 'aba'],
  ['a report has no role', [leader('a'), { node: 'a', atMs: 0, progress: { applied: 1 } }, leader('a')], 'a'],
])('counts each election once if %s', (_, observations, winners) => {
  const elections = new Elections();
  const won = observations.filter((observation) => elections.observe(observation));
  expect(won.map(({ node }) => node).join('')).toBe(winners);
});
