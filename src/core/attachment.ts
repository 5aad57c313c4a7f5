/** A cluster that already runs, as the file of `--attach` describes it. Its commands may hold credentials, so no run stores it. */
import type { NodeId } from './operation.ts';
import type { Address } from './system.ts';
import type { Ms } from './time.ts';

export interface Attachment {
  /** The path of the file, for messages. */
  readonly file: string;
  /** The folder of the file, in which commands run on this machine. */
  readonly folder: string;
  /** The mark of the target must say this. */
  readonly name: string;
  /** Where each node listens for clients. */
  readonly nodes: Readonly<Record<NodeId, Address>>;
  /** The only node is an address in front of nodes that are not known. */
  readonly isEndpoint: boolean;
  /** Default: the port of clients. */
  readonly statusPort?: number;
  /** Runs its arguments on the host of a node. With it, the next five run there. */
  readonly exec?: string;
  readonly identity?: string;
  readonly pid?: string;
  readonly kill?: string;
  readonly start?: string;
  readonly logs?: string;
  /** Each node is a whole container. `pid`, `start` and by default `logs` are then the commands of its engine. */
  readonly container?: AttachedContainer;
  /** A manager stops and starts the nodes on purpose during faults. */
  readonly plannedRestarts?: boolean;
  /** Empties the data of a workload that cannot have keys of its own. */
  readonly reset?: string;
  readonly faults: Readonly<Record<string, CommandFault>>;
  /** The faults of the system's module that may run. */
  readonly moduleFaults: readonly string[];
  /** What the hosts have shown before the runs were planned. `repaired`: the nodes whose hosts had faults of an earlier run. */
  readonly survey?: { readonly lacks?: HostLacks; readonly repaired?: readonly NodeId[]; readonly refusal?: Error };
}

interface AttachedContainer {
  /** A command that takes Docker's arguments. */
  readonly engine: string;
  /** With placeholders. */
  readonly name: string;
  /** False if the file has its own `logs`. */
  readonly hasEngineLog: boolean;
}

/** Why the hosts cannot have a built-in fault that their file allows, as sentences with the remedy. */
export type HostLacks = Readonly<Partial<Record<'partition' | 'pause' | 'kill', string>>>;

/** A fault that consists of the user's commands. They run on this machine. */
export interface CommandFault {
  readonly begin: string;
  readonly end?: string;
  /** `succeeds`: it fails before the fault, and succeeds during it. `changes`: the fault changes its output. */
  readonly proof?: { readonly command: string; readonly shows: 'succeeds' | 'changes' };
  /** How long the proof may take to show the fault, or its end. */
  readonly withinMs: Ms;
  /** Which nodes a random schedule affects. */
  readonly target: string;
}

/** The node that stands for an `endpoint`. */
export const ENDPOINT_NODE = 'endpoint';

/** The code of the error with which a run refuses its target, before any write or fault. The run is broken, and exits with 254. */
export const attachRefused = 'attach-refused';

/** `${host}` belongs to the shell. */
const placeholders = /(?<!\$)\{(node|host|port)\}/g;

export function namesNode(command: string | undefined): boolean {
  return command?.match(placeholders) != null;
}

/** The command for one node. The reader of the file allows only names and hosts that mean nothing to a shell, in quotes or not. */
export function commandForNode(command: string, { nodes }: Attachment, node: NodeId): string {
  const values: Readonly<Record<string, unknown>> = { node, ...nodes[node] };
  return command.replace(placeholders, (_, name: string) => String(values[name]));
}

/** All commands of the file. */
export function attachmentCommands({ exec, identity, pid, kill, start, logs, reset, faults }: Attachment): string[] {
  const ofFaults = Object.values(faults).flatMap(({ begin, end, proof }) => [begin, end, proof?.command]);
  return [exec, identity, pid, kill, start, logs, reset, ...ofFaults].filter((command) => command !== undefined);
}
