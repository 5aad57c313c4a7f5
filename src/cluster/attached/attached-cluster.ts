import { type Done, type NodeId, type RunningCluster, toError } from '../../core/index.ts';
import { type Cluster, type Processes, unknownNode } from '../index.ts';
import {
  callBack,
  controlCall,
  describeFailure,
  type ModuleCall,
  notAnswered,
  type RealCluster,
  RUN_VARIABLE,
  readyBound,
  runShellCommand,
} from '../local/index.ts';
import type { AttachedNode } from './attached-node.ts';
import { type AttachedOptions, AttachedParts } from './attached-parts.ts';
import { attachedCapabilities, NO_CLOCKS, NO_DISKS, whyNoKills, whyNoPauses } from './capabilities.ts';
import { describePlannedStops } from './planned-stops.ts';
import { COMMAND_MAX_MS, refusal } from './target.ts';

export interface AttachedCluster extends RealCluster {
  /** Set once a host is lost, or has undone its faults by itself. What the nodes did then says nothing about them. */
  loss(): Error | undefined;
  /** Whether the logs of all nodes were read until the end of the run. */
  hasWholeLogs(): boolean;
  /** Set if the traffic between nodes may have passed the partitions of the run. A sentence with the remedy. */
  doubtOfPartitions(): string | undefined;
  /** After `close`: what may not be undone, each with the command that undoes it. */
  leftovers(): string[];
  /** Whether only `plannedRestarts` has excused the end of a process. */
  hasUnprovenStops(): boolean;
}

/** Resolves once the target has consented and its nodes answer. If it rejects, nothing was written and nothing is held. */
export async function openAttachedCluster(options: AttachedOptions): Promise<AttachedCluster> {
  const parts = await AttachedParts.open(options);
  const { attachment, runId } = options;
  const { nodes, runClock, drive, observers, proxies } = parts;
  const processEnv = { [RUN_VARIABLE]: runId };
  return {
    nodes: [...nodes.keys()],
    clock: runClock,
    links: parts.table,
    capabilities: attachedCapabilities(attachment),
    monotonicStartMs: runClock.monotonicStartMs,
    runState: parts.runState,
    keyPrefix: parts.keyPrefix,
    hosts: parts.hostNames,
    processEnv,
    commandFor: (_node, command) => ({ ...command, env: { ...command.env, ...processEnv } }),
    directAddress: (node) => attachment.nodes[node],
    processes: whyNoPauses(attachment) ?? processCalls(parts),
    disks: NO_DISKS,
    clocks: NO_CLOCKS,
    start: (node, { timeoutFactor = 1 }, done) => onNode(parts, node, (found) => found.start(timeoutFactor), done),
    lost: () => undefined,
    state: (node) => nodes.get(node)?.state ?? 'down',
    boot: (node) => nodes.get(node)?.boot ?? 0,
    ...moduleCalls(parts),
    ...faultCalls(parts),
    ...exitCalls(parts),
    connect(thread, node) {
      const connection = proxies.connect(thread, node);
      drive.closeAtFinish(connection);
      return connection;
    },
    address(thread, node, done) {
      const answer = drive.bound(done);
      proxies.address(thread, node, (address) => answer(undefined, address));
    },
    wasAskedSince: proxies.wasAskedSince,
    ask(node, probe, done, timeoutMs) {
      const ask = async ({ state }: AttachedNode) => {
        if (state === 'down' || state === 'starting') throw notAnswered('node-down', node, 'the node is down');
        const result = await parts.probe(node, probe, timeoutMs);
        if ('answer' in result) return result.answer;
        throw notAnswered(result.code ?? 'node-silent', node, result.reason);
      };
      onNode(parts, node, ask, done);
    },
    watchLogs(listener) {
      const removals = [...nodes].map(([node, { log }]) => log.watch(drive.bound((line) => listener(node, line))));
      return () => {
        for (const remove of removals) remove();
      };
    },
    observe(observer) {
      observers.add(observer);
      drive.atFinish(() => observers.delete(observer));
    },
    outageOf: (node) => parts.outages.of(node),
    explainMissedProcess: (node) => `\`pid\` in ${attachment.file} must name the process that serves for ${node}, or an ancestor of it.`,
    logTimeOf: (node, line) => nodes.get(node)?.log.timeOf(line),
    remarks: () => attachmentRemarks(parts),
    loss: () => parts.loss,
    leftovers: () => parts.describeLeftFaults(),
    whyUncut: (links) => parts.cuts?.whyUncut(links),
    doubtOfPartitions: () => parts.cuts?.doubt,
    hasWholeLogs: () => attachment.logs !== undefined && [...nodes.values()].every(({ log }) => log.endedBy === undefined),
    drive: (main, done) => drive.run((finish) => (parts.loss === undefined ? main(finish) : finish(parts.loss)), done),
    close: (done) => callBack(parts.close(), done),
  };
}

function processCalls(parts: AttachedParts): Processes {
  const { attachment } = parts.options;
  const kill = (node: AttachedNode): Promise<void> => {
    const why = whyNoKills(attachment);
    return why === undefined ? node.kill() : Promise.reject(new Error(why));
  };
  const stop = (): Promise<void> => Promise.reject(new Error('an attached cluster has no graceful restarts'));
  return {
    kill: (node, done) => onNode(parts, node, kill, done),
    stop: (node, done) => onNode(parts, node, stop, done),
    pause: (node, done) => onNode(parts, node, (found) => found.pause(), done),
    resume: (node, done) => onNode(parts, node, (found) => found.resume(), done),
  };
}

