import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execaSync } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { readProcesses, readStartTime, readThreadStates } from '../../../src/cluster/local/procfs.ts';
import { describeUntested, packageUrl } from '../../../src/core/index.ts';
import { buildImage, programLayer } from '../../../src/images/test-support/images.ts';
import { LEAK, untilGone } from '../../support/wait.ts';
import { until } from '../support/cli.ts';
import { Project } from '../support/containers.ts';

const project = new Project();
afterAll(() => project.remove());
const calm = ['--nemesis', 'none', '--time-limit', '1s'];

const entrypoint = `#!/bin/sh
echo "id $(id -u):$(id -g) in $PWD on $(hostname), home $HOME, lang [$LANG], $GREETING, args: $*" > /dev/stdout
chown 0:0 /data && echo "chown works"
echo "in the volume: $(ls /data | xargs)"
trap 'echo "stopped by USR1"; exit' USR1
touch /tmp/started
"$@" & wait
`;

/** Notes are files that `exec` writes in the container. */
const notes = (service: string, folder = '/data', sync = '; sync "$1"; sync .') => `actions:
  note: { service: ${service}, exec: [sh, -c, 'cd ${folder}; echo x > "$1"${sync}', sh, '{id}'] }
invariants:
  kept: { once: note, query: { service: ${service}, exec: [sh, -c, 'cd ${folder}; grep -ls x [0-9]* || true'] } }
`;

function system(service: string, rest = notes('box')): string[] {
  return ['--system', project.write('system.yaml', `name: own\nservices:\n  box: { ${service} }\n${rest}`), '--rate', '20'];
}

