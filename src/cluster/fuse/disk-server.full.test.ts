/** The FUSE disk under the kernel. Each case is a program in namespaces of its own, so its mount ends with it. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { execa } from 'execa';
import { afterAll, describe, expect, it } from 'vitest';
import { packageUrl } from '../../core/index.ts';
import { canMountImages } from '../local/disk-image.ts';
import { canMountFuse } from './mount.ts';

const parent = mkdtempSync(join(tmpdir(), 'faultline-fuse-'));
afterAll(() => rmSync(parent, { recursive: true }));

/** Runs the body of an async function in the folder of a new disk, and returns its result. Its first power cut loses all unsynced names. */
async function onDisk<Result>(body: string, fileSystem?: 'ext4'): Promise<Result> {
  const program = `
    import fs from 'node:fs';
    import { execFileSync, spawn } from 'node:child_process';
    import { once } from 'node:events';
    import { createInterface } from 'node:readline';
    import { DiskServer } from ${JSON.stringify(packageUrl('dist/src/cluster/fuse/index.js').href)};
    const base = process.cwd(), server = new DiskServer(${JSON.stringify({ seed: 2, fileSystem })}, 1);
    await server.mount('n1', base + '/data', base + '/storage');
    process.chdir('data');
    const python = (code) => execFileSync('python3', ['-c', 'import os, mmap, fcntl\\n' + code], { encoding: 'utf8' });
    const text = (name) => fs.existsSync(name) ? fs.readFileSync(name, 'latin1') : null;
    const codeOf = (act) => { try { act(); return 'ok'; } catch (error) { return error.code; } };
    const until = async (holds) => { while (!holds()) await new Promise((resolve) => setTimeout(resolve, 5)); };
    console.log(JSON.stringify(await (async () => { ${body} })()));
    await server.close();`;
  const user = process.getuid?.() === 0 ? [] : ['--map-current-user', '--keep-caps'];
  const options = {
    cwd: mkdtempSync(join(parent, 'case-')),
    timeout: 300_000 * Number(process.env['FUZZ_ROUNDS'] ?? 1),
    killSignal: 'SIGKILL',
  } as const;
  const { stdout } = await execa('unshare', [...user, '--mount', process.execPath, '--input-type=module', '-e', program], options);
  return JSON.parse(stdout);
}

