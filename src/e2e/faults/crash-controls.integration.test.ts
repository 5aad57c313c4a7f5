/** A pass and a control for `faultline crash`. A search tries every crash point, so the control needs no luck. */
import { afterAll, describe, expect, it } from 'vitest';
import { reportMissing } from '../../../nodes/test-programs.ts';
import { canMountFuse } from '../../cluster/fuse/index.ts';
import { canUseNamespaces } from '../../cluster/namespaces/index.ts';
import { makeFolder } from '../support/test-cli.ts';
import { search } from '../support/test-crash.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const missing = [canUseNamespaces(), canMountFuse()].find((state) => state !== true);
if (missing !== undefined) reportMissing(`the FUSE disk (${missing})`);

function saveAndSync(paths: string) {
  const run = `echo text > {dir}/note && sync ${paths} && echo saved`;
  return search(folder.path, '--run', run, '--check', '! grep -q saved || grep -q text {dir}/note', '--jobs', '1');
}

describe.skipIf(missing !== undefined)('a program that saves a file', () => {
  it('passes if it syncs the file and its folder', async () => {
    const result = await saveAndSync('{dir}/note {dir}');
    expect(result, result.stderr).toMatchObject({ code: 0, findings: [] });
  });

  it('is caught if it syncs only the folder', async () => {
    const result = await saveAndSync('{dir}');
    expect(result, result.stderr).toMatchObject({ code: 1, rules: ['missing-fsync power-cut'] });
  });
});
