/** `faultline crash` on the guide's program, on mistakes planted in it, and on SQLite. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { hasProgram, reportMissing } from '../../../nodes/test-support/programs.ts';
import { crash } from '../../../src/api/index.ts';
import { canMountFuse } from '../../../src/cluster/fuse/index.ts';
import { canUseNamespaces } from '../../../src/cluster/namespaces/index.ts';
import { openGoals, orUndefined } from '../../../src/core/index.ts';
import { makeFolder, runBuilt, startCli, until } from '../support/cli.ts';
import { search } from '../support/crash.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const missing = [canUseNamespaces(), canMountFuse()].find((state) => state !== true);
if (missing !== undefined) reportMissing(`the FUSE disk (${missing})`);

const counter = readFileSync(new URL('../../../docs/examples/crash/counter.py', import.meta.url), 'utf8');
const commands = ['--run', 'python3 -S store.py run {dir}', '--check', 'python3 -S store.py check {dir}'];
const withoutFsync = counter.replace('os.fsync(file.fileno())', '');
const inPlace = counter.replace("open(f'{path}.new'", 'open(path').replace(/os\.rename.*/, '');

function prepare(program = counter) {
  const cwd = mkdtempSync(join(folder.path, "it's a test "));
  writeFileSync(join(cwd, 'store.py'), program);
  return cwd;
}

const processesIn = (cwd: string) => readdirSync('/proc').filter((pid) => orUndefined(() => readlinkSync(`/proc/${pid}/cwd`)) === cwd);

const shell = (...[run = '', check = '', ...args]: readonly string[]) => search(prepare(), '--run', run, '--check', check, ...args);

/** Two pages of one file, the second of which says that the first is valid. */
const pages = (between: string) => `import os, sys
file = os.open(sys.argv[2] + '/pages', os.O_RDWR)
if sys.argv[1] == 'run':
    os.pwrite(file, b'data', 0); ${between}; os.pwrite(file, b'done', 8192); os.fsync(file); print('stored')
else:
    is_done = os.pread(file, 4, 8192) == b'done'
    assert is_done or not sys.stdin.read()
    assert not is_done or os.pread(file, 4, 0) == b'data'
`;

const recordInTwoWrites = `import os, sys
file = os.open(sys.argv[2] + '/log', os.O_RDWR | os.O_APPEND | os.O_CREAT)
if sys.argv[1] == 'run':
    os.write(file, b'key='); os.write(file, b'1'); print('stored', flush=True); os.fsync(file)
else:
    for record in os.pread(file, 9, 0).split(): int(record.removeprefix(b'key='))
`;

