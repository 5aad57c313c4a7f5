import { expect, it } from 'vitest';
import { ReadRouting } from './read-routing.ts';

/** `a+x`: node a answers a read of x. `a-x`: it refers that read. `!`: a kill. `?`: a fault of the system. */
function routingAfter(script: string): ReadRouting {
  const routing = new ReadRouting();
  for (const [node = '', result, key = ''] of script.split(' ')) {
    const read = { f: 'get', key, value: null };
    if (node === '!') routing.faultBegan('kill');
    else if (node === '?') routing.faultBegan('rebalance');
    else if (result === '+') routing.servedRead(node, read);
    else routing.referredRead(node, read);
  }
  return routing;
}

it.each([
  ['another follower still serves', 'a+x b+y c+z ! a-x', 'bc'],
  ['all followers have stopped serving', 'a+x b+x c+x ! a-x c-x', 'b'],
  ['the first fault came at once', '! a+x b+x a+x a-x', 'b'],
  ['it referred reads while it started', 'a-x a+x b+x a+x ! a-x', 'b'],
  ['a witness refers all reads', 'c-x a+x b+x a+x c-x ! a-x', 'b'],
])('a follower must serve again if %s', (_, script, answerers) => {
  expect(routingAfter(script).mustServe('a', { f: 'get', key: 'x' }, [...answerers], 3)).toBe(true);
});

it.each([
  ['a deposed leader', 'a+x b-x a+x ! b+x a-x', 'b'],
  ['a deposed leader whose successor was never asked before', 'a+x ! b+x a-x', 'b'],
  ['one of several leaders before the faults', 'c-x a+x c-x b+x c-x a+x ! a-x', 'b'],
  ['the former leader of a shard', 'a+x b+y a+x b+y ! a-x', 'b'],
  ['a replica whose shard has moved', 'a+x b+x a+x c-x c+y ! a-x', 'bc'],
  ['a replica whose shard has moved to the owner of another', 'a+x b+x a+x c+y ! c-x a-x', 'bc'],
  ['a replica whose successor answered before it first referred', 'a+x b+x a+x c-x ! c+x a-x', 'bc'],
  ['a replica whose shard a fault of the system has moved', 'a+x b+x a+x c+y ? c+x a-x', 'bc'],
  ['a witness', 'a-x b+x c+x b+x ! a-x', 'bc'],
])('%s may refer reads', (_, script, answerers) => {
  expect(routingAfter(script).mustServe('a', { f: 'get', key: 'x' }, [...answerers], 3)).toBe(false);
});
