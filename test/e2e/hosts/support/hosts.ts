/** What the tests of hosts share: a lab whose nodes only sleep, and ways to see the state of its host n1. */
import { afterAll, afterEach, beforeAll, beforeEach, expect } from 'vitest';
import { type Host, type HostSettings, type NodeCommands, openHost } from '../../../../src/cluster/attached/host/index.ts';
import { until } from '../../../support/wait.ts';
import { hasLab, type Lab, startLab, type Transport } from '../../support/lab.ts';

export const transports: readonly { transport: Transport; isMissing: boolean }[] = (['ssh', 'podman'] as const).map((transport) => ({
  transport,
  isMissing: !hasLab(transport),
}));

/** A node with a child and a grandchild. */
const program = (): string => `sh -c 'sleep 7001 & wait' & exec sleep 7000`;
const FOREIGN_RULES = 'add table inet foreign; add chain inet foreign input { type filter hook input priority 0; tcp dport 9 drop; }';

export class TestHosts {
  /** The errors that `lost` got. */
  losses: Error[] = [];
  #lab: Lab | undefined;
  #opened: Host[] = [];
  #foreignRules = '';

  /** Call it in a `describe`. Its tests share one lab, and each must leave n1 whole. */
  constructor(transport: Transport) {
    beforeAll(async () => {
      this.#lab = await startLab({ transport, hostCount: 2, program });
      this.#foreignRules = await this.on(`nft '${FOREIGN_RULES}' && nft list ruleset`);
    });
    beforeEach(async () => {
      this.losses = [];
      await this.expectWhole();
    });
    afterEach(async () => {
      await Promise.allSettled(this.#opened.splice(0).map((host) => host.close()));
      await this.expectWhole();
    });
    afterAll(() => this.#lab?.stop());
  }

  get lab(): Lab {
    if (this.#lab === undefined) throw new Error('the lab has not started');
    return this.#lab;
  }

  get node(): Required<NodeCommands> {
    const { pid, kill, start } = this.lab.commands;
    return { node: 'n1', pid, kill, start };
  }

  get settings(): Omit<HostSettings, 'lost'> {
    return { label: 'the host of n1', exec: this.lab.execOf('n1'), cwd: '/', name: 'lab', runId: 'first' };
  }

  async open(settings: Partial<HostSettings> = {}): Promise<Host> {
    const host = await openHost({ ...this.settings, lost: (error) => this.losses.push(error), ...settings });
    this.#opened.push(host);
    return host;
  }

  on(command: string): Promise<string> {
    return this.lab.on('n1', command);
  }

  async untilExists(file: string): Promise<void> {
    await until(file, async () => (await this.on(`test -e ${file} && echo yes || true`)) === 'yes');
  }

  /** The live processes of n1 whose command line matches. */
  async processes(pattern: RegExp): Promise<{ pid: number; parent: number; state: string }[]> {
    const listing = await this.on(`for each in /proc/[0-9]*; do echo "$(cat $each/stat)|$(tr '\\0\\n' '  ' < $each/cmdline)"; done 2>&-`);
    return listing.split('\n').flatMap((line) => {
      const [, pid, state = 'Z', parent, command = ''] = /^(\d+) \(.*?\) (\S) (\d+) .*?\|(.*)$/.exec(line) ?? [];
      return state !== 'Z' && pattern.test(command.trim()) ? [{ pid: Number(pid), parent: Number(parent), state }] : [];
    });
  }

  /** A letter for each of the node's three processes: T if it is stopped, and S otherwise. */
  async nodeStates(): Promise<string> {
    const found = await this.processes(/^(sleep 700[01]|sh -c sleep 7001 & wait)$/);
    return found.map(({ state }) => (state === 'T' ? 'T' : 'S')).join('');
  }

  /** Waits until the node runs, the rules are those from before, and no file or process of ours is left. */
  async expectWhole(): Promise<void> {
    const look = async (): Promise<object> => ({
      files: await this.on('ls -d /run/faultline /run/node.stopped 2>&- || true'),
      processes: await this.processes(/faultline(-\d+)?\/|^tail /),
      rules: await this.on('nft list ruleset'),
      states: await this.nodeStates(),
    });
    await expect.poll(look, { interval: 100 }).toEqual({ files: '', processes: [], rules: this.#foreignRules, states: 'SSS' });
  }
}

/** Matches a `FaultlineError`. */
export function errorWith(code: string, message: string | RegExp): object {
  return { code, message: typeof message === 'string' ? expect.stringContaining(message) : expect.stringMatching(message) };
}
