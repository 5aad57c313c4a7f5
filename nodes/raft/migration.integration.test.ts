import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { createHost, encodeFrame } from '../../src/runtime/index.ts';
import { openDisk, type RealDisk } from '../../src/runtime/process/disk.ts';
import { restoreDurable } from '../../src/runtime/process/restore.ts';
import type { Folders } from '../../src/runtime/test-support/promises.ts';
import { stoppingCalls } from '../../src/runtime/test-support/stops.ts';
import { defaultRaftConfig } from './config.ts';
import { messageCodec } from './messages.ts';
import { RaftNode } from './node.ts';
import { correctRules } from './rules.ts';
import { describeWal } from './storage.ts';

const format2 = readFileSync(new URL('../../test/releases/69bd3a9/data/raft/wal', import.meta.url));
/** After the header of the first record, and its kind. */
const VERSION_AT = 9;

const root = mkdtempSync(join(tmpdir(), 'faultline-migration-'));
afterAll(() => rmSync(root, { recursive: true }));

async function foldersWith(wal: Uint8Array): Promise<Folders> {
  const folder = mkdtempSync(join(root, 'node-'));
  mkdirSync(join(folder, 'data'));
  writeFileSync(join(folder, 'data/wal'), wal);
  const folders = { dataFolder: join(folder, 'data'), notesFolder: join(folder, 'notes') };
  // Notes the file as durable, as the boot that wrote it did.
  const disk = openDisk({ ...folders, calls: stoppingCalls(Number.POSITIVE_INFINITY, 'after').calls });
  await new Promise((resolve) => disk.sync('wal', resolve));
  disk.close();
  return folders;
}

const walOf = ({ dataFolder }: Folders) => readFileSync(join(dataFolder, 'wal'));

/** Starts a node on real files, with a clock that stands still. Returns `ready`, or why it ended; undefined after a crash. */
async function boot(folders: Folders, stopping = stoppingCalls(Number.POSITIVE_INFINITY, 'after')): Promise<string | undefined> {
  let result: string | undefined;
  let storage: RealDisk | undefined;
  const end = (reason: string): void => {
    result ??= reason;
  };
  try {
    storage = openDisk({ ...folders, calls: stopping.calls });
    const clock = { now: () => 0, timer: (firesAt: number) => ({ firesAt }), cancel: () => {} };
    createHost({
      node: 'n1',
      boot: 2,
      seed: 1,
      peers: ['n2', 'n3'],
      codec: messageCodec,
      ports: { clock, storage, send: () => {}, trace: undefined, exit: (_, reason) => end(reason) },
      create: (env) => new RaftNode(env, defaultRaftConfig, correctRules),
    }).start(() => end('ready'));
    while (result === undefined && !stopping.stopped()) await new Promise(setImmediate);
  } catch (error) {
    if (!stopping.stopped()) throw error;
  }
  await stopping.settled();
  storage?.close();
  return result;
}

it.each([
  ['complete', format2],
  ['torn', format2.subarray(0, -3)],
])('migrates a %s log of format 2, with a kill or a power cut at any file call', async (_, wal) => {
  const undisturbed = await foldersWith(wal);
  const counted = stoppingCalls(Number.POSITIVE_INFINITY, 'after');
  expect(await boot(undisturbed, counted)).toBe('ready');
  const migrated = walOf(undisturbed);
  expect(migrated[VERSION_AT]).toBe(3);
  expect(describeWal(migrated)).toEqual(describeWal(wal));
  expect(describeWal(migrated)).toContainEqual({ kind: 'vote', term: 1, votedFor: 'n1' });
  const versionsLeft = new Set<number | undefined>();
  for (let call = 1; call <= counted.count(); call += 1)
    for (const how of ['before', 'half', 'after'] as const)
      for (const seed of [undefined, call, 100 + call]) {
        const folders = await foldersWith(wal);
        await boot(folders, stoppingCalls(call, how));
        if (seed !== undefined) restoreDurable({ ...folders, seed, node: 'n1' });
        versionsLeft.add(walOf(folders)[VERSION_AT]);
        expect([await boot(folders), walOf(folders), readdirSync(folders.dataFolder)], `call ${call} ${how}`).toEqual([
          'ready',
          migrated,
          ['wal'],
        ]);
      }
  expect(versionsLeft).toEqual(new Set([2, 3]));
});

const format4 = encodeFrame(Uint8Array.of(1, 4));

it.each([
  ['format 4 was written by a newer version', encodeFrame(Uint8Array.of(1, 4, 7, 7))],
  ['format 4 was written by a newer version', Buffer.concat([format4, format2.subarray(format4.length)])],
  ['format 1 (JSON) is older', encodeFrame(Buffer.from('{"kind":"format","version":1}'))],
  ['corrupt record in wal at byte 0', format2.with(VERSION_AT, 4)],
  ['corrupt record in wal at byte 10', format2.with(20, 0xff)],
])('refuses a log and leaves it unchanged: %s', async (reason, wal) => {
  const folders = await foldersWith(wal);
  expect(await boot(folders)).toContain(reason);
  expect(walOf(folders)).toEqual(Buffer.from(wal));
});
