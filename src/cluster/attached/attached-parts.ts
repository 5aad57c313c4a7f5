/** Opens and closes what an attached cluster consists of, in an order that writes nothing before the target has consented. */
import { randomInt } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import {
  type Attachment,
  addTo,
  badInput,
  commandForNode,
  FaultlineError,
  type HostLacks,
  type Listening,
  type Ms,
  type NodeId,
  type Probe,
  type ResolvedSystem,
  type RunState,
} from '../../core/index.ts';
import { type Credentials, createLinkTable, type LinkTable } from '../../network/index.ts';
import type { ClusterObserver } from '../index.ts';
import {
  createDrive,
  createLocalClock,
  createModuleCalls,
  createPortPool,
  type Drive,
  followShellCommand,
  type Guard,
  type LineFilter,
  type LocalClock,
  type ModuleCalls,
  Outages,
  openProxies,
  type ProbeResult,
  type Proxies,
  probeNode,
  removeInside,
  SharedMemory,
  startGuard,
  sweepRun,
  targetHeld,
} from '../local/index.ts';
import { AttachedNode, asRefusal } from './attached-node.ts';
import { type CutNode, HostCuts } from './cuts.ts';
import { FaultCommands } from './fault-commands.ts';
import { type Host, hostLostCode } from './host/index.ts';
import { NodeLog } from './node-log.ts';
import { FaultWindow } from './planned-stops.ts';
import { requireSameNode } from './same-node.ts';
import { findLacks } from './survey.ts';
import { hasHosts, holdTarget, refusal } from './target.ts';

const PREFIX_CHARS = 10;
/** A command that follows a log may first print its last lines. They get this time, and are dropped. */
const OLD_LINES_MS: Ms = 500;

export interface AttachedOptions {
  readonly attachment: Attachment;
  readonly system: ResolvedSystem;
  /** Identifies this run among all runs on this machine. */
  readonly runId: string;
  /** Absolute path. The logs go into its folder `logs`. */
  readonly runFolder: string;
  /** The run's folder is removed if the harness is killed. */
  readonly isTemporary?: boolean;
  readonly seed: number;
  readonly readyTimeoutMs: Ms;
  readonly credentials: Credentials;
  /** The built-in faults that the plan may have, so that the hosts must allow them. */
  readonly faults: readonly (keyof HostLacks)[];
  /** Returns what masks the secrets in a node's log. */
  readonly openLogFilter: (node: NodeId) => LineFilter;
}

export class AttachedParts {
  readonly options: AttachedOptions;
  readonly guard: Guard;
  readonly runClock: LocalClock;
  /** For timers of the cluster itself. They continue after the run's clock has stopped. */
  readonly clock: LocalClock;
  readonly drive: Drive;
  readonly table: LinkTable;
  readonly outages: Outages;
  readonly faultWindow: FaultWindow;
  readonly observers: Set<ClusterObserver> = new Set();
  readonly nodes: Map<NodeId, AttachedNode> = new Map();
  readonly runState: RunState = {};
  readonly keyPrefix: string = `fl${Array.from({ length: PREFIX_CHARS }, () => randomInt(36).toString(36)).join('')}_`;
  readonly hostNames: Readonly<Record<NodeId, string>>;
  readonly calls: ModuleCalls;
  readonly faultCommands: FaultCommands;
  readonly signal: AbortSignal;
  cuts: HostCuts | undefined;
  loss: Error | undefined;
  readonly #closing = new AbortController();
  readonly #portPool = createPortPool();
  #hosts: ReadonlyMap<NodeId, Host> = new Map();
  #proxies: Proxies | undefined;
  #closed: Promise<void> | undefined;

  static async open(options: AttachedOptions): Promise<AttachedParts> {
    let parts: AttachedParts | undefined;
    const guard = await openGuard(options, () => parts?.lose(frozen()));
    parts = new AttachedParts(options, guard);
    try {
      await parts.#connect();
      return parts;
    } catch (error) {
      await parts.close().catch(() => {});
      throw parts.loss ?? asRefusal(error, options.attachment);
    }
  }

