/**
 * Judges a partition of an attached cluster that has stopped no packet. The nodes may talk past its rules. And a stopped container has no
 * network that could count a packet, so it is merged if each of its links had an end that was down, and came back too late to use it.
 */
import type { Cluster } from '../cluster/index.ts';
import type { Clock, Link, Ms, NodeId } from '../core/index.ts';
import type { ActiveFault } from './active-fault.ts';

const LOOK_MS: Ms = 100;
/** If both ends of a link run for this long, the partition must have stopped a packet. */
const FIRST_PACKET_MS: Ms = 1000;

interface HostContext {
  readonly nodes: readonly NodeId[];
  readonly cluster: Pick<Cluster, 'state' | 'whyUncut'>;
  readonly clock: Pick<Clock, 'timer'>;
}

export function withProofOfHosts(fault: ActiveFault, links: readonly Link[], { nodes, cluster, clock }: HostContext): ActiveFault {
  const isAway = (end: string): boolean => nodes.includes(end) && ['down', 'starting'].includes(cluster.state(end));
  const hasLiveLink = (): boolean => links.some(({ from, to }) => !isAway(from) && !isAway(to));
  let isMerged = false;
  let hasEnded = false;
  let liveMs = 0;

  function look(): void {
    if (hasEnded) return;
    if (hasLiveLink()) liveMs += LOOK_MS;
    isMerged = liveMs < FIRST_PACKET_MS;
    if (isMerged) clock.timer(LOOK_MS, look);
  }

  return {
    begin(done) {
      fault.begin(() => {
        if (!hasLiveLink()) look();
        done();
      });
    },
    end(done) {
      hasEnded = true;
      fault.end(done);
    },
    proof() {
      const proof = fault.proof();
      if (proof.state !== 'idle') return proof;
      const reason = cluster.whyUncut?.(links);
      if (reason !== undefined) return { ...proof, reason };
      return isMerged ? { ...proof, state: 'merged' } : proof;
    },
  };
}
