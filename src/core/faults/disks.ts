/**
 * Damage to a disk is permanent, so it is limited to what a protocol must survive. All damage of a schedule affects one set of nodes, which
 * is drawn from the seed alone and is at most a minority. While some of these are lost, a fault that stops another node may leave no
 * majority until it ends; then service returns.
 */
import { fileCalls } from '../file-operation.ts';
import type { NodeId } from '../operation.ts';
import { drawInteger, drawItem, drawOrder } from '../random.ts';
import type { Ms } from '../time.ts';
import { type FaultDescription, type FaultFamily, hard, type NodeFault, onNodes, soft } from './description.ts';

const workingDisks: FaultFamily = {
  title: 'Working disks',
  about: {
    property:
      'Nothing is acknowledged before it is durable, one slow node does not stop the others, and a node reads exactly what it wrote, or refuses to serve.',
    broken:
      "An acknowledged write that is lost in a crash, a cluster that stalls because of its leader's disk, a node that goes on as if a failed write or fsync had succeeded, or one that restarts with a different log than the one it acknowledged.",
    proof: 'The disk counts the calls that it delayed, the calls that failed, and the bytes that it damaged.',
    cannotSee: 'Bad sectors that cannot be read. The damage of a misdirected write is permanent: the end of the fault does not repair it.',
    from: 'Bairavasundaram et al., "An Analysis of Data Corruption in the Storage Stack" (2008); Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage" (2018); TigerBeetle\'s simulated storage. For failing calls: PostgreSQL\'s "fsyncgate" (2018); Rebello et al., "Can Applications Recover from fsync Failures?" (2020).',
  },
};

const damagedDisks: FaultFamily = {
  title: 'Damaged disks',
  about: {
    property:
      'With a minority of damaged disks, no acknowledged data is lost: a node serves the data that it had acknowledged, or refuses to start.',
    broken: 'A lost or changed write, two leaders in a term, or a cluster that stops although a majority of the disks is intact.',
    proof: 'The disk reports what was damaged or wiped.',
    cannotSee:
      'A node that is replaced by an empty one with a new name, and damage to the last write, which a node cannot distinguish from a write torn by a crash. A disk gets at most one flipped bit or truncation, which stays. A node that lost its disk must not return, because without its earlier votes it could vote twice.',
    from: 'Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage" (2018); Ganesan et al., "Redundancy Does Not Imply Fault Tolerance" (2017).',
  },
};

/** In a cluster with fewer nodes, no disk may be damaged. */
const minDamaged = 3;

export interface SlowDisk extends NodeFault<'slow-disk'> {
  readonly latencyMs: Ms;
  readonly call?: (typeof fileCalls)[number];
  readonly file?: string;
  readonly occurrence?: number;
}

/** Whether the fault is a slow disk that holds one file operation, and delays no other. Only a FUSE disk can do that. */
export function holdsOperation(spec: { readonly kind: string }): spec is SlowDisk & Required<Pick<SlowDisk, 'call'>> {
  return spec.kind === 'slow-disk' && 'call' in spec;
}

const slownessMs: readonly (readonly [Ms, Ms])[] = [
  [10, 150],
  [10, 150],
  [300, 1500],
];

export const slowDisk: FaultDescription<SlowDisk> = {
  family: workingDisks,
  does: 'delays syncs by up to the given latency; in simulation also other disk calls. With `call`, it holds one file operation instead',
  goals: [{ of: 'disk', test: 'slow disks', event: 'has a slow disk' }],
  fields: {
    ...onNodes,
    latencyMs: { holds: 'duration', about: 'A delayed call takes up to this much longer' },
    call: {
      holds: 'choice',
      among: fileCalls,
      optional: true,
      about: 'Only one such call is held, for the whole latency or until the fault ends. It needs FUSE disks',
    },
    file: { holds: 'text', optional: true, about: 'With `call`: its path in the data folder, where `*` stands for any characters' },
    occurrence: { holds: 'count', optional: true, about: 'With `call`: the n-th such call is held, default the first' },
  },
  acts: { on: 'disks', rule: ({ latencyMs }) => ({ kind: 'slow', latencyMs }) },
  needsTracer: true,
  delaysWrites: true,
  drawn: {
    'slow-disk': soft(
      'makes the disk of one node slow',
      (seed, id) => {
        // One disk in three stalls: a call may take longer than an election.
        const [least, most] = drawItem(slownessMs, seed, 'slowness', id);
        return { kind: 'slow-disk', target: 'one', latencyMs: drawInteger(least, most, seed, 'latency', id) };
      },
      1,
    ),
  },
  detail: ({ latencyMs, call, file = '*' }) => (call === undefined ? ` ${latencyMs} ms` : ` at ${call} ${file}`),
};

export const failedFsync: FaultDescription<NodeFault<'failed-fsync'>> = {
  family: workingDisks,
  does: 'lets the next fsync fail, after which unsynced data may be lost; a node that ends itself restarts when the fault ends',
  goals: [{ of: 'disk', test: 'failed fsyncs', event: 'has a failed fsync' }],
  fields: onNodes,
  acts: { on: 'disks', rule: () => ({ kind: 'fail', error: 'EIO' }) },
  needsTracer: true,
  isolates: true,
  failsDiskCalls: true,
  delaysWrites: true,
  mayLeaveBadFiles: true,
  drawn: {
    'failed-fsync': hard('makes one fsync of a node fail', 1, () => ({ kind: 'failed-fsync', target: 'one' })),
  },
  befell: { one: 'had a failed fsync', several: 'had failed fsyncs' },
};

