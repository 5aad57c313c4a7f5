/** Each reason to refuse a host has a message with the remedy. */
import { inspect } from 'node:util';
import { describe, expect, it } from 'vitest';
import { errorWith, TestHosts, transports } from './support/hosts.ts';

describe.for(transports)('opening a host over $transport', ({ transport, isMissing }) => {
  if (isMissing) return it.skip('needs the lab');
  const hosts = new TestHosts(transport);
  const execWith = (...more: string[]): string[] => [...hosts.settings.exec, ...more];
  const asNobody = (): string[] => [hosts.settings.exec[0] ?? '', 'exec', '-i', '--user', '65534', 'n1'];

  /** An `exec` whose shell first runs this script. */
  async function execAfter(script: string): Promise<string[]> {
    await hosts.on(`cat > /run/profile << 'END'\n${script}\nexec "$@"\nEND`);
    return execWith('sh', '/run/profile');
  }

  it('takes the mark from `identity`', async () => {
    await expect(hosts.open({ identity: 'echo other' })).rejects.toMatchObject(errorWith('wrong-target', '`identity` is "other"'));
    await expect(hosts.open({ identity: 'echo lab; false' })).rejects.toMatchObject(errorWith('wrong-target', '`identity` failed'));
    await expect(hosts.open({ identity: 'true', name: '' })).rejects.toMatchObject({ code: 'wrong-target' });
    await hosts.open({ identity: `printf '%s' "it's \\$(mine)"`, name: "it's $(mine)" });
  });

  it('refuses a host without a mark, and writes none', async () => {
    await hosts.on('mv /etc/faultline-target /run/mark');
    const error = await hosts.open().catch((thrown) => thrown);
    const files = await hosts.on('ls /etc /run; mv /run/mark /etc/faultline-target');
    expect(error).toMatchObject(errorWith('wrong-target', '/etc/faultline-target cannot be read'));
    expect(files).not.toContain('faultline');
  });

  it('refuses a second run, and leaves the faults of the first alone', async () => {
    const first = await hosts.open({ runId: "first's $(run)" });
    await first.pause(hosts.node);
    const error = errorWith('host-held', "the run first's $(run) holds this host");
    await expect(hosts.open({ runId: 'second' })).rejects.toMatchObject({ ...error, exitCode: 254 });
    expect(await hosts.nodeStates()).toBe('TTT');
    await first.close();
    expect(hosts.losses).toEqual([]);
  });

  it('admits one of several runs that begin together', async () => {
    const results = await Promise.allSettled(['a', 'b', 'c'].map((runId) => hosts.open({ runId })));
    expect(results.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected', 'rejected']);
  });

  it('ignores greetings and warnings', async () => {
    const host = await hosts.open({ exec: await execAfter(`echo '1 end ok'; echo warning >&2; printf 'Welcome, without a line break'`) });
    expect(await host.processOf(hosts.node)).toBeDefined();
  });

  it('refuses a folder that others can write', async () => {
    await hosts.on('mkdir -m 777 /run/faultline');
    const error = await hosts.open().catch((thrown) => thrown);
    await hosts.on('rmdir /run/faultline');
    expect(error).toMatchObject(errorWith('host-folder', '/run/faultline must be'));
  });

  it('reports an `exec` that passes no input on', async () => {
    const [program = ''] = hosts.settings.exec;
    const exec = transport === 'ssh' ? [program, '-n', 'n1'] : [program, 'exec', 'n1'];
    await expect(hosts.open({ exec })).rejects.toMatchObject(errorWith('host-unreachable', 'add `-i` to `podman exec`'));
  });

  it('reports an `exec` that opens a terminal', async () => {
    const [program = ''] = hosts.settings.exec;
    const exec = transport === 'ssh' ? [program, '-tt', 'n1'] : [program, 'exec', '-it', 'n1'];
    await expect(hosts.open({ exec })).rejects.toMatchObject(errorWith('host-unreachable', 'Remove its option `-t`'));
  });

  it('reports an unreachable host with the last words of `exec`', async () => {
    const [program = ''] = hosts.settings.exec;
    const exec = transport === 'ssh' ? [program, '-p', '2222', 'n1'] : [program, 'exec', '-i', 'n7'];
    const error = errorWith('host-unreachable', /^cannot reach the host of n1: .*\n.*(Connection refused|no such container)/);
    await expect(hosts.open({ exec })).rejects.toMatchObject({ ...error, exitCode: 254 });
  });

  it('shows no argument of `exec`', async () => {
    const errors = [
      await hosts.open({ exec: execWith('--token=hunter22') }).catch((thrown) => thrown),
      await hosts.open({ exec: execWith('hunter22') }).catch((thrown) => thrown),
      await hosts.open({ exec: ['no-such-program', '--token=hunter22'] }).catch((thrown) => thrown),
    ];
    expect(errors.map(({ code }) => code)).toEqual(['host-unreachable', 'host-unreachable', 'exec-missing']);
    expect(inspect(errors)).not.toContain('hunter22');
  });

  it.runIf(transport === 'ssh')('gives up on a host that does not answer', async () => {
    await hosts.lab.cut('n1');
    const error = await hosts.open().catch((thrown) => thrown);
    await hosts.lab.mend('n1');
    expect(error).toMatchObject(errorWith('host-unreachable', 'connecting did not end within 30 s'));
  });

  // Only a container has programs of its own, and its own /tmp.
  describe.runIf(transport === 'podman')('in a container', () => {
    async function without(program: string, test: () => Promise<void>): Promise<void> {
      await hosts.on(`mv /bin/${program} /bin/hidden`);
      await test().finally(() => hosts.on(`mv /bin/hidden /bin/${program}`));
    }

    it('needs flock', () =>
      without('flock', () => expect(hosts.open()).rejects.toMatchObject(errorWith('host-tool-missing', 'the host lacks flock'))));

    it('pauses without nft, and says why it cannot cut', () =>
      without('nft', async () => {
        const host = await hosts.open();
        expect(host.nftProblem).toContain('Install the package nftables');
        await expect(host.setCuts([{ counter: 'f1', from: ['fd00::2'] }])).rejects.toMatchObject({ code: 'nft-unusable' });
        await host.setCuts([]);
        await host.pause(hosts.node);
        await host.close();
      }));

    it('undoes a pause that does not reach every descendant', async () => {
      // The child stays root.
      const parent = 'exec start-stop-daemon -S -m -p /run/mixed.pid -c 65534:65534 -x /bin/sleep -- 7007';
      await hosts.on(`setsid sh -c 'sleep 7008 & ${parent}' > /dev/null 2>&1 &`);
      await expect.poll(() => hosts.processes(/^\S*sleep 700[78]$/)).toHaveLength(2);
      const host = await hosts.open({ exec: asNobody() });
      const pausing = host.pause({ node: 'mixed', pid: 'cat /run/mixed.pid' });
      await expect(pausing).rejects.toMatchObject(errorWith('pause-failed', 'so all were resumed'));
      expect((await hosts.processes(/^\S*sleep 700[78]$/)).map(({ state }) => state)).not.toContain('T');
    });

    it('works for a user who is not root', async () => {
      const host = await hosts.open({ exec: asNobody() });
      expect(host.nftProblem).toContain('NET_ADMIN');
      await expect(host.pause(hosts.node)).rejects.toMatchObject(errorWith('not-permitted', 'belongs to another user'));
      await expect(hosts.open({ runId: 'of root' })).rejects.toMatchObject(errorWith('host-held', 'a run of another user'));

      const own = { node: 'own', pid: 'cat /tmp/own.pid', start: 'sleep 7003 & echo $! > /tmp/own.pid' };
      await host.start(own);
      await host.pause(own);
      await host.kill(own);
      await host.close();
      await expect.poll(() => hosts.processes(/^sleep 7003$/)).toMatchObject([{ state: 'S' }]);
      expect(await hosts.on('ls /tmp')).toBe('own.pid');
    });
  });
});
