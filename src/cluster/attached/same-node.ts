/** The mark is on the host, and writes go to the address. Before the first write, a run shows that both are the same node. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { type Address, type Attachment, type Clock, type Ms, messageOf } from '../../core/index.ts';
import type { ProbeResult } from '../local/index.ts';
import type { AttachedNode, RemoteProcess } from './attached-node.ts';
import { refusal } from './target.ts';

/** The pause lasts this much, and several times as long as the node's answer took before. */
const TRIAL_PAUSE_MS: Ms = 200;
const TRIAL_PAUSE_ANSWERS = 4;
const CONNECT_MAX_MS: Ms = 10_000;

interface SameNodeContext {
  readonly attachment: Attachment;
  readonly clock: Clock;
  /** Why the nodes cannot be paused, if they cannot. */
  readonly whyNoPause: string | undefined;
  /** Asks whether the node is ready. */
  probe(timeoutMs?: Ms): Promise<ProbeResult>;
}

export async function requireSameNode({ name, remote, title }: AttachedNode, context: SameNodeContext): Promise<void> {
  const { attachment, whyNoPause } = context;
  const address = attachment.nodes[name];
  if (remote === undefined || address === undefined) return;
  if (whyNoPause === undefined) {
    if (await isSilentInPause(remote, context)) return;
    const advice =
      attachment.container === undefined
        ? 'So the address leads to another node or cluster than `exec`, or `pid` names another process, or `ready` and `status` of the module do not dial `{host}`. Nothing was written.'
        : 'So the address leads to another node or cluster than `container`, or `ready` and `status` of the module do not dial `{host}`. Nothing was written.';
    throw refusal(`${attachment.file}: ${title} answered while its process was paused. ${advice}`);
  }
  const doubt = await followConnection(address, remote);
  if (doubt === undefined) return;
  const seen = `nothing shows that ${title} is on the marked host: ${doubt}, and ${whyNoPause}`;
  throw refusal(`${attachment.file}: ${seen}. Nothing was written.`);
}

async function isSilentInPause({ host, commands }: RemoteProcess, { clock, probe }: SameNodeContext): Promise<boolean> {
  const askedAtMs = clock.now();
  await probe();
  const pauseMs = Math.ceil(TRIAL_PAUSE_MS + TRIAL_PAUSE_ANSWERS * (clock.now() - askedAtMs));
  await host.pause(commands);
  const result = await probe(pauseMs);
  await host.resume(commands);
  return !('answer' in result);
}

/** Undefined if a connection to the address appears among the sockets of the host. A proxy in between changes its source port. */
async function followConnection(address: Address, { host, commands }: RemoteProcess): Promise<string | undefined> {
  const socket = connect(address).on('error', () => {});
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(CONNECT_MAX_MS) });
    const { localPort } = socket;
    const hasArrived = (await host.sockets(commands)).some(({ protocol, remote }) => protocol === 'tcp' && remote?.port === localPort);
    return hasArrived ? undefined : 'a connection to it was not seen there';
  } catch (error) {
    return `a connection to it failed (${messageOf(error)})`;
  } finally {
    socket.destroy();
  }
}
