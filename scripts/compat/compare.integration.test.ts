/** Records the commands of a tiny release through the real recorder, and compares it with later builds that differ in known ways. */
import { chmodSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { transformSync } from 'esbuild';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { makeFolder } from '../../test/support/resources.ts';
import { commandLine, placeholder, programs, type RecordedCommand, type Recording } from './command.ts';
import { compareCommands } from './compare.ts';
import { prepareRecorder, readCommands } from './record.ts';
import { SOURCE_VARIABLE } from './recorder.ts';
import { type Build, repository, setupFileOf, withRecorder } from './release.ts';
import { readSample, writeSample } from './sample.ts';
import { compareTypes, typedExamplesOf } from './typed-examples.ts';

const folder = makeFolder('faultline-compat-');
afterAll(folder.remove);
const at = (...path: string[]) => join(folder.path, ...path);

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}

/** `judge FILE` exits with the number in the file that FILE names, and `flip` with 1 only at its first call. */
function makeBuild(
  name: string,
  { judged = 'code', summary = '{ code, note: { text: 1 } }', stored = '{ code }', types = '' } = {},
): Build {
  const checkout = at(name);
  const source = `
    import fs from 'node:fs';
    import { standardOutput } from './ending.ts';
    export async function runCommandLine([, , command, file]) {
      if (command === 'flip') {
        fs.appendFileSync(${JSON.stringify(at('flips'))}, '.');
        return fs.statSync(${JSON.stringify(at('flips'))}).size === 1 ? 1 : 0;
      }
      if (command === 'stop') await new Promise((resolve) => {
        const timer = setInterval(() => process.kill(process.pid, 'SIGTERM'), 10);
        process.on('SIGTERM', () => resolve(clearInterval(timer)));
      });
      if (command !== 'judge') return 0;
      const code = Number(fs.readFileSync(fs.readFileSync(file, 'utf8'), 'utf8')) + Number(process.env.MORE ?? 0);
      standardOutput.write(JSON.stringify(${summary}));
      fs.writeFileSync('summary.json', JSON.stringify(${stored}));
      return ${judged};
    }`.replace(/^ {4}/gm, '');
  const patched = new Map(withRecorder(() => source)).get('src/cli/program.ts') ?? '';
  const cli = dirname(join(checkout, programs.faultline));
  write(join(cli, 'program.js'), transformSync(patched.replaceAll('ending.ts', 'ending.js'), { loader: 'ts' }).code);
  write(join(cli, 'ending.js'), 'export const standardOutput = { write: (text) => process.stdout.write(text) };');
  write(join(cli, 'main.js'), "import { runCommandLine } from './program.js';\nprocess.exitCode = await runCommandLine(process.argv);");
  write(join(checkout, 'package.json'), JSON.stringify({ name: 'faultline', type: 'module', exports: './index.js' }));
  write(join(checkout, 'index.d.ts'), `export declare function run(options: { seed?: number; ${types} }): void;`);
  return { checkout, tree: checkout };
}

let release: Build;
let recording: Recording;

beforeAll(async () => {
  release = makeBuild('release', { types: 'nodes?: number' });
  const folders = { folder: folder.path, tmp: at('tmp'), commandsFolder: at('commands'), contentsFolder: at('contents') };
  const cwd = at('tmp', 'a project');
  for (const each of [folders.commandsFolder, folders.contentsFolder, join(cwd, 'node_modules')]) mkdirSync(each, { recursive: true });
  symlinkSync(release.checkout, join(cwd, 'node_modules/faultline'));
  write(join(cwd, 'pointer'), join(cwd, 'number'));
  const env = { ...prepareRecorder(release.tree, folders), [SOURCE_VARIABLE]: 'a test' };
  const run = (line: string, more = {}) =>
    execa(process.execPath, [join(release.checkout, programs.faultline), ...line.split(' ')], {
      cwd,
      env: { ...env, ...more },
      reject: false,
    });
  write(join(cwd, 'number'), '0');
  await run('judge pointer first');
  write(join(cwd, 'number'), '1');
  await run('judge pointer second', { MORE: '1' });
  for (const line of ['flip', 'stop', 'run --attach staging.yaml', 'status --nodes 127.0.0.1:1']) await run(line);
  await run('status', { NODES: 'localhost:1' });
  // A command that read the files of the recording would now exit with 9.
  write(join(cwd, 'number'), '9');
  recording = { edition: 1, commands: readCommands(at('commands')), contentOf: (hash) => readFileSync(at('contents', hash)) };
});

