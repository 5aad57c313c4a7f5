/** Which faults an attach file makes possible. This follows from the file, and from the survey of its hosts if there was one. */
import { type Attachment, faultKindOf } from '../../core/index.ts';
import type { Capabilities } from '../index.ts';
import { hasHosts, hostKeyOf } from './target.ts';

export const NO_DISKS = 'an attached cluster has no faults of disks';
export const NO_CLOCKS = 'an attached cluster has no faults of clocks';
const NO_PROXIES = 'the nodes of an attached cluster reach each other without proxies, so their links can only be cut';

export function attachedCapabilities(attachment: Attachment): Capabilities {
  const { file, faults, moduleFaults } = attachment;
  return {
    can: (kind) => whyNot(kind, attachment) ?? true,
    canOwn: (kind) =>
      Object.hasOwn(faults, kind) ||
      moduleFaults.includes(kind) ||
      `on an attached cluster, a fault of the module runs only if \`moduleFaults\` in ${file} names it`,
    separateDisks: () => NO_DISKS,
    watchesFiles: () => NO_DISKS,
    onlyCutsBetweenNodes: NO_PROXIES,
  };
}

function whyNot(kind: string, attachment: Attachment): string | undefined {
  const { lacks = {} } = attachment.survey ?? {};
  if (kind === 'partition') return whyNoPartitions(attachment) ?? lacks.partition;
  if (kind === 'pause') return whyNoPauses(attachment) ?? lacks.pause;
  if (kind === 'kill') return whyNoKills(attachment) ?? lacks.kill;
  if (kind === 'restart')
    return `an attached cluster has no graceful restarts. A command in \`faults\` of ${attachment.file} can restart a node`;
  const described = faultKindOf(kind);
  if (described === undefined) return `an attached cluster has no fault "${kind}"`;
  const { acts, simulatedOnly } = described;
  if (acts === undefined || acts.on === 'load') return simulatedOnly;
  return acts.on === 'clocks' ? NO_CLOCKS : NO_DISKS;
}

function whyNoPartitions(attachment: Attachment): string | undefined {
  const { file, nodes } = attachment;
  if (!hasHosts(attachment)) return `partitions need \`exec\` in ${file}`;
  const hosts = Object.keys(nodes).map((node) => hostKeyOf(attachment, node));
  return new Set(hosts).size === hosts.length
    ? undefined
    : `partitions need a host for each node, and \`exec\` in ${file} leads to shared ones`;
}

export function whyNoPauses({ file, pid }: Attachment): string | undefined {
  return pid === undefined ? `pauses need \`exec\` and \`pid\` in ${file}` : undefined;
}

export function whyNoKills({ file, start }: Attachment): string | undefined {
  return start === undefined ? `kills need \`exec\`, \`pid\` and \`start\` in ${file}` : undefined;
}

/** Whether the harness knows of each new process of a node. A command or a manager may replace one at any time. */
export function seesRestarts({ pid, faults, plannedRestarts }: Attachment): boolean {
  return pid !== undefined && plannedRestarts !== true && Object.keys(faults).length === 0;
}
