import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { localCapabilities } from '../../../src/cluster/local/index.ts';
import { main, makeFolder, runBuilt } from '../support/cli.ts';
import { writeSmallSystem } from '../support/small-system.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const quick = { convergence: '300ms', finalReads: '300ms' };
const leak = "for (;;) fs.openSync('/dev/null', 'r')";

async function run(name: string, system: Parameters<typeof writeSmallSystem>[2], suite: object = {}) {
  writeSmallSystem(folder.path, name, system, { ...quick, ...suite });
  const { code, stdout, stderr } = await runBuilt(folder.path, 'run', `${name}.yaml`, '--results', name);
  return { code, output: stdout + stderr };
}

describe('a node', () => {
  it.each([
    ['descriptors', 'file descriptors', { limits: 'ulimit -n 64', atOperation: leak }],
    ['at-start', 'file descriptors', { limits: 'ulimit -n 64', atStart: leak }],
    ['silently', 'file descriptors', { limits: 'ulimit -n 64', atOperation: `setInterval(() => { try { ${leak} } catch {} }, 1); return` }],
    [
      'size',
      'the allowed file size',
      { limits: 'ulimit -f 100', atOperation: "fs.appendFileSync(dataFolder + '/log', Buffer.alloc(200000))" },
    ],
    [
      'heap',
      'memory',
      {
        limits: 'ulimit -c 0',
        env: { NODE_OPTIONS: '--max-old-space-size=16' },
        atOperation: 'for (const all = []; ; ) all.push(Array(1000).fill(0))',
      },
    ],
  ])('breaks the run if it exhausts a resource: %s', async (name, resource, system) => {
    expect(await run(name, system)).toEqual({ code: 255, output: expect.stringContaining(`ran out of ${resource}`) });
    expect((await runBuilt(folder.path, 'check', `${name}/latest`)).code).toBe(255);
  });

  it.skipIf(localCapabilities().separateDisks?.() !== true)('breaks the run if it fills its disk image', async () => {
    const allocate = "require('node:child_process').spawnSync('fallocate', ['-l', '5G', dataFolder + '/big'])";
    const atOperation = `${allocate}; try { for (;;) fs.appendFileSync(dataFolder + '/rest', Buffer.alloc(4096)) } catch { process.exit(1) }`;
    const nemesis = { schedule: [{ kind: 'power-cut', target: 'one', at: '100s', for: '1s' }] };
    expect(await run('image', { atOperation }, { nemesis, timeLimit: '110s' })).toEqual({
      code: 255,
      output: expect.stringContaining('on its disk image'),
    });
  });

  it('is still convicted of a crash for another reason', async () => {
    const system = { atStart: "console.log('cache: too many open files, closing some')", atOperation: "throw new Error('wrong term')" };
    expect(await run('other', system)).toEqual({ code: 1, output: expect.stringContaining('A node crashed') });
  });

  it('is still convicted of writes that it lost before', async () => {
    const system = { limits: 'ulimit -n 64', atOperation: `store.clear(); if (count === 100) ${leak}` };
    const { code, output } = await run('before', system, { rate: 50, timeLimit: '100s' });
    expect(code, output).toBe(1);
    expect(output).not.toContain('A node crashed');
  });
});

describe('the harness', () => {
  const raft = [process.execPath, main, 'run', '--nodes', '3', '--nemesis', 'none', '--time-limit', '100s'];
  // The mount is private to the command, and disappears with it.
  const canMount = spawnSync('unshare', ['-rm', 'mount', '-t', 'tmpfs', 'none', folder.path]).status === 0;

  it.skipIf(!canMount).each(['size=200k', 'size=1m', 'nr_inodes=24'])(
    'is broken by a results disk with %s, and names only a report that exists',
    (limit) => {
      mkdirSync(join(folder.path, 'small'), { recursive: true });
      const script = `mount -t tmpfs -o ${limit} none small && "$@"; echo "exit $?"; cat junit.xml summary.md; test -e small/latest/report.html`;
      const args = [
        '-rm',
        'sh',
        '-c',
        script,
        'sh',
        ...raft,
        '--results',
        'small',
        '--reporter',
        'text,junit=junit.xml,markdown=summary.md',
      ];
      const { status, stdout } = spawnSync('unshare', args, { cwd: folder.path, encoding: 'utf8' });
      expect(stdout).toMatch(/BROKEN.*ran out of disk space or inodes.*exit 255/s);
      expect(stdout.includes('report.html')).toBe(status === 0);
    },
  );

  it('is broken without file descriptors', () => {
    const args = ['-c', 'ulimit -n 128; exec "$@"', 'sh', ...raft, '--concurrency', '100'];
    const { status, stdout, stderr } = spawnSync('sh', args, { cwd: folder.path, encoding: 'utf8' });
    expect({ status, output: stdout + stderr }).toEqual({ status: 255, output: expect.stringContaining('ran out of file descriptors') });
  });
});
