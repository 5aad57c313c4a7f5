/** Extends the calls for a node's disk to the disks of other nodes on which it has shared volumes. */
import { promisify } from 'node:util';
import { disksUsedBy, getOrInsert, type NodeId, type ResolvedSystem } from '../../core/index.ts';
import { callBack } from './drive.ts';
import type { DiskOwner, NodeDisks } from './node-disks.ts';

export function withSharing(disks: NodeDisks, system: ResolvedSystem, owners: ReadonlyMap<NodeId, DiskOwner>): NodeDisks {
  if (system.services.every(({ layout }) => (layout.sharedDisks ?? []).length === 0)) return disks;
  const prepare = promisify(disks.prepare);
  /** A node may start before the one whose disk it uses, or at the same time. */
  const mounts = new Map<NodeId, Promise<unknown>>();
  return {
    ...disks,
    prepare(owner, done) {
      const used = disksUsedBy(system, owner.node).flatMap((node) => owners.get(node) ?? []);
      const mounted = Promise.all(used.map((each) => getOrInsert(mounts, each.node, () => prepare(each))));
      callBack(mounted, (error) => (error === undefined ? disks.prepare(owner, done) : done(error)));
    },
    async sync(node) {
      await Promise.all(disksUsedBy(system, node).map(disks.sync));
    },
    hasFailed: (node) => disksUsedBy(system, node).some(disks.hasFailed),
  };
}
