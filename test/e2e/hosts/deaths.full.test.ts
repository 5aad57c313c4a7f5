/** Whatever happens to the harness, the connection or the agent, a host becomes whole again. `TestHosts` checks that after each test. */
import { type ChildProcess, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { describe, expect, it, onTestFinished } from 'vitest';
import { until } from '../../support/wait.ts';
import type { Order } from './support/harness.ts';
import { errorWith, TestHosts, transports } from './support/hosts.ts';

describe.for(transports)('a host over $transport', ({ transport, isMissing }) => {
  if (isMissing) return it.skip('needs the lab');
  const hosts = new TestHosts(transport);

  describe.for(['cut', 'pause', 'kill'] as const)('in the middle of a %s', (fault) => {
    it('is whole after SIGKILL of the harness', async () => {
      const { child } = await startHarness(fault);
      child.kill('SIGKILL');
      await hosts.expectWhole();
    });

    it('is whole after SIGSTOP of the harness, whose later commands do nothing', async () => {
      const { child, output } = await startHarness(fault);
      child.kill('SIGSTOP');
      await hosts.expectWhole();
      child.kill('SIGCONT');
      await expect.poll(output).toContain('refused: lost the host of n1: its lease expired');
      expect(output().match(/^lost the host of n1/gm)).toHaveLength(1);
    });

    it('is whole after a cut of the connection', async () => {
      const { output } = await startHarness(fault);
      await hosts.lab.cut('n1');
      try {
        await hosts.expectWhole();
        await expect.poll(output).toContain('lost the host of n1: it has not answered for 5 s');
      } finally {
        await hosts.lab.mend('n1');
      }
    });

    it('is whole after SIGKILL of the agent', async () => {
      const { output } = await startHarness(fault);
      await hosts.on(`kill -KILL ${(await findWatchdog()).parent}`);
      await hosts.expectWhole();
      await expect.poll(output).toContain('lost the host of n1');
    });

    it('is made whole by the next run if the watchdog was killed too', async () => {
      await startHarness(fault);
      await killAgentAndWatchdog();
      await expectFault(fault);
      await (await hosts.open({ runId: 'second' })).close();
    });
  });

  it("is whole after SIGHUP of the agent's process group", async () => {
    await (await hosts.open()).pause(hosts.node);
    const agent = (await findWatchdog()).parent;
    // In a container the group's leader is outside, so the group shows as 0, and the agent is its only member there.
    const group = Number(await hosts.on(`cut -d ' ' -f 5 /proc/${agent}/stat`));
    await hosts.on(`kill -HUP ${group > 1 ? -group : agent}`);
    await hosts.expectWhole();
  });

  it('is whole after SIGKILL of the watchdog', async () => {
    await (await hosts.open()).pause(hosts.node);
    await hosts.on(`kill -KILL ${(await findWatchdog()).pid}`);
    await hosts.expectWhole();
    await expect.poll(() => hosts.losses).toMatchObject([errorWith('host-lost', 'watchdog there was killed')]);
  });

  it.for(['SIGKILL', 'SIGSTOP'] as const)('admits a run right after %s of the harness', async (signal) => {
    const { child } = await startHarness('pause');
    child.kill(signal);
    await hosts.open({ runId: 'second' });
    expect(await hosts.nodeStates()).toBe('SSS');
  });

  it('ends a kill command that is in flight before it undoes the kill', async () => {
    const host = await hosts.open();
    // `timeout` may move its command to another process group.
    const kill = `touch /run/node.stopped; timeout 600 sh -c 'sleep 7002; touch /run/node.stopped'`;
    const killing = host.kill({ ...hosts.node, kill }).catch((error) => error);
    await until('the kill command', async () => (await hosts.processes(/^sleep 7002$/)).length > 0);
    await hosts.on(`kill -KILL ${(await findWatchdog()).parent}`);
    expect(await killing).toMatchObject({ code: 'host-lost' });
    await hosts.expectWhole();
    expect(await hosts.processes(/^(sh -c )?sleep 7002/)).toEqual([]);
    // The `timeout` of BusyBox leaves a watcher in a session of its own, which looks for its command once a second.
    await expect.poll(() => hosts.processes(/^timeout .*sleep 7002/)).toEqual([]);
  });

  it('lets a start command that is in flight end, and does not repeat it', async () => {
    const host = await hosts.open();
    const start = `echo once >> /run/starts; until [ -e /run/may-start ]; do sleep 0.1; done; ${hosts.node.start}`;
    await host.setCuts([{ counter: 'f1', from: ['fd00::2'] }]);
    await host.kill({ ...hosts.node, start });
    const starting = host.start({ ...hosts.node, start }).catch(() => {});
    await hosts.untilExists('/run/starts');
    const closing = host.close();
    await until('the end of the cut', async () => !(await hosts.on('nft list tables')).includes('faultline'));
    await hosts.on('touch /run/may-start');
    await Promise.all([starting, closing]);
    expect(await hosts.on('cat /run/starts')).toBe('once');
  });

  it('does not signal a process that has only the pid of one that an earlier run left', async () => {
    const pid = await hosts.on(hosts.node.pid);
    await hosts.on(`kill -STOP ${pid}; mkdir -m 700 /run/faultline`);
    await hosts.on(`echo ${pid}:1 | tee /run/faultline/undo-pause-0 > /run/faultline/job-old-1.runs-act`);
    await hosts.open();
    expect(await hosts.processes(/^sleep 7000$/)).toMatchObject([{ pid: Number(pid), state: 'T' }]);
    await hosts.on(`kill -CONT ${pid}`);
  });

  async function startHarness(fault: Order['fault']): Promise<{ child: ChildProcess; output(): string }> {
    const order: Order = { settings: hosts.settings, node: hosts.node, fault, peerAddress: hosts.lab.addresses['n2'] ?? '' };
    const script = fileURLToPath(new URL('./support/harness.ts', import.meta.url));
    const [file = '', ...args] = [...hosts.lab.enter, process.execPath, '--import', 'tsx', script, JSON.stringify(order)];
    const child = spawn(file, args);
    onTestFinished(() => void child.kill('SIGKILL'));
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => (output += data));
    await until('the fault', () => output.includes('injected') || child.exitCode !== null);
    expect(output).toContain('injected');
    await expectFault(fault);
    return { child, output: () => output };
  }

  async function expectFault(fault: Order['fault']): Promise<void> {
    if (fault === 'cut') expect(await hosts.on('nft list table inet faultline')).toContain(`ip saddr ${hosts.lab.addresses['n2']} drop`);
    else expect(await hosts.nodeStates()).toBe(fault === 'pause' ? 'TTT' : '');
  }

  /** Its parent is the agent. A shell that is about to run `sleep` has the same command line for a moment. */
  async function findWatchdog(): Promise<{ pid: number; parent: number }> {
    const found = await hosts.processes(/agent\.sh .* watch_agent /);
    const watchdog = found.find(({ parent }) => !found.some(({ pid }) => pid === parent));
    if (watchdog === undefined) throw new Error('the host has no watchdog');
    return watchdog;
  }

  async function killAgentAndWatchdog(): Promise<void> {
    const { pid, parent } = await findWatchdog();
    await hosts.on(`kill -STOP ${pid}; kill -KILL ${parent} ${pid}`);
  }
});