describe.skipIf(canMountFuse() !== true && process.env['FAULTLINE_REQUIRE_PROGRAMS'] !== '1')('a FUSE disk', () => {
  it('gives the same results as the real file system for random operations', async () => {
    const script = fileURLToPath(new URL('./test-support/operations.py', import.meta.url));
    const seeds = Number(process.env['FUZZ_ROUNDS'] ?? 1) * 5;
    const counts: Record<string, number>[] = await onDisk(`
      const counts = [];
      for (let seed = 1; seed <= ${seeds}; seed += 1) {
        const folders = [base + '/real' + seed, base + '/data/' + seed];
        for (const folder of folders) fs.mkdirSync(folder);
        counts.push(JSON.parse(execFileSync('python3', [${JSON.stringify(script)}, ...folders, String(seed), '1500'])));
        // The kernel's cache must not hide what the disk has stored.
        await server.sync('n1');
        await server.cutPower('n1');
        execFileSync('diff', ['-r', '--no-dereference', ...folders]);
        for (const folder of folders) fs.rmSync(folder, { recursive: true });
      }
      return counts;`);
    const neverSucceeded = Object.keys(counts[0] ?? {}).filter((name) => counts.every((each) => each[name] === 0));
    expect([counts.length, neverSucceeded]).toEqual([seeds, []]);
  });

  // FUZZ_ROUNDS=15 makes 300 sequences that end in a power cut.
  it.skipIf(canMountImages() !== true)('keeps what ext4 guarantees through a power cut, and fails like ext4 when it is full', async () => {
    const script = fileURLToPath(new URL('./test-support/ext4.py', import.meta.url));
    const count = Number(process.env['FUZZ_ROUNDS'] ?? 1) * 30;
    const body = `
      const env = { PATH: process.env.PATH + ':/usr/sbin:/sbin' };
      const child = spawn('python3', ['-B', ${JSON.stringify(script)}, base, base + '/data', '1', '${count}'], { cwd: base, env, stdio: ['pipe', 'pipe', 2] });
      const commands = {
        sync: () => server.sync('n1'),
        cut: () => server.cutPower('n1'),
        full: () => server.setRule('n1', 'f1', { kind: 'fail', error: 'ENOSPC' }),
        free: () => server.setRule('n1', 'f1', undefined),
      };
      for await (const line of createInterface(child.stdout)) {
        if (line.startsWith('{')) return JSON.parse(line);
        await commands[line]?.();
        if (line in commands) child.stdin.write('\\n');
      }
      throw new Error('the disks differ');`;
    const counts: Record<string, number> = await onDisk(body, 'ext4');
    for (const side of ['ext4', 'the model']) expect(counts[`${side} lost something`]).toBeGreaterThan(count / 5);
    const failing = ['pwrite', 'append', 'fallocate', 'mkdir', 'symlink'].map((call) => `${call} ENOSPC`);
    expect(Object.keys(counts)).toEqual(expect.arrayContaining([...failing, 'O_TMPFILE ok', 'O_DIRECT ok', 'msync ok']));
  });

  it('keeps what was synced in any way through power cuts, and loses the rest although the kernel had cached it', async () => {
    const rounds: Record<string, string>[] = await onDisk(`
      const names = ['fsync', 'fdatasync', 'O_SYNC', 'O_DSYNC', 'msync', 'write', 'mmap'], rounds = [];
      for (const name of names) fs.writeFileSync(name, '-');
      await server.sync('n1');
      for (let round = 0; round < 6; round += 1) {
        python(\`
for name in \${JSON.stringify(names)}:
    fd = os.open(name, os.O_RDWR | getattr(os, name) if name.startswith('O_') else os.O_RDWR)
    if name in ('msync', 'mmap'):
        memory = mmap.mmap(fd, 1)
        memory[:] = b'\${round}'
        if name == 'msync': memory.flush()
    else: os.write(fd, b'\${round}')
    if name in ('fsync', 'fdatasync'): getattr(os, name)(fd)
os._exit(0)\`);
        const before = names.map(text).join('');
        const { files = [] } = await server.cutPower('n1');
        const lost = names.filter((name) => text(name) !== String(round));
        rounds.push({ before, lost: lost.sort().join(), reported: files.map(({ file }) => file).sort().join() });
      }
      return rounds;`);
    for (const [i, { before, lost, reported }] of rounds.entries()) expect([before, reported]).toEqual([`${i}`.repeat(7), lost]);
    expect(new Set(rounds.flatMap(({ lost = '' }) => lost.split(',').filter(Boolean)))).toEqual(new Set(['mmap', 'write']));
  });

  it('shows the names of before a power cut, whatever the kernel had cached', async () => {
    const result = await onDisk(`
      const names = ['top', 'moved', 'gone', 'sub/old', 'sub/new', 'sub/inner', 'empty/new'];
      const look = () => names.filter((name) => fs.statSync(name, { throwIfNoEntry: false }) !== undefined);
      for (const folder of ['sub', 'empty']) fs.mkdirSync(folder);
      for (const name of ['gone', 'sub/old', 'sub/inner']) fs.writeFileSync(name, name);
      await server.sync('n1');
      for (const name of ['top', 'sub/new', 'empty/new']) fs.writeFileSync(name, '');
      fs.renameSync('sub/inner', 'moved');
      for (const name of ['gone', 'sub/old']) fs.rmSync(name);
      const before = look();
      const { undone } = await server.cutPower('n1');
      return [before, undone.length, look()];`);
    expect(result).toEqual([['top', 'moved', 'sub/new', 'empty/new'], 6, ['gone', 'sub/old', 'sub/inner']]);
  });

  it('keeps the mapped pages and frees the locks of a killed process', async () => {
    const result = await onDisk(`
      fs.writeFileSync('file', 'old');
      const code = "import os, mmap, fcntl, time; fd = os.open('file', os.O_RDWR); fcntl.lockf(fd, fcntl.LOCK_EX); " +
        "memory = mmap.mmap(fd, 3); memory[:] = b'new'; print(flush=True); time.sleep(300)";
      const child = spawn('python3', ['-c', code]);
      await once(child.stdout, 'data');
      const lock = () => python("try: fcntl.lockf(os.open('file', os.O_RDWR), fcntl.LOCK_EX | fcntl.LOCK_NB); print('free')\\nexcept OSError: print('held')").trim();
      const before = lock();
      child.kill('SIGKILL');
      await once(child, 'exit');
      await server.sync('n1');
      await server.cutPower('n1');
      return [before, lock(), text('file')];`);
    expect(result).toEqual(['held', 'free', 'new']);
  });

  it('drops the writes of a failed fsync for good, and tells each open descriptor once', async () => {
    const result = await onDisk(`
      const [fd, other] = [fs.openSync('log', 'a'), fs.openSync('log', 'r')];
      const append = (bytes) => { fs.writeSync(fd, bytes); return codeOf(() => fs.fsyncSync(fd)); };
      const codes = [append('aa')];
      await server.setRule('n1', 'f1', { kind: 'fail', error: 'EIO' });
      codes.push(append('bb'), ...[fd, other, other, fs.openSync('log', 'r')].map((each) => codeOf(() => fs.fsyncSync(each))), append('cc'));
      const failed = [server.hasFailed('n1')];
      await server.boot('n1');
      return { codes, failed: [...failed, server.hasFailed('n1')], calls: server.calls('f1'), log: text('log') };`);
    expect(result).toEqual({ codes: ['ok', 'EIO', 'ok', 'EIO', 'ok', 'ok', 'ok'], failed: [true, false], calls: 1, log: 'aa\0\0cc' });
  });

  it('is full until the fault ends', async () => {
    const result = await onDisk(`
      fs.writeFileSync('old', '');
      const attempt = () => [codeOf(() => fs.appendFileSync('old', 'b')), codeOf(() => fs.mkdirSync('new')), fs.statfsSync('.').bavail > 0];
      await server.setRule('n1', 'f1', { kind: 'fail', error: 'ENOSPC' });
      const full = attempt();
      await server.setRule('n1', 'f1', undefined);
      return [full, attempt(), text('old'), server.calls('f1')];`);
    expect(result).toEqual([['ENOSPC', 'ENOSPC', false], ['ok', 'ok', true], 'b', 2]);
  });

  it('writes into allocated blocks when it is full, and shows no byte of a write that has failed', async () => {
    const result = await onDisk(`
      fs.writeFileSync('file', 'a'.repeat(4096));
      fs.truncateSync('file', 4 * 4096);
      const fd = fs.openSync('file', 'r+');
      await server.setRule('n1', 'f1', { kind: 'fail', error: 'ENOSPC' });
      const write = (size, at) => codeOf(() => fs.writeSync(fd, 'x'.repeat(size), at));
      const proof = [server.hasFitted('f1'), write(10, 0), server.hasFitted('f1'), server.calls('f1')];
      // The retry locks the page again, which the disk may still be waiting to drop.
      const uncached = [write(10, 8200), write(10, 8200)].join();
      text('file');
      const results = [uncached, fs.writeSync(fd, 'b'.repeat(6000), 4000), write(10, 8200), write(8192, 8192), write(8192, 4 * 4096)];
      await server.setRule('n1', 'f1', undefined);
      fs.writeSync(fd, 'c', 8 * 4096);
      return [proof, results, text('file').replaceAll('\\0', '')];`);
    expect(result).toEqual([
      [false, 'ok', true, 0],
      ['ENOSPC,ENOSPC', 96, 'ENOSPC', 'ENOSPC', 'ENOSPC'],
      `${'x'.repeat(10)}${'a'.repeat(3990)}${'b'.repeat(96)}c`,
    ]);
  });

  it('learns of a write to a mapping while the mapping lasts, so that the write can age', async () => {
    const result = await onDisk(`
      fs.writeFileSync('file', 'old');
      const code = "import os, mmap, sys; memory = mmap.mmap(os.open('file', os.O_RDWR), 3); memory[:] = b'new'; sys.stdin.read()";
      const child = spawn('python3', ['-c', code]);
      const stored = () => text(base + '/storage/' + fs.statSync('file').ino);
      await until(() => stored() !== 'old');
      child.stdin.end();
      return stored();`);
    expect(result).toBe('new');
  });

  it.each([
    ['a power cut', "await server.stall('n1'); child.kill('SIGKILL'); await server.switchOff('n1');", 'SIGKILL'],
    ['the end of the fault', "await server.setRule('n1', 'f1', undefined);", 0],
    ['a kill', "child.kill('SIGKILL');", 'SIGKILL'],
    ['the death of the disk', "process.kill(server.pid, 'SIGKILL');", 1],
  ])('lets %s end a process that waits for a slow sync', async (_, end, how) => {
    const result = await onDisk(`
      await server.setRule('n1', 'f1', { kind: 'slow', latencyMs: 1e9 });
      const child = spawn('python3', ['-c', "import os; os.fsync(os.open('file', os.O_CREAT | os.O_RDWR))"]);
      const exit = once(child, 'exit');
      await until(() => server.calls('f1') === 1);
      ${end}
      const [code, signal] = await exit;
      return [signal ?? code, server.failure?.code ?? null];`);
    expect(result).toEqual([how, how === 1 ? 'disk-server-failed' : null]);
  });
});
