import {
  type Env,
  isJsonObject,
  type JsonObject,
  type NodeId,
  type ProtocolNode,
  type Request,
  type RequestId,
  type Response,
} from '../../src/runtime/index.ts';
import { errorResponse, parseRequest } from '../../src/state-machine/index.ts';
import type { RaftConfig, RaftNode } from '../raft/index.ts';
import { Controller, type ControllerCommand } from './controller.ts';
import type { Chunk, ChunkReply, Message } from './messages.ts';
import { Mover, type MoverContext } from './mover.ts';
import { Replica, resultIn } from './replica.ts';
import { type Configuration, Ring, ringPosition } from './ring.ts';
import type { Rules } from './rules.ts';
import { CONTROLLER, groupNames, placeGroups, type ShardSettings } from './settings.ts';
import { MAX_ITEM_LENGTH, Shard, type ShardCommand, touchedKeys } from './shard.ts';

/** With this header a client names the group that its map gives for the key. Without it, the node looks the group up. */
export const GROUP_HEADER = 'faultline-group';

interface Hosted {
  readonly replica: Replica<Shard, ShardCommand>;
  readonly mover: Mover;
}

/** One process: a replica of the controller and of some data groups. It routes messages and requests to them. */
export class ShardedNode implements ProtocolNode<Message> {
  readonly #env: Env<Message>;
  readonly #settings: ShardSettings;
  readonly #heartbeatMs: number;
  readonly #layout: string;
  readonly #placement: ReadonlyMap<string, readonly NodeId[]>;
  readonly #controller: Replica<Controller, ControllerCommand>;
  readonly #hosted = new Map<string, Hosted>();
  readonly #rafts = new Map<string, RaftNode>();
  /** The node that last spoke for a group. It gets the next message to that group, but no repetition: it may have died. */
  readonly #speakers = new Map<string, NodeId>();
  #ring = { number: 0, ring: new Ring([], 0) };
  #isCreating = false;

  constructor(env: Env<Message>, raft: RaftConfig, settings: ShardSettings, rules: Rules) {
    const nodes = [env.node, ...env.peers];
    this.#env = env;
    this.#settings = settings;
    this.#heartbeatMs = raft.heartbeatMs;
    this.#layout = `${Math.min(settings.replicaCount, nodes.length)} replicas on ${nodes.toSorted().join(', ')}`;
    this.#placement = placeGroups(settings, nodes);
    this.#controller = new Replica(env, CONTROLLER, nodes, raft, (report) => new Controller(report));
    this.#rafts.set(CONTROLLER, this.#controller.raft);
    const context: MoverContext = {
      env,
      rules,
      chunkLength: settings.chunkLength,
      repeatMs: 2 * raft.heartbeatMs,
      controller: () => this.#controller.machine,
      send: (message) => this.#sendToGroup(message),
    };
    for (const [group, hosts] of this.#placement) {
      if (group === CONTROLLER || !hosts.includes(env.node)) continue;
      const replica = new Replica<Shard, ShardCommand>(env, group, hosts, raft, (report) => new Shard(group, rules, report));
      this.#hosted.set(group, { replica, mover: new Mover(group, replica, context) });
      this.#rafts.set(group, replica.raft);
    }
  }

