/** What a module needs to describe a real database: set-up, bootstrap, user, stop signal, state, version, and faults with `control`. */
import { chmodSync, existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import type { CampaignSummary } from '../../../src/core/index.ts';
import { LEAK } from '../../support/wait.ts';
import { makeFolder, runBuilt } from '../support/cli.ts';
import { writeSmallSystem } from '../support/small-system.ts';

const folder = makeFolder();
afterAll(() => folder.remove());
beforeEach(() => rmSync(join(folder.path, 'calls'), { force: true }));

/** In a module: appends a line to the file that `calls` reads. */
const note = (text: string) => `fs.appendFileSync('calls', ${text} + '\\n')`;
const calls = () => readFileSync(join(folder.path, 'calls'), 'utf8').trim().split('\n');
const short = { timeLimit: '1s', limits: { minOkDuringFaults: 0 } };

async function run(system: Parameters<typeof writeSmallSystem>[2], suite: object = {}, ...args: string[]) {
  writeSmallSystem(folder.path, 'db', system, { ...short, ...suite });
  const { code, stdout, stderr } = await runBuilt(folder.path, 'run', 'db.yaml', '--reporter', 'json', ...args);
  const summary = JSON.parse(stdout) as CampaignSummary;
  const read = (file: string) => readFileSync(join(summary.runs[0]?.dir ?? '', file), 'utf8');
  return { code, summary, read, said: stdout + stderr };
}

describe('set-up and bootstrap', () => {
  it('run once in each run, in order, and share a state that begins empty', async () => {
    const fields = `
      async setUp({ node, dataFolder, state }, cluster) {
        ${note("'setUp ' + JSON.stringify(state) + fs.readdirSync(dataFolder)")};
        state.word = (await cluster.run(node, { file: 'sh', args: ['-c', 'echo made | tee "$0/made"', dataFolder] })).trim();
      },
      launch(start) { ${note("'launch ' + start.state.word + ' ' + fs.readdirSync(start.dataFolder)")}; return small.launch(start); },
      bootstrap(cluster) { ${note("'bootstrap ' + cluster.isUp('n1')")}; cluster.state.formed = true; },
      status: ({ state }) => ({ word: state.word }),
      ready: '/status',
      converged: (bodies) => bodies.get('n1').word === 'made',
      client(context) { ${note("'client ' + typeof context.state")}; return small.client(context); },
      tolerates: () => true`;
    const nemesis = { schedule: [{ kind: 'kill', target: 'n1', at: '0s', for: '10ms' }] };
    const { summary, read } = await run({ fields }, { nemesis, seeds: '1..2', concurrency: 1 });
    const once = ['client object', 'setUp {}', 'launch made made', 'bootstrap true', 'launch made made'];
    expect(calls()).toEqual([...once, ...once]);
    expect(summary.runs.map(({ checkers }) => checkers['liveness']?.verdict)).toEqual(['valid', 'valid']);
    expect(read('logs/n1.log')).toContain('--- n1, sh ---\nmade\n');
  });

  it.each([
    [
      'a command of the set-up fails',
      "setUp: ({ node, ports }, cluster) => cluster.run(node, { file: 'sh', args: ['-c', 'echo \"no licence for $TOKEN\"; exit 4'], env: { TOKEN: 'hunter2-hunter2' } })",
      /n1 could not run sh, which exited with code 4.*no licence for \*\*\*/s,
    ],
    ['the set-up throws', "setUp() { throw new Error('typo'); }", /db\.mjs: setUp threw: Error: typo/],
    [
      'the set-up hangs',
      "setUp: ({ node }, cluster) => cluster.run(node, { file: 'sleep', args: ['600'] })",
      /setUp of n1 did not end within/,
    ],
    ['the bootstrap throws', "async bootstrap() { throw new Error('no quorum'); }", /bootstrap threw: Error: no quorum/],
  ])('break the run if %s', async (what, fields, message) => {
    const { code, summary, said } = await run({ fields }, what.includes('hangs') ? { readyTimeout: '200ms' } : {});
    expect(code).toBe(255);
    expect(summary.error?.message).toMatch(message);
    expect(said).not.toContain('hunter2');
  });
});

it('a node ends by the stop signal of its system', async () => {
  const atStart = "process.on('SIGTERM', () => {}).on('SIGINT', () => { console.log('got SIGINT'); process.exit(); })";
  const { code, read } = await run({ atStart, fields: "stopSignal: 'SIGINT'" });
  expect([code, read('logs/n1.log').includes('got SIGINT')]).toEqual([0, true]);
});

describe.skipIf(process.getuid?.() !== 0)('as root', () => {
  it('nodes run as the user of their system, also below a private folder, and leave nothing', async () => {
    chmodSync(folder.path, 0o700);
    // That user cannot read the server's file, so its text is an argument.
    const fields = `user: 'nobody', launch({ ports, dataFolder }) {
      ${note('dataFolder')};
      return { file: '/usr/bin/env', args: ['node', '-e', fs.readFileSync('db.cjs', 'utf8'), 'db', String(ports.client), dataFolder], env: { PATH: '/usr/local/bin:/usr/bin:' + process.env.PATH }, listens: { client: ports.client, peer: ports.client } };
    }`;
    const atStart = "fs.writeFileSync(dataFolder + '/file', ''); console.log('uid', process.getuid(), process.getgroups().includes(0))";
    const { code, read, said, summary } = await run({ atStart, fields });
    expect(code, said).toBe(0);
    expect(read('logs/n1.log')).toContain('uid 65534 false');
    expect(existsSync(join(calls()[0] ?? '', '../..')), LEAK).toBe(false);
    expect(readdirSync(summary.runs[0]?.dir ?? ''), LEAK).not.toContain('work');
  });

  it('an unknown user breaks the run', async () => {
    const { code, summary } = await run({ fields: "user: 'no-such-user'" });
    expect([code, summary.error?.code]).toEqual([255, 'unknown-user']);
  });
});

describe('the program', () => {
  it('is chosen by --binary, and its version is in the verdict and the report, also after another check', async () => {
    const fields = "config: { binary: 'false' }, version: ({ binary }) => ({ file: binary, args: ['\\n  mydb 1.2 <b>\\nmore'] })";
    const { summary, read } = await run({ fields }, {}, '--binary', 'echo');
    expect(summary.runs[0]?.systemVersion).toBe('mydb 1.2 <b>');
    expect(JSON.parse(read('verdict.json')).systemVersion).toBe('mydb 1.2 <b>');
    const again = await runBuilt(folder.path, 'check', summary.runs[0]?.dir ?? '', '--reporter', 'json');
    expect(JSON.parse(again.stdout).runs[0].systemVersion).toBe('mydb 1.2 <b>');
  });

  it('cannot be chosen for a system without that setting', async () => {
    const { code, summary } = await run({}, {}, '--binary', 'echo');
    expect([code, summary.error?.code]).toEqual([254, 'no-binary-setting']);
  });
});

describe('a fault that controls the cluster', () => {
  const withFault = (body: string) => `
    setUp: ({ node, dataFolder }) => { ${note("'setUp ' + node + fs.readdirSync(dataFolder)")}; fs.writeFileSync(dataFolder + '/file', ''); },
    launch: (start) => (${note("'launch ' + start.node")}, small.launch(start)),
    faults: { switch: { description: 'switches', begin: { async control(cluster) { ${body} } } } }`;
  const suite = { nemesis: { schedule: [{ kind: 'switch', target: 'n1', at: '500ms', for: '10ms' }] }, checkers: ['statistics'] };

  it('keeps its nodes down while it works, even after the load has ended, and can rebuild them', async () => {
    const body = `
      await cluster.kill(cluster.targets[0]);
      const history = () => fs.readdirSync('results/db').sort().flatMap((dir) => fs.existsSync('results/db/' + dir + '/work') ? fs.readFileSync('results/db/' + dir + '/history.jsonl', 'utf8') : []).join();
      while (!history().includes('"heal"')) await new Promise((resolve) => setTimeout(resolve, 10));
      ${note("'in the heal phase, up: ' + cluster.isUp('n1')")};
      await cluster.rebuild('n1');
      return 'done';`;
    const { summary } = await run({ fields: withFault(body) }, suite);
    expect(calls()).toEqual(['setUp n1', 'launch n1', 'in the heal phase, up: false', 'setUp n1', 'launch n1']);
    expect(summary.runs[0]?.faults).toMatchObject([{ state: 'in-force', effect: { answer: 'done', actions: ['kill n1', 'rebuild n1'] } }]);
    expect(summary.runs[0]?.checkers['crashes']).toEqual({ verdict: 'valid' });
  });

  it('can pause a node and let it go on', async () => {
    const body =
      "await cluster.pause('n1'); const paused = cluster.isUp('n1'); await cluster.start('n1'); return [paused, cluster.isUp('n1')];";
    expect((await run({ fields: withFault(body) }, suite)).summary.runs[0]?.faults).toMatchObject([{ effect: { answer: [false, true] } }]);
  });

  it('is idle if it refuses, and breaks the run if it fails', async () => {
    const refused = await run({ fields: withFault("throw Object.assign(new Error('not now'), { status: 409 });") }, suite);
    expect(refused.summary.runs[0]).toMatchObject({ outcome: 'inconclusive', faults: [{ state: 'idle', reason: 'not now' }] });
    const failed = await run({ fields: withFault("await cluster.kill('n9');") }, suite);
    expect(failed.code).toBe(255);
    expect(failed.summary.error?.message).toMatch(/fault \S+ \(switch\) failed.*expected one of the nodes n1, got "n9"/);
  });
});