  private constructor(options: AttachedOptions, guard: Guard) {
    const { attachment, seed } = options;
    const zero = performance.now();
    this.options = options;
    this.guard = guard;
    this.signal = this.#closing.signal;
    setMaxListeners(0, this.signal);
    this.runClock = createLocalClock(zero);
    this.clock = createLocalClock(zero);
    this.drive = createDrive(() => this.runClock.stop());
    this.table = createLinkTable({ seed, now: () => this.runClock.now(), after: (ms, run) => this.clock.timer(ms, run) });
    this.outages = new Outages(this.clock);
    this.faultWindow = new FaultWindow(this.clock);
    this.hostNames = Object.fromEntries(Object.entries(attachment.nodes).map(([node, { host }]) => [node, host]));
    this.faultCommands = new FaultCommands({ ...options, nodes: this.nodes, guard, clock: this.clock, signal: this.signal });
    this.calls = createModuleCalls({
      nodes: Object.keys(attachment.nodes),
      state: this.runState,
      hosts: this.hostNames,
      ports: (node) => this.#portsOf(node),
      isUp: (node) => this.nodes.get(node)?.state === 'up',
      addresses: () => ({}),
      clock: this.clock,
      guard,
      commands: new Map(),
      complete: refuseCommand,
      spawnOptions: refuseCommand,
    });
  }

  get proxies(): Proxies {
    if (this.#proxies === undefined) throw new TypeError('Expected the proxies to be open.');
    return this.#proxies;
  }

  /** Ends the run. */
  lose(error: Error): void {
    this.loss ??= error;
    this.drive.abandon(error);
  }

  /** Rejects only when the cluster closes. */
  probe(node: NodeId, probe: Probe, timeoutMs?: Ms): Promise<ProbeResult> {
    const { signal, runState, keyPrefix } = this;
    const place = { host: this.hostNames[node], ports: this.#portsOf(node), credentials: this.#credentialsOf(node) };
    const target = { node, ...place, runId: this.options.runId, runState, keyPrefix, programs: {}, timeoutMs };
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const abort = (): void => {
        cancel();
        reject(signal.reason);
      };
      const cancel = probeNode(probe, target, this.clock, (result) => {
        signal.removeEventListener('abort', abort);
        resolve(result);
      });
      signal.addEventListener('abort', abort);
    });
  }