/** `reset` and the module's `prepare` take the place of its `bootstrap`, which may reconfigure or empty a cluster. */
function moduleCalls(parts: AttachedParts): Pick<Cluster, 'bootstrap' | 'control'> {
  const { system, readyTimeoutMs } = parts.options;
  const { drive, keyPrefix, hostNames } = parts;
  const [host = ''] = Object.values(hostNames);
  const call = <Result>(given: ModuleCall<Result>, done: (error: Error | undefined, result?: Result) => void) =>
    parts.calls.call({ ...given, act: (running: RunningCluster) => given.act({ ...running, host, keyPrefix }) }, done);
  return {
    bootstrap(_node, config, done) {
      const answer = drive.bound(done);
      const { prepare = () => {} } = system.services[0].nodes;
      callBack(reset(parts), (error) => {
        if (error !== undefined) return answer(error);
        call({ name: 'prepare', config, bound: readyBound(readyTimeoutMs), act: prepare }, answer);
      });
    },
    control: (control, done) => controlCall(call, readyTimeoutMs, control, drive.bound(done)),
  };
}

async function reset({ options: { attachment }, guard, signal }: AttachedParts): Promise<void> {
  const { file, folder, reset: text } = attachment;
  if (text === undefined) return;
  const result = await runShellCommand({ text, cwd: folder, timeoutMs: COMMAND_MAX_MS }, guard, signal);
  if (result.failure !== undefined) throw refusal(`${file}: \`reset\` ${describeFailure(result)}. No operation was sent.`);
}

function faultCalls({ drive, cuts, faultCommands, options }: AttachedParts): Pick<Cluster, 'awaitLinks' | 'commandFaults'> {
  return {
    awaitLinks(done) {
      const answer = drive.bound(done);
      callBack(cuts?.settled() ?? Promise.resolve(), () => answer());
    },
    commandFaults: {
      has: (kind) => Object.hasOwn(options.attachment.faults, kind),
      activeOn: (node) => faultCommands.activeOn(node),
      begin(kind, node, done) {
        const answer = drive.bound(done);
        callBack(faultCommands.begin(kind, node), (error, begun) => {
          if (begun === undefined) return answer({ state: 'missing', reason: toError(error).message }, (ended) => ended());
          const { end, ...proof } = begun;
          answer(proof, (ended: Done) => callBack(end(), drive.bound(ended)));
        });
      },
    },
  };
}

function exitCalls(parts: AttachedParts): Pick<AttachedCluster, 'noteFault' | 'awaitExits' | 'hasUnprovenStops'> {
  const { nodes, faultWindow, clock, drive } = parts;
  const settleAll = (): Promise<unknown> => Promise.all([...nodes.values()].map((node) => node.settle()));
  return {
    noteFault(fault, isActive) {
      if (!isActive) return faultWindow.end(fault);
      // The fault must not excuse an end that came before it, and that no poll has seen yet.
      if (!faultWindow.wasOpenSince(clock.now())) void settleAll();
      faultWindow.begin(fault);
    },
    awaitExits(done) {
      const answer = drive.bound(done);
      callBack(settleAll(), () => answer());
    },
    hasUnprovenStops: () => [...nodes.values()].some(({ stopCounts }) => stopCounts.declared > 0),
  };
}

function onNode<Result>(
  { nodes, drive }: AttachedParts,
  node: NodeId,
  act: (node: AttachedNode) => Promise<Result>,
  done: (error: Error | undefined, result?: Result) => void,
): void {
  const found = nodes.get(node);
  callBack(found === undefined ? Promise.reject(unknownNode(node, [...nodes.keys()])) : act(found), drive.bound(done));
}

function attachmentRemarks({ options: { attachment }, nodes, keyPrefix, repaired }: AttachedParts): string[] {
  const all = [...nodes.values()];
  const returned = all.filter(({ earlyReturnCount }) => earlyReturnCount > 0).map(({ name }) => name);
  const ofSupervisor = `something else started ${returned.join(', ')} again after a kill, which ended those faults early. For long outages, let \`kill\` stop the supervisor too`;
  const restarted = all.filter(({ awaitsManager }) => !awaitsManager);
  const ofManager = describePlannedStops(new Map(restarted.map(({ name, stopCounts }) => [name, stopCounts])), attachment);
  return [
    ...all.flatMap(({ name, awaitsManager }) =>
      awaitsManager ? `${name} has ended, and no manager has started it again. It is still down` : [],
    ),
    ...(ofManager === undefined ? [] : [ofManager]),
    `attached to ${attachment.name}; the run's keys and tables begin with ${keyPrefix}, and stay there`,
    ...(repaired.length === 0 ? [] : [`an earlier run had left faults on ${repaired.join(', ')}, which were undone first`]),
    ...(returned.length === 0 ? [] : [ofSupervisor]),
    ...all.flatMap(({ name, log }) => (log.endedBy === undefined ? [] : `the log of ${name} is incomplete: \`logs\` ${log.endedBy}`)),
  ];
}
