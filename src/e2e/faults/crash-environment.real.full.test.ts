/** The variables and mounts of a crash search must neither repair nor break a program. */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { canMountFuse } from '../../cluster/fuse/index.ts';
import { canUseNamespaces } from '../../cluster/namespaces/index.ts';
import { makeFolder } from '../support/test-cli.ts';
import { search } from '../support/test-crash.ts';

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
