/** Ordinary Node programs in the simulation, through the commands. */
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, describe, expect, it } from 'vitest';
import { runBuilt } from '../support/cli.ts';
import { makeProject, repository } from '../support/own-project.ts';

const folder = makeProject();
const project = folder.path;
afterAll(() => folder.remove());
cpSync(join(repository, 'bench/programs'), project, { recursive: true });
for (const name of ['express', 'ws', 'scuttlebutt'])
  symlinkSync(join(repository, 'node_modules', name), join(project, 'node_modules', name));

const cli = (...args: string[]) => runBuilt(project, ...args);
const short = ['--nodes', '2', '--time-limit', '3s'];

describe.each([
  ['express', 'await-race', 'slow-disk'],
  ['express', 'no-fsync', 'power-cut'],
  ['ws', 'split-message', 'reset'],
  ['gossip', 'stale-read', 'partition'],
])('the program %s', (program, bug, fault) => {
  const sim = ['sim', '--system', `./${program}/system.mjs`, '--nemesis', fault, ...short, '--jobs', '1'];

  it(`fails with ${bug}, replays identically, and passes that seed without the bug`, async () => {
    const found = await cli(...sim, '--bug', bug, '--seeds', '1..60');
    expect(found.code, found.stdout + found.stderr).toBe(1);
    expect(await cli('replay', 'latest')).toMatchObject({ code: 0, stdout: expect.stringMatching(/^identical/) });
    const [, seed = ''] = /Seed (\d+)/.exec(found.stdout) ?? [];
    expect(await cli(...sim, '--seeds', seed)).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('PASS  Nothing wrong was found in 1 seed'),
    });
  });
});

it('has the same digests with other jobs and in another time zone', async () => {
  const digests = async (jobs: string, TZ: string) => {
    const sim = ['sim', '--system', './ws/system.mjs', ...short, '--seeds', '1..4', '--jobs', jobs, '--reporter', 'json'];
    const { stdout } = await execa(process.execPath, [join(repository, 'dist/src/cli/main.js'), ...sim], {
      cwd: project,
      env: { TZ },
      reject: false,
    });
    return stdout.match(/"digest": ?"\w+"/g) ?? [];
  };
  const first = await digests('1', 'UTC');
  expect(new Set(first).size).toBe(4);
  expect(await digests('2', 'Asia/Kathmandu')).toEqual(first);
});

describe('a program that prints its ports, and reads a file that launch has written', () => {
  mkdirSync(join(project, 'small'));
  writeFileSync(
    join(project, 'small/server.mjs'),
    `import { readFileSync } from 'node:fs'; import { createServer } from 'node:http'; import { execSync } from 'node:child_process';
    console.log(readFileSync(process.argv[2], 'utf8'), process.env.API_TOKEN);
    if (process.argv[3] === 'child') execSync('true');
    const server = createServer((_, response) => response.end('null')).listen(0, () => {
      const { port } = server.address();
      console.log(JSON.stringify({ ready: true, clientPort: port, peerPort: port }));
    });`,
  );
  writeFileSync(
    join(project, 'small/system.mjs'),
    `import { writeFileSync } from 'node:fs'; import { httpClient, ok } from 'faultline/system';
    export default {
      name: 'small', operations: ['read'], variants: [{ name: 'child' }],
      launch({ node, dataFolder, variant = '' }) {
        writeFileSync(dataFolder + '/config', 'I am ' + node);
        return { file: 'node', args: ['small/server.mjs', dataFolder + '/config', variant], env: { API_TOKEN: 'sesame-open-1234' } };
      },
      client: httpClient({ request: () => ({ method: 'GET', path: '/' }), result: () => ok(null) }),
    };`,
  );
  const subject = ['--system', './small/system.mjs', ...short, '--nemesis', 'kill'];

  it('has a log with virtual times and without secrets', async () => {
    const { code, stdout, stderr } = await cli('run', ...subject, '--world', 'simulated', '--seed', '1');
    // It stores nothing, so its run is vacuous.
    expect([code, stdout], stderr).toEqual([2, expect.stringContaining('0 refused, 0 unknown')]);
    const log = readFileSync(join(project, 'results/latest/logs/n2.log'), 'utf8');
    expect(log).toMatch(/^\[\d+\.\d{3} ms\] I am n2 /m);
    expect(log).not.toContain('sesame');
  });

  it('stops the campaign if it starts a child process', async () => {
    const { code, stdout } = await cli('sim', ...subject, '--bug', 'child', '--seeds', '1..50', '--jobs', '1');
    expect(code).toBe(255);
    expect(stdout).toMatch(/child_process.execSync cannot be simulated; node n\d uses it at small\/server.mjs:3\./);
    expect(stdout).toContain('1 of 50 run');
  });
});

