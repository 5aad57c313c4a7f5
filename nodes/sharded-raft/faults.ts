import { isJsonObject, type Json, type LeaderRequest, type NodeId, type ServiceFault } from '../../src/core/index.ts';

const about = {
  property: 'Ranges move between groups under load. No range has two serving owners, and no write is lost or applied twice.',
  broken: 'A finding of `range-ownership`, lost or repeated writes, stale reads, or a move that never ends.',
  proof: "The controller's leader answers with the new configuration.",
  cannotSee: 'Whether keys were in the ranges that moved. The counts of `range-ownership` show how many moves there were.',
  from: 'Karger et al., "Consistent Hashing and Random Trees" (1997); the sharded store of MIT 6.824.',
};

const join = changing('join', ({ spare }, node) => pick(spare, node));

/** Each fault changes the ring twice, so that any number of them can follow each other. Its target only selects the group. */
export const shardFaults: Readonly<Record<string, ServiceFault>> = {
  'group-join': {
    description: 'adds a spare group to the ring, and removes the newest group at its end',
    about,
    begin: join,
    end: changing('leave', ({ groups }) => (groups.length > 1 ? groups.at(-1) : undefined)),
  },
  'group-leave': {
    description: 'removes a group from the ring, and adds a spare group at its end',
    about,
    begin: changing('leave', ({ groups }, node) => (groups.length > 1 ? pick(groups, node) : undefined)),
    end: join,
    // A leader that has not committed the change by then may be partitioned, so the next one is asked.
    timeoutMs: 1000,
  },
};

type Groups = { readonly groups: readonly Json[]; readonly spare: readonly Json[] };

function changing(type: 'join' | 'leave', choose: (ring: Groups, node: NodeId) => Json | undefined): LeaderRequest {
  return {
    reads: '/ring',
    change(node, answer) {
      const { groups, spare } = isJsonObject(answer) ? answer : {};
      if (!Array.isArray(groups) || !Array.isArray(spare)) throw new Error(`expected { groups, spare }, got ${JSON.stringify(answer)}`);
      const group = choose({ groups, spare }, node);
      return group === undefined ? undefined : { method: 'POST', path: `/ring/${type}`, body: { group } };
    },
  };
}

function pick(groups: readonly Json[], node: NodeId): Json | undefined {
  return groups[node.charCodeAt(node.length - 1) % groups.length];
}
