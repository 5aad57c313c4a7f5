/** Passes and controls for `faultline crash`. A search tries every crash point, so a control needs no luck. */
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

const checkNote = '! grep -q saved || grep -q text {dir}/note';

function shell(run: string, check: string): ReturnType<typeof search> {
  return search(folder.path, '--run', run, '--check', check, '--jobs', '1');
}

function saveAndSync(paths: string) {
  const run = `echo text > {dir}/note && sync ${paths} && echo saved`;
  return shell(run, checkNote);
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

describe.skipIf(missing !== undefined)('a workload that truncates its standard output', () => {
  it.each([
    ['note .', 0],
    ['.', 1],
  ])('is judged if no line is lost: sync %s', async (paths, code) => {
    const result = await shell(`cd {dir}; echo text >note; sync ${paths}; echo saved >/dev/stdout`, checkNote);
    expect(result, result.stderr).toMatchObject({ code });
  });

  it.each(['ok', 'saved', 'saved again'])('is refused if "%s" replaces a line', async (line) => {
    const result = await shell(`echo saved; mkdir {dir}/a; echo ${line} >/dev/stdout`, 'ls {dir}');
    expect(result).toMatchObject({ code: 254, stderr: expect.stringContaining('has overwritten them') });
  });
});

describe.skipIf(missing !== undefined)('a check that asks only for atomicity', () => {
  it.each(['cmp -', 'test -s'])('passes with %s, and durability is named as not tested', async (test) => {
    const run = 'cd {dir}; echo text; echo text >draft; sync draft; mv draft note';
    const result = await shell(run, `test ! -e {dir}/note || ${test} {dir}/note`);
    expect(result, result.stderr).toMatchObject({ code: 0, stderr: expect.stringContaining('not tested  durability') });
  });
});

describe.skipIf(missing !== undefined)('a silent workload that leaves a process', () => {
  const save = 'cd {dir}; echo text >draft; sync draft; mv draft note';
  const check = 'test ! -e {dir}/note || grep -q text {dir}/note';

  it('passes if the process is idle, which is named as not tested', async () => {
    const result = await shell(`${save}; sleep 900 &`, check);
    expect(result, result.stderr).toMatchObject({ code: 0, stderr: expect.stringMatching(/not tested .*left running/) });
  });

  it('is caught if the process rewrites the file after the workload has exited', async () => {
    const result = await shell(`${save}; { while kill -0 $$; do :; done; echo text >note; } &`, check);
    expect(result, result.stderr).toMatchObject({ code: 1 });
  });
});