  start(ready: (error?: Error) => void): void {
    let left = this.#rafts.size;
    for (const [group, raft] of this.#rafts)
      raft.start((error) => {
        if (error !== undefined) return ready(new Error(`${group}.${error.message}`));
        left -= 1;
        if (left > 0) return;
        this.#tick();
        ready();
      });
  }

  message(from: NodeId, message: Message): void {
    if (message.type === 'raft') return this.#rafts.get(message.group)?.message(from, message.message);
    const [other, own] = senderAndReceiverGroups(message);
    const hosted = this.#hosted.get(own);
    const leader = hosted?.replica.raft.leader;
    if (hosted === undefined || leader === undefined || !this.#placement.get(other)?.includes(message.sender)) return;
    if (leader !== this.#env.node)
      return from === message.sender ? this.#env.send(leader, { ...message, ...this.#stampOf(own) }) : undefined;
    this.#speakers.set(other, message.sender);
    if (message.type === 'chunk') hosted.mover.onChunk(message);
    else hosted.mover.onReply(message);
  }

  request(id: RequestId, request: Request): void {
    const reply = (response: Response): void => this.#env.reply(id, response);
    if (request.path.startsWith('/ring')) return this.#administer(request, reply);
    const call = parseRequest(request);
    if (call.kind === 'bad') return reply(call.response);
    const [key] = call.kind === 'read' ? [call.key] : touchedKeys(call.command);
    if (key === undefined) return reply(errorResponse(400, 'bad-request', 'a command must have a key; this store has no locks'));
    const group = request.headers?.[GROUP_HEADER] ?? this.#ownerOf(key);
    if (group === undefined) return reply(errorResponse(503, 'no-leader', 'this node does not know the ring yet; nothing was done'));
    const replica = this.#hosted.get(group)?.replica;
    if (replica === undefined) return reply(this.#redirect(group));
    const answer = (response: Response): void => reply(explained(response, group, replica.machine.progress.configuration));
    if (call.kind === 'read') return replica.ask(request, (response) => answer(response.status === 200 ? unwrapped(response) : response));
    // This check only saves an entry. The one that counts is made when the entry is applied.
    const error = replica.leads ? replica.machine.refusalOf(key) : undefined;
    if (error === undefined) replica.propose({ type: 'write', command: call.command }, answer);
    else answer({ status: 409, body: { error } });
  }

  drain(done: () => void): void {
    let left = this.#rafts.size;
    for (const raft of this.#rafts.values())
      raft.drain(() => {
        left -= 1;
        if (left === 0) done();
      });
  }

  status(): JsonObject {
    const groups = [...this.#hosted].map(([group, { replica }]) => {
      const { configuration, incoming, outgoing } = replica.machine.progress;
      return [group, { ...replica.raft.status(), config: configuration.number, receivesFrom: Object.keys(incoming), sendsTo: outgoing }];
    });
    const controller = { ...this.#controller.raft.status(), config: this.#controller.machine.newest.number };
    return { node: this.#env.node, groups: { [CONTROLLER]: controller, ...Object.fromEntries(groups) } };
  }

  #tick(): void {
    this.#env.timer(this.#heartbeatMs, () => this.#tick());
    this.#requireLayout(this.#controller.machine.newest);
    for (const { mover } of this.#hosted.values()) mover.advance();
    if (!this.#controller.leads || this.#controller.machine.size > 0 || this.#isCreating) return;
    const { firstGroupCount, virtualNodes } = this.#settings;
    this.#isCreating = true;
    this.#controller.propose({ type: 'create', groups: groupNames(firstGroupCount), virtualNodes, layout: this.#layout }, () => {
      this.#isCreating = false;
    });
  }

  /** With other settings than the cluster's, this node would look for data where there is none. */
  #requireLayout({ number, groups, layout }: Configuration): void {
    const unknown = groups.find((group) => !this.#placement.has(group));
    if (unknown !== undefined) this.#env.fatal(`groupCount is ${this.#settings.groupCount}, but ${unknown} is on the ring`);
    if (number > 0 && layout !== this.#layout) this.#env.fatal(`the cluster has ${layout}, but this node's settings give ${this.#layout}`);
  }

  /** `GET /ring` on any node; `POST /ring/join` and `POST /ring/leave` with `{"group": "g4"}` on the controller's leader. */
  #administer({ method, path, body }: Request, reply: (response: Response) => void): void {
    const known = groupNames(this.#settings.groupCount);
    const answer = (response: Response): void => {
      if (response.status === 409) return reply(errorResponse(409, 'precondition-failed', String((response.body as JsonObject)['seen'])));
      if (response.status !== 200) return reply(response);
      const { number, groups, virtualNodes } = resultIn<Configuration>(response);
      reply({ status: 200, body: { number, groups, virtualNodes, spare: known.filter((group) => !groups.includes(group)) } });
    };
    if (method === 'GET' && path === '/ring') return this.#controller.ask({ method, path: '/kv/newest' }, answer);
    const type = method === 'POST' ? (['join', 'leave'] as const).find((each) => path === `/ring/${each}`) : undefined;
    if (type === undefined) return reply(errorResponse(404, 'not-found', 'known are GET /ring, POST /ring/join and POST /ring/leave'));
    const group = isJsonObject(body) ? (body['group'] ?? null) : null;
    if (typeof group === 'string' && known.includes(group)) this.#controller.propose({ type, group }, answer);
    else reply(errorResponse(400, 'bad-request', `group: expected one of ${known.join(', ')}, got ${JSON.stringify(group)}`));
  }

  #ownerOf(key: string): string | undefined {
    const { number, groups, virtualNodes } = this.#controller.machine.newest;
    if (number !== this.#ring.number) this.#ring = { number, ring: new Ring(groups, virtualNodes) };
    return this.#ring.ring.ownerAt(ringPosition(key));
  }

  #redirect(group: string): Response {
    const leader = group === CONTROLLER ? undefined : this.#anyHostOf(group);
    if (leader === undefined) return errorResponse(400, 'bad-request', `${GROUP_HEADER}: expected a data group, got "${group}"`);
    // The client's map may be old, and the key's owner a group of this node.
    const { number, groups, virtualNodes } = this.#controller.machine.newest;
    const more = { group, leader, ring: { number, groups, virtualNodes } };
    return errorResponse(503, 'not-leader', `this node has no replica of ${group}, but ${leader} has; nothing was done`, more);
  }

  #sendToGroup(content: Chunk | ChunkReply): void {
    const [own, group] = senderAndReceiverGroups(content);
    const message = { ...content, sender: this.#env.node, ...this.#stampOf(own) };
    const to = this.#rafts.get(group)?.leader ?? this.#speakers.get(group) ?? this.#anyHostOf(group);
    this.#speakers.delete(group);
    if (to === this.#env.node) this.#env.timer(0, () => this.message(to, message));
    else if (to !== undefined) this.#env.send(to, message);
  }

  #stampOf(group: string): { group: string; term: number } {
    return { group, term: Number(this.#rafts.get(group)?.status()['term']) };
  }

  #anyHostOf(group: string): NodeId | undefined {
    const hosts = this.#placement.get(group) ?? [];
    return hosts[Math.floor(this.#env.random() * hosts.length)];
  }
}

function senderAndReceiverGroups({ type, source, target }: Chunk | ChunkReply): [fromGroup: string, toGroup: string] {
  return type === 'chunk' ? [source, target] : [target, source];
}

/** The response to a read, from what `Shard.read` has returned. */
function unwrapped(response: Response): Response {
  const result = resultIn<JsonObject>(response);
  return 'error' in result ? { status: 409, body: result } : { status: 200, body: { ...(response.body as JsonObject), ...result } };
}

/** Adds the group to a response. A refusal because of the ring gets a message, and the group's configuration for the client's map. */
function explained({ status, body }: Response, group: string, { number, groups, virtualNodes }: Configuration): Response {
  const { error } = body as JsonObject;
  const refuse = (code: number, why: string): Response =>
    errorResponse(code, String(error), `${why}; nothing was done`, { group, ring: { number, groups, virtualNodes } });
  switch (error) {
    case 'wrong-group':
      return refuse(421, `${group} does not own the key in configuration ${number}`);
    case 'range-moving':
      return refuse(503, `${group} is still receiving the range of the key`);
    case 'several-groups':
      return refuse(400, 'the keys of a transaction must be in one group: give them the same part in braces, like {a}1 and {a}2');
    case 'too-large':
      return refuse(413, `a value or a response may have at most ${MAX_ITEM_LENGTH} characters as JSON`);
    default:
      return { status, body: { ...(body as JsonObject), group } };
  }
}
