/**
 * A node misses what the others do, and a node is lost while it catches up. A former leader may
 * also have to give up what it did alone.
 */
import type { Schedule, Script } from '../../core/index.ts';
import { interruptReturn, isolated, type Sequence } from './sequence.ts';

export const interruptedCatchUp: Schedule<Sequence> = {
  name: 'interrupted-catch-up',
  description:
    'Lets a node fall behind, and takes a node away, usually the leader, while the first one ' +
    'catches up. Runs with `fault-sequences` can have this.',
  *run(sequence: Sequence): Script {
    const { atMs } = sequence.request;
    const isLeader = sequence.draw('leader', [true, false]);
    const spec = isLeader ? isolated('leader') : sequence.loss('absence', 'follower');
    const forMs = sequence.failovers('absence', isLeader ? [1, 1.3, 2] : [0.5, 1, 2]);
    const absence = yield* sequence.add(spec, { atMs }, forMs);
    yield* interruptReturn(sequence, absence);
  },
};