describe.skipIf(missing !== undefined).concurrent('faultline crash', () => {
  it.each(['default', 'ext4', 'posix'])('passes a correct program at every point on the model %s', async (model) => {
    const result = await search(prepare(), ...commands, '--file-system', model);
    expect(result, result.stderr).toMatchObject({ code: 0, operations: 25, points: 26, coveredPoints: 26, findings: [], notes: [] });
    expect(result.run.headline).toBe('The check passes after crashes at all 26 points');
    expect(result.states).toBeLessThan(40);
  });

  it('names a missing fsync, and keeps a state that fails again', async () => {
    const cwd = prepare(withoutFsync);
    const result = await search(cwd, ...commands, '--jobs', '1', '--reporter', 'junit=junit.xml', '--reporter', 'html=all.html');
    expect(result, result.stderr).toMatchObject({ code: 1, rules: ['missing-fsync power-cut'] });
    const [finding] = result.findings;
    expect(finding).toMatchObject({ loss: ['loses "write counter.new, 2 bytes at 0"'], models: { default: true, posix: true } });
    expect(finding.operations).toContainEqual({ number: 18, text: 'write counter.new, 2 bytes at 0', isLost: true });
    expect(result.stderr).toMatch(/VIOLATION {2}Missing fsync: .*ValueError/);
    expect(readFileSync(join(cwd, 'junit.xml'), 'utf8')).toContain('<failure message="Missing fsync: ');
    expect(readFileSync(join(finding.folder, 'data/counter'), 'utf8')).toBe('');
    expect(readdirSync(result.run.dir).sort()).toEqual(['crash.json', 'finding-1', 'report.html']);
    const again = await runBuilt(cwd, ...finding.reproduce.split(' ').slice(2));
    expect(again).toMatchObject({ code: 1, stdout: expect.stringContaining('ValueError') });
    expect(await runBuilt(cwd, 'crash', finding.folder, '--check', 'test -e {dir}/counter')).toMatchObject({ code: 0 });
    expect(await runBuilt(cwd, 'clean', '--keep', '0')).toMatchObject({ stdout: 'removed 1 run\n' });
  });

  it('names a missing directory sync', async () => {
    const result = await search(prepare(counter.replace('os.fsync(directory)', '')), ...commands, '--jobs', '1');
    expect(result, result.stderr).toMatchObject({ code: 1, rules: ['missing-directory-sync power-cut'] });
    expect(result.findings[0]).toMatchObject({ loss: ['undoes "rename counter.new to counter"'], lastLine: 'saved 5' });
  });

  it.each(['kill,power-cut', 'power-cut'])('names a file that is rewritten in place, under %s', async (nemesis) => {
    const result = await search(prepare(inPlace), ...commands, '--nemesis', nemesis, '--set-up', 'echo 0 >{dir}/counter');
    expect(result, result.stderr).toMatchObject({ code: 1, rules: [`file-rewritten-in-place ${nemesis.split(',')[0]}`] });
    expect(result.findings[0].isConfirmed).toBe(nemesis === 'power-cut' ? undefined : true);
  });

  // The first failure of these shards is a power cut that leaves zeros in the file, and a later one finds it empty.
  it.each(['1/3', '2/3'])('gives one finding for a file that is rewritten in place, in shard %s', async (shard) => {
    const options = ['--nemesis', 'power-cut', '--set-up', 'echo 0 >{dir}/counter', '--jobs', '1', '--shard', shard];
    const result = await search(prepare(inPlace), ...commands, ...options);
    expect(result, result.stderr).toMatchObject({ code: 1, rules: ['file-rewritten-in-place power-cut'] });
    expect(result.run.headline).toContain('a power cut after "truncate counter to 0 bytes"');
  });

  // The shard has only the point before the fsync. The kill between the two writes fails too, but it belongs to another shard.
  it.each([
    ['zeros-after-append', 0, 'zeros-after-append power-cut'],
    ['torn-write', 1, 'non-atomic-update kill'],
  ])('with %s accepted, ends a shard that leaves zeros in a record with %i', async (rule, code, first) => {
    const options = ['--set-up', 'touch {dir}/log', '--jobs', '1', '--shard', '3/4'];
    const known = `{ checker: crash-points, rule: ${rule}, reason: seen }`;
    const result = await search(prepare(recordInTwoWrites), ...commands, ...options, '--known', known);
    expect([result.code, result.rules[0]], result.stderr).toEqual([code, first]);
  });

  it('names a line that is printed before its write', async () => {
    const result = await shell('echo a; echo >{dir}/a; sync -f {dir}', 'test -z "$(cat)" || test -e {dir}/a', '--nemesis', 'kill');
    expect(result, result.stderr).toMatchObject({ code: 1, rules: ['early-acknowledgement kill'] });
  });

  it('kills a program after each page of one write', async () => {
    const run = 'dd if=/dev/zero of={dir}/a bs=40000 count=1 conv=notrunc; echo done';
    const check = 'size=$(wc -c <{dir}/a); test $size = 40000 || { test $size != 8192 && ! read -r line; }';
    const result = await shell(run, check, '--set-up', 'touch {dir}/a', '--nemesis', 'kill');
    expect(result, result.stderr).toMatchObject({ code: 1, rules: ['interrupted-write kill'], findings: [{ isConfirmed: true }] });
  });

  it.each(['default', 'posix'])('undoes a rename, and not the synced removal after it, on the model %s', async (model) => {
    const run = 'cd {dir}; echo v2 >new; sync new; mv new current; rm v1; touch log; sync log; echo done';
    const result = await shell(
      run,
      'cd {dir}; cat $(cat current)',
      '--set-up',
      'cd {dir}; touch v1 v2; echo v1 >current',
      '--file-system',
      model,
    );
    expect(result, result.stderr).toMatchObject({
      code: 1,
      findings: [{ loss: ['undoes "rename new to current"'], models: { ext4: false } }],
    });
    expect(readdirSync(join(result.findings[0].folder, 'data')).sort()).toEqual(['current', 'log', 'new', 'v2']);
  });

  it('loses a page and keeps a later one, unless a sync orders them', async () => {
    const setUp = ['--set-up', 'head -c 12288 /dev/zero >{dir}/pages'];
    expect(await search(prepare(pages('pass')), ...commands, ...setUp)).toMatchObject({ code: 1, rules: ['reordered-writes power-cut'] });
    expect(await search(prepare(pages('os.fdatasync(file)')), ...commands, ...setUp)).toMatchObject({ code: 0, coveredPoints: 5 });
  });

  it('sees sync and syncfs, which Linux does not pass to a FUSE disk, each for its own file system', async () => {
    const check = 'while read -r name; do grep -q x {dir}/$name || exit; done';
    const run = (sync: string) => `for name in a b; do echo x >{dir}/$name; ${sync}; echo $name; done`;
    for (const sync of ['sync -f {dir}', 'sync']) expect(await shell(run(sync), check)).toMatchObject({ code: 0, coveredPoints: 7 });
    expect(await shell(run('sync -f /proc'), check)).toMatchObject({ code: 1 });
  });

  it.each([
    ['sync -f . || exit', []],
    ['sync', []],
    ['sync -f . || sync', ['unhandled-io-error io-error']],
  ])('lets syncfs fail, but not sync, which reports no error: %s', async (sync, rules) => {
    const run = `cd {dir}; echo x >gone && rm gone && echo x >a || exit; ${sync}; echo done`;
    const result = await shell(run, '! read -r line || grep x {dir}/a', '--nemesis', 'io-error');
    expect(result, result.stderr).toMatchObject({ code: rules.length, rules });
  });

  it('has a point before a sync, and one right after a line', async () => {
    const replaced = await shell('cd {dir}; echo x >new; mv new a; sync; echo done', 'cd {dir}; grep x a', '--set-up', 'echo xx >{dir}/a');
    expect(replaced, replaced.stderr).toMatchObject({ code: 1, rules: ['missing-fsync power-cut'] });
    const check = '! read -r line || test -e {dir}/a';
    expect(await shell('touch {dir}/a; echo done; sleep 6; echo later', check)).toMatchObject({ code: 1 });
    expect(await shell('touch {dir}/a; sleep 6; echo done', check)).toMatchObject({ code: 0 });
  });

  it.each(['default', 'ext4'])('keeps a length without its bytes, and an overwrite without an earlier append, on %s', async (model) => {
    const options = ['--file-system', model, '--set-up', 'printf 0 >{dir}/a'];
    const zeros = await shell('printf x >>{dir}/a; sync {dir}/a; echo done', 'grep -qax "0x*" {dir}/a', ...options);
    expect(zeros, zeros.stderr).toMatchObject({ code: 1, rules: ['zeros-after-append power-cut'] });
    expect(zeros.stderr).toContain('usual fix   Let the recovery treat zeros');
    const run = 'cd {dir}; printf xxxx >>a; printf 1 | dd of=a conv=notrunc; sync a; echo done';
    const header = await shell(run, 'test "$(cat {dir}/a)" != 1', ...options);
    expect(header, header.stderr).toMatchObject({ code: 1, rules: ['reordered-writes power-cut'] });
  });

  it('makes only its own range durable by a write with O_DSYNC', async () => {
    const program = pages('pass').replace(
      "os.pwrite(file, b'done', 8192); os.fsync(file)",
      "os.pwrite(os.open(sys.argv[2] + '/pages', os.O_RDWR | os.O_DSYNC), b'done', 8192)",
    );
    const args = [...commands, '--set-up', 'head -c 12288 /dev/zero >{dir}/pages'];
    const atEnd = program.replace('assert not is_done or', 'assert not sys.stdin.read() or').replace(/assert is_done.*/, 'pass');
    expect(await search(prepare(atEnd), ...args)).toMatchObject({ code: 1, rules: ['missing-fsync power-cut'] });
    expect(await search(prepare(program.replace(/assert not is_done.*/, '')), ...args)).toMatchObject({ code: 0 });
  });

  it('rebuilds sockets, exact times and extended attributes', async () => {
    const program = `import os, socket, stat, sys
os.chdir(sys.argv[2])
look = lambda: str([(os.stat(name).st_mtime_ns, os.getxattr(name, 'user.a'), os.listxattr(name)) for name in ('old', 'new')])
if sys.argv[1] == 'set-up':
    open('old', 'w').close(); os.setxattr('old', 'user.a', b'\\0old'); os.utime('old', ns=(1, 1234567890123456789))
elif sys.argv[1] == 'run':
    socket.socket(socket.AF_UNIX).bind('socket')
    open('new', 'w').write('x'); os.setxattr('new', 'user.a', b''); os.sync(); print(look())
else:
    assert not os.path.exists('socket') or stat.S_ISSOCK(os.stat('socket').st_mode)
    assert all(line.strip() == look() for line in sys.stdin)`;
    const result = await search(prepare(program), ...commands, '--set-up', 'python3 -S store.py set-up {dir}');
    expect(result, result.stderr).toMatchObject({ code: 0, coveredPoints: 6 });
  });

  it.skipIf(!hasProgram('gcc'))('runs a sanitized build, and sees through the buffer of a C program that is started twice', async () => {
    const cwd = prepare();
    const source = 'int main(int c, char **v) { for (int i = 1; i < c; i++) { mkdir(v[i], 0777); sync(); puts(v[i]); } return 0; }';
    for (const flags of [
      ['-o', 'sanitized', '-fsanitize=address'],
      ['-o', 'plain'],
    ])
      execFileSync('gcc', ['-w', '-include', 'stdio.h', '-include', 'unistd.h', '-include', 'sys/stat.h', '-xc', '-', ...flags], {
        cwd,
        input: source,
      });
    const check = ['--check', 'while read -r name; do test -d $name || exit; done; : {dir}'];
    expect(await search(cwd, '--run', './sanitized {dir}/a', ...check)).toMatchObject({ code: 0 });
    const twice = await search(cwd, '--run', './plain {dir}/a {dir}/b; ./plain {dir}/c {dir}/d', ...check);
    expect([twice.code, twice.error.code]).toEqual([254, 'buffered-output']);
  });

  it('really kills a program between two writes to a mapping', async () => {
    const program = (second: string) => `import mmap, os, sys, time
page = mmap.mmap(os.open(sys.argv[2] + '/page', os.O_RDWR), 0)
if sys.argv[1] == 'run':
    for i in 1, 2, 3: page[0] = i; time.sleep(0.2); page[1] = i; page.flush(); print(i)
else: assert page[0] - page[1] in (0, ${second}) and page[1] >= len(sys.stdin.readlines())`;
    const args = [...commands, '--set-up', 'head -c 4096 /dev/zero >{dir}/page'];
    expect(await search(prepare(program('0')), ...args)).toMatchObject({ code: 1, rules: ['non-atomic-update kill'] });
    expect(await search(prepare(program('1')), ...args)).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('not tested  mapped pages'),
    });
  });

  it('says that nothing was lost if only the rebuilt folder fails', async () => {
    const check = 'cd {dir}; test ! -e a -o -e b || stat -f . | grep fuse';
    const result = await shell('touch {dir}/a {dir}/b', check);
    expect(result, result.stderr).toMatchObject({ code: 2, findings: [{ kind: 'kill', isConfirmed: false }] });
    expect(result.findings[0].headline).toContain('nothing was lost and real kills there pass');
  });

  it('passes a check of integrity, and says that durability was not tested', async () => {
    const result = await shell('cd {dir}; echo x >new; sync new; mv new a', 'test ! -e {dir}/a || grep -q x {dir}/a');
    expect(result, result.stderr).toMatchObject({ code: 0, stderr: expect.stringContaining('not tested  durability') });
  });

  it('has the error of the check in the headline, and not the end of its stack', async () => {
    const fail = "require('assert').deepStrictEqual({ a: 1, b: 2, c: 3, d: 4 }, {})";
    const result = await shell('touch {dir}/a; echo done', `! read -r x || test -e {dir}/a || ${process.execPath} -e "${fail}"`);
    expect(result.run.headline).toMatch(/fails the check: AssertionError/);
  });

  it('changes the boot id at a power cut, and not at a kill', async () => {
    const id = '/proc/sys/kernel/random/boot_id';
    const run = `cat ${id} >{dir}/new; sync {dir}/new; mv {dir}/new {dir}/id; sync {dir}; echo stored`;
    const check = `test ! -e {dir}/id -a -z "$(cat)" || test "$(cat ${id})" = "$(cat {dir}/id)"`;
    expect(await shell(run, check, '--nemesis', 'kill')).toMatchObject({ code: 0 });
    expect(await shell(run, check)).toMatchObject({ code: 1, findings: [{ kind: 'power-cut', loss: [] }] });
  });

  it('leaves the boot id in procfs if no power is cut', async () => {
    const check = 'test $(stat -f -c %T /proc/sys/kernel/random/boot_id) = proc && { ! read -r x || test -e {dir}/a; }';
    expect(await shell('touch {dir}/a; echo done', check, '--nemesis', 'kill')).toMatchObject({ code: 0 });
  });

  it('does not let an interrupted write hide a later bug in the same file', async () => {
    const run = 'dd if=/dev/zero of={dir}/a bs=8192 count=1; for x in a b c d; do echo $x >>{dir}/a; done; echo done';
    const check = 'case $(stat -c %s {dir}/a) in 4096) echo short; exit 1;; 8198) echo odd; exit 1;; "") ! read -r x;; esac';
    const { rules } = await shell(run, check, '--nemesis', 'kill');
    expect(rules.toSorted()).toEqual(['interrupted-write kill', 'non-atomic-update kill']);
  });

  it('lets a program stop at an I/O error, but not acknowledge and lose', async () => {
    expect(await search(prepare(), ...commands, '--nemesis', 'io-error')).toMatchObject({ code: 0, coveredPoints: 26 });
    const ignoring = counter.replace('os.fsync(file.fileno())', 'try: os.fsync(file.fileno())\n        except OSError: pass');
    const result = await search(prepare(ignoring), ...commands, '--nemesis', 'io-error');
    expect(result, result.stderr).toMatchObject({ code: 1, rules: ['unhandled-io-error io-error'] });
    expect(result.run.headline).toContain('EIO from "fsync counter.new"');
  });

  it('does not blame a kill for writes to a mapping, which the disk sees late', async () => {
    const program = `import mmap, os, sys
page = mmap.mmap(os.open(sys.argv[2] + '/page', os.O_RDWR), 0)
if sys.argv[1] == 'run':
    for i in 1, 2: page[0] = i; print(i); open(f'{sys.argv[2]}/{i}', 'w')
else: assert page[0] >= len(sys.stdin.readlines())`;
    const args = [...commands, '--set-up', 'head -c 4096 /dev/zero >{dir}/page'];
    expect(await search(prepare(program), ...args, '--nemesis', 'kill')).toMatchObject({ code: 2, findings: [{ isConfirmed: false }] });
    expect(await search(prepare(program), ...args)).toMatchObject({ code: 1, rules: ['missing-msync power-cut'] });
  });

  it('gives each check a network of its own, and ends what it leaves behind', async () => {
    const listening = `import socket, subprocess\ns = socket.create_server(('127.0.0.1', 4000))\nsubprocess.Popen(['sleep', '900'], pass_fds=[s.fileno()])\n`;
    const cwd = prepare(listening + counter);
    expect(await search(cwd, ...commands, '--jobs', '3', '--nemesis', 'kill')).toMatchObject({ code: 0, coveredPoints: 26, notes: [] });
    expect(processesIn(cwd)).toEqual([]);
  });

  it('gives each command an empty TMPDIR, which does not contain the data', async () => {
    const useFolder = 'test -z "$(ls -A $TMPDIR)" && touch $TMPDIR/.used || exit';
    const result = await shell(`${useFolder}; mkdir {dir}/a; sync; echo done`, `${useFolder}; ! read -r x || test -d {dir}/a`);
    expect(result, result.stderr).toMatchObject({ code: 0 });
  });

  it.each([
    ['store(); sync(); answer()', 0, []],
    ['store(); answer(); sync()', 1, ['missing-fsync power-cut']],
    ['answer(); store(); sync()', 1, expect.arrayContaining(['early-acknowledgement kill'])],
  ])('waits for the line of a slow client whose server does %s', async (steps, code, rules) => {
    const program = `import os, socket, sys
file = os.open(sys.argv[2] + '/count', os.O_RDWR)
client, server = socket.socketpair()
store, sync, answer = lambda: os.pwrite(file, value, 0), lambda: os.fsync(file), lambda: server.send(value)
if sys.argv[1] == 'check': assert int(os.read(file, 1)) >= len(sys.stdin.readlines())
elif os.fork() == 0:
    for _ in range(3): value = server.recv(1); ${steps}
else:
    for value in b'1', b'2', b'3': client.send(value); client.recv(1); sum(range(1000000)); os.write(1, value + b'\\n')
    os.wait()`;
    const result = await search(prepare(program), ...commands, '--set-up', 'echo 0 >{dir}/count');
    expect(result, result.stderr).toMatchObject({ code, rules });
  });

  it('loses the middle of a write, and keeps both of its ends', async () => {
    const run = 'yes | dd of={dir}/a bs=20k count=1 iflag=fullblock conv=notrunc,fsync';
    const check = 'has() { dd if={dir}/a bs=4k count=1 skip=$1 | grep -q y; }; ! has 0 || ! has 4 || has 2';
    const result = await shell(run, check, '--set-up', 'head -c 20k /dev/zero >{dir}/a');
    expect(result, result.stderr).toMatchObject({ code: 1, rules: ['reordered-writes power-cut'] });
  });

  it.each(['default', 'ext4', 'posix'])('undoes permissions and extended attributes until their fsync, on %s', async (model) => {
    const program = (sync: string) => `import os, sys
file = os.open(sys.argv[2] + '/a', os.O_RDWR)
if sys.argv[1] == 'run': os.chmod(file, 0o700); os.setxattr(file, 'user.a', b'1'); ${sync}; print('done')
elif sys.stdin.read(): assert os.stat(file).st_mode & 0o100 or 'user.a' in os.listxattr(file)`;
    const args = [...commands, '--set-up', 'touch {dir}/a', '--file-system', model];
    expect(await search(prepare(program('pass')), ...args)).toMatchObject({ code: 1, rules: ['missing-fsync power-cut'] });
    expect(await search(prepare(program('os.fsync(file)').replace(' or ', ' and ')), ...args)).toMatchObject({ code: 0 });
  });

  it('has a point before a time is set, and undoes that time until its fsync', async () => {
    const check = 'grep x {dir}/a && test $(stat -c %Y {dir}/a) = 5';
    const replace = (steps: string) =>
      shell(`cd {dir}; echo x >new; sync new; ${steps}`, check, '--set-up', 'echo x >{dir}/a; touch -d @5 {dir}/a');
    expect(await replace('touch -d @5 new; sync new; mv new a')).toMatchObject({ code: 0 });
    expect((await replace('mv new a; touch -d @5 a')).rules).toContain('non-atomic-update kill');
    const unsynced = await shell('touch -d @5 {dir}/a; echo set', `! read -r x || { ${check}; }`, '--set-up', 'echo x >{dir}/a');
    expect(unsynced).toMatchObject({ code: 1, rules: ['missing-fsync power-cut'] });
  });

  it('counts durability as tested only if the check finds a lost write, at the end or earlier', async () => {
    const run = 'cd {dir}; mkdir a; sync; echo stored; sync; echo removing; rmdir a; sync; echo removed';
    const check = (line: string) => `grep x {dir}/old && { test "$(tail -1)" != ${line} || test -d {dir}/a; }`;
    const setUp = ['--set-up', 'echo x >{dir}/old'];
    expect(await shell(run, check('Stored'), ...setUp)).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('not tested  durability'),
    });
    expect(await shell(run, check('stored'), ...setUp)).toMatchObject({ code: 0, stderr: expect.not.stringContaining('durability') });
  });

  it('cuts the power after a step that has ignored the error of a directory sync', async () => {
    const rest = ['! read -r x || test -d {dir}/a', '--nemesis', 'io-error,power-cut'];
    expect(await shell('mkdir {dir}/a && sync {dir} && echo done', ...rest)).toMatchObject({ code: 0 });
    expect(await shell('mkdir {dir}/a || exit; sync {dir}; echo done', ...rest)).toMatchObject({
      code: 1,
      rules: ['unhandled-io-error io-error'],
    });
    expect(await shell('mkdir {dir}/a && echo done', ...rest)).toMatchObject({ code: 1, rules: ['missing-directory-sync power-cut'] });
  });

  it('does not take a program that buffers its data for one that buffers its lines', async () => {
    const result = await shell('cd {dir}; mkdir log; echo a; echo b; mkdir a b', 'cd {dir}; ls $(cat)', '--nemesis', 'kill');
    expect(result, result.stderr).toMatchObject({ code: 1, rules: ['early-acknowledgement kill'] });
  });

  it('names a file from O_TMPFILE, and indents the output of a check without escapes', async () => {
    const program = `import os, sys
folder = os.open(sys.argv[2], os.O_RDONLY)
if sys.argv[1] == 'run':
    file = os.open(sys.argv[2], os.O_TMPFILE | os.O_RDWR); os.write(file, b'x'); os.link(f'/proc/self/fd/{file}', 'a', dst_dir_fd=folder)
elif os.listdir(folder) and os.stat('a', dir_fd=folder).st_size == 0: sys.exit('\\tempty')`;
    const { findings } = await search(prepare(program), ...commands);
    expect(findings).toMatchObject([{ loss: ['loses "write (unnamed file), 1 byte at 0"'], output: ['  empty'] }]);
  });

  it('calls a check a hang only after a longer limit', async () => {
    const run = 'echo x >{dir}/a; echo done';
    const check = 'if test -e {dir}/a; then test -s {dir}/a || sleep 900; else ! read -r x; fi';
    const result = await shell(run, check, '--timeout', '1s', '--nemesis', 'kill');
    expect(result, result.stderr).toMatchObject({ code: 1, findings: [{ ending: 'did not end within 3.0 s', isConfirmed: true }] });
  });

  it.each([
    ['the workload fails', ['echo oops {dir} >&2; exit 3', 'ls {dir}'], /--run: .*exited with code 3\n {2}oops/],
    ['the check fails without a crash', ['touch {dir}/a', 'cat {dir}/b'], /without a crash, but it exited with code 1.*\n {2}cat: /],
    ['the check fails before the workload', ['touch {dir}/a', 'cat {dir}/a'], /before the workload.*--set-up/],
    ['the lines are buffered', ['touch {dir}/a; echo 1; echo 2', 'ls {dir}'], /buffers its output/],
    ['the lines come in blocks', ['seq 2000 | head -c 4096; touch {dir}/a; seq 9', 'ls {dir}'], /buffers its output/],
    [
      'the lines of each start come together',
      [
        'for a in 0 2; do for b in 1 2; do mkdir {dir}/$((a + b)); sync; done; seq 2; done',
        'n=$(($(ls {dir} | wc -l) - $(wc -l))); test $n = 0 -o $n = 1',
      ],
      /buffers its output/,
    ],
    ['a command has no folder', ['touch a', 'ls {dir}'], /--run: expected \{dir\}/],
    ['the set-up fails', ['touch {dir}/a', 'ls {dir}', '--set-up', 'ls {dir}/a'], /--set-up: expected exit code 0/],
    ['the kind is unknown', ['touch {dir}/a', 'ls {dir}', '--nemesis', 'powercut'], /power-cut/],
    ['the record is too long', ['cat /dev/zero >{dir}/a', 'ls {dir}'], /at most 50,000 file operations, 256 MiB/],
  ])('is bad input if %s', async (_, args, message) => {
    const { code, error } = await shell(...args);
    expect([code, error.message]).toEqual([254, expect.stringMatching(message)]);
  });

  it.each([
    ['nothing is written', ['ls {dir}', 'ls {dir}'], /changed nothing/],
    ['the check cannot fail', ['echo x >{dir}/a; echo done', 'ls {dir}'], /cannot fail/],
    [
      'an operation that is to fail does not come again',
      ['mkdir once && echo x >{dir}/a; echo done', '! read -r x || grep x {dir}/a', '--nemesis', 'io-error'],
      /did not repeat/,
    ],
    ['nothing is tried', ['echo x >{dir}/a; echo done', '! read -r x || grep x {dir}/a', '--budget', '1ms'], /No point .*was tried/],
    [
      'the check reads lines, and the workload prints none',
      ['echo x >{dir}/a; echo done >&2', '! read -r x || grep x {dir}/a'],
      /printed none/,
    ],
  ])('is inconclusive if %s', async (_, args, message) => {
    const { code, doubts, goals } = await shell(...args);
    expect([code, [...doubts, ...openGoals(goals).map(({ lack }) => lack)].join(' ')]).toEqual([2, expect.stringMatching(message)]);
  });

  it('divides the points among shards, which can be merged', async () => {
    const cwd = prepare();
    const first = await search(cwd, ...commands, '--shard', '1/2');
    expect(await runBuilt(cwd, 'merge', 'results')).toMatchObject({ code: 2, stdout: expect.stringContaining('--shard 2/2') });
    const second = await search(cwd, ...commands, '--shard', '2/2');
    expect([first.coveredPoints, second.coveredPoints]).toEqual([13, 13]);
    expect(await runBuilt(cwd, 'merge', 'results')).toMatchObject({ code: 0 });
  });

  it.each(['SIGINT', 'SIGKILL'] as const)('leaves nothing behind after %s', async (signal) => {
    const cwd = prepare();
    const { child, ended } = startCli(cwd, ['crash', '--run', 'touch {dir}/a started; sleep 900', '--check', 'ls {dir}']);
    await until('the workload', () => existsSync(join(cwd, 'started')));
    expect(processesIn(cwd).length).toBeGreaterThan(4);
    child.kill(signal);
    const { code } = await ended;
    if (signal === 'SIGINT') expect(code).toBe(2);
    await until('the end of all processes', () => processesIn(cwd).length === 0);
    expect(readdirSync(join(cwd, 'results'), { recursive: true }).filter((path) => path.includes('work'))).toEqual([]);
  });

  it('is a function of the API', async () => {
    const cwd = prepare(withoutFsync);
    const [run = '', check = ''] = ['run', 'check'].map((command) => `python3 "${cwd}/store.py" ${command} {dir}`);
    const { problem, runs } = await crash({ run, check, nemesis: ['power-cut'], results: join(cwd, 'results') });
    expect([problem, runs[0]?.crash?.findings.length]).toEqual([expect.stringContaining('Missing fsync: '), 1]);
  });

  it.each(['WAL', 'DELETE'])('finds nothing in SQLite with the journal mode %s', async (mode) => {
    const program = `import sqlite3, sys
db = sqlite3.connect(sys.argv[2] + '/db', isolation_level=None)
db.executescript('pragma journal_mode=${mode}; pragma synchronous=EXTRA; create table if not exists t (id integer primary key, v)')
if sys.argv[1] == 'run':
    for i in range(3): db.execute('insert into t values (?, randomblob(5000))', [i]); print(i)
else:
    assert db.execute('pragma integrity_check').fetchall() == [('ok',)]
    assert db.execute('select count(*) from t').fetchone()[0] - len(sys.stdin.readlines()) in (0, 1)
db.close()`;
    const result = await search(prepare(program), ...commands);
    expect(result, result.stderr).toMatchObject({ code: 0, coveredPoints: result.operations + 1, notes: [] });
  });
});
