/** The mark is on the host, and writes go to the address. Before the first write, a run shows that both are the same node. */
import type { Attachment, Clock, Ms } from '../../core/index.ts';
import type { ProbeResult } from '../local/index.ts';
import type { AttachedNode } from './attached-node.ts';
import { refusal } from './target.ts';

/** The pause lasts this much, and several times as long as the node's answer took before. */
const TRIAL_PAUSE_MS: Ms = 200;
const TRIAL_PAUSE_ANSWERS = 4;

interface SameNodeContext {
  readonly attachment: Attachment;
  readonly clock: Clock;
  /** Asks whether the node is ready. */
  probe(timeoutMs?: Ms): Promise<ProbeResult>;
}

/** A pause of the process must silence the address. */
export async function requireSameNode({ remote, title }: AttachedNode, { attachment, clock, probe }: SameNodeContext): Promise<void> {
  if (remote === undefined) return;
  const { host, commands } = remote;
  const askedAtMs = clock.now();
  await probe();
  const pauseMs = Math.ceil(TRIAL_PAUSE_MS + TRIAL_PAUSE_ANSWERS * (clock.now() - askedAtMs));
  await host.pause(commands);
  const result = await probe(pauseMs);
  await host.resume(commands);
  if (!('answer' in result)) return;
  const advice =
    'So the address leads to another node or cluster than `exec`, or `pid` names another process, or `ready` and `status` of the module do not dial `{host}`. Nothing was written.';
  throw refusal(`${attachment.file}: ${title} answered while its process was paused. ${advice}`);
}