const compareWith = (next: Build) => compareCommands(recording, { release, next, isListed: () => false });

it('the recorder leaves out commands that get a signal or name hosts', () => {
  expect(recording.commands.map(({ command, result }) => [commandLine(command), result.exitCode])).toEqual([
    ['faultline flip', 1],
    ['faultline judge pointer first', 0],
    ['faultline judge pointer second', 2],
  ]);
  expect(recording.commands[1]?.result.fields).toEqual([
    'standard output: code',
    'standard output: note',
    'standard output: note.text',
    'summary.json: code',
  ]);
});

it('a build with more fields has no difference, and an exit code that varies is none', async () => {
  const { differences, unsteady } = await compareWith(makeBuild('same', { summary: '{ code, note: { text: 2 }, more: 1 }' }));
  expect(differences).toEqual([]);
  expect(unsteady.map(({ command }) => commandLine(command))).toEqual(['faultline flip']);
});

it('a changed exit code and a lost field are differences', async () => {
  const { differences } = await compareWith(makeBuild('changed', { judged: 'code === 2 ? 0 : code', summary: '{ code }' }));
  expect(differences).toMatchObject([
    { kind: 'exit-code', from: 2, to: 0, command: { args: ['judge', 'pointer', 'second'] } },
    { kind: 'field', field: 'standard output: note', command: { args: ['judge', 'pointer', 'first'] } },
  ]);
});

it.each([
  ['code === 0 ? {} : { code }', []],
  ['{}', ['summary.json: code']],
])('a field of a file is lost only if no command writes it (%s)', async (stored, lost) => {
  const { differences } = await compareWith(makeBuild(`stores-${lost.length}`, { stored }));
  expect(differences).toMatchObject(lost.map((field) => ({ field })));
});

it('a part of a recording says nothing about a rare field of a file', async () => {
  const next = makeBuild('stores-nothing', { stored: '{}' });
  expect(await compareCommands(recording, { release, next, isPart: true, isListed: () => false })).toMatchObject({ differences: [] });
});

it('a summary loses a field even if another command still prints it', async () => {
  const { differences } = await compareWith(makeBuild('sometimes', { summary: 'code === 0 ? { code } : { code, note: { text: 1 } }' }));
  expect(differences).toMatchObject([{ field: 'standard output: note' }]);
});

describe('a field of the summary that depends on the timing of real processes', () => {
  const field = 'standard output: downtime.fault';

  /** Its command `NAME WORLD NUMBER` stores a plan of that world, unless it is `none`, and prints the field if `hasFault` holds. */
  function buildWith(hasFault: string): Build {
    const checkout = at('timing', Buffer.from(hasFault).toString('hex'));
    const source = `
      const [, , , world, number] = process.argv;
      if (world !== 'none') require('node:fs').writeFileSync('plan.json', JSON.stringify({ world }));
      console.log(JSON.stringify({ downtime: ${hasFault} ? { fault: 'kill' } : {} }));`;
    write(join(checkout, programs.faultline), source);
    return { checkout, tree: checkout };
  }

  /** The command lines at which the field is reported. On the release, each of them has printed it. */
  async function reportedAt(lines: readonly string[], hasFault: string, isPart = false): Promise<string[]> {
    const commands = lines.map(
      (line, durationMs): RecordedCommand => ({
        command: {
          source: 'a test',
          program: 'faultline',
          args: line.split(' '),
          cwd: `${placeholder('tmp')}/project`,
          env: {},
          inputs: [{ kind: 'folder', path: 'project' }],
        },
        result: { exitCode: 0, fields: ['standard output: downtime', field] },
        durationMs,
      }),
    );
    const options = { release: buildWith('true'), next: buildWith(hasFault), isPart, isListed: () => false };
    const { differences } = await compareCommands({ ...recording, commands }, options);
    for (const difference of differences) expect(difference).toMatchObject({ kind: 'field', field });
    return differences.map(({ command }) => command.args.join(' '));
  }

  const fiveRealRuns = [1, 2, 3, 4, 5].map((number) => `run local ${number}`);

  it.each(['run local 1', 'run namespaces 1', 'crash none 1'])('may be missing in each repeat of `%s`', async (line) => {
    expect(await reportedAt([line, 'run simulated 2'], "number === '2'")).toEqual([]);
  });

  it('may be missing in all real runs but one', async () => {
    expect(await reportedAt(fiveRealRuns, "number === '5'")).toEqual([]);
  });

  it('is lost if no command has it any more', async () => {
    expect(await reportedAt(['run local 1'], 'false')).toEqual(['run local 1']);
  });

  it('is lost if many real runs had it, and now only simulated ones do', async () => {
    expect(await reportedAt([...fiveRealRuns, 'run simulated 6'], "world === 'simulated'")).toEqual(['run local 1']);
  });

  it('is lost in a part of a recording only if it was common', async () => {
    expect(await reportedAt(['run local 1'], 'false', true)).toEqual([]);
    expect(await reportedAt(fiveRealRuns, 'false', true)).toEqual(['run local 1']);
  });

  it.each(['run simulated 1', 'report none 1'])('is lost if the deterministic command `%s` lacks it', async (line) => {
    expect(await reportedAt([line, 'run local 2', 'run simulated 2'], "number === '2'")).toEqual([line]);
  });
});

