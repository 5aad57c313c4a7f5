import { describe, expect, it } from 'vitest';
import type { Json } from '../../src/core/index.ts';
import { ReplicatedMachine } from '../../src/state-machine/index.ts';
import { messageCodec } from './messages.ts';
import { Ring, ringPosition } from './ring.ts';
import { shardedRaftRules } from './rules.ts';
import { MAX_ITEM_LENGTH, Shard, type ShardCommand } from './shard.ts';

const first = { number: 1, groups: ['g1'], formerGroups: [], virtualNodes: 8, layout: '' };
const second = { number: 2, groups: ['g1', 'g2'], formerGroups: ['g1'], virtualNodes: 8, layout: '' };
const move = { config: 2, source: 'g1', target: 'g2' };
const keysOf = (group: string) =>
  Array.from({ length: 50 }, (_, i) => `k${i}`).filter((key) => new Ring(second.groups, 8).ownerAt(ringPosition(key)) === group);
const [stays = ''] = keysOf('g1');
const [moves = '', movesToo = ''] = keysOf('g2');

const open = (group: string) => new Shard(group, shardedRaftRules(undefined), () => {});
const apply = (shard: Shard, command: ShardCommand) => shard.apply({ kind: 'custom', value: JSON.stringify(command), by: null });
const by = (sequence: number) => ({ session: 'c', sequence });
const append = (shard: Shard, key: string, sequence: number, value = 'x') =>
  apply(shard, { type: 'write', command: { kind: 'append', key, value, by: by(sequence) } });
const putAll = (shard: Shard, keys: string[], sequence: number, value: Json = 1) =>
  apply(shard, {
    type: 'write',
    command: { kind: 'txn', txn: { if: [], do: keys.map((key) => ({ f: 'put', key, value })) }, by: by(sequence) },
  });

/** g1 has applied some writes, and both groups have entered the configuration in which g2 joins. */
function duringMove(write: (source: Shard) => void) {
  const source = open('g1');
  const target = open('g2');
  for (const shard of [source, target]) apply(shard, { type: 'enter', after: 0, configuration: first });
  write(source);
  for (const shard of [source, target]) apply(shard, { type: 'enter', after: 1, configuration: second });
  const names = source.namesFor('g2');
  const chunks = names.map(
    (name, i): ShardCommand => ({
      type: 'chunk',
      ...move,
      after: names[i - 1] ?? '',
      items: [source.item(name)],
      isLast: i === names.length - 1,
    }),
  );
  const finish = () => {
    for (const chunk of chunks) apply(target, chunk);
  };
  return { source, target, chunks, finish };
}

describe('a move', () => {
  it('stops only the moving ranges, until the last chunk, and ends with the deletion', () => {
    const { source, target, finish } = duringMove((shard) => putAll(shard, [stays, moves], 1));
    expect([source.read(stays), source.read(moves), target.read(moves)]).toEqual([
      { value: 1 },
      { error: 'wrong-group' },
      { error: 'range-moving' },
    ]);
    expect(append(source, moves, 2)).toEqual({ ok: false, error: 'wrong-group' });
    finish();
    apply(source, { type: 'delete', ...move });
    expect([target.read(moves), source.size, target.size, source.isMoving, target.isMoving]).toEqual([{ value: 1 }, 1, 1, false, false]);
  });

  it('ignores chunks out of order and after its end, and names the place to continue', () => {
    const { target, chunks, finish } = duringMove((shard) => putAll(shard, [moves, movesToo], 1, 'old'));
    expect(apply(target, chunks.at(-1) as ShardCommand)).toEqual({ ok: true, value: '' });
    finish();
    append(target, moves, 2);
    for (const chunk of chunks) expect(apply(target, chunk)).toEqual({ ok: true, value: null });
    expect(target.read(moves)).toEqual({ value: 'oldx' });
  });

  it('lets no write be applied again, even one before the last of its session', () => {
    const { target, finish } = duringMove((shard) => [append(shard, moves, 1), append(shard, stays, 2)]);
    finish();
    expect(append(target, moves, 1)).toEqual({ ok: false, error: 'stale-sequence' });
    expect(target.read(moves)).toEqual({ value: 'x' });
  });

  it('must be complete before the next configuration', () => {
    const { source } = duringMove(() => {});
    apply(source, { type: 'enter', after: 2, configuration: { ...first, number: 3, formerGroups: second.groups } });
    expect(source.progress.configuration.number).toBe(2);
  });

  it('continues after a snapshot, with deeply nested values', () => {
    const deep = JSON.parse(`${'['.repeat(63)}1${']'.repeat(63)}`);
    const { target, chunks } = duringMove((shard) =>
      apply(shard, { type: 'write', command: { kind: 'put', key: moves, value: deep, by: by(1) } }),
    );
    apply(target, chunks[0] as ShardCommand);
    const restored = open('g2');
    const parts = new ReplicatedMachine(target).snapshot(10);
    for (let part = parts?.next(); part?.done === false; part = parts?.next())
      expect(new ReplicatedMachine(restored).load(part.value)).toBe(true);
    expect(restored.hash).toBe(target.hash);
    apply(restored, chunks[1] as ShardCommand);
    expect(restored.read(moves)).toEqual({ value: deep });
  });
});

it('refuses a transaction over two groups, unless it was applied before they were two', () => {
  const { source } = duringMove((shard) => putAll(shard, [stays, moves], 1));
  expect(putAll(source, [stays, moves], 1)).toEqual({ ok: true, value: [1, 1] });
  expect(putAll(source, [stays, moves], 2, 2)).toEqual({ ok: false, error: 'several-groups' });
  expect(source.read(stays)).toEqual({ value: 1 });
});

it('refuses a value that would be too long for a chunk, and keeps the old one', () => {
  const half = 'x'.repeat(MAX_ITEM_LENGTH / 2);
  const { source } = duringMove((shard) => append(shard, stays, 1, half));
  expect(append(source, stays, 2, half)).toEqual({ ok: false, error: 'too-large' });
  expect(source.read(stays)).toEqual({ value: half });
});

it('decodes its messages, and no part of them', () => {
  const chunk = {
    type: 'chunk',
    ...move,
    sender: 'n1',
    group: 'g1',
    term: 1,
    after: '',
    items: [['kä\ud800', { a: 1 }]],
    isLast: true,
  } as const;
  for (const message of [chunk, { type: 'raft', group: 'g1', message: { type: 'timeout-now', term: 3 } } as const]) {
    const bytes = messageCodec.encode(message);
    expect(messageCodec.decode(bytes)).toEqual(message);
    for (let length = 0; length < bytes.length; length += 1) expect(messageCodec.decode(bytes.subarray(0, length))).toBeUndefined();
  }
});
