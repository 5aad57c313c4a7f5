/** The workloads `total-queue` and `kafka` on Redis lists. The offset of a message is its index. */
import type { Redis } from 'ioredis';
import type { Json, Operation } from '../../../src/core/index.ts';

/** Messages of one key in the answer of a poll. */
const POLLED_MAX = 100;

type Command = (connection: Redis, key: string, value: Json) => Promise<Json>;

const commands: Readonly<Record<string, Command>> = {
  async enqueue(connection, key, value) {
    await connection.rpush(key, JSON.stringify(value));
    return value;
  },
  dequeue: async (connection, key) => JSON.parse((await connection.lpop(key)) ?? 'null'),
  async send(connection, _, value) {
    const [[, key, message]] = value as [[string, string, Json]];
    const length = await connection.rpush(`log:${key}`, JSON.stringify(message));
    return [['send', key, [length - 1, message]]];
  },
  // Replicas answer polls and listings too, which the checker allows to be stale.
  async poll(connection, _, value) {
    const [[, positions]] = value as [[string, Record<string, number>]];
    const logs = Object.entries(positions).map(async ([key, from]) => {
      const texts = await connection.lrange(`log:${key}`, from, from + POLLED_MAX - 1);
      return [key, texts.map((text, i) => [from + i, JSON.parse(text)])];
    });
    return [['poll', Object.fromEntries(await Promise.all(logs))]];
  },
  async 'commit-offsets'(connection, _, value) {
    await connection.mset(Object.entries(value as Record<string, number>).flatMap(([key, offset]) => [`committed:${key}`, offset]));
    return value;
  },
  async 'list-committed-offsets'(connection, _, value) {
    const keys = value as string[];
    const offsets = await connection.mget(keys.map((key) => `committed:${key}`));
    return Object.fromEntries(keys.flatMap((key, i) => (offsets[i] === null ? [] : [[key, Number(offsets[i])]])));
  },
};

/** The answer; undefined if the operation belongs to another workload. */
export function carryOutOnList(connection: Redis, { f, key = '', value }: Operation): Promise<Json> | undefined {
  return Object.hasOwn(commands, f) ? commands[f]?.(connection, key, value) : undefined;
}
