/** Calls the functions of a system that work on the cluster for a while: `setUp`, `bootstrap`, and faults with `control`. */

import { setMaxListeners } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import {
  type Bound,
  type Clock,
  Deadline,
  describeExit,
  FaultlineError,
  type JsonObject,
  type Ms,
  type NodeCommand,
  type NodeId,
  type RunningCluster,
  toError,
  withinBound,
} from '../../core/index.ts';
import { type Cluster, type ControlCall, isRefusal, refusedNow, tooLate } from '../cluster.ts';
import type { Guard } from './guard.ts';
import { openGrowingFile } from './log-file.ts';
import type { Machines } from './machines.ts';
import { type NodeProcess, type ProcessExit, type SpawnOptions, spawnProcess } from './process.ts';
import { errorHttpStatus, readyBound } from './readiness.ts';

/** The function of a fault may have to wait for nodes that other faults hold down, so it gets this multiple of `readyTimeoutMs`. */
export const CONTROL_TIMEOUT_FACTOR = 6;

const UP_POLL_MS: Ms = 10;
/** More output of a command is only in the log. */
const OUTPUT_BYTES_MAX = 1024 * 1024;

export interface ModuleCall<Result> {
  /** For messages: `setUp of n1`. */
  readonly name: string;
  readonly config: JsonObject;
  readonly bound: Bound;
  act(cluster: RunningCluster): Result | Promise<Result>;
}

export interface ModuleCalls {
  /**
   * Calls back once, when the function has ended and none of its commands runs any more. If it takes too long, the error has the code
   * `tooLate`. Returns a function that ends the call early.
   */
  call<Result>(call: ModuleCall<Result>, done: (error: Error | undefined, result?: Result) => void): () => void;
  /** Ends all calls early. */
  abort(): void;
}

interface ModuleCallsOptions extends Pick<RunningCluster, 'nodes' | 'state' | 'hosts' | 'ports' | 'isUp'> {
  readonly machines?: Machines | undefined;
  readonly clock: Clock;
  readonly guard: Guard;
  /** Receives each command while it runs, with its node. */
  readonly commands: Map<NodeProcess, NodeId>;
  addresses(): RunningCluster['addresses'];
  /** Writes the files of the command. Returns it with the image of the node if it has one. */
  complete(node: NodeId, command: NodeCommand): NodeCommand;
  spawnOptions(node: NodeId, command: NodeCommand): Omit<SpawnOptions, 'command' | 'heading'>;
}

export function createModuleCalls(options: ModuleCallsOptions): ModuleCalls {
  const { nodes, state, hosts, ports, isUp, clock, guard, machines, commands } = options;
  const aborts = new Set<() => void>();

  return {
    call,
    abort() {
      for (const abort of [...aborts]) abort();
    },
  };

  function call<Result>({ name, config, bound, act }: ModuleCall<Result>, done: (error: Error | undefined, result?: Result) => void) {
    const controller = new AbortController();
    const { signal } = controller;
    // A function that polls may pass the signal to many sockets, of which Node would warn.
    setMaxListeners(0, signal);
    const own: NodeProcess[] = [];
    const conclude = (error: Error | undefined, result?: Result): void => {
      if (signal.aborted) return;
      controller.abort();
      deadline.cancel();
      aborts.delete(abort);
      for (const process of own) process.kill();
      const ends = own.map((process) => new Promise((resolve) => process.whenExited(resolve)));
      // setImmediate leaves the promise, so that an error in the callback does not become a rejection that nobody handles.
      void Promise.all(ends).then(() => setImmediate(done, error, result));
    };
    const abort = (): void => conclude(new FaultlineError('call-aborted', `${name} was ended early.`));
    const deadline = new Deadline(clock, bound).onExpiry(() => {
      conclude(new FaultlineError(tooLate, `${name} did not end ${withinBound(bound)}.`));
    });
    aborts.add(abort);
    const cluster: RunningCluster = {
      nodes,
      config,
      state,
      signal,
      host: '127.0.0.1',
      hosts,
      addresses: options.addresses(),
      ports: (node) => ports(known(node)),
      isUp: (node) => isUp(known(node)),
      async whenUp(node) {
        while (!isUp(known(node))) await delay(UP_POLL_MS, undefined, { signal });
      },
      async run(node, given) {
        signal.throwIfAborted();
        const command = options.complete(known(node), given);
        if (machines === undefined) return run(node, command, own);
        const release = await hold(machines, node, command);
        const before = own.length;
        const output = signal.aborted ? Promise.reject(signal.reason) : run(node, command, own);
        const process = own[before];
        if (process === undefined) release();
        else process.whenExited(release);
        return output;
      },
    };
    new Promise<Result>((resolve) => resolve(act(cluster))).then(
      (result) => conclude(undefined, result),
      (error: unknown) => conclude(toError(error)),
    );
    return abort;
  }

  function known(node: NodeId): NodeId {
    if (!nodes.includes(node)) throw new Error(`expected one of the nodes ${nodes.join(', ')}, got ${JSON.stringify(node)}`);
    return node;
  }

  async function run(node: NodeId, command: NodeCommand, own: NodeProcess[]): Promise<string> {
    let firstExited: (exit: ProcessExit) => void = () => {};
    const exit = new Promise<ProcessExit>((resolve) => {
      firstExited = resolve;
    });
    // A command may leave a server for the next command, as `pg_ctl start` does.
    const lasting = { isStarting: () => true, firstExited };
    const process = spawnProcess({ ...options.spawnOptions(node, command), ...lasting, command, heading: `${node}, ${command.file}` });
    own.push(process);
    commands.set(process, node);
    guard.spawned(process.pid, process.startTime);
    process.whenExited(() => {
      commands.delete(process);
      guard.ended(process.pid);
    });
    const { how } = await exit;
    if (how === 'exit code 0') return readOutput(process);
    const log = process.explain();
    const what = `could not run ${command.file}, which ${describeExit(how)}`;
    const failedNode = { node, what, ...log, logFile: process.shownLogFile };
    throw new FaultlineError('command-failed', [`${node} ${what}.`, ...log.lastLines].join('\n  '), { failedNode });
  }
}

/** `Cluster.control` on real processes. */
export function controlCall(
  call: ModuleCalls['call'],
  readyTimeoutMs: Ms,
  { name, config, timeoutMs, act }: ControlCall,
  done: Parameters<NonNullable<Cluster['control']>>[1],
): void {
  const bound = timeoutMs === undefined ? readyBound(readyTimeoutMs, CONTROL_TIMEOUT_FACTOR) : { ms: timeoutMs };
  call({ name, config, bound, act: async (running) => (await act(running)) ?? null }, (error, result) =>
    done(error !== undefined && isRefusal(errorHttpStatus(error)) ? new FaultlineError(refusedNow, error.message) : error, result),
  );
}

function hold(machines: Machines, node: NodeId, command: NodeCommand): Promise<() => void> {
  return new Promise((resolve, reject) =>
    machines.hold(node, command, (error, release) => (release === undefined ? reject(error) : resolve(release))),
  );
}

function readOutput({ logFile, logOffset }: NodeProcess): string {
  const file = openGrowingFile(logFile, logOffset);
  const pieces: Buffer[] = [];
  file.read(OUTPUT_BYTES_MAX, (bytes) => pieces.push(Buffer.from(bytes)));
  file.close();
  return Buffer.concat(pieces).toString();
}
