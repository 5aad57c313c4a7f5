/** The commands of `faultline raft`, for nodes that run. `RaftNode` answers their requests. */
import {
  type CommandContext,
  isJsonObject,
  type Json,
  type JsonObject,
  messageOf,
  type NodeId,
  type System,
} from '../../src/core/index.ts';

export const raftCommands: NonNullable<System['commands']> = {
  status: {
    description: 'show role, term and log of each node; exit code 0 if all answer',
    async run(context) {
      const { states, failures } = await askAll(context);
      context.print(context.nodes.map((address) => buildStatusRow(address, states.get(address))));
      failIfAny(failures);
    },
  },
  transfer: {
    description: 'let another node lead',
    options: { '[node]': 'the next leader, like n2; default: the leader chooses' },
    async run(context) {
      const { node } = context.options;
      const [address, leader] = await findLeader(context);
      if (leader === node) return context.print({ leader });
      const body = node === undefined ? {} : { to: node };
      context.print({ leader: fieldOrNull(await context.ask(address, { method: 'POST', path: '/admin/transfer', body }), 'to') });
    },
  },
  snapshot: {
    description: 'let nodes replace their log by a snapshot, one after the other',
    options: { '[node]': 'only this node, like n2' },
    async run(context) {
      const { node } = context.options;
      const { states, failures } = await askAll(context);
      const chosen = [...states].filter(([, state]) => node === undefined || state['node'] === node);
      if (node !== undefined && chosen.length === 0) throw new Error([`no address in --nodes belongs to ${node}`, ...failures].join('\n'));
      const missing = node === undefined ? [...failures] : [];
      const rows: Json[] = [];
      for (const [address, state] of chosen) {
        try {
          // A node refuses a snapshot if it has applied nothing since the last one.
          const isCurrent = state['appliedIndex'] === state['snapshotIndex'];
          const index = isCurrent
            ? state['appliedIndex']
            : fieldOrNull(await context.ask(address, { method: 'POST', path: '/admin/snapshot' }), 'index');
          rows.push({ node: fieldOrNull(state, 'node'), snapshot: index ?? null });
        } catch (error) {
          missing.push(messageOf(error));
        }
      }
      if (rows.length > 0) context.print(rows);
      failIfAny(missing);
    },
  },
  members: {
    description: 'show the members; with add or remove, change them',
    async run(context) {
      const { states, failures } = await askAll(context);
      // A change of the members is an entry of the log: the node that knows most committed entries knows the last change.
      const [newest] = [...states].sort(([, a], [, b]) => Number(b['commitIndex']) - Number(a['commitIndex']));
      if (newest === undefined) return failIfAny(failures);
      context.print(await context.ask(newest[0], '/admin/members'));
    },
  },
  'members add': {
    description: 'add a running node, or let a learner vote',
    options: { '<node>': 'the name of the node, like n4', '--learner': 'the node gets the log but does not vote' },
    run: (context) =>
      changeMembers(context, ({ voters, learners }, node) =>
        context.options['learner'] === undefined
          ? { voters: [...without(voters, node), node], learners: without(learners, node) }
          : { voters: without(voters, node), learners: [...without(learners, node), node] },
      ),
  },
  'members remove': {
    description: 'remove a node, which can then be stopped',
    options: { '<node>': 'the name of the node, like n2' },
    run: (context) =>
      changeMembers(context, ({ voters, learners }, node) => {
        const all = [...voters, ...learners];
        if (!all.includes(node)) throw new Error(`expected a member (${all.join(', ')}), got "${node}"`);
        return { voters: without(voters, node), learners: without(learners, node) };
      }),
  },
};

/** The status of each node that answers, by address in the given order, and the reasons why the others do not. */
interface Answers {
  readonly states: ReadonlyMap<string, JsonObject>;
  readonly failures: readonly string[];
}

async function askAll({ nodes, ask }: CommandContext): Promise<Answers> {
  const answers = await Promise.allSettled(nodes.map((address) => ask(address, '/status')));
  const states = new Map<string, JsonObject>();
  const failures: string[] = [];
  for (const [i, address] of nodes.entries()) {
    const answer = answers[i];
    if (answer?.status !== 'fulfilled') failures.push(messageOf(answer?.reason));
    else if (isJsonObject(answer.value) && typeof answer.value['term'] === 'number') states.set(address, answer.value);
    else failures.push(`${address}: expected the status of a Raft node, got ${JSON.stringify(answer.value)}`);
  }
  return { states, failures };
}

function failIfAny(failures: readonly string[]): void {
  if (failures.length > 0) throw new Error(failures.join('\n'));
}

function buildStatusRow(address: string, state: JsonObject | undefined): JsonObject {
  if (state === undefined) return { address, node: null, role: 'no answer' };
  const of = (field: string): Json => fieldOrNull(state, field);
  return {
    address,
    node: of('node'),
    role: displayedRole(state),
    term: of('term'),
    leader: of('leader'),
    commit: of('commitIndex'),
    applied: of('appliedIndex'),
    entries: Number(fieldOrNull(of('log'), 'entries')) - Number(fieldOrNull(of('log'), 'first')) + 1,
    snapshot: of('snapshotIndex'),
    keys: of('keys'),
  };
}

/** A node that does not vote follows the leader, too, or nobody. */
function displayedRole({ node = null, role = null, members = null }: JsonObject): Json {
  const isIn = (list: Json): boolean => Array.isArray(list) && list.includes(node);
  if (role !== 'follower' || isIn(fieldOrNull(members, 'voters')) || isIn(fieldOrNull(members, 'formerVoters'))) return role;
  return isIn(fieldOrNull(members, 'learners')) ? 'learner' : 'not a member';
}

/** The address and the name of the leader in the newest term. A leader that was replaced may not know it yet. */
async function findLeader(context: CommandContext): Promise<readonly [address: string, node: NodeId]> {
  const { states, failures } = await askAll(context);
  const [newest] = [...states.values()]
    .filter(({ leader }) => typeof leader === 'string')
    .sort((a, b) => Number(b['term']) - Number(a['term']));
  if (newest === undefined) throw new Error(['no node knows a leader', ...failures].join('\n'));
  const leader = String(newest['leader']);
  const [address] = [...states].find(([, { node }]) => node === leader) ?? [];
  if (address === undefined) throw new Error([`${leader} leads, but no address in --nodes belongs to it`, ...failures].join('\n'));
  return [address, leader];
}

interface Members {
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
}

/** The leader takes the complete membership that is wanted, and answers when it has taken effect. */
async function changeMembers(context: CommandContext, change: (members: Members, node: NodeId) => Members): Promise<void> {
  const { ask, options, print } = context;
  const [address] = await findLeader(context);
  const members = await ask(address, '/admin/members');
  const { index } = members as JsonObject;
  const wanted = change({ voters: namesIn(members, 'voters'), learners: namesIn(members, 'learners') }, options['node'] ?? '');
  print(await ask(address, { method: 'POST', path: '/admin/members', body: { ...wanted, ...(index !== undefined && { index }) } }));
}

function namesIn(members: Json, field: keyof Members): NodeId[] {
  const names = fieldOrNull(members, field);
  if (!Array.isArray(names)) throw new Error(`expected the members to have a list of ${field}, got ${JSON.stringify(members)}`);
  return names.map(String);
}

function without(nodes: readonly NodeId[], node: NodeId): NodeId[] {
  return nodes.filter((each) => each !== node);
}

function fieldOrNull(value: Json | undefined, field: string): Json {
  return isJsonObject(value) ? (value[field] ?? null) : null;
}
