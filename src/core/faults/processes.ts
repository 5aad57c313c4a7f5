import { drawItem } from '../random.ts';
import { type FaultDescription, type FaultFamily, fatal, hard, type NodeFault, onNodes } from './description.ts';

const processes: FaultFamily = {
  title: 'Processes and power',
  about: {
    property: 'Acknowledged data survives, and a node that was stopped does not act as if no time had passed.',
    broken: 'Lost writes, two votes in one term, or stale reads.',
    proof:
      'For a kill, the exit and a later boot; for a power cut, the lost bytes, and on a FUSE disk their files; for a pause, the stopped state of every thread; for a restart, the exit and the next boot. On real processes, `hasData` lists the nodes that had written to their disk under load when it lost power, and `unchanged` those that run the same executables and scripts after a restart with `binary`.',
    cannotSee:
      'Data that a process had written but not synced survives a kill in the page cache. So it takes a power cut to reveal a missing sync. These faults do not show disks that confirm a sync without doing it (`skipped-fsync`), or that damage their data (`bit-rot`, `misdirected-write`).',
    from: "Jepsen's kill and pause; power cuts after LazyFS, which also removes unsynced data.",
  },
};

const longOutage = { of: 'failover', test: 'long outages', event: 'is down or paused' } as const;

export const kill: FaultDescription<NodeFault<'kill'> & { readonly ignoresNeeds?: boolean }> = {
  family: processes,
  does: 'kills the process, which restarts from its disk after the fault',
  goals: [{ of: 'service', test: 'kills', event: 'is killed' }, longOutage],
  fields: {
    ...onNodes,
    ignoresNeeds: { holds: 'flag', optional: true, about: 'The node starts again even while a service that it `needs` is down' },
  },
  acts: { on: 'processes', how: 'kill' },
  drawn: {
    kill: hard('kills one node', 1, () => ({ kind: 'kill', target: 'one' })),
    'kill-leader': hard('kills the leader', 1, () => ({ kind: 'kill', target: 'leader' })),
    'kill-minority': hard('kills a minority', 3, () => ({ kind: 'kill', target: 'minority' })),
    'kill-all': { ...fatal('kills all nodes at one instant', 1, () => ({ kind: 'kill', target: 'all' })), isOnRequest: true },
  },
  befell: { one: 'was killed', several: 'were killed' },
};

export const pause: FaultDescription<NodeFault<'pause'>> = {
  family: processes,
  does: 'stops the process, which later continues where it was, for example as a leader that was replaced meanwhile',
  goals: [{ of: 'service', test: 'pauses', event: 'is paused' }, longOutage, { of: 'recovery' }],
  fields: onNodes,
  acts: { on: 'processes', how: 'pause' },
  needsProc: true,
  drawn: {
    pause: hard('stops the process of one node, and resumes it', 1, () => ({ kind: 'pause', target: 'one' })),
    'pause-leader': hard('stops the process of the leader, and resumes it', 1, () => ({ kind: 'pause', target: 'leader' })),
    'short-pauses': {
      ...hard('pauses one node after the other, each for a few heartbeats; often the leader', 1, (seed, id, _nodes, leaderIsKnown) => ({
        kind: 'pause',
        target: leaderIsKnown ? drawItem(['leader', 'one'], seed, 'paused', id) : 'one',
      })),
      isBurst: true,
    },
  },
  befell: { one: 'was paused', several: 'were paused' },
};

export const powerCut: FaultDescription<NodeFault<'power-cut'>> = {
  family: processes,
  does: 'kills the process and removes unsynced data: except on a disk image, a random part may survive or be torn',
  goals: [{ of: 'disk', test: 'power cuts', event: 'loses power' }],
  fields: onNodes,
  acts: { on: 'processes', how: 'power-cut' },
  onlyWhere: 'Linux: with `notesDurable`, as root, or on a [FUSE disk](../guides/disks.md)',
  needsProc: true,
  delaysWrites: true,
  mayLeaveBadFiles: true,
  drawn: {
    'power-cut': hard('cuts the power of one node, which loses unsynced data', 1, () => ({ kind: 'power-cut', target: 'one' })),
    'power-cut-majority': fatal('cuts the power of a majority at one instant', 1, () => ({ kind: 'power-cut', target: 'majority' })),
    'power-cut-all': fatal('cuts the power of all nodes at one instant', 1, () => ({ kind: 'power-cut', target: 'all' })),
  },
  befell: { one: 'lost power', several: 'lost power' },
};

export const restart: FaultDescription<NodeFault<'restart'> & { readonly binary?: string; readonly allAtOnce?: boolean }> = {
  family: processes,
  does: 'stops one node after the other gracefully, and starts each again before the next',
  goals: [{ of: 'service', test: 'graceful restarts', event: 'is restarted' }],
  fields: {
    ...onNodes,
    binary: { holds: 'text', optional: true, about: 'The setting `binary` that these nodes have from then on: an upgrade or a downgrade' },
    allAtOnce: { holds: 'flag', optional: true, about: 'Stops all of them before any starts again' },
  },
  detail: ({ binary }) => (binary === undefined ? '' : ` on ${binary}`),
  acts: { on: 'processes', how: 'restart' },
  isolates: true,
  drawn: {
    restart: hard('restarts one node gracefully', 1, () => ({ kind: 'restart', target: 'one' })),
    'rolling-restart': hard('restarts all nodes gracefully, one after the other', 1, () => ({ kind: 'restart', target: 'all' })),
  },
  befell: { one: 'was restarted', several: 'were restarted' },
};
