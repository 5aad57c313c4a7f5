import { spawn } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import * as batch from 'kubernetes-models/batch/v1';
import * as v1 from 'kubernetes-models/v1';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { readJunit } from '../../../src/report/test-support/junit-schema.ts';
import { loadSuite } from '../../../src/suite/index.ts';
import { known } from '../../../src/suite/test-support/names.ts';
import { main, makeFolder, optimizeLater, runCli } from '../support/cli.ts';
import { turnOnBaseline } from '../support/init.ts';

const root = fileURLToPath(new URL('../../../', import.meta.url));
const docs = readFileSync(join(root, 'docs/guides/ci.md'), 'utf8');
const folders: ReturnType<typeof makeFolder>[] = [];
afterAll(() => {
  for (const folder of folders) folder.remove();
});

/** The shortest possible suite. */
const suite = 'name: tiny\nsystem: raft\nnodes: 1\nworkload: kv\nnemesis: none\ntimeLimit: 500ms\nseeds: 1..3\ngate: { minOk: 1 }\n';
const allowsNamespaces = /sysctl .*kernel\.apparmor_restrict_unprivileged_userns=0$/m;
let project = '';

beforeEach(() => {
  const folder = makeFolder();
  folders.push(folder);
  project = folder.path;
  writeFileSync(join(project, 'faultline.yaml'), suite);
  // `npm ci` does nothing here, and `npx` starts this build. The tests of `installed` use the packed file.
  program('npm', '[ "$*" = ci ] || [ "$*" = "run build --if-present" ]');
  program('sudo', 'echo "$*" >> sudo.log');
  const inSimulation = 'if [ "$1" = run ]; then set -- "$@" --world simulated; fi';
  program('npx', `[ "$1" = faultline ] && shift; ${inSimulation}; exec "${process.execPath}" ${optimizeLater} "${main}" "$@"`);
});

/** Puts a program into the PATH of the project's commands. */
function program(name: string, script: string): void {
  mkdirSync(join(project, 'bin'), { recursive: true });
  writeFileSync(join(project, 'bin', name), `#!/bin/sh\n${script}\n`);
  chmodSync(join(project, 'bin', name), 0o755);
}

/** Runs a script like a CI system, which stops at the first command that fails. */
function shell(script: string, env: Readonly<Record<string, string>> = {}): Promise<{ status: number | null; output: string }> {
  const path = `${join(project, 'bin')}:${process.env['PATH']}`;
  const child = spawn('bash', ['-e', '-o', 'pipefail', '-c', script], {
    cwd: project,
    env: { ...process.env, ...env, PATH: path },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', (text: string) => (output += text));
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (status) => resolve({ status, output }));
  });
}

/** The shards run in parallel, as in CI. */
const shards = ['1', '2', '3'];

function blocks(language: string): string[] {
  return [...docs.matchAll(new RegExp(`\`\`\`${language}\\n([\\s\\S]*?)\`\`\``, 'g'))].map(([, text = '']) => text);
}

interface Job {
  readonly script?: readonly string[];
  readonly steps?: readonly { readonly run?: string; readonly uses?: string; readonly if?: string }[];
}

const yaml = blocks('yaml').map((text) => parse(text) as Record<string, Job> & { readonly jobs?: Record<string, Job> });

function commands(job: Job | undefined): string {
  return [...(job?.script ?? []), ...(job?.steps ?? []).flatMap(({ run }) => (run === undefined ? [] : [run]))].join('\n');
}

