import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { orUndefined } from '../../../src/core/index.ts';
import { hasProgram } from '../../test-support/programs.ts';
import { defaultConfig, findPostgresProgram, launch } from './server.ts';

it.runIf(hasProgram(orUndefined(() => findPostgresProgram(defaultConfig, 'postgres')) ?? 'postgres')).each([
  ['', false],
  ['\0\0\0\0', false],
  ['4711\n/data\n', true],
])('keeps the lock file only if a crash has left its text: %j', (text, isKept) => {
  const dataFolder = mkdtempSync(join(tmpdir(), 'faultline-lock-'));
  onTestFinished(() => rmSync(dataFolder, { recursive: true }));
  const start = { node: 'n1', peers: {}, ports: { client: 5432 }, dataFolder, config: defaultConfig, args: [] };
  const launchNode = () => launch(start as unknown as Parameters<typeof launch>[0]);
  const directory = launchNode().args[1] ?? expect.fail();
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, 'postmaster.pid'), text);
  launchNode();
  expect(existsSync(join(directory, 'postmaster.pid'))).toBe(isKept);
});

it.each([
  ['12\n', 'wal_keep_segments=256'],
  ['13\n', 'wal_keep_size=256MB'],
])('keeps WAL by the setting that version %j knows', (version, setting) => {
  const dataFolder = mkdtempSync(join(tmpdir(), 'faultline-version-'));
  onTestFinished(() => rmSync(dataFolder, { recursive: true }));
  mkdirSync(join(dataFolder, 'postgres'));
  writeFileSync(join(dataFolder, 'postgres', 'PG_VERSION'), version);
  const config = { ...defaultConfig, binary: process.execPath };
  const start = { node: 'n1', peers: {}, ports: { client: 5432 }, dataFolder, config, args: [] };
  const { args } = launch(start as unknown as Parameters<typeof launch>[0]);
  expect(args.filter((arg) => arg.startsWith('wal_keep'))).toEqual([setting]);
});
