/**
 * A node that has given up on the leader returns at the instant at which the leader is lost, so an
 * election begins without the usual wait. Often clients were held meanwhile, so that the node has
 * missed nothing and can win; and often the nodes that it needs have just restarted.
 */
import { type FaultSpec, majorityOf, type Schedule, type Script, type Target, type When } from '../../core/index.ts';
import { isolated, restartAtOnce, type Sequence } from './sequence.ts';

export const leaderExchange: Schedule<Sequence> = {
  name: 'leader-exchange',
  description:
    'Reconnects a partitioned node at the instant at which the leader is lost, often while ' +
    'other nodes restart. Runs with `fault-sequences` can have this.',
  *run(sequence: Sequence): Script {
    const { atMs, nodes, timing } = sequence.request;
    const [node = '', ...others] = sequence.order('nodes', nodes);
    const absenceMs = sequence.failovers('absence', [1, 1.2]);
    if (sequence.draw('idle', [true, true, false])) {
      const holdClients: FaultSpec = { kind: 'hold', from: 'clients', to: 'nodes' };
      yield* sequence.add(holdClients, { atMs }, absenceMs + 2 * timing.roundMs);
    }

    const leavesAtMs = atMs + timing.roundMs;
    const target: Target = [node];
    const inbound: FaultSpec = { kind: 'partition', shape: 'one-way', target, direction: 'in' };
    const absence = sequence.draw('absence kind', [isolated(target), inbound]);
    yield* sequence.add(absence, { atMs: leavesAtMs }, absenceMs);

    const onReturn: When = { atMs: leavesAtMs + absenceMs };
    const isIsolated = sequence.draw('loss kind', [true, false]);
    const loss = isIsolated ? isolated('leader') : sequence.loss('loss', 'leader');
    yield* sequence.add(loss, onReturn, sequence.failovers('loss', [0.7, 1, 1.5]));
    if (sequence.draw('restart', [true, true, true, false])) {
      yield* restartAtOnce(sequence, others.slice(0, majorityOf(nodes.length) - 1), onReturn);
    }
  },
};