describe('the recipes of docs/guides/ci.md', () => {
  it('work in a plain shell', async () => {
    const script = [
      'npm ci',
      'npx faultline run faultline.yaml --reporter text,junit=results/junit.xml,json=results/run.json',
      'npx faultline baseline baseline.json',
      'for i in 1 2; do npx faultline run faultline.yaml --shard "$i/2" --results "shard-$i" --reporter markdown="shard-$i.md"; done',
      'npx faultline merge shard-1 shard-2 --output merged',
    ].join('\n');
    const { status, output } = await shell(script);
    expect(`${output}${status}`).toMatch(/0$/);
    expect(readJunit(readFileSync(join(project, 'results', 'junit.xml'), 'utf8')).map(({ kind }) => kind)).toEqual(Array(5).fill('passed'));
    expect(Object.keys((JSON.parse(readFileSync(join(project, 'baseline.json'), 'utf8')) as { entries: object }).entries)).toEqual([
      'tiny',
    ]);
    expect(output).toContain('Nothing wrong was found in 3 runs');
  });

  it('work on GitLab, with shards and a job that merges them', async () => {
    const pipeline = yaml.find((each) => each['verdict'] !== undefined && each.jobs === undefined);
    const ran = await Promise.all(
      shards.map((index) => shell(commands(pipeline?.['faultline']), { CI_NODE_INDEX: index, CI_NODE_TOTAL: '3' })),
    );
    for (const shard of ran) expect(shard).toMatchObject({ status: 0 });
    expect(await shell(commands(pipeline?.['verdict']))).toMatchObject({
      status: 0,
      output: expect.stringContaining('Nothing wrong was found in 3 runs'),
    });
    expect(readJunit(readFileSync(join(project, 'junit.xml'), 'utf8')).length).toBe(5);
    expect(readFileSync(join(project, 'summary.md'), 'utf8')).toContain('tiny seed 3');
  });

  it('work on GitHub, with a baseline, shards and a job that merges them', async () => {
    const jobs = yaml.map((each) => each.jobs).find((each) => each?.['verdict'] !== undefined);
    mkdirSync(join(project, 'shards'));
    mkdirSync(join(project, 'faultline'));
    // Large tolerances, because this test does not depend on the speed of such short runs.
    const baseline = 'baseline: { file: baseline.json, latency: 1e3, p99: 1e3, ok: 1e-3 }';
    writeFileSync(join(project, 'faultline', 'suite.yaml'), suite.replace('minOk: 1 ', `minOk: 1, ${baseline} `));
    // A shard fails without the baseline.
    expect(await shell(commands(jobs?.['faultline']), { SHARD: '1', CI: 'true' })).toMatchObject({ status: 254 });
    expect(await shell(commands(jobs?.['baseline']).replace('--repeat 5', ''), { CI: 'true' })).toMatchObject({
      status: 0,
      output: expect.stringContaining('Wrote the baseline faultline/baseline.json'),
    });
    const ran = await Promise.all(shards.map((index) => shell(commands(jobs?.['faultline']), { SHARD: index })));
    for (const shard of ran) expect(shard).toMatchObject({ status: 0 });
    // The same as uploading and downloading artifacts.
    for (const index of shards) renameSync(join(project, `results-${index}`), join(project, 'shards', `results-${index}`));
    const { status, output } = await shell(commands(jobs?.['verdict']));
    expect(status).toBe(0);
    expect(output).toMatch(
      /^::notice title=Faultline%3A tiny%3A pass::Nothing wrong was found in 3 runs without faults; every limit of the gate holds$/m,
    );
    rmSync(join(project, 'shards', 'results-2'), { recursive: true });
    expect(await shell(commands(jobs?.['verdict']))).toMatchObject({ status: 2, output: expect.stringContaining('shard 2/3 is missing') });
  });
});