  #askIfReady(node: NodeId, timeoutMs?: Ms): Promise<ProbeResult> {
    const { ready, status } = this.options.system.services[0].probes;
    return this.probe(node, ready ?? status, timeoutMs);
  }

  async #connect(): Promise<void> {
    const { attachment, runId, faults } = this.options;
    this.#hosts = await holdTarget({ attachment, runId, guard: this.guard, lost: (error) => this.lose(error) });
    this.#createNodes();
    const nodes = [...this.nodes.values()];
    await Promise.all([...nodes.map((node) => node.find()), this.#followLogs()]);
    for (const { log, name } of attachment.logs === undefined ? [] : nodes) log.open(`${name}, attached`);
    const lacks = await findLacks(attachment, this.#hosts);
    const lack = faults.map((kind) => lacks[kind]).find((why) => why !== undefined);
    if (lack !== undefined) throw refusal(`${attachment.file}: ${lack}. A default run leaves that fault out.`);
    for (const node of nodes) {
      const probe = (timeoutMs?: Ms): Promise<ProbeResult> => this.#askIfReady(node.name, timeoutMs);
      await requireSameNode(node, { attachment, clock: this.clock, whyNoPause: lacks.pause, probe });
    }
    await this.#openCuts(lacks.partition);
    this.#watchAddresses();
    await this.#openProxies();
  }

  /** The nodes whose hosts had faults of an earlier run. */
  get repaired(): NodeId[] {
    const bySurvey = this.options.attachment.survey?.repaired ?? [];
    return [...this.#hosts].filter(([node, { wasRepaired }]) => wasRepaired || bySurvey.includes(node)).map(([node]) => node);
  }

  /** After `close`. Nobody can tell from here whether the watchdog of a lost host lives. */
  describeLeftFaults(): string[] {
    const nodesByHost = new Map<Host, NodeId[]>();
    for (const [node, host] of this.#hosts) if (host.repairs.length > 0) addTo(nodesByHost, host, node);
    return [...nodesByHost].map(
      ([{ repairs }, nodes]) =>
        `faults may be left on ${nodes.join(', ')} until the next run. To undo them now, run on that host: ${repairs.join('; ')}`,
    );
  }

  /** The function of a module's fault may isolate a node, although the plan has no partition. */
  async #openCuts(lack: string | undefined): Promise<void> {
    const { attachment, faults } = this.options;
    const { table, clock } = this;
    if (this.#hosts.size === 0 || (!faults.includes('partition') && attachment.moduleFaults.length === 0)) return;
    if (lack !== undefined) {
      const cutsNodes = (): boolean =>
        table.cuts().some(({ links }) => links.some(({ from, to }) => this.nodes.has(from) && this.nodes.has(to)));
      table.onChange(() => {
        if (cutsNodes()) this.lose(refusal(`${attachment.file}: a fault of the module has isolated a node, but ${lack}.`));
      });
      return;
    }
    const nodes = new Map<NodeId, CutNode>();
    for (const [node, host] of this.#hosts)
      nodes.set(node, { host, commands: this.nodes.get(node)?.remote?.commands, clientPort: this.#portsOf(node).client });
    this.cuts = await HostCuts.open({ table, nodes, clock, failed: (error) => this.lose(error) });
  }

  /** A node that has lost the address of the file would look as if it had never come back. */
  #watchAddresses(): void {
    const { file, nodes } = this.options.attachment;
    for (const [node, host] of this.#hosts) {
      const { host: name = '', port } = nodes[node] ?? {};
      const hasAddress = (): boolean => host.addresses.includes(name) || host.published.some((published) => published.port === port);
      if (!hasAddress()) continue;
      const advice = `Give each container a fixed address or a fixed published port, and write that into ${file}`;
      host.onRestart(() => {
        if (!hasAddress())
          this.lose(badInput(hostLostCode, `the address of ${node} has changed at the start of its container. ${advice}.`));
      });
    }
  }

  #createNodes(): void {
    const { attachment, system, runFolder, readyTimeoutMs, openLogFilter } = this.options;
    const { clock, signal, outages, observers } = this;
    const context = {
      attachment,
      logPatterns: system.services[0].observation.logPatterns,
      stopPattern: system.services[0].observation.stopPattern,
      faultWindow: this.faultWindow,
      readyTimeoutMs,
      clock,
      signal,
      outages,
      observers,
      probe: (node: NodeId, timeoutMs?: Ms) => this.#askIfReady(node, timeoutMs),
      setRunning: (node: NodeId, isRunning: boolean) => this.proxies.setRunning(node, isRunning),
    };
    for (const [node, address] of Object.entries(attachment.nodes)) {
      const log = new NodeLog(join(runFolder, 'logs', `${node}.log`), clock, openLogFilter(node));
      this.nodes.set(node, new AttachedNode(node, address, this.#hosts.get(node), log, context));
    }
  }

  async #followLogs(): Promise<void> {
    const { attachment, runId } = this.options;
    if (attachment.logs === undefined) return;
    for (const { name, log } of this.nodes.values()) {
      const command = commandForNode(attachment.logs, attachment, name);
      const line = (text: string): void => log.add(text);
      const ended = (how: string): void => {
        if (!this.signal.aborted) log.endedBy = how;
      };
      const host = this.#hosts.get(name);
      if (host === undefined) followShellCommand(command, attachment.folder, runId, line, ended);
      else host.followLogs(name, command, line, ended);
    }
    await delay(OLD_LINES_MS, undefined, { signal: this.signal });
  }

  /** Only clients get proxies. */
  #openProxies(): Promise<void> {
    const none = (): undefined => undefined;
    const options: Parameters<typeof openProxies>[0] = {
      nodes: [],
      system: this.options.system,
      table: this.table,
      portPool: this.#portPool,
      credentialsOf: (node) => this.#credentialsOf(node),
      hostOf: (node) => this.hostNames[node],
      ports: (node) => this.#portsOf(node),
      heard: (thread, node) => {
        for (const observer of this.observers) observer.heard?.(thread, node);
      },
      failed: this.drive.abandon,
      peerPort: none,
      sidecarPort: none,
      diallerOf: none,
      sent: none,
    };
    return new Promise((resolve, reject) =>
      openProxies(options, (error, proxies) => {
        this.#proxies = proxies;
        if (error === undefined) resolve();
        else reject(error);
      }),
    );
  }

  /** The file names no port for peers, and nothing of ours dials one. */
  #portsOf(node: NodeId): Required<Listening> {
    const { nodes, statusPort } = this.options.attachment;
    const client = nodes[node]?.port ?? 0;
    return { client, peer: client, status: statusPort ?? client };
  }

  #credentialsOf(node: NodeId): Credentials {
    return { ...this.options.credentials, certifiedHost: this.hostNames[node] };
  }

  /** Undoes every fault that is still active. It continues after a failure, and rejects with the first one. */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    const { runId, runFolder } = this.options;
    const closed = new FaultlineError('cluster-closed', 'The cluster is closed, and accepts no more calls.');
    this.drive.abandon(closed);
    this.runClock.stop();
    this.#closing.abort(closed);
    this.calls.abort();
    const closeHost = (host: Host): Promise<void> =>
      host.close().catch((error: Error) => {
        this.loss ??= error;
        throw error;
      });
    // The `end` of a command may need nodes that a built-in fault holds down.
    const undone = await Promise.allSettled([...new Set(this.#hosts.values())].map(closeHost));
    undone.push(...(await Promise.allSettled([this.faultCommands.close()])));
    await sweepRun(runId, new SharedMemory());
    await new Promise<void>((resolve) => (this.#proxies === undefined ? resolve() : this.#proxies.close(resolve)));
    const unwritten = [...this.nodes.values()].map(({ log }) => log.close());
    removeInside(runFolder, join(runFolder, 'work'));
    await new Promise<void>((resolve) => this.guard.done(resolve));
    this.clock.stop();
    this.#portPool.release();
    const failure = undone.find((result) => result.status === 'rejected')?.reason ?? unwritten.find((error) => error !== undefined);
    if (failure !== undefined) throw failure;
  }
}

/** Hosts have a lock of their own. Without them, the guard holds the name of the target on this machine. */
function openGuard({ attachment, runId, runFolder, isTemporary = false }: AttachedOptions, frozen: () => void): Promise<Guard> {
  const { file, name } = attachment;
  const folders = [join(runFolder, 'work')];
  return new Promise((resolve, reject) =>
    startGuard({ runId, runFolder, isTemporary, folders, frozen, ...(!hasHosts(attachment) && { holds: name }) }, (error, guard) => {
      if (guard !== undefined) resolve(guard);
      else if (error instanceof FaultlineError && error.code === targetHeld)
        reject(refusal(`${file}: another run on this machine holds ${name}. Wait for its end: two runs would see each other's faults.`));
      else reject(error);
    }),
  );
}

function frozen(): FaultlineError {
  const message =
    'Faultline stood still for several seconds, so its guard has ended the faults that are commands. Run it on a less busy machine.';
  return new FaultlineError('lease-expired', message);
}

function refuseCommand(): never {
  throw new Error('`cluster.run` needs nodes that Faultline starts, and this cluster is attached');
}