it('is simulated by the API', async () => {
  const script = `import { simulate } from 'faultline';
    const options = { system: './gossip/system.mjs', nodes: 2, timeLimit: '3s', nemesis: 'partition', bug: 'stale-read', jobs: 1 };
    console.log((await simulate({ ...options, seeds: '1..60' })).outcome);`;
  writeFileSync(join(project, 'api.mjs'), script);
  expect((await execa(process.execPath, ['api.mjs'], { cwd: project })).stdout).toBe('violation');
});

describe('two nodes that send each other a datagram every 10 ms', () => {
  mkdirSync(join(project, 'udp'));
  writeFileSync(
    join(project, 'udp/server.mjs'),
    `import { createSocket } from 'node:dgram'; import { createServer } from 'node:http';
    const [client, own, other] = process.argv.slice(2).map(Number);
    const socket = createSocket('udp4').on('message', () => console.log('heard', Date.now())).bind(own);
    setInterval(() => socket.send('hello', other, '127.0.0.1'), 10);
    createServer((_, response) => response.end('null')).listen(client);
    createServer().listen(own);`,
  );
  writeFileSync(
    join(project, 'udp/system.mjs'),
    `import { httpClient, ok } from 'faultline/system';
    export default {
      name: 'udp', operations: ['read'],
      launch: ({ ports, peers }) => ({
        file: 'node',
        args: ['udp/server.mjs', \`\${ports.client}\`, \`\${ports.peer}\`, Object.values(peers)[0].split(':')[1]],
        listens: { client: ports.client, peer: ports.peer },
      }),
      client: httpClient({ request: () => ({ method: 'GET', path: '/' }), result: () => ok(null) }),
    };`,
  );
  const longestSilence = async (nemesis: string) => {
    await cli('run', '--system', './udp/system.mjs', '--nodes', '2', '--nemesis', nemesis, '--world', 'simulated', '--seed', '1');
    const log = readFileSync(join(project, 'results/latest/logs/n1.log'), 'utf8');
    const times = [...log.matchAll(/heard (\d+)/g)].map(([, ms]) => Number(ms));
    expect(times.length).toBeGreaterThan(100);
    return Math.max(...times.slice(1).map((ms, i) => ms - (times[i] ?? ms)));
  };

  it('hear nothing during a partition', async () => {
    expect(await longestSilence('none')).toBeLessThan(200);
    expect(await longestSilence('partition-halves')).toBeGreaterThan(500);
  });
});

it('draws no lost answers for a client whose protocol is a stream', async () => {
  const kindsOf = async (program: string) => {
    const small = ['--nodes', '2', '--time-limit', '2s', '--rate', '5', '--concurrency', '1', '--jobs', '1', '--keep-going'];
    const { stdout } = await cli('sim', '--system', `./${program}/system.mjs`, ...small, '--seeds', '1..12', '--reporter', 'json');
    return JSON.parse(stdout).runs.flatMap(({ faults }: { faults: { kind: string }[] }) => faults.map(({ kind }) => kind));
  };
  expect(await kindsOf('gossip')).toContain('drop');
  expect(await kindsOf('ws')).not.toContain('drop');
});
