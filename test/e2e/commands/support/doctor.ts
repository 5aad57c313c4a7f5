import { runBuilt } from '../../support/cli.ts';
import { writeSmallSystem } from '../../support/small-system.ts';

export const inMemory = 'tolerates: () => false';

/** Runs `doctor` on a small store with these changes. */
export async function doctorIn(
  folder: string,
  system: Parameters<typeof writeSmallSystem>[2],
  suite: object = {},
): Promise<{ code: number | null; output: string }> {
  writeSmallSystem(folder, 'mine', { fields: inMemory, ...system }, suite);
  const { code, stdout, stderr } = await runBuilt(folder, 'doctor', 'mine.yaml');
  return { code, output: stdout + stderr };
}
