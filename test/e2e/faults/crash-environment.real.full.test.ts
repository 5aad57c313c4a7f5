/** The variables and mounts of a crash search must neither repair nor break a program. */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { canMountFuse } from '../../../src/cluster/fuse/index.ts';
import { canUseNamespaces } from '../../../src/cluster/namespaces/index.ts';
import { makeFolder } from '../support/cli.ts';
import { search } from '../support/crash.ts';

const folder = makeFolder();
afterAll(() => folder.remove());
beforeEach(() => {
  vi.stubEnv('PYTHONUNBUFFERED', undefined);
  return () => vi.unstubAllEnvs();
});

const isPossible = canUseNamespaces() === true && canMountFuse() === true;

/** The file `a` must be one whole line, and the new one after an acknowledgement. */
function searchWith(run: string, python = '') {
  const cwd = mkdtempSync(join(folder.path, 'search'));
  writeFileSync(join(cwd, 'main.py'), `import os, sys\n${python}`);
  const check = 'cd {dir}; test $(wc -c <a) = 4 && { ! read -r line || grep new a; }';
  return search(cwd, '--set-up', 'echo old >{dir}/a', '--run', run, '--check', check);
}

describe.skipIf(!isPossible)("Python's buffers", () => {
  const child = (text: string, file: string) => `os.system("python3 -S -c 'import os; ${text}' 1<>" + sys.argv[1] + '/${file}')`;
  const printNew = 'print(\\"new\\")';
  const storeNew = "os.system('cd %s; echo new 1<>a; sync a' % sys.argv[1])";
  it.each([
    ['hold back data', `${child(`${printNew}; os.fsync(1)`, 'a')}; print(1, flush=True)`, 1],
    ['hold back only lines', `${storeNew}; print(1); ${storeNew}; print(2)`, 0],
    ['hold back an early line', `print(1); ${child(printNew, 'a')}; os.sync()`, 1],
    ['hold back lines, and data until an exit', `${child(printNew, 'a')}; os.sync(); print(1); os.sync()`, 0],
    ['hold back lines and a log', `${child('print(0); os.sync()', 'log')}; ${storeNew}; print(1); os.sync()`, 0],
    ['hold back lines and data', `${child(`${printNew}; os.fsync(1)`, 'a')}; print(1); os.sync()`, 254],
  ])('%s', async (_, program, code) => {
    const result = await searchWith('python3 -S main.py {dir}', program);
    expect(result, result.stderr).toMatchObject({ code });
  });
});

describe.skipIf(!isPossible)('a rename across the mount', () => {
  const move = (from: string, to: string) => `cd {dir}; echo new >${from}/x; sync ${from}/x; mv ${from}/x ${to}`;
  it.each([
    ['is undecided if the copy fails the check', `${move('$TMPDIR', 'a')}; sync .`, 2],
    ['is undecided if it leaves the folder', 'cd {dir}; mv a $TMPDIR; echo new >a; sync', 2],
    [
      'is undecided if the program has a fallback',
      `${move('$TMPDIR', '$TMPDIR/y')}; cp $TMPDIR/y b; sync; ln $TMPDIR/y c || mv b c; mv c a; sync`,
      2,
    ],
    ['is named if the workload fails', 'touch $TMPDIR/x; ln $TMPDIR/x {dir}/b || exit', 254],
    ['passes if a copy is as good', `${move('$TMPDIR', 'b')}; sync b; mv b a; sync .`, 0],
    ['hides no other bug', `${move('$TMPDIR', 'b')}; sync b; mv b a`, 1],
    ['is a bug if it comes from /dev/shm', `${move('/dev/shm', 'a')}; sync .`, 1],
  ])('%s', async (_, run, code) => {
    const result = await searchWith(`${run}; echo done`);
    expect(result, result.stderr).toMatchObject({ code });
    expect(result.stderr.includes('TMPDIR={dir}')).toBe(code > 1);
  });

  it('does not happen in a check', async () => {
    const check = 'touch $TMPDIR/x && ln $TMPDIR/x {dir}/x && { ! read -r line || test -d {dir}/a; }';
    expect(await search(folder.path, '--run', 'mkdir {dir}/a; sync; echo done', '--check', check)).toMatchObject({ code: 0 });
  });
});