it('a sample has only steady commands, and finds a difference without the release', async () => {
  expect(await writeSample(at('sample.gz'), recording, release)).toBe(2);
  const next = makeBuild('sampled', { judged: '0' });
  const { differences } = await compareCommands(readSample(at('sample.gz')), { next, isListed: () => false });
  expect(differences).toMatchObject([{ kind: 'exit-code', from: 2, to: 0 }]);
});

it.skipIf(process.getuid?.() !== 0)('a command of another user is recorded, and repeated as that user', async () => {
  const nobody = { uid: 65_534, gid: 65_534 };
  const folders = { folder: at('other'), tmp: at('other/tmp'), commandsFolder: at('other/commands'), contentsFolder: at('contents') };
  const cwd = at('other/tmp/project');
  for (const each of [folders.commandsFolder, cwd]) mkdirSync(each, { recursive: true });
  for (const each of [folder.path, cwd]) chmodSync(each, 0o777);
  write(join(cwd, 'pointer'), join(cwd, 'number'));
  write(join(cwd, 'number'), '0');
  const env = { ...prepareRecorder(release.tree, folders), [SOURCE_VARIABLE]: 'a test' };
  const options = { ...nobody, cwd, env, reject: false };
  const started = await execa(process.execPath, [join(release.checkout, programs.faultline), 'judge', 'pointer'], options);
  expect(started.exitCode, started.stderr).toBe(0);
  const ofNobody = { ...recording, commands: readCommands(folders.commandsFolder) };
  const next = makeBuild('tells-user', { judged: 'process.getuid() === 65534 ? 7 : 0' });
  const { differences } = await compareCommands(ofNobody, { release, next, isListed: () => false });
  expect(differences).toMatchObject([{ from: 0, to: 7, command: { user: nobody } }]);
});

describe('typed examples', () => {
  it('differ only where the release has no error, even beside a block that is no whole program', async () => {
    const block = (code: string) => `\`\`\`ts\nimport { run } from 'faultline';\n${code}\n\`\`\`\n`;
    write(at('release/README.md'), block('run({ seed: undeclared });\nrun({ nodes: 3 });') + block('run({ ... });'));
    const examples = typedExamplesOf(release.checkout, recording);
    expect(await compareTypes(examples, release.checkout, makeBuild('narrower').checkout)).toMatchObject([
      { example: 'README.md.line-1.mts', line: 3, message: expect.stringContaining("'nodes' does not exist") },
    ]);
  });
});

it("the recorder fits today's source, which becomes the next release", () => {
  expect(withRecorder((path) => readFileSync(join(repository, path), 'utf8'))).toHaveLength(2);
  expect(() => withRecorder(() => '')).toThrow('exports no function runCommandLine');
});

it("the set-up of the tests is found in today's source, and in that of an earlier release", () => {
  expect(setupFileOf(repository)).toBe(join(repository, 'test/support/setup.ts'));
  write(at('earlier/src/test-setup.ts'), '');
  expect(setupFileOf(at('earlier'))).toBe(at('earlier/src/test-setup.ts'));
  expect(() => setupFileOf(at('empty'))).toThrow('its tests cannot be recorded');
});
