import { expect, it } from 'vitest';
import { primaryBackup } from '../primary-backup/system.ts';
import { raft } from './system.ts';

// Shrunk plans of every release leave out settings, and must keep their meaning.
it.each([raft, primaryBackup])("$name gives a setting that a plan leaves out the node's default", (system) => {
  expect(system.timing?.({}).roundMs).toBe(50);
  expect(system.timing?.(system.config).roundMs).toBe(100);
});