export const skippedFsync: FaultDescription<NodeFault<'skipped-fsync'>> = {
  family: workingDisks,
  does: 'confirms each fsync without doing it, so a power cut can take away what was synced meanwhile',
  goals: [{ of: 'disk', test: 'skipped fsyncs', event: 'has a skipped fsync' }],
  fields: onNodes,
  acts: { on: 'disks', rule: () => ({ kind: 'skip' }) },
  needsTracer: true,
  needsSeparateDisk: true,
  isUnnoticeable: true,
  mayLeaveBadFiles: true,
  drawn: {
    'skipped-fsync': soft('confirms the syncs of a node without doing them', () => ({ kind: 'skipped-fsync', target: 'one' }), 1),
  },
};

export const fullDisk: FaultDescription<NodeFault<'full-disk'>> = {
  family: workingDisks,
  does: 'leaves no free space for writes until the fault ends; a node that ends itself restarts then',
  goals: [{ of: 'disk', test: 'full disks', event: 'has a full disk' }],
  fields: onNodes,
  acts: { on: 'disks', rule: () => ({ kind: 'fail', error: 'ENOSPC' }) },
  needsSeparateDisk: true,
  isolates: true,
  failsDiskCalls: true,
  delaysWrites: true,
  mayLeaveBadFiles: true,
  drawn: {
    'full-disk': hard('fills the disk of one node', 1, () => ({ kind: 'full-disk', target: 'one' })),
  },
  befell: { one: 'had a full disk', several: 'had full disks' },
};

export const misdirectedWrite: FaultDescription<NodeFault<'misdirected-write'>> = {
  family: workingDisks,
  does: 'puts one append on older bytes of the same file instead of its correct position',
  goals: [{ of: 'disk', test: 'misdirected writes', event: 'has a misdirected write' }],
  fields: onNodes,
  acts: { on: 'disks', rule: () => ({ kind: 'misdirect' }) },
  simulatedOnly: 'only the simulated world can send a write to the wrong place of a disk',
  damagesDisk: true,
  mayLeaveBadFiles: true,
  drawn: {
    'misdirected-write': hard('puts one append of a node on older bytes of its disk', minDamaged, (seed, id, nodes) => ({
      kind: 'misdirected-write',
      target: victim(seed, id, nodes),
    })),
  },
};

export const bitRot: FaultDescription<NodeFault<'bit-rot'>> = {
  family: damagedDisks,
  does: 'kills the node and flips one bit in one of its files; the node restarts when the fault ends, if it can',
  goals: [{ of: 'disk', test: 'bit rot', event: 'has a flipped bit' }],
  fields: onNodes,
  acts: { on: 'processes', how: 'kill', damage: 'rot' },
  damagesDisk: true,
  mayLeaveBadFiles: true,
  drawn: {
    'bit-rot': hard('kills a node and flips a bit on its disk', minDamaged, (seed, id, nodes) => ({
      kind: 'bit-rot',
      target: victim(seed, id, nodes),
    })),
  },
  befell: { one: 'was left with a damaged disk', several: 'were left with damaged disks' },
};

export const truncatedFile: FaultDescription<NodeFault<'truncated-file'>> = {
  family: damagedDisks,
  does: 'kills the node and cuts off the end of one of its files; the node restarts when the fault ends, if it can',
  goals: [{ of: 'disk', test: 'truncated files', event: 'has a truncated file' }],
  fields: onNodes,
  acts: { on: 'processes', how: 'kill', damage: 'truncate' },
  damagesDisk: true,
  isUnnoticeable: true,
  mayLeaveBadFiles: true,
  drawn: {
    'truncated-file': hard('kills a node and cuts off the end of a file', minDamaged, (seed, id, nodes) => ({
      kind: 'truncated-file',
      target: victim(seed, id, nodes),
    })),
  },
  befell: { one: 'was left with a truncated file', several: 'were left with truncated files' },
};

export const diskLoss: FaultDescription<NodeFault<'disk-loss'>> = {
  family: damagedDisks,
  does: 'kills the node and deletes all of its data; the node never restarts',
  goals: [{ of: 'disk', test: 'disk losses', event: 'loses its disk' }],
  fields: onNodes,
  acts: { on: 'processes', how: 'kill', damage: 'wipe' },
  damagesDisk: true,
  isForGood: true,
  drawn: {
    'disk-loss': hard('kills a node and removes its disk permanently', minDamaged, (seed, id, nodes) => ({
      kind: 'disk-loss',
      target: victim(seed, id, nodes),
    })),
  },
  befell: { one: 'lost its disk', several: 'lost their disks' },
};

/**
 * One of the nodes whose disks this seed may damage. The set does not depend on the step, so it remains a minority however many such faults
 * there are.
 */
function victim(seed: number, id: string, nodes: readonly NodeId[]): NodeId[] {
  const victims = drawOrder(nodes, seed, 'damaged disks').slice(0, Math.floor((nodes.length - 1) / 2));
  return victims.length === 0 ? [] : [drawItem(victims, seed, 'victim', id)];
}
