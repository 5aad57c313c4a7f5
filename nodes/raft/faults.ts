import { isJsonObject, type Json, type NodeId, type Request, type ServiceFault } from '../../src/core/index.ts';

/** Requests of an operator, which change what a node does while clients and other faults are at work. */
export const raftFaults: Readonly<Record<string, ServiceFault>> = {
  'leadership-transfer': {
    description: 'makes the leader hand over to a follower',
    about: {
      property: 'A leader that hands over loses no write, and stops answering reads by itself before another leader can be elected.',
      broken: 'Lost writes, stale reads, or two leaders of one term.',
      proof: 'The leader answers that the follower has replaced it.',
      cannotSee: 'The leader brings the follower up to date first. So the follower rarely misses entries when its election begins.',
      from: 'Section 3.10 of the Raft thesis; etcd and TiKV move leaders in this way to balance load.',
    },
    target: 'follower',
    minNodes: 2,
    isInstant: true,
    mayOverlap: true,
    begin: {
      reads: '/status',
      change: (node, status) =>
        isJsonObject(status) && status['node'] === node ? undefined : { method: 'POST', path: '/admin/transfer', body: { to: node } },
    },
  },
  snapshot: {
    description: 'makes a node replace its log by a snapshot, however short the log is',
    about: {
      property: 'A node that has only a snapshot left of old entries brings others up to date, and starts again, without losing a write.',
      broken: 'Lost writes, or nodes in different states.',
      proof: 'The node answers with the index of the snapshot.',
      cannotSee: 'Whether another node needs the removed entries is left to other faults: a node must have been away for that.',
      from: 'Section 5 of the Raft thesis; bugs with snapshots in etcd and HashiCorp Raft.',
    },
    isInstant: true,
    begin: { method: 'POST', path: '/admin/snapshot' },
  },
  'older-version': {
    description: 'restarts a node as an older version of Raft, without pre-votes and transfers, until the fault ends',
    about: {
      property: 'Nodes of two versions work together, so a cluster can be upgraded node by node, and back.',
      broken: 'Lost writes, two leaders of one term, or a cluster without a leader.',
      proof: 'The node restarts with the older version.',
      cannotSee: 'Both versions use the same formats for files and messages.',
      from: 'Raft as in the paper of 2014, before section 9.6 of the Raft thesis; bugs in upgrades of CockroachDB, TiKV and etcd.',
    },
    begin: { restartWith: { protocolVersion: 1, appendWindow: 1 } },
  },
  'member-removal': withoutVoter('removes a node from the cluster, and adds it again', 'removed'),
  'member-demotion': withoutVoter('makes a voter a learner, and a voter again', 'learner'),
  'minority-demotion': withoutVoter('makes a minority of the voters learners at once, and all learners voters again', 'learners'),
  'log-compaction': {
    description: 'makes a node write a snapshot, and keep none of its entries for followers that are behind',
    about: {
      property: 'A node that gets a snapshot instead of the entries that it has missed has the same state as the others.',
      broken: 'Lost or repeated writes, or nodes in different states.',
      proof: 'The node answers with the index of the snapshot.',
      cannotSee: 'The state of a short run fits into one part, unless `snapshotPartBytes` is small.',
      from: 'Section 7 of the Raft paper.',
    },
    purpose: 'snapshot',
    mayOverlap: true,
    begin: { method: 'POST', path: '/admin/snapshot', body: { dropLog: true } },
  },
  'member-replacement': {
    ...withoutVoter('removes a node from the cluster, deletes its data, and adds it as a learner and then as a voter', 'removed'),
    purpose: 'membership',
    mayOverlap: true,
    rebuildWith: { joinsCluster: true },
    end: { reads: '/admin/members', change: nextStepOfJoining },
  },
};

interface Wanted {
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** Somebody else may have changed them since this index. */
  readonly index: number;
}

interface Members extends Wanted {
  readonly isChanging: boolean;
  /** Members that cannot help to commit a write until they have caught up. */
  readonly behind: readonly NodeId[];
}

/** `becomes`: what the node becomes that no longer votes; `learners`: and with it others, up to a minority. */
function withoutVoter(description: string, becomes: 'removed' | 'learner' | 'learners'): ServiceFault {
  const isMinority = becomes === 'learners';
  return {
    description,
    // A leader that has not committed the change by then may be partitioned, so the next one is asked.
    timeoutMs: 1000,
    about: {
      property: 'Old and new members never decide without each other, so no write is lost and a term has one leader.',
      broken: 'Lost writes, or two leaders of one term.',
      proof: 'The leader answers when the change is committed.',
      cannotSee: isMinority
        ? 'Groups of voters without a common member are not tested.'
        : 'One node at a time stops voting. `minority-demotion` changes several at once.',
      from: 'Chapter 4 of the Raft thesis, and the bug in it that Ongaro reported in 2015.',
    },
    minNodes: isMinority ? 5 : 3,
    isolates: true,
    begin: {
      reads: '/admin/members',
      change(node, answer, up) {
        const { voters, learners, index, behind } = readMembers(answer);
        const count = isMinority ? Math.floor((voters.length - 1) / 2) : 1;
        const first = voters.indexOf(node);
        const leaving = [...voters, ...voters].slice(first, first + count);
        const others = voters.filter((voter) => !leaving.includes(voter));
        // The others must do without these nodes, which must be there to come back.
        const able = others.filter((voter) => up.includes(voter) && !behind.includes(voter));
        const canDecide = leaving.every((voter) => up.includes(voter)) && 2 * able.length > others.length;
        if (first < 0 || count === 0 || !canDecide) return undefined;
        return become({ voters: others, learners: becomes === 'removed' ? learners : [...learners, ...leaving], index });
      },
    },
    end: {
      reads: '/admin/members',
      change(node, answer) {
        const { voters, learners, index, isChanging } = readMembers(answer);
        const back = [...new Set(isMinority ? [node, ...learners] : [node])].filter((each) => !voters.includes(each));
        // Until the change is committed, the former voters may still be needed. The leader refuses the same request until then.
        if (back.length === 0) return isChanging ? become({ voters, learners, index }) : undefined;
        return become({ voters: [...voters, ...back], learners: learners.filter((learner) => !back.includes(learner)), index });
      },
    },
  };
}

function nextStepOfJoining(node: NodeId, answer: Json): Request | undefined {
  const { voters, learners, index, isChanging } = readMembers(answer);
  if (voters.includes(node)) return isChanging ? become({ voters, learners, index }) : undefined;
  if (!learners.includes(node)) return become({ voters, learners: [...learners, node], index });
  return become({ voters: [...voters, node], learners: learners.filter((learner) => learner !== node), index });
}

function readMembers(answer: Json): Members {
  const { voters, learners, index, isChanging = false, behind } = isJsonObject(answer) ? answer : {};
  if (Array.isArray(voters) && Array.isArray(learners) && typeof index === 'number')
    return {
      voters: voters.map(String),
      learners: learners.map(String),
      index,
      isChanging: isChanging === true,
      behind: Array.isArray(behind) ? behind.map(String) : [],
    };
  throw new Error(`expected the members { voters, learners, index }, got ${JSON.stringify(answer)}`);
}

function become(members: Wanted): Request {
  return { method: 'POST', path: '/admin/members', body: { ...members } };
}
