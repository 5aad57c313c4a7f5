/** A fault that the file of `--attach` defines by commands. The cluster runs and proves them; this turns its answers into one proof. */
import type { Cluster, CommandFaults, CommandProof } from '../cluster/index.ts';
import { type Done, forAll, type Ms, type NodeId } from '../core/index.ts';
import { type ActiveFault, affectedNodes, proveInjection } from './active-fault.ts';
import type { NodeEffect } from './targets.ts';

/** Such a fault counts as idle, so it meets no goal. */
const UNPROVEN: NodeEffect = { state: 'idle', reason: 'ran, effect not checked: it has no `proof`' };

interface CommandFaultContext {
  readonly cluster: Pick<Cluster, 'state'>;
  /** Given if the fault was drawn, not written by the user. */
  endOfDrawn?(): Ms;
  /** Ends the run because a fault may stay active. */
  failed(error: Error): void;
}

export function createCommandFault(
  kind: string,
  nodes: readonly NodeId[],
  commands: CommandFaults,
  { cluster, endOfDrawn, failed }: CommandFaultContext,
): ActiveFault {
  const proofs = new Map<NodeId, CommandProof>();
  // Commands are written for a node that is whole, and may outlast their time in a drawn schedule.
  const activeBefore = new Map(nodes.map((node) => [node, endOfDrawn && commands.activeOn(node)]));
  const ends: ((ended: Done) => void)[] = [];

  function beginOn(node: NodeId, done: () => void): void {
    if (cluster.state(node) !== 'up') {
      proofs.set(node, { state: 'merged' });
      return done();
    }
    const other = activeBefore.get(node);
    if (other !== undefined) {
      proofs.set(node, { state: 'idle', reason: `it was not injected, because ${other} had not ended there` });
      return done();
    }
    commands.begin(kind, node, (proof, end) => {
      proofs.set(node, proof);
      ends.push(end);
      done();
    });
  }

  function endOne(end: (ended: Done) => void, done: () => void): void {
    end((error) => {
      if (error !== undefined) failed(error);
      done();
    });
  }

  return {
    begin: (done) => forAll(nodes, beginOn, done),
    end: (done) => forAll(ends, endOne, done),
    proof() {
      const nodeEffects = new Map([...proofs].map(([node, proof]) => [node, effectOf(proof)]));
      const isUnproven = [...proofs.values()].some(({ state }) => state === 'unproven');
      return proveInjection(nodeEffects, {
        ...(affectedNodes(nodeEffects).length > 0 && { isProven: true }),
        ...(isUnproven && { isUnproven }),
      });
    },
  };
}

function effectOf(proof: CommandProof): NodeEffect {
  if ('reason' in proof) return proof;
  return proof.state === 'unproven' ? UNPROVEN : { state: proof.state };
}
