/** Passes and controls for `faultline crash`. A search tries every crash point, so a control needs no luck. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { hasProgram, reportMissing } from '../../../nodes/test-support/programs.ts';
import { canMountFuse } from '../../../src/cluster/fuse/index.ts';
import { canUseNamespaces } from '../../../src/cluster/namespaces/index.ts';
import { makeFolder, runCli } from '../support/cli.ts';
import { search } from '../support/crash.ts';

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

  const synced = ['--run', 'echo text > {dir}/note && sync {dir}/note {dir} && echo saved', '--check', checkNote, '--jobs', '1'];

  it('has a pass that names the kinds of crash that were not tried, with every reporter', async () => {
    const files = { junit: 'untried.xml', markdown: 'untried.md', text: 'untried.txt' };
    const reporters = Object.entries(files).map(([name, file]) => `--reporter=${name}=${file}`);
    const { code, stderr } = await search(folder.path, ...synced, '--nemesis', 'kill', ...reporters);
    expect(code, stderr).toBe(0);
    const texts = Object.values(files).map((file) => readFileSync(join(folder.path, file), 'utf8').replaceAll(/[\\`]/g, ''));
    for (const text of [stderr, ...texts]) expect(text).toContain('power cuts; I/O errors. Try --nemesis kill,power-cut,io-error');
  });

  it('has a pass that names no kind of crash if it follows that advice', async () => {
    const result = await search(folder.path, ...synced, '--nemesis', 'kill,power-cut,io-error');
    expect(result, result.stderr).toMatchObject({ code: 0, stderr: expect.not.stringContaining('not tested') });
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

  it('finds a rename of a file that was not synced', async () => {
    const run = 'cd {dir}; echo text; echo text >draft; mv draft note; sync .';
    const result = await shell(run, 'test ! -e {dir}/note || test -s {dir}/note');
    expect(result, result.stderr).toMatchObject({ code: 1, rules: ['missing-fsync power-cut'] });
  });

  it('gives no pass if it does not look into the files', async () => {
    const result = await shell('echo text >{dir}/note', 'ls {dir}');
    expect(result, result.stderr).toMatchObject({ code: 2, stderr: expect.stringContaining('The check cannot fail') });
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

describe.skipIf(missing !== undefined)('a rename from outside the data folder, which becomes a copy,', () => {
  const moveIn = 'cd {dir}; echo head >$TMPDIR/new; sync $TMPDIR/new; mv $TMPDIR/new note; sync note .';

  it('is not blamed, and the remedy is named', async () => {
    const result = await shell(`${moveIn}; echo saved`, 'test ! -e {dir}/note || grep -q head {dir}/note');
    expect(result, result.stderr).toMatchObject({ code: 2, findings: [], stderr: expect.stringContaining('TMPDIR={dir}') });
  });

  it.each([
    ['a synced append passes', 'echo text >>note; sync note', 0],
    ['an append without a sync is caught', 'echo text >>note', 1],
    ['a rewrite without a sync is caught', 'echo longer text >note', 1],
  ])('excuses no later change: %s', async (_, change, code) => {
    const result = await shell(`${moveIn}; ${change}; echo saved`, checkNote);
    expect(result, result.stderr).toMatchObject({ code });
  });
});

describe.skipIf(missing !== undefined || !hasProgram('python3'))('a Python program whose standard output is a data file', () => {
  async function saveWith(flush: string, acknowledge: string): ReturnType<typeof search> {
    writeFileSync(join(folder.path, 'save.py'), `import os\nprint('text', flush=${flush})\nos.fsync(1)\n`);
    const save = "os.system('python3 -S save.py >{dir}/note; sync {dir}')";
    vi.stubEnv('PYTHONUNBUFFERED', undefined);
    try {
      return await shell(`python3 -S -c "import os; ${save}; ${acknowledge}; os.mkdir('{dir}/next')"`, checkNote);
    } finally {
      vi.unstubAllEnvs();
    }
  }

  it('passes if it flushes its data, even if its lines need PYTHONUNBUFFERED', async () => {
    const result = await saveWith('True', "print('saved')");
    expect(result, result.stderr).toMatchObject({ code: 0 });
  });

  it('is caught if it does not flush its data', async () => {
    const result = await saveWith('False', "print('saved', flush=True)");
    expect(result, result.stderr).toMatchObject({ code: 1 });
  });

  it('is told to flush its lines if the variable would also repair its data', async () => {
    const result = await saveWith('False', "print('saved')");
    expect(result, result.stderr).toMatchObject({ code: 254, stderr: expect.stringContaining('flush it after each line') });
  });
});

it.skipIf(missing !== undefined)('a known cause of failures hides no other cause', async () => {
  const withKnown = (sync: string) => {
    const run = `echo text >{dir}/note; ${sync} echo saved`;
    const known = '{ rule: missing-directory-sync, reason: a cache }';
    return search(folder.path, '--run', run, '--check', checkNote, '--jobs', '1', '--file-system', 'posix', '--known', known);
  };
  const synced = await withKnown('sync {dir}/note;');
  expect(synced, synced.stderr).toMatchObject({ code: 0, rules: ['missing-directory-sync power-cut'] });
  const unsynced = await withKnown('');
  expect(unsynced, unsynced.stderr).toMatchObject({ code: 1, rules: expect.arrayContaining(['missing-fsync power-cut']) });
});

it.skipIf(missing !== undefined)('commands that need a run take the latest one after a search, and say so', async () => {
  const own = makeFolder();
  try {
    await runCli(own.path, 'run', '--world', 'simulated', '--seed', '1', '--time-limit', '1s', '--nemesis', 'none');
    await search(own.path, '--run', 'mkdir {dir}/a', '--check', 'ls {dir}');
    const said = expect.stringContaining('results/latest is a search of `faultline crash`, so the latest run is taken: results/');
    const commands = [
      ['check', 'results/latest'],
      ['check', 'results/latest/history.jsonl', '--model', 'set'],
      ['report'],
      ['replay', 'latest'],
    ];
    for (const args of commands) expect(await runCli(own.path, ...args), args.join(' ')).toMatchObject({ code: 0, stderr: said });
    expect(await runCli(own.path, 'shrink', 'results/latest')).toMatchObject({ stderr: said });
    expect(await runCli(own.path, 'run', 'results/latest/plan.json')).toMatchObject({ code: 0, stderr: said });
  } finally {
    own.remove();
  }
});