describe.skipIf(!hasProgram('busybox', ['true']))('a container', () => {
  beforeAll(async () => {
    const applets = 'sh id hostname chown ls xargs echo touch sleep httpd test sync grep cat wget mkdir rm tee tail nslookup'.split(' ');
    const files = [
      { path: 'bin/busybox', from: execaSync('which', ['busybox']).stdout },
      ...applets.map((name) => ({ path: `bin/${name}`, symlink: 'busybox' })),
      { path: 'etc/passwd', content: 'root:x:0:0::/root:/bin/sh\nstore:x:70:71::/home/store:/bin/sh\n' },
      { path: 'tmp', mode: 0o1777 },
      { path: 'run' },
      { path: 'var/run', symlink: '/run' },
      { path: 'outside', symlink: project.folder },
      { path: 'data', uid: 70, gid: 71 },
      { path: 'data/seed', content: 'seed' },
      { path: 'entry', content: entrypoint },
    ];
    const layers = [programLayer(['busybox']), files];
    const config = {
      Entrypoint: ['/entry'],
      Cmd: ['httpd', '-f', '-p', '80'],
      Env: ['GREETING=hello'],
      WorkingDir: '/srv',
      StopSignal: 'SIGUSR1',
      Volumes: { '/data': {} },
      ExposedPorts: { '80/tcp': {} },
      Healthcheck: { Test: ['CMD-SHELL', 'test -e /tmp/started'] },
    };
    await buildImage(join(project.folder, 'images'), 'store', { layers, config });
    await buildImage(join(project.folder, 'images'), 'bare', { layers, config: { Cmd: ['sleep', '999'] } });
  });

  it('runs as its image says, and the verdict has the digest and the user', async () => {
    const [run] = await project.run(...system('image: oci:images:store'), ...calm);
    expect(run).toMatchObject({
      outcome: 'pass',
      images: [{ digest: expect.stringMatching(/^sha256:\w{64}$/), user: 'store (70), the owner of its volume /data', nodes: ['box-1'] }],
    });
    expect(run?.log('box-1').split('\n').slice(1, 4)).toEqual([
      'id 70:71 in /srv on box-1, home /home/store, lang [], hello, args: httpd -f -p 80',
      'chown works',
      'in the volume: seed',
    ]);
  });

  it('is stopped with the signal of its image', async () => {
    const schedule = '[{ kind: restart, target: box, at: 0s, for: 100ms }]';
    const suite = `name: stop\nsystem: ${system('image: oci:images:store')[1]}\nstopTimeout: 60s\ntimeLimit: 1s\nnemesis: { schedule: ${schedule} }`;
    const [run] = await project.run(project.write('stop.yaml', suite));
    expect(run?.log('box-1')).toContain('stopped by USR1');
  });

  it('gets the files of its service, and the data folder that one of them names', async () => {
    const own = `image: oci:images:store, command: 'sh {files.start}', files: { start: 'touch "{data}/x" && echo I am {node}; sleep 99' }`;
    const [run] = await project.run(...system(own), ...calm);
    expect(run?.log('box-1')).toContain('args: sh /etc/faultline/start');
    expect(run?.log('box-1')).toContain('I am box-1');
  });

  it('runs in several workers at one time', async () => {
    const runs = await project.run(...system('image: oci:images:store'), ...calm, '--seeds', '1..2', '--jobs', '2');
    expect(runs.map((run) => run.log('box-1').includes('in the volume: seed\n'))).toEqual([true, true]);
  });

  it('takes the command, variables, folder and user of its service, and is not ready until it is healthy', async () => {
    const own = "image: oci:images:store, command: [sleep, 99], env: { GREETING: 'I am {node}' }, cwd: /tmp, user: root";
    const [run] = await project.run(...system(own), ...calm);
    expect(run?.log('box-1')).toContain('id 0:0 in /tmp on box-1, home /root, lang [], I am box-1, args: sleep 99');
    expect(await project.run(...system('image: oci:images:store, healthCheck: test -e /never, readyTimeout: 1s'), ...calm)).toMatchObject([
      { outcome: 'broken', reason: expect.stringContaining('test ended with exit code 1') },
    ]);
    const local = "image: oci:images:store, command: 'httpd -f -p 127.0.0.1:80', ports: 80, readyTimeout: 3s";
    expect((await project.run(...system(local), ...calm))[0]?.reason).toContain('it listens on port 80 of localhost only');
    expect(await project.run(...system('image: oci:images:store, entrypoint: absent'), ...calm)).toMatchObject([
      { outcome: 'broken', reason: expect.stringContaining('cannot run absent in the image') },
    ]);
  });

  it('never changes the files of the user, and mounts nothing outside its root', async () => {
    project.write('mine/old', 'old');
    const mounts = 'mounts: { /mine: mine, /var/run/one: mine/old, /outside/made: mine, /project: . }';
    const script = 'cat /run/one /project/mine/old; rm /mine/old; echo new > /mine/new; echo new > /run/one; ls /outside/made; sleep 99';
    const [run] = await project.run(...system(`image: oci:images:store, ${mounts}, command: [sh, -c, '${script}']`), ...calm);
    expect(run?.log('box-1')).toContain('oldoldnew\n');
    expect([readdirSync(join(project.folder, 'mine')), project.read('mine/old')]).toEqual([['old'], 'old']);
    expect(existsSync(join(project.folder, 'made'))).toBe(false);
  });

  const cuts = (name: string) =>
    project.write(
      'cuts.yaml',
      `name: cuts\nsystem: ${name}\nrate: 20\nconcurrency: 2\nattemptTimeout: 30s\noperationTimeout: 30s\ntimeLimit: 2s\nlimits: { minOkDuringFaults: 0 }\nnemesis: { schedule: [{ kind: power-cut, target: box, at: 1s, for: 100ms }] }`,
    );

  it('keeps what it has synced and what its first start wrote, and loses the rest in a power cut', async () => {
    const first = "command: [sh, -c, 'cat /data/first || echo made | tee /data/first > /srv/copy; httpd -f'], ports: 80";
    const [kept] = await project.run(cuts(system(`image: oci:images:store, ${first}`)[1] ?? ''));
    expect(kept).toMatchObject({ outcome: 'pass', faults: [{ state: 'in-force', effect: { hasData: ['box-1'] } }] });
    expect(describeUntested(kept?.goals)).toContain('power cuts of what box-1 wrote to /srv');
    expect(kept?.log('box-1').split('start 2')[1]).toContain('\nmade\n');
    const [lost] = await project.run(cuts(system('image: oci:images:bare, data: [/data]', notes('box', '/data', ''))[1] ?? ''));
    expect(lost?.headline).toMatch(/^Lost write/);
  });

  it.each([
    ['bare', 'it has no volume of its own, but wrote to /srv.'],
    ['store', 'it wrote no data to /data, but wrote to /srv'],
  ])('is not affected by a power cut if its data is elsewhere (%s)', async (tag, why) => {
    const [run] = await project.run(
      cuts(
        system(`image: oci:images:${tag}, cwd: /srv, command: [sh, -c, 'echo up > /data/box.log; sleep 99']`, notes('box', '/srv'))[1] ??
          '',
      ),
    );
    expect(run).toMatchObject({ outcome: 'inconclusive', faults: [{ state: 'missing', reason: expect.stringContaining(why) }] });
  });

  it('counts the assertions of an SDK from every start and every command', async () => {
    const record = (message: string, type: string, condition: boolean) =>
      JSON.stringify({ antithesis_assert: { id: message, message, assert_type: type, must_hit: true, hit: true, condition } });
    project.write('sdk/start', `${record('balanced', 'always', false)}\n`);
    project.write('sdk/command', record('noted', 'sometimes', true));
    // As the SDKs do, each process truncates its file, and so does a child of the first.
    const start =
      "command: [sh, -c, 'test -e /seen || cat /sdk/start > $ANTITHESIS_SDK_LOCAL_OUTPUT; touch /seen; until ls /data/[0-9]*; do sleep 0.1; done; : > $ANTITHESIS_SDK_LOCAL_OUTPUT; sleep 99']";
    const rest = notes('box', '/data', '; cat /sdk/command > $ANTITHESIS_SDK_LOCAL_OUTPUT; sync "$1" .');
    const [run] = await project.run(cuts(system(`image: oci:images:store, mounts: { /sdk: sdk }, ${start}`, rest)[1] ?? ''));
    expect(run).toMatchObject({ outcome: 'violation', sometimes: { noted: true, 'balanced (reached)': true } });
    expect(run?.headline).toContain('"balanced" failed on box-1');
  });

  it('may be named by `launch` of a module', async () => {
    const module = `import { defineSystem, httpClient } from '${packageUrl('dist/src/system/index.js')}';
      export default defineSystem({ name: 'own', ports: { client: 80, peer: 80 }, status: () => true,
        launch: () => ({ image: 'oci:images:store' }), client: () => ({ attempt() {}, abandon() {}, close() {} }) });`;
    const { all } = await project.faultline(
      'doctor',
      '--system',
      project.write('module.mjs', module),
      '--nodes',
      '1',
      '--world',
      'namespaces',
    );
    expect(all).toMatch(/n1: oci:images:store \(sha256:\w+\) as store \(70\)/);
    expect(project.read('results/doctor/logs/n1.log')).toContain('args: httpd -f -p 80');
  });

  describe('of a Compose file', () => {
    const compose = `x-box: &box { image: 'oci:../images:bare' }
services:
  web_1:
    <<: *box
    command: httpd -f -p 8080 -h /shared
    container_name: front
    expose: [8080]
    networks: { inner: { ipv4_address: 172.30.1.9 } }
    volumes: ['shared:/shared:ro', 'notes:/notes']
    depends_on: { fill: { condition: service_completed_successfully } }
  fill:
    <<: *box
    command: [sh, -c, 'echo "$\${TEXT} $\${SECRET} $(cat /run/secrets/word)" > /shared/page']
    environment: { TEXT: 'served {port}', SECRET: '\${SECRET}' }
    secrets: [word]
    volumes: ['shared:/shared']
  caller:
    <<: *box
    hostname: own-name
    restart: on-failure
    command: [sh, -c, 'test -e /again || { touch /again; exit 3; }; hostname; for at in web_1:8080 front:8080 172.30.1.9:8080; do until wget -qO /tmp/page http://$$at/page 2> /dev/null; do :; done; cat /tmp/page; done; sleep 99']
volumes: { shared: {}, notes: {} }
secrets: { word: { file: word } }
networks: { inner: { ipam: { config: [{ subnet: 172.30.1.0/24 }] } } }
`;
    const composed = (text: string, more = '') => {
      project.write('app/compose.yaml', text);
      project.write('app/.env', 'SECRET=not-in-any-log\n');
      project.write('app/word', 'well');
      return [
        '--system',
        project.write('app/system.yaml', `name: own\ncompose: compose.yaml\n${more}${notes('web_1', '/notes')}`),
        '--rate',
        '20',
      ];
    };

    it('has its names, address, volumes, secrets and restart policy', async () => {
      const [run] = await project.run(...composed(compose), '--nemesis', 'none', '--time-limit', '2s');
      expect(run?.log('caller-1')).toContain(`own-name\n${'served {port} *** well\n'.repeat(3)}`);
      expect(run?.outcome, run?.explanation).toBe('pass');
      expect(run?.checkers).toMatchObject({ invariants: { verdict: 'valid' }, crashes: { verdict: 'valid' } });
      expect(run?.restarts).toEqual({ 'caller-1': 1 });
      expect(run?.note).toContain('caller-1 ended by itself once (exit code 3), and `restart` started it again');
    });

    it('shares nested folders, and rotates the replicas of a name', async () => {
      project.write('app/site/media/old', 'old');
      const text = `x-box: &box { image: 'oci:../images:bare' }
services:
  web_1: { <<: *box, command: httpd -f -p 8080, expose: [8080], volumes: ['notes:/notes'] }
  writer:
    <<: *box
    command: [sh, -c, 'echo new > /site/media/old; mkdir -p /site/made; hostname > /site/made/$$HOSTNAME; httpd -f -p 80 -h /site/made']
    expose: [80]
    deploy: { replicas: 2 }
    volumes: ['./site:/site']
  reader:
    <<: *box
    command: [sh, -c, 'cat /media/old /one /made/*; for i in 1 2; do nslookup -type=a writer | grep -A1 -m1 ^Name | tail -1; done; nslookup -type=a other.test; sleep 99']
    depends_on: [writer]
    volumes: ['./site/media:/media:ro', './site/media/old:/one', './site/made:/made']
volumes: { notes: {} }
`;
      const [run] = await project.run(
        ...composed(text, 'services: { reader: { readyTimeout: 1s } }\n'),
        '--nemesis',
        'none',
        '--time-limit',
        '2s',
      );
      const log = run?.log('reader-1') ?? '';
      expect(log).toContain('new\nnew\nwriter-1\nwriter-2\n');
      expect(new Set(log.match(/Address: 10\.\S+/g)).size, log).toBe(2);
      expect(log).toContain('NXDOMAIN');
      expect(project.read('app/site/media/old')).toBe('old');
      expect(existsSync(join(project.folder, 'app/site/made'))).toBe(false);
    });

    it('names a link that is not in `needs`, and variables that a plan cannot do without', async () => {
      const hidden = compose
        .replace('web_1:8080 front:8080', 'web_1 front')
        .replace('172.30.1.9:8080', '172.30.1.9')
        .replace('$$at', '$$$$at:8080');
      project.env = { SECRET: 'from-the-shell' };
      const { stdout } = await project.faultline(
        'run',
        ...composed(hidden),
        '--nemesis',
        'reset',
        '--time-limit',
        '4s',
        '--reporter',
        'json',
      );
      project.env = {};
      const [{ note, dir, goals }] = JSON.parse(stdout).runs;
      // The caller dials only at its start, so no reset can meet it.
      expect(describeUntested(goals)).toContain('resets (RST), closes (FIN), lost replies on the link from caller to web1');
      expect(note).toContain('took SECRET from the environment');
      expect(await project.faultline('run', `${dir}/plan.json`)).toMatchObject({
        exitCode: 254,
        all: expect.stringContaining('(SECRET), got none'),
      });
    });

    it('is no pass if `restart` never keeps a worker running', async () => {
      const failing = compose.replace('test -e /again ||', 'false ||');
      expect(await project.run(...composed(failing), '--nemesis', 'none', '--time-limit', '3s')).toMatchObject([
        { outcome: 'inconclusive', checkers: { vacuity: { reason: expect.stringContaining('caller-1 failed again and again') } } },
      ]);
    });

    it('breaks the run if it cannot be set up, whatever `restart` says', async () => {
      const unplaceable = compose.replace('hostname: own-name', 'working_dir: /entry/below');
      expect(await project.run(...composed(unplaceable), ...calm)).toMatchObject([
        { outcome: 'broken', reason: expect.stringContaining('could not set up the container') },
      ]);
    });

    it('is not blamed for running once, but for a crash', async () => {
      // The caller ends once the load has written a note. An earlier end would be a failed start.
      const ending = (code: number) =>
        compose
          .replace('restart: on-failure', "volumes: ['notes:/notes:ro']")
          .replace('exit 3', `until ls /notes/[0-9]*; do sleep 0.05; done; exit ${code}`);
      expect(await project.run(...composed(ending(0)), ...calm)).toMatchObject([
        { outcome: 'pass', note: expect.stringContaining('caller-1 ended with exit code 0') },
      ]);
      expect(await project.run(...composed(ending(3)), ...calm)).toMatchObject([{ outcome: 'violation' }]);
    });
  });

  it.each([
    ['Ctrl-C', 'SIGINT'],
    ['kill -9', 'SIGKILL'],
  ] as const)('leaves no process, mount or undeletable file after %s', async (_, signal) => {
    const locked = "command: [sh, -c, 'mkdir -p /data/a/b /made/b; busybox chmod 0 /data/a /made; echo locked; sleep 999']";
    const command = project.faultline(
      'run',
      ...system(`image: oci:images:store, replicas: 2, ${locked}`),
      '--results',
      signal,
      '--nemesis',
      'none',
    );
    const latest = join(project.folder, signal, 'latest');
    await until('the load', () => existsSync(`${latest}/history.jsonl`) && project.read(`${latest}/history.jsonl`).includes('"ok"'));
    const all = readProcesses();
    const started = all.filter(({ pid }) => pid === command.pid);
    for (const { pid } of started) started.push(...all.filter(({ parent }) => parent === pid));
    expect(started.length).toBeGreaterThan(10);
    process.kill(-Number(command.pid), signal);
    await command;
    await untilGone('all processes', () =>
      started.every(({ pid, startTime }) => readStartTime(pid) !== startTime || readThreadStates(pid).every((state) => state === 'Z')),
    );
    expect(existsSync(join(latest, 'work')), LEAK).toBe(false);
    expect(readFileSync('/proc/self/mountinfo', 'utf8'), LEAK).not.toContain(project.folder.split(' ').at(-1));
  });

  it('is fetched again after `clean --images`', async () => {
    expect((await project.faultline('clean', '--images')).stdout).toMatch(/^removed 2 images \(\d+ MiB\)$/);
    expect(await project.run(...system('image: oci:images:store'), ...calm)).toMatchObject([{ outcome: 'pass' }]);
  });
});
