import { describe, expect, it } from 'vitest';
import { until } from '../../support/wait.ts';
import { errorWith, TestHosts, transports } from './support/hosts.ts';

describe.for(transports)('a host over $transport', ({ transport, isMissing }) => {
  if (isMissing) return it.skip('needs the lab');
  const hosts = new TestHosts(transport);

  it('is refused with a wrong mark, before anything is written', async () => {
    const error = errorWith('wrong-target', 'the host of n1 is not marked as "staging": /etc/faultline-target is "lab"');
    await expect(hosts.open({ name: 'staging' })).rejects.toMatchObject({ ...error, exitCode: 254 });
    expect(await hosts.on('ls /run')).not.toContain('faultline');
  });

  it('drops and counts the packets of a cut', async () => {
    const { lab } = hosts;
    const host = await hosts.open();
    const [own = '', other = ''] = Object.values(lab.addresses);
    const ping = (): Promise<string> => lab.on('n2', `busybox ping -c 1 -W 1 ${own} > /dev/null && echo answered || echo dropped`);
    expect(host.nftProblem).toBeUndefined();
    expect(host.addresses.filter((address) => !address.startsWith('fe80:'))).toEqual([own]);
    expect(await host.readCounters()).toEqual({});

    await host.setCuts([
      { counter: 'f1', from: [other, 'fd00::2'] },
      { counter: 'f2', from: [`::ffff:${other}`] },
      { counter: 'drop', from: ['fd00::3'] },
    ]);
    expect(await ping()).toBe('dropped');
    expect(await host.readCounters()).toEqual({ f1: 1, f2: 1, drop: 0 });

    await host.setCuts([{ counter: 'f2', from: [other] }]);
    expect(await ping()).toBe('dropped');
    await host.setCuts([]);
    await until('an answer', async () => (await ping()) === 'answered');
    expect(await host.readCounters()).toEqual({ f1: 1, f2: 2, drop: 0 });
  });

  it('pauses, kills and starts a node with its descendants', async () => {
    const host = await hosts.open();
    const { node } = hosts;
    const before = await host.processOf(node);
    expect(before).toMatch(new RegExp(`^${await hosts.on(node.pid)}:\\d+$`));
    await host.pause(node);
    expect(await hosts.nodeStates()).toBe('TTT');
    await host.resume(node);
    expect(await hosts.nodeStates()).toBe('SSS');

    await host.kill(node);
    expect(await host.processOf(node)).toBeUndefined();
    await expect(host.pause(node)).rejects.toMatchObject(errorWith('node-down', 'cannot pause n1 on the host of n1'));
    await host.start(node);
    await until('the node', async () => (await host.processOf(node)) !== undefined);
    expect(await host.processOf(node)).not.toBe(before);
  });

  it('undoes its faults when it is closed, and admits the next run at once', async () => {
    const host = await hosts.open();
    await host.setCuts([{ counter: 'f1', from: ['fd00::2'] }]);
    await host.kill(hosts.node);
    await host.close();
    expect(await hosts.on('ls /run; nft list tables')).not.toMatch(/faultline|node.stopped/);
    await expect(host.pause(hosts.node)).rejects.toMatchObject({ code: 'host-closed' });
    await hosts.open({ runId: 'second' });
    expect(hosts.losses).toEqual([]);
  });

  it('undoes its faults when the connection ends', async () => {
    let execPid = 0;
    const host = await hosts.open({ started: (pid) => (execPid = pid) });
    await host.setCuts([{ counter: 'f1', from: ['fd00::2'] }]);
    await host.pause(hosts.node);
    process.kill(-execPid, 'SIGKILL');
    await hosts.expectWhole();
    await expect.poll(() => hosts.losses).toMatchObject([errorWith('host-lost', 'ended with SIGKILL')]);
  });
});