describe('the action', () => {
  interface Action {
    readonly inputs: Record<string, { readonly default: string }>;
    readonly runs: { readonly using: string; readonly steps: readonly { readonly env?: Record<string, string>; readonly run?: string }[] };
  }
  const action = parse(readFileSync(join(root, 'action.yml'), 'utf8')) as Action;
  const [step] = action.runs.steps;

  /** Runs the step like GitHub, with these inputs, in simulation. */
  async function act(
    inputs: Readonly<Record<string, string>>,
    runner = 'self-hosted',
  ): Promise<{ status: number | null; output: string; outputs: string; summary: string }> {
    const values: Record<string, string> = Object.fromEntries(Object.entries(action.inputs).map(([name, input]) => [name, input.default]));
    Object.assign(values, inputs, { args: `--world\nsimulated\n${inputs['args'] ?? ''}` });
    const env = Object.fromEntries(
      Object.entries(step?.env ?? {}).map(([name, text]) => [
        name,
        text.replace(/\$\{\{ inputs\.([a-z]+) \}\}/g, (_, input: string) => values[input] ?? ''),
      ]),
    );
    const files = { GITHUB_OUTPUT: join(project, 'outputs'), GITHUB_STEP_SUMMARY: join(project, 'summary') };
    for (const file of Object.values(files)) writeFileSync(file, '');
    const done = await shell(step?.run ?? '', {
      ...env,
      ...files,
      GITHUB_ACTION_PATH: root,
      RUNNER_OS: 'Linux',
      RUNNER_ENVIRONMENT: runner,
    });
    return { ...done, outputs: readFileSync(files.GITHUB_OUTPUT, 'utf8'), summary: readFileSync(files.GITHUB_STEP_SUMMARY, 'utf8') };
  }

  it('receives its inputs only through environment variables', () => {
    expect(action.runs.using).toBe('composite');
    for (const { run = '' } of action.runs.steps) expect(run).not.toContain('${{');
  });

  it('runs a suite, and writes outputs, annotations and a summary for GitHub', async () => {
    const { status, output, outputs, summary } = await act({ suite: 'faultline.yaml', args: '--grep\nseed 2' });
    expect([status, outputs]).toEqual([0, 'outcome=pass\nviolated=\nexit-code=0\n']);
    expect(output).toMatch(/^::notice file=faultline\.yaml,title=/m);
    expect(summary).toContain('tiny seed 2');
    expect(readdirSync(join(project, 'results'))).toEqual(expect.arrayContaining(['tiny', 'junit.xml']));
  });

  it('runs the scenarios of the input `scenario`', async () => {
    const { status, summary } = await act({ scenario: 'deposed-leader', args: '--seed\n1' });
    expect([status, summary]).toEqual([0, expect.stringContaining('deposed-leader')]);
    expect(await act({ scenario: 'figure-8' })).toMatchObject({ status: 254, output: expect.stringContaining('figure-eight') });
  });

  it("allows user namespaces on GitHub's runners, and changes no other machine", async () => {
    await act({ suite: 'missing.yaml' });
    expect(existsSync(join(project, 'sudo.log'))).toBe(false);
    await act({ suite: 'missing.yaml' }, 'github-hosted');
    expect(readFileSync(join(project, 'sudo.log'), 'utf8')).toMatch(allowsNamespaces);
  });

  it('fails with the exit code of the run', async () => {
    writeFileSync(join(project, 'faultline.yaml'), suite.replace('minOk: 1 ', 'minOk: 100000 '));
    expect(await act({ suite: 'faultline.yaml', shard: '1/3' })).toMatchObject({
      status: 1,
      outputs: 'outcome=violation\nviolated=limit\nexit-code=1\n',
    });
    expect(await act({ suite: '$(touch injected).yaml' })).toMatchObject({
      status: 254,
      outputs: 'outcome=broken\nviolated=\nexit-code=254\n',
    });
    expect(existsSync(join(project, 'injected'))).toBe(false);
  });
});

