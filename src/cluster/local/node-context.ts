import { chmodSync, chownSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import {
  type Bound,
  type Clock,
  type Done,
  defined,
  deriveSeed,
  type LaunchCommand,
  type Listening,
  type Ms,
  type NodeCommand,
  type NodeId,
  type NodeLaunch,
  type ResolvedService,
  type RunState,
} from '../../core/index.ts';
import type { Credentials } from '../../network/index.ts';
import type { ForcedStop, LateStart, NodeDeath, ProcessCrash, StartOptions } from '../cluster.ts';
import type { AssertionFiles } from './assertion-files.ts';
import type { BootIds } from './boot-ids.ts';
import type { Guard } from './guard.ts';
import type { LineFilter, NodeOutput } from './log-file.ts';
import type { Machines } from './machines.ts';
import type { NodeClocks } from './node-clocks.ts';
import type { NodeUser } from './node-user.ts';
import { onThisPlatform } from './platform.ts';
import type { ProcessExit, SpawnOptions } from './process.ts';
import type { Refusals } from './proxies.ts';
import type { SharedMemory } from './shared-memory.ts';
import type { StdioNodes } from './stdio-nodes.ts';

/** A cluster whose files outlast it, so that a later one can start on them. Both run in a private network, and so get the same ports. */
export interface KeptCluster {
  /** Contains the folders of all nodes, and is not removed. */
  readonly workFolder: string;
  /** The time at which the cluster's clock begins. */
  readonly startMs: Ms;
  readonly state: RunState;
  readonly setUpNodes: readonly NodeId[];
  didSetUp?(node: NodeId): void;
}

/** What a node gets from its cluster. */
export interface NodeContext {
  readonly service: ResolvedService;
  readonly credentials: Credentials;
  readonly seed: number;
  readonly runId: string;
  /** Contains the folders of all nodes. Absolute path. */
  readonly workFolder: string;
  readonly kept?: KeptCluster | undefined;
  readonly user?: NodeUser | undefined;
  readonly runState?: RunState;
  readonly readyTimeoutMs: Ms;
  readonly clock: Clock;
  readonly guard: Guard;
  readonly sharedMemory?: SharedMemory;
  readonly bootIds?: BootIds;
  /** Absent: the node runs on the harness's machine. */
  readonly machines?: Machines | undefined;
  /** The host of each node's ports. Default: 127.0.0.1. */
  readonly hosts?: Readonly<Record<NodeId, string>>;
  /** Ports reserved for this node, for programs that must be given the ports on which they listen. */
  ports(node: NodeId): Required<Listening>;
  /** The addresses at which the node must dial its peers. */
  peers(node: NodeId): Readonly<Record<NodeId, string>>;
  /** The address at which every node can dial each node. */
  addresses(): Readonly<Record<NodeId, string>>;
  otherPorts?(): NodeLaunch['otherPorts'];
  /** The port of each sidecar of this node, and its address on all nodes. */
  sidecars(node: NodeId): NodeLaunch['sidecars'];
  /** The refused connections between this node and its peers so far. */
  refusals(node: NodeId): readonly Refusals[];
  /** Runs the system's `setUp`. Returns a function that ends it early. */
  setUp?(launch: NodeLaunch, bound: Bound, done: Done): () => void;
  /** Called when the node's process has been spawned. */
  spawned?(node: NodeId): void;
  /** Called when the node's processes have got SIGSTOP, their stop signal or SIGKILL. */
  signalled?(change: 'paused' | 'stopping' | 'killed'): void;
  /** Called when the node's process has ended, before `died` and all other callbacks. */
  exited(node: NodeId): void;
  /** `isStarting`: it was not ready yet. */
  died(death: NodeDeath, isStarting: boolean): void;
  crashed?(crash: ProcessCrash): void;
  forced?(stop: ForcedStop): void;
  late(start: LateStart): void;
  /** Only for nodes on standard streams. */
  readonly stdio?: StdioNodes | undefined;
  /** The files that the node writes. */
  readonly output: NodeOutput;
  readonly assertions?: AssertionFiles;
  /** Called when a program has ended by itself, and starts again as `restart` says. */
  restarted?(exit: ProcessExit): void;
  /** Called in place of `died` if a node that may be a one-shot script has ended with exit code 0. */
  finished?(): void;
  /** Whether a node that was taken for a worker has turned out to listen. */
  isServer?(): boolean;
  readonly clocks?: NodeClocks | undefined;
  readonly secrets?: NodeSecrets;
}

/** Secret variables for the nodes. They must not be readable in any file of the run. */
export interface NodeSecrets {
  readonly environment: Readonly<Record<string, string>>;
  /** Masks secrets in whole lines of a log, and keeps the number of lines. */
  readonly filter: (text: string) => string;
  /** Returns the filter for all lines of a node's stored log. Default: `filter`. */
  readonly openLogFilter?: (node: NodeId) => LineFilter;
  /** Masks only the secrets that the run was given, because checkers need the rest. Default: `filter`. */
  readonly traceFilter?: LineFilter;
  /** Whether the run was given no secret so far: a launch command may bring the first one. Default: false. */
  readonly isEmpty?: () => boolean;
  /** Called with the variables of a command that the system runs for a node, before the command starts. */
  readonly learn?: (environment: Readonly<Record<string, string>>) => void;
  /** Called before a node is set up, and with its command before that starts. */
  readonly launched?: (launch: NodeLaunch, command?: LaunchCommand) => void;
}

export function nodeFolders(node: NodeId, workFolder: string): Pick<NodeLaunch, 'dataFolder' | 'notesFolder'> {
  return { dataFolder: join(workFolder, node, 'data'), notesFolder: join(workFolder, node, 'notes') };
}

/** Creates the node's folders and returns what the system needs for this boot. */
export function prepareLaunch(node: NodeId, boot: number, options: StartOptions, context: NodeContext): NodeLaunch {
  const { variant, args, config } = options;
  const { user, output, service, runState = {}, hosts = {} } = context;
  const { traceFile } = output;
  const folders = nodeFolders(node, context.workFolder);
  for (const folder of [...Object.values(folders), dirname(traceFile)]) mkdirSync(folder, { recursive: true });
  if (user !== undefined) {
    chmodSync(dirname(folders.dataFolder), 0o711);
    if (service.observation.traced) writeFileSync(traceFile, '', { flag: 'a' });
    for (const path of [...Object.values(folders), ...(service.observation.traced ? [traceFile] : [])]) chownSync(path, user.uid, user.gid);
  }
  return {
    node,
    boot,
    seed: deriveSeed(context.seed, 'nodes'),
    ...folders,
    traceFile,
    host: hosts[node] ?? '127.0.0.1',
    hosts,
    peers: context.peers(node),
    addresses: context.addresses(),
    sidecars: context.sidecars(node),
    ports: context.ports(node),
    ...defined({ variant, otherPorts: context.otherPorts?.() }),
    args,
    config,
    state: runState,
  };
}

/** The command of one boot. A service that declares its ports need not repeat them in it. */
export function buildBootCommand(launch: NodeLaunch, { service, secrets }: NodeContext): LaunchCommand {
  const command = prepareCommand(service.nodes.launch(onThisPlatform(launch, service.name)), service);
  secrets?.launched?.(launch, command);
  return service.nodes.ports === undefined ? command : { ...command, listens: launch.ports };
}

/** Writes the command's files, which the node's user must be able to read, and adds the image of its service. */
export function prepareCommand<Command extends NodeCommand>(command: Command, { nodes: { image } }: ResolvedService): Command {
  for (const [path, text] of Object.entries(command.files ?? {})) {
    if (mkdirSync(dirname(path), { recursive: true }) !== undefined) chmodSync(dirname(path), 0o755);
    writeFileSync(path, text);
    chmodSync(path, 0o644);
  }
  return image === undefined ? command : { ...command, image: command.image ?? image };
}

type SpawnContext = Pick<
  NodeContext,
  'assertions' | 'bootIds' | 'clock' | 'clocks' | 'runId' | 'output' | 'secrets' | 'sharedMemory' | 'user' | 'machines' | 'workFolder'
>;

/** How every process of the node is spawned. To be called after its command is known, which may have brought a secret. */
export function spawnOptionsOf(node: NodeId, context: SpawnContext): Omit<SpawnOptions, 'command' | 'heading'> {
  const { clock, runId, output, secrets, sharedMemory, user, machines } = context;
  return {
    node,
    clock,
    runId,
    sharedMemory,
    user,
    logFile: output.logFile,
    shownLogFile: output.shownLogFile,
    ...defined({ filter: secrets?.filter }),
    logPipe: output.lines && { folder: context.workFolder, lines: output.lines },
    bootIdFile: context.bootIds?.fileOf(node, context.workFolder),
    wrap: machines && ((command) => machines.wrap(node, command)),
    // The library of the clocks was built for this machine's C library.
    environment: ({ image }) => ({
      ...context.assertions?.variables(node),
      ...(image === undefined && context.clocks?.variables(node)),
      ...secrets?.environment,
    }),
  };
}
