import { expect, it } from 'vitest';
import { groupEnv } from './index.ts';
import { startedWorld } from './test-support/world.ts';

it('keeps the files and trace events of replicas apart', () => {
  const world = startedWorld().step((env) => {
    for (const group of ['g1', 'g2']) {
      const replica = groupEnv(env, group, { peers: ['n2'], send: () => {}, reply: () => {} });
      replica.trace('hello', { peers: replica.peers });
      replica.disk.replace('log', Buffer.from(group), [], () => {});
    }
    env.disk.replace('log', Buffer.from('own'), [], () => {});
  });
  while (world.pending.length > 0) world.answer();
  expect(Object.fromEntries(world.files)).toEqual({ 'g1.log': 'g1', 'g2.log': 'g2', log: 'own' });
  expect(world.events('hello')).toMatchObject([
    { group: 'g1', peers: ['n2'] },
    { group: 'g2', peers: ['n2'] },
  ]);
  for (const name of ['replace', 'persist'])
    expect(world.events(name).map(({ file, group }) => [file, group])).toEqual([
      ['g1.log', 'g1'],
      ['g2.log', 'g2'],
      ['log', undefined],
    ]);
});
