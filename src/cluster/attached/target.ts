/** Asks the target for its consent, and holds its hosts. Nothing here writes to the cluster or injects a fault. */
import {
  type Attachment,
  attachRefused,
  commandForNode,
  defined,
  FaultlineError,
  type Ms,
  messageOf,
  type NodeId,
} from '../../core/index.ts';
import { describeFailure, type Guard, runShellCommand } from '../local/index.ts';
import { type Host, type HostSettings, type NodeCommands, openHost, openRestartingHost } from './host/index.ts';

/** How long `identity` and `reset` may take. */
export const COMMAND_MAX_MS: Ms = 60_000;
const SHOWN_CHARS_MAX = 100;

export interface TargetOptions {
  readonly attachment: Attachment;
  readonly runId: string;
  readonly guard: Guard;
  lost(error: Error): void;
}

export function refusal(message: string, cause?: unknown): FaultlineError {
  return new FaultlineError(attachRefused, message, { exitCode: 254, cause });
}

/** Resolves to the host of each node, or to none without `exec` and `container`. If one host refuses, the others are released. */
export async function holdTarget(options: TargetOptions): Promise<ReadonlyMap<NodeId, Host>> {
  const { attachment } = options;
  if (attachment.survey?.refusal !== undefined) throw attachment.survey.refusal;
  if (!hasHosts(attachment)) {
    await requireIdentity(options);
    return new Map();
  }
  const byKey = new Map<string, Promise<Host>>();
  const opening = Object.keys(attachment.nodes).map(async (node): Promise<[NodeId, Host]> => {
    const key = hostKeyOf(attachment, node);
    const host = byKey.get(key) ?? openHostOf(node, options);
    byKey.set(key, host);
    return [node, await host];
  });
  const results = await Promise.allSettled(opening);
  const hosts = new Map(results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : [])));
  const failed = results.find((result) => result.status === 'rejected');
  if (failed === undefined) return hosts;
  await Promise.allSettled([...new Set(hosts.values())].map((host) => host.close()));
  throw refusal(`${attachment.file}: ${messageOf(failed.reason)}`, failed.reason);
}

export function hasHosts({ exec, container }: Attachment): boolean {
  return exec !== undefined || container !== undefined;
}

/** Equal for the nodes that share a host. */
export function hostKeyOf(attachment: Attachment, node: NodeId): string {
  const { exec, container } = attachment;
  return commandForNode([exec, container?.engine, container?.name].join('\n'), attachment, node);
}

/** Undefined without `pid`. */
export function nodeCommandsOf(attachment: Attachment, node: NodeId): NodeCommands | undefined {
  const own = (command: string | undefined): string | undefined => command && commandForNode(command, attachment, node);
  const pid = own(attachment.pid);
  return pid === undefined ? undefined : { node, pid, ...defined({ kill: own(attachment.kill), start: own(attachment.start) }) };
}

function openHostOf(node: NodeId, { attachment, runId, guard, lost }: TargetOptions): Promise<Host> {
  const { folder, name, identity, exec, container } = attachment;
  const own = (command: string): string => commandForNode(command, attachment, node);
  const settings: HostSettings = {
    label: `the host of ${node}`,
    ...(exec === undefined ? { exec: [] } : transportOf(own(exec))),
    cwd: folder,
    name,
    ...(identity !== undefined && { identity: own(identity) }),
    runId,
    started: (pid) => guard.transport(pid),
    lost,
  };
  if (container === undefined) return openRestartingHost(settings);
  const ofNode = { ...container, engine: own(container.engine), name: own(container.name) };
  return openHost({ ...settings, label: `the container ${ofNode.name}`, container: ofNode });
}

function transportOf(command: string): Pick<HostSettings, 'exec' | 'program'> {
  return {
    // A shell that stayed in between would leave the program behind when it is killed.
    exec: ['sh', '-c', `${/[;&|(\n]/.test(command) ? '' : 'exec env '}${command} "$@"`, 'exec'],
    // A command may begin with a variable that holds a password.
    program: /^[\w./-]+(?=\s|$)/.exec(command)?.[0] ?? 'exec',
  };
}

/** With a placeholder in `identity`, each node is asked. */
async function requireIdentity({ attachment, guard }: TargetOptions): Promise<void> {
  const { file, folder, name, identity = '', nodes } = attachment;
  for (const text of new Set(Object.keys(nodes).map((node) => commandForNode(identity, attachment, node)))) {
    const result = await runShellCommand({ text, cwd: folder, timeoutMs: COMMAND_MAX_MS }, guard);
    if (result.failure !== undefined)
      throw refusal(`${file}: \`identity\` must print the mark of the target, but it ${describeFailure(result)}. Nothing was written.`);
    const mark = result.output.trim();
    if (mark === name) continue;
    const got = mark === '' ? 'printed nothing' : `printed ${JSON.stringify(mark.slice(0, SHOWN_CHARS_MAX))}`;
    const advice = 'If this is the cluster to break, its owner must mark it with that name. Nothing was written.';
    throw refusal(`${file}: the target has not consented: \`name\` is "${name}", but \`identity\` ${got}. ${advice}`);
  }
}
