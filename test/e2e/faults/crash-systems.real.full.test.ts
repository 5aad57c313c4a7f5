/** `faultline crash --system`. Each trial starts a cluster. */
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { hasProgram, reportMissing } from '../../../nodes/test-support/programs.ts';
import type { CrashFinding } from '../../../src/api/index.ts';
import { canMountFuse } from '../../../src/cluster/fuse/index.ts';
import { canUseNamespaces } from '../../../src/cluster/namespaces/index.ts';
import { makeFolder } from '../support/cli.ts';
import { search } from '../support/crash.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const missing = [canUseNamespaces(), canMountFuse()].find((state) => state !== true);
if (missing !== undefined) reportMissing(`the FUSE disk (${missing})`);

/** A long search would otherwise take every core from the clusters of other tests. */
const onOneCore = ['--jobs', '1'];

describe.skipIf(missing !== undefined)('faultline crash', () => {
  it.skipIf(!hasProgram('nats-server'))('finds that NATS loses its stream if it is killed while it writes its metadata', async () => {
    // NATS creates the file with its 17th operation, and this shard has the point after it.
    const result = await search(folder.path, '--system', 'nats', '--nemesis', 'kill', '--rate', '4', '--shard', '2/8');
    expect(result, result.stderr).toMatchObject({ code: 1 });
    const first = result.findings.find(({ headline }: CrashFinding) => /"create .*meta\.inf"/.test(headline));
    expect(first, result.stderr).toMatchObject({ isConfirmed: true, output: [expect.stringMatching(/second start.*KV_tested/)] });
    expect(existsSync(first.report)).toBe(true);
  });

  it('passes a cluster whose nodes crash at one instant', async () => {
    const result = await search(folder.path, '--system', 'raft', '--nodes', '3', '--shard', '1/30', ...onOneCore);
    expect(result, result.stderr).toMatchObject({ code: 0, coveredPoints: result.points });
  });

  describe('during the removal of a member', () => {
    const module = fileURLToPath(new URL('./fixtures/removal/system.mjs', import.meta.url));
    const crash = (variant: string) =>
      search(folder.path, '--system', module, '--bug', variant, '--nodes', '2', '--nemesis', 'kill', '--rate', '2', ...onOneCore);

    it.each(['refuses-to-start', 'exits', 'falls-behind', 'refuses-reads'])('passes if the removed node %s', async (variant) => {
      const result = await crash(variant);
      expect(result, result.stderr).toMatchObject({ code: 0, coveredPoints: result.points });
    });

    it.each(['stops-primary', 'stays-out'])('still fails a cluster with the bug %s', async (variant) => {
      const result = await crash(variant);
      expect(result, result.stderr).toMatchObject({ code: 1 });
      expect(result.findings[0].output[0]).toMatch(/first start failed/);
    });

    it('fails a cluster that then does not serve, unless an operator would have had more steps to take', async () => {
      expect(await crash('stalls-primary')).toMatchObject({ code: 1 });
      vi.stubEnv('REMOVAL_BY', 'control');
      onTestFinished(() => void vi.unstubAllEnvs());
      const doubts = [expect.stringMatching(/interrupted the fault removal, and without its remaining steps reads were not answered/)];
      expect(await crash('stalls-primary')).toMatchObject({ code: 2, findings: [], doubts });
      expect(await crash('stops-primary')).toMatchObject({ code: 1 });
    });
  });

  it('judges the history of a module with the checkers of its workload', async () => {
    const module = fileURLToPath(new URL('../../../bench/programs/durable/system.mjs', import.meta.url));
    const args = ['--system', module, '--bug', 'no-directory-fsync', '--workload', 'register', '--shard', '1/3'];
    const result = await search(folder.path, ...args, ...onOneCore);
    expect(result, result.stderr).toMatchObject({ code: 1, rules: ['missing-directory-sync power-cut'] });
    expect(result.findings[0].output[0]).toMatch(/^Lost write: .* lost power/);
  });
});
