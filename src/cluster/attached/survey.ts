/**
 * Finds out which faults the hosts of an attach file allow. A command does that before it plans its runs, so that a default run leaves
 * the others out, and only a run that asks for one of them is refused.
 */
import { randomUUID } from 'node:crypto';
import { type Attachment, defined, type HostLacks, type NodeId, toError } from '../../core/index.ts';
import { noGuard } from '../local/index.ts';
import { whyNoCuts } from './cuts.ts';
import type { Host } from './host/index.ts';
import { hasHosts, holdTarget, nodeCommandsOf } from './target.ts';

/** Never rejects: a target that refuses is the result of the first run, which masks the secrets in the message. */
export async function surveyTarget(attachment: Attachment): Promise<Attachment> {
  if (!hasHosts(attachment)) return attachment;
  let hosts: ReadonlyMap<NodeId, Host>;
  try {
    hosts = await holdTarget({ attachment, runId: `survey-${randomUUID().slice(0, 8)}`, guard: noGuard, lost: () => {} });
  } catch (error) {
    return { ...attachment, survey: { refusal: toError(error) } };
  }
  const repaired = [...hosts].filter(([, { wasRepaired }]) => wasRepaired).map(([node]) => node);
  // The run names a node that is down, or a mistake in `pid`.
  const lacks = await findLacks(attachment, hosts).catch(() => ({}));
  await Promise.allSettled([...new Set(hosts.values())].map((host) => host.close()));
  return { ...attachment, survey: { lacks, repaired } };
}

/** A fault that one node cannot have is left out for all, because scenarios choose their nodes by their roles. */
export async function findLacks(attachment: Attachment, hosts: ReadonlyMap<NodeId, Host>): Promise<HostLacks> {
  const ofNodes = [...hosts].map(async ([node, host]) => {
    const commands = nodeCommandsOf(attachment, node);
    const { pause, kill } = commands === undefined ? {} : await host.lacks(commands);
    return { pause: pause && `pauses cannot reach ${node}: ${pause}`, kill: kill && `kills cannot reach ${node}: ${kill}` };
  });
  const all = await Promise.all(ofNodes);
  return defined({
    partition: whyNoCuts(hosts),
    pause: all.find(({ pause }) => pause !== undefined)?.pause,
    kill: all.find(({ kill }) => kill !== undefined)?.kill,
  });
}
