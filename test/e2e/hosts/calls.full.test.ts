/** The calls of an open host, in each shell. */
import { describe, expect, it } from 'vitest';
import { type Host, LEASE_MS } from '../../../src/cluster/attached/host/index.ts';
import { until } from '../../support/wait.ts';
import { errorWith, TestHosts, transports } from './support/hosts.ts';

const shells = transports.flatMap((each) =>
  (each.transport === 'ssh' ? ['dash', 'bash'] : ['busybox']).map((shell) => ({ ...each, shell })),
);

describe.for(shells)('a host with $shell', ({ transport, isMissing, shell }) => {
  if (isMissing) return it.skip('needs the lab');
  const hosts = new TestHosts(transport);

  async function open(): Promise<Host> {
    await hosts.on(`mkdir -p /run/shell && ln -sf $(PATH=$PATH:/bin command -v ${shell}) /run/shell/sh`);
    return hosts.open({ exec: [...hosts.settings.exec, 'env', 'PATH=/run/shell:/usr/bin:/bin'] });
  }

  it('kills a paused node and its descendants without a kill command', async () => {
    const host = await open();
    const { kill: _, ...node } = hosts.node;
    await host.pause(node);
    await hosts.on('touch /run/node.stopped');
    await host.kill(node);
    expect(await hosts.nodeStates()).toBe('');
  });

  it('kills a paused node with a command that sends SIGTERM and waits', async () => {
    const host = await open();
    const kill = 'pid=$(cat /run/node.pid); kill -TERM -$pid; while kill -0 $pid; do sleep 0.1; done';
    await host.pause(hosts.node);
    await host.kill({ ...hosts.node, kill });
  });

  it('rejects a kill command that has no effect', async () => {
    const host = await open();
    await expect(host.kill({ ...hosts.node, kill: 'true' })).rejects.toMatchObject(errorWith('kill-failed', 'still runs'));
    const failing = host.kill({ ...hosts.node, kill: 'echo no such unit >&2; exit 5' });
    await expect(failing).rejects.toMatchObject(errorWith('command-failed', /exit code 5.*\n {2}no such unit$/));
  });

  it('pauses every thread, and the children of a process that keeps forking', async () => {
    const host = await open();
    const threads = transport === 'ssh' ? `'${process.execPath}' -e 'setInterval(() => {}, 1000)' 7004` : 'sleep 7004';
    const start = `(${threads} & while :; do sleep 0.07004 & sleep 0.01; done) & echo $! > /run/forks.pid`;
    const node = { node: 'forks', pid: 'cat /run/forks.pid' };
    await host.start({ ...node, start });
    await until('the children', async () => (await hosts.processes(/ 7004$/)).length > 0);
    await host.pause(node);
    const found = await hosts.processes(/^(sleep|\/).*7004$/);
    const states = await hosts.on(`cat ${found.map(({ pid }) => `/proc/${pid}/task/*/status`).join(' ')} | grep ^State | sort -u`);
    expect(states).toBe('State:\tT (stopped)');
    await host.kill(node);
    expect(await hosts.processes(/^(sleep|\/).*7004$/)).toEqual([]);
  });

  it('says what is wrong with the output of `pid`', async () => {
    const host = await open();
    const processOf = (pid: string): Promise<string | undefined> => host.processOf({ node: 'n1', pid });
    for (const pid of ['true', 'echo 0', 'cat /run/none', 'echo 4000000']) expect(await processOf(pid)).toBeUndefined();
    await expect(processOf('echo 7; echo 8')).rejects.toMatchObject(errorWith('bad-pid', 'several pids (7 8)'));
    await expect(processOf('echo MainPID=7')).rejects.toMatchObject(errorWith('bad-pid', 'printed "MainPID=7"'));
    await expect(processOf('echo -1')).rejects.toMatchObject(errorWith('bad-pid', 'printed "-1"'));
    await expect(processOf('no-such-program')).rejects.toMatchObject(errorWith('bad-pid', 'not found'));
  });

  it('sends no signal to process 1, and names the keys that can', async () => {
    const host = await open();
    const node = { node: 'n1', pid: 'echo 1' };
    const why = expect.stringMatching(/process 1.*`engine` and `container`/);
    expect(await host.lacks(node)).toEqual({ pause: why, kill: why });
    expect(await host.lacks({ ...node, kill: 'kill 1' })).toEqual({ pause: why });
    await expect(host.pause(node)).rejects.toMatchObject(errorWith('not-permitted', 'process 1'));
    await expect(host.kill(node)).rejects.toMatchObject(errorWith('not-permitted', 'process 1'));
  });

  it.runIf(transport === 'ssh')('does not pause its own connection', async () => {
    const pid = await hosts.on('pgrep -o -x sshd');
    await expect((await open()).pause({ node: 'n1', pid: `echo ${pid}` })).rejects.toMatchObject(errorWith('bad-pid', 'an ancestor'));
  });

  it('keeps names and commands as text, also in an undo', async () => {
    const host = await open();
    const text = `it's "$(touch /run/expanded)" \`touch /run/expanded\` \\n \\ %s * é\n}\nsecond line`;
    await host.kill({ ...hosts.node, node: text, start: `cat > /run/text << 'END'\n${text}\nEND\n${hosts.node.start}` });
    await host.close();
    expect(await hosts.on('cat /run/text')).toBe(text);
    expect(await hosts.on('ls /run')).not.toContain('expanded');
  });

  it('accepts only IP addresses and plain names in cuts', async () => {
    const host = await open();
    for (const address of ['db1', '10.0.0.0/8', 'fe80::1%eth0', '10.0.0.1 }; flush ruleset', ''])
      await expect(host.setCuts([{ counter: 'f1', from: [address] }])).rejects.toMatchObject({ code: 'bad-cut' });
    await expect(host.setCuts([{ counter: 'f1; flush ruleset', from: [] }])).rejects.toMatchObject({ code: 'bad-cut' });
  });

  it('drops IPv6 packets', async () => {
    await hosts.on('busybox ip address replace fd00::1/64 dev eth0');
    await hosts.lab.on('n2', 'busybox ip address replace fd00::2/64 dev eth0');
    // Until its new address is checked for duplicates, n2 would send from its link-local one.
    const ping = (): Promise<string> =>
      hosts.lab.on('n2', 'busybox ping -c 1 -W 1 -I fd00::2 fd00::1 > /dev/null && echo answered || echo dropped');
    await until('an answer', async () => (await ping()) === 'answered');
    const host = await open();
    expect(host.addresses).toContain('fd00::1');
    await host.setCuts([{ counter: 'f1', from: ['fd00:0::2'] }]);
    expect(await ping()).toBe('dropped');
    expect((await host.readCounters())['f1']).toBeGreaterThan(0);
  });

  it.for(['start', 'close'] as const)('leaves a daemon from %s running, without our files and ignored signals', async (starter) => {
    const host = await open();
    // Unlike `&`, the `setsid` of a group's leader forks without ignoring any signal.
    const daemon = {
      node: 'daemon',
      pid: 'cat /run/daemon.pid',
      start: `setsid setsid sh -c 'echo $$ > /run/daemon.pid; exec sleep 7005'`,
    };
    const untilUp = (): Promise<void> => until('the daemon', async () => (await hosts.processes(/^sleep 7005$/)).length === 1);
    await host.start(daemon);
    await untilUp();
    if (starter === 'close') await host.kill(daemon);
    await host.close();
    await untilUp();
    await (await hosts.open({ runId: 'second' })).close();
    const [descriptors, ignored = ''] = (await hosts.on('cd /proc/$(cat /run/daemon.pid); ls -l fd; grep SigIgn status')).split('SigIgn:');
    await hosts.on('kill -KILL $(cat /run/daemon.pid)');
    expect(descriptors).not.toMatch(/pipe:|socket:|\/proc$|\/run\/faultline( \(deleted\))?$/m);
    // The bits of SIGHUP and SIGTERM, and of SIGINT and SIGQUIT, which busybox cannot restore.
    const signals = shell === 'busybox' ? 0x4001 : 0x4007;
    expect(Number.parseInt(ignored.slice(-4), 16) & signals).toBe(0);
  });

  it('follows logs until it is closed', async () => {
    const host = await open();
    const lines: string[] = [];
    const endings: string[] = [];
    const follow = (command: string): void =>
      host.followLogs(
        'n1',
        command,
        (line) => lines.push(line),
        (how) => endings.push(how),
      );
    follow(`printf '%s\\n' ' a\\tb %s é' '' '0 end expired'; printf '%05000d\\n' 0; printf last >&2; exit 3`);
    await expect.poll(() => endings).toEqual(['exit code 3']);
    expect(lines.splice(0)).toEqual([' a\\tb %s é', '', '0 end expired', '0'.repeat(4000), 'last']);

    follow('seq 20000; tail -f /run/node.log');
    await until('all lines', async () => (await host.processOf(hosts.node)) !== undefined && lines.length >= 20_000);
    expect(lines).toEqual(Array.from({ length: 20_000 }, (_, index) => `${index + 1}`));
    await host.close();
    expect(endings).toHaveLength(1);
  });

  it('serves other calls during a start that takes longer than a lease', async () => {
    const host = await open();
    const start = `until [ -e /run/may-start ]; do sleep 0.1; done`;
    const starting = host.start({ ...hosts.node, node: 'slow', start });
    await host.pause(hosts.node);
    await host.setCuts([{ counter: 'f1', from: ['fd00::2'] }]);
    await until('the heartbeats of two leases', async () => Number(await hosts.on('cat /run/faultline/beat || true')) > 20);
    await hosts.on('touch /run/may-start');
    await starting;
    expect(hosts.losses).toEqual([]);
    expect(await hosts.nodeStates()).toBe('TTT');
  });

  it('reports an undo that fails, and the next run finishes it', async () => {
    const host = await open();
    await host.kill({ ...hosts.node, start: `cat /run/repaired && ${hosts.node.start}` });
    await expect(host.close()).rejects.toMatchObject(errorWith('host-not-whole', /the start command of n1 failed.*repaired/));
    await expect(open()).rejects.toMatchObject({ ...errorWith('host-not-whole', 'an earlier run'), exitCode: 254 });
    await hosts.on('touch /run/repaired');
    await open();
  });

  it.runIf(shell === 'dash')('outlasts a short stall of the event loop', async () => {
    const host = await open();
    const finding = host.processOf(hosts.node);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, LEASE_MS / 4);
    expect(await finding).toBeDefined();
    await host.pause(hosts.node);
    expect(hosts.losses).toEqual([]);
  });

  it.runIf(shell === 'dash')('ends a command that takes too long', async () => {
    const host = await open();
    await expect(host.pause({ node: 'n1', pid: 'sleep 7006' })).rejects.toMatchObject(errorWith('host-timeout', 'cannot pause n1'));
    expect(await hosts.processes(/^sleep 7006$/)).toEqual([]);
    await host.pause(hosts.node);
  });
});
