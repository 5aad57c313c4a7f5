/** The disk model against the states that real file systems leave. FUZZ_ROUNDS=30 makes 300 sequences for each. */
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { deserialize } from 'node:v8';
import { execa } from 'execa';
import { afterAll, describe, expect, it } from 'vitest';
import { hasProgram } from '../../nodes/test-support/programs.ts';
import { canMountFuse } from '../cluster/fuse/index.ts';
import { type RealSequence, statesOutside } from './test-support/real-states.ts';

const parent = mkdtempSync(join(tmpdir(), 'faultline-real-states-'));
afterAll(() => rmSync(parent, { recursive: true }));

const rounds = Number(process.env['FUZZ_ROUNDS'] ?? 1);
const hasLoopDevices = process.getuid?.() === 0 && existsSync('/dev/loop-control') && canMountFuse() === true;

async function sequencesOn(fileSystem: string): Promise<RealSequence[]> {
  const folder = mkdtempSync(join(parent, fileSystem));
  const count = 10 * rounds;
  const script = fileURLToPath(new URL('../cluster/fuse/test-support/real-states.mjs', import.meta.url));
  await execa('unshare', ['--mount', process.execPath, script, folder, fileSystem, '1', `${count}`]);
  return Array.from({ length: count }, (_, i) => deserialize(readFileSync(join(folder, `${i + 1}.v8`))));
}

function canMount(fileSystem: string): boolean {
  return hasProgram(`/sbin/mkfs.${fileSystem}`, ['-V']) && readFileSync('/proc/filesystems', 'utf8').includes(`\t${fileSystem}\n`);
}

describe.skipIf(!hasLoopDevices)('a power cut', { timeout: rounds * 300_000 }, () => {
  it.skipIf(!canMount('ext4'))('leaves no state on ext4 that the models ext4 and default lack', async () => {
    const sequences = await sequencesOn('ext4');
    for (const model of ['ext4', undefined] as const) expect(sequences.flatMap((each) => statesOutside(each, model))).toEqual([]);
    expect(sequences.flatMap(({ states }) => states).length).toBeGreaterThan(3 * sequences.length);
    // The comparison can fail: no model leaves the first state at the end, or the last state at the beginning.
    const swapped = sequences.map((each) => ({
      ...each,
      states: each.states.map((state, i, all) => ({ ...state, times: all.at(-1 - i)?.times ?? [] })),
    }));
    expect(swapped.filter((each) => statesOutside(each, 'ext4').length > 0).length).toBeGreaterThan(sequences.length / 2);
  });

  for (const fileSystem of ['xfs', 'btrfs'])
    it.skipIf(!canMount(fileSystem))(`leaves no state on ${fileSystem} that the model posix lacks`, async () => {
      const sequences = await sequencesOn(fileSystem);
      expect(sequences.flatMap((each) => statesOutside(each, 'posix'))).toEqual([]);
      expect(sequences.flatMap(({ states }) => states).length).toBeGreaterThan(2 * sequences.length);
    });
});