describe('faultline init', () => {
  /** The commands of the workflow in this folder: those of each push, or those that a night adds. */
  function workflowCommands(folder: string, when: 'push' | 'night'): string {
    const { steps = [] }: Job = parse(readFileSync(join(folder, '.github/workflows/faultline.yml'), 'utf8')).jobs.faultline;
    return commands({ steps: steps.filter((step) => (step.if?.includes('NIGHTLY') === true ? 'night' : 'push') === when) });
  }

  it('creates a workflow that, with its baseline turned on, measures a missing baseline with a warning, compares later jobs with it, and searches at night', async () => {
    mkdirSync(join(project, 'node_modules'));
    symlinkSync(root, join(project, 'node_modules/faultline'));
    await runCli(project, 'init', '--own');
    turnOnBaseline(project);
    const file = join(project, 'faultline/suite.yaml');
    writeFileSync(file, readFileSync(file, 'utf8').replace('seeds: 1..3', 'seeds: 1'));
    const push = () => shell(workflowCommands(project, 'push').replace('--repeat 5', ''), { CI: 'true' });
    const warning = '::warning title=New Faultline baseline::';
    expect(await push()).toEqual({ status: 0, output: expect.stringContaining(warning) });

    // A control gets no fresh seeds, so this search ends after one run.
    const night = await shell(workflowCommands(project, 'night').replace('10m', '10m --grep control'), { CI: 'true' });
    expect(night.status, night.output).toBe(0);
    expect(readFileSync(join(project, 'results/junit-scenarios.xml'), 'utf8')).toContain('total-outage');
    expect(existsSync(join(project, 'results/junit-search.xml'))).toBe(true);

    const baseline = join(project, 'faultline/baseline.json');
    writeFileSync(baseline, readFileSync(baseline, 'utf8').replace(/"okCount": \[\d+/, '$&00'));
    expect(await push()).toEqual({ status: 1, output: expect.not.stringContaining(warning) });
  });

  it('creates a valid suite with a schema for editors, and a workflow that runs it', async () => {
    const made = join(project, 'my project');
    expect(await runCli(project, 'init', 'my project')).toMatchObject({
      code: 0,
      // The package is not installed yet, and the workflow needs it in the repository.
      stdout: expect.stringMatching(
        /wrote my project\/faultline\.yaml\n[\s\S]* npm i -D \.\/(faultline-[\d.]+\.tgz) [\s\S]* commit \1 with package\.json/,
      ),
    });
    const text = readFileSync(join(made, 'faultline.yaml'), 'utf8');
    expect(text.split('\n')[0]).toBe('# yaml-language-server: $schema=./node_modules/faultline/workloads/suites/schema.json');
    const { name, entries } = loadSuite(join(made, 'faultline.yaml'), known);
    expect(name).toBe('my-project');
    expect(entries.map(({ expect: expected, gate }) => [expected !== undefined, gate !== undefined])).toEqual([
      [false, true],
      [true, true],
    ]);
    writeFileSync(join(project, 'faultline.yaml'), suite);
    expect(await shell(workflowCommands(made, 'push'))).toMatchObject({ status: 0, output: expect.stringMatching(/^::notice /m) });
    expect(existsSync(join(project, 'results', 'junit.xml'))).toBe(true);
    expect(readFileSync(join(project, 'sudo.log'), 'utf8')).toMatch(allowsNamespaces);
  });

  it('creates a suite that passes without changes', async () => {
    await runCli(project, 'init', 'mine', '--only', 'suite');
    expect(readdirSync(join(project, 'mine'))).toEqual(['faultline.yaml']);
    const { code, stdout } = await runCli(project, 'run', 'mine/faultline.yaml', '--world', 'simulated', '--seed', '1');
    expect([code, stdout]).toEqual([
      0,
      expect.stringContaining('Nothing unexpected was found in 2 runs (with --seed 1); 1 violation that the suite expects was found'),
    ]);
  });

  it('replaces existing files only with --force', async () => {
    const refused = await runCli(project, 'init');
    expect(refused).toMatchObject({ code: 254, stderr: expect.stringContaining('expected no faultline.yaml; nothing was written') });
    expect(readFileSync(join(project, 'faultline.yaml'), 'utf8')).toBe(suite);
    expect(existsSync(join(project, '.github'))).toBe(false);
    expect((await runCli(project, 'init', '--force')).code).toBe(0);
    expect(readFileSync(join(project, 'faultline.yaml'), 'utf8')).toContain('expect: violation');
  });
});

describe('faultline init --slurm', () => {
  it('creates an array whose missing tasks `merge` names, with the command that runs them', async () => {
    const script = await small('--slurm', 'faultline/slurm.sh');
    const array = { SLURM_CPUS_PER_TASK: '1', SLURM_ARRAY_TASK_MIN: '1', SLURM_ARRAY_TASK_MAX: '3', SLURM_ARRAY_TASK_STEP: '1' };
    for (const id of ['1', '3'])
      expect(await shell(script, { ...array, SLURM_ARRAY_TASK_ID: id, SLURM_ARRAY_TASK_COUNT: '3' })).toMatchObject({ status: 0 });
    const part = await runCli(project, 'merge', 'results');
    expect(part).toMatchObject({ code: 2, stdout: expect.stringContaining('tiny: shard 2/3 is missing') });
    const again = /run missing (sbatch .*)$/m.exec(part.stdout)?.[1] ?? '';
    program('sbatch', `echo "$@" > sbatch.log`);
    await shell(again);
    expect(readFileSync(join(project, 'sbatch.log'), 'utf8')).toBe('--array=2 faultline/slurm.sh\n');
    const single = { SLURM_ARRAY_TASK_ID: '2', SLURM_ARRAY_TASK_MIN: '2', SLURM_ARRAY_TASK_MAX: '2', SLURM_ARRAY_TASK_COUNT: '1' };
    expect(await shell(script, { ...array, ...single })).toMatchObject({ status: 0 });
    expect(await runCli(project, 'merge', 'results')).toMatchObject({ code: 0, stdout: expect.stringContaining('found in 6 runs') });
  });
});

describe('faultline init --kubernetes', () => {
  it('creates valid manifests', async () => {
    await runCli(project, 'init', '--kubernetes');
    expect(manifests('faultline/kubernetes.yaml').map(({ kind }) => kind)).toEqual(['PersistentVolumeClaim', 'Job']);
    expect(manifests('faultline/kubernetes-merge.yaml').map(({ kind }) => kind)).toEqual(['Job']);
    expect(() => validate({ apiVersion: 'batch/v1', kind: 'Job', spec: { template: {}, completion: 3 } })).toThrow('spec.completion');
    expect(() => validate({ apiVersion: 'batch/v1', kind: 'Job', spec: { template: {}, completions: '3' } })).toThrow('must be integer');
  });

  it('creates pods that fail only if the harness does', async () => {
    await small('--kubernetes', 'faultline/kubernetes.yaml');
    const pod = podOf('faultline/kubernetes.yaml');
    expect(await pod('0')).toMatchObject({ status: 0, output: expect.stringContaining('PASS') });
    writeFileSync(join(project, 'faultline.yaml'), suite.replace('nodes: 1', 'nodes: 3\nbug: stale-read').replace('500ms', '3s'));
    expect(await pod('0')).toMatchObject({ status: 0, output: expect.stringContaining('VIOLATION') });
    writeFileSync(join(project, 'faultline.yaml'), 'name: [');
    expect(await pod('0')).toMatchObject({ status: 254 });
    writeFileSync(join(project, 'faultline.yaml'), suite);
    rmSync(join(project, 'volume'), { recursive: true });
    writeFileSync(join(project, 'volume'), 'a file where a folder must be');
    expect(await pod('0')).toMatchObject({ status: 255 });
  });

  it('creates a job that can run missing parts alone', async () => {
    await small('--kubernetes', 'faultline/kubernetes.yaml');
    await podOf('faultline/kubernetes.yaml')('0');
    const part = await runCli(project, 'merge', 'volume');
    program('kubectl', '[ "$1" = delete ] || cat > again.yaml');
    await shell(/run missing (kubectl .*)$/m.exec(part.stdout)?.[1] ?? '');
    expect(manifests('again.yaml')[1]).toMatchObject({ spec: { completions: 2, completionMode: 'Indexed' } });
    // Of these parts, some may be missing again.
    expect(rerunIn('again.yaml')).toBe(rerunIn('faultline/kubernetes.yaml'));
    const pod = podOf('again.yaml');
    for (const index of ['0', '1']) expect(await pod(index)).toMatchObject({ status: 0 });
    expect(await runCli(project, 'merge', 'volume')).toMatchObject({ code: 0, stdout: expect.stringContaining('found in 6 runs') });
  });
});

function rerunIn(file: string): string | undefined {
  return /kubectl delete job[^|]*/.exec(readFileSync(join(project, file), 'utf8'))?.[0];
}

/** Creates the files of a scheduler, for six seeds in three parts. Returns the text of `file`. */
async function small(option: string, file: string): Promise<string> {
  await runCli(project, 'init', option);
  const path = join(project, file);
  const text = readFileSync(path, 'utf8')
    .replace(/(?<=completions: |COUNT=|array=1-|COUNT, value: ")100/g, '3')
    .replace('1..100000', '1..6');
  writeFileSync(path, text);
  return text;
}

interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
  readonly spec?: object;
}

function manifests(file: string): Manifest[] {
  const all = parseAllDocuments(readFileSync(join(project, file), 'utf8')).map((document) => document.toJS() as Manifest);
  for (const manifest of all) validate(manifest);
  return all;
}

/** Throws if the manifest does not fit the schema of Kubernetes. That schema allows unknown fields, which Kubernetes does not. */
function validate(manifest: Manifest): void {
  const unread = new Set<string>();
  const watched = <T>(value: T, path: string): T => {
    if (typeof value !== 'object' || value === null) return value;
    if (Array.isArray(value)) return value.map((item, i) => watched(item, `${path}[${i}]`)) as T;
    const parts = Object.fromEntries(Object.entries(value).map(([key, item]) => [key, watched(item, `${path}.${key}`)]));
    for (const key of Object.keys(parts)) unread.add(`${path}.${key}`);
    return new Proxy(parts, {
      get(target, key) {
        unread.delete(`${path}.${String(key)}`);
        return Reflect.get(target, key);
      },
    }) as T;
  };
  const models: Record<string, Record<string, new (data: object) => { validate(): void }>> = { v1, 'batch/v1': batch } as never;
  const Model = models[manifest.apiVersion]?.[manifest.kind] ?? expect.fail(`no such kind: ${manifest.kind}`);
  // The constructor copies the data, so the watched one is put in place afterwards.
  Object.assign(new Model(manifest), watched(manifest, '')).validate();
  if (unread.size > 0) throw new Error(`unknown fields: ${[...unread].join(', ')}`);
}

/** Runs the script of a job's pod, with the variables that Kubernetes sets. The volume is the folder `volume`. */
function podOf(file: string): (index: string) => ReturnType<typeof shell> {
  const job = manifests(file).find(({ kind }) => kind === 'Job') as never as {
    spec: { template: { spec: { containers: { args: string[]; env: { name: string; value: string }[] }[] } } };
  };
  const [{ args, env } = expect.fail()] = job.spec.template.spec.containers;
  const variables = Object.fromEntries(env.map(({ name, value }) => [name, value]));
  return (index) => shell(`set +e\n${args[0]?.replaceAll('/results', 'volume')}`, { ...variables, JOB_COMPLETION_INDEX: index });
}
