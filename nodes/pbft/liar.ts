import type { Env, Json, JsonObject, NodeId, ProtocolNode, Request, RequestId } from '../../src/runtime/index.ts';
import { errorResponse } from '../../src/state-machine/index.ts';
import { type Batch, type Message, type Prepared, type Proposal, statements } from './messages.ts';

/** How a replica can lie, with the part of it that other replicas or clients see. */
export const lies = {
  silence: 'sends nothing to some replicas',
  equivocation: 'proposes other batches to half of the replicas, and votes for both',
  'double-votes': 'votes for whatever each of the others has voted for, and repeats its votes',
  'invented-requests': 'proposes requests that no client has sent',
  'ignored-client': 'never proposes the requests of some clients',
  'late-proposals': 'proposes so late that the others nearly time out',
  'old-messages': 'repeats old messages',
  'hidden-votes': 'wants view changes without a reason, and hides what was prepared',
  'invented-votes': 'reports votes in view changes that nobody has given',
  'false-checkpoints': 'signs states that it does not have, and sends these to others',
  'false-answers': 'answers clients at once, as if their requests were executed and nothing was stored',
  'distant-slots': 'proposes for slots that are far ahead',
  twins: 'runs twice with the same key, and half of the others see only the second one',
  mutations: 'changes a number in some of its messages by one',
} as const;

export type Lie = keyof typeof lies;

/** Where a node is told how to lie: `{"begin": "equivocation"}`, and `{"end": "equivocation"}` when it shall stop. */
export const LIE_PATH = '/lie';

function isLie(name: Json | undefined): name is Lie {
  return typeof name === 'string' && Object.hasOwn(lies, name);
}

/** Old messages that are repeated. */
const REMEMBERED = 50;
/** How far ahead a distant slot is. */
const DISTANCE = 10_000;
/** Share of the time-out for which a late proposal is held back. */
const LATE_SHARE = 0.9;

/**
 * A replica that can lie. The replica inside follows the protocol, and does not know what becomes of its messages. It may sign everything in
 * its own name, but nothing in that of others.
 */
export class Liar implements ProtocolNode<Message> {
  readonly #env: Env<Message>;
  readonly #create: (env: Env<Message>) => ProtocolNode<Message>;
  readonly #inner: ProtocolNode<Message>;
  /** A second correct replica with the same key. */
  #twin: { readonly node: ProtocolNode<Message>; isReady: boolean } | undefined;
  readonly #requestTimeoutMs: number;
  /** Several faults may affect the node at once. It lies as the newest one says. */
  readonly #lies: Lie[] = [];
  readonly #sent: Message[] = [];
  /** The digest that each replica was sent as the proposal for a slot of a view, if it is not the one that the replica inside has. */
  readonly #told = new Map<string, string>();
  /** The votes of others with which it has agreed since it was last told how to lie. */
  readonly #agreed = new Set<string>();

  constructor(env: Env<Message>, requestTimeoutMs: number, create: (env: Env<Message>) => ProtocolNode<Message>) {
    this.#env = env;
    this.#requestTimeoutMs = requestTimeoutMs;
    this.#create = create;
    this.#inner = create({ ...env, send: (to, message) => this.#send(to, message) });
  }

  start(ready: (error?: Error) => void): void {
    this.#inner.start(ready);
  }

  message(from: NodeId, message: Message): void {
    if (this.#twin !== undefined && this.#isOther(from)) {
      if (this.#twin.isReady) this.#twin.node.message(from, message);
      return;
    }
    if (this.#lie === 'double-votes' && message.type === 'prepare') this.#agree(from, message);
    if (this.#lie === 'false-checkpoints' && message.type === 'fetch-state')
      return this.#env.send(from, { type: 'state', slot: message.slot, part: 0, parts: 1, data: EMPTY_STATE });
    this.#inner.message(from, message);
  }

  /** Votes for the same batch as the other replica. It does so once, or two such liars would answer each other for ever. */
  #agree(other: NodeId, { view, slot, digest }: Proposal): void {
    const vote = `${other} ${view} ${slot} ${digest}`;
    if (this.#agreed.has(vote)) return;
    this.#agreed.add(vote);
    const signature = this.#env.signatures.sign(statements.prepare(view, slot, digest));
    this.#env.send(other, { type: 'prepare', view, slot, digest, signature });
    this.#env.send(other, { type: 'commit', view, slot, digest });
  }

  request(id: RequestId, request: Request): void {
    if (request.path !== LIE_PATH) {
      if (this.#lie === 'false-answers') this.#env.reply(id, { status: 200, body: { value: null } });
      if (this.#twin?.isReady === true) this.#twin.node.request(id, request);
      return this.#inner.request(id, request);
    }
    const { begin, end } = (request.body ?? {}) as JsonObject;
    const lie = begin ?? end;
    if (request.method !== 'POST' || !isLie(lie))
      return this.#env.reply(
        id,
        errorResponse(400, 'bad-request', `POST {"begin": ...} or {"end": ...} with ${Object.keys(lies).join(', ')}`),
      );
    if (begin !== undefined) this.#lies.push(lie);
    // After a restart there is nothing to end.
    else if (this.#lies.includes(lie)) this.#lies.splice(this.#lies.indexOf(lie), 1);
    this.#agreed.clear();
    if (!this.#lies.includes('twins')) this.#twin = undefined;
    else if (this.#twin === undefined) this.#startTwin();
    const as = this.#lie ?? null;
    this.#env.trace('lie', { as });
    this.#env.reply(id, { status: 200, body: { as } });
  }

  cancelled(id: RequestId): void {
    this.#inner.cancelled?.(id);
    this.#twin?.node.cancelled?.(id);
  }

  drain(done: () => void): void {
    if (this.#inner.drain === undefined) done();
    else this.#inner.drain(done);
  }

  status(): JsonObject {
    return this.#inner.status();
  }

  get #lie(): Lie | undefined {
    return this.#lies.at(-1);
  }

  /** Whether the replica is in the half of the others that a lie treats differently. */
  #isOther(node: NodeId): boolean {
    return this.#env.peers.indexOf(node) % 2 === 1;
  }

  /** It starts with what an earlier twin left on disk, or with nothing, and leaves no trace: the checkers would take both for one replica. */
  #startTwin(): void {
    const { disk } = this.#env;
    const nameOf = (file: string): string => `twin-${file}`;
    const isAlive = (): boolean => this.#twin?.node === node;
    const node = this.#create({
      ...this.#env,
      send: (to, message) => {
        if (isAlive() && this.#isOther(to)) this.#env.send(to, message);
      },
      timer: (afterMs, fire) =>
        this.#env.timer(afterMs, () => {
          if (isAlive()) fire();
        }),
      disk: {
        read: (file, done) => disk.read(nameOf(file), done),
        append(file, bytes, about, done) {
          if (isAlive()) disk.append(nameOf(file), bytes, about, done);
        },
        sync(file, done) {
          if (isAlive()) disk.sync(nameOf(file), done);
        },
        replace(file, bytes, about, done) {
          if (isAlive()) disk.replace(nameOf(file), bytes, about, done);
        },
      },
      trace: () => {},
    });
    const twin = { node, isReady: false };
    this.#twin = twin;
    node.start((error) => {
      twin.isReady = error === undefined;
    });
  }

  #send(to: NodeId, message: Message): void {
    if (this.#twin !== undefined && this.#isOther(to)) return;
    this.#sent.push(message);
    if (this.#sent.length > REMEMBERED) this.#sent.shift();
    if (this.#lie === undefined) return this.#env.send(to, this.#consistent(to, message));
    for (const each of this.#distort(this.#lie, to, message)) this.#env.send(to, each);
  }

  /** What `to` gets instead of the message. */
  #distort(lie: Lie, to: NodeId, message: Message): Message[] {
    const isOther = this.#isOther(to);
    switch (lie) {
      case 'silence':
        return isOther ? [] : [message];
      case 'equivocation':
        if (message.type !== 'pre-prepare' || !isOther) return [this.#consistent(to, message)];
        return [this.#propose(to, message, message.requests.length > 1 ? message.requests.toReversed() : [])];
      case 'double-votes':
        return message.type === 'prepare' || message.type === 'commit' ? [message, message] : [message];
      case 'invented-requests':
        return [
          message.type === 'pre-prepare' ? this.#propose(to, message, message.requests.map(invented)) : this.#consistent(to, message),
        ];
      case 'ignored-client': {
        if (message.type !== 'pre-prepare') return [this.#consistent(to, message)];
        return [
          this.#propose(
            to,
            message,
            message.requests.filter(({ session }) => session.charCodeAt(session.length - 1) % 2 === 0),
          ),
        ];
      }
      case 'late-proposals':
        if (message.type !== 'pre-prepare') return [message];
        this.#env.timer(LATE_SHARE * this.#requestTimeoutMs, () => this.#env.send(to, message));
        return [];
      case 'old-messages': {
        const old = this.#sent[Math.floor(this.#env.random() * this.#sent.length)];
        return old === undefined ? [message] : [message, old];
      }
      case 'hidden-votes':
        if (message.type === 'new-view') return [{ ...message, proposals: message.proposals.map((each) => this.#emptied(each)) }];
        if (message.type === 'view-change') return [this.#signed({ ...message, prepared: [] })];
        return message.type === 'progress' ? [message, this.#signed({ ...this.#report(message.view + 1), prepared: [] })] : [message];
      case 'invented-votes':
        if (message.type !== 'view-change') return [message];
        return [this.#signed({ ...message, prepared: message.prepared.map((each) => this.#invented(message.view - 1, each)) })];
      case 'false-checkpoints':
        if (message.type === 'progress') return [message, this.#falseCheckpoint(message.executed + 1)];
        return [message.type === 'checkpoint' ? this.#signed({ ...message, digest: this.#env.signatures.digest(EMPTY_STATE) }) : message];
      case 'distant-slots':
        if (message.type !== 'pre-prepare') return [message];
        return [this.#propose(to, { ...message, slot: message.slot + DISTANCE }, message.requests)];
      case 'false-answers':
      case 'twins':
        return [message];
      case 'mutations':
        return [this.#env.random() < 0.5 ? this.#mutate(message) : message];
    }
  }

  /** Another proposal for the same slot, correctly signed. */
  #propose(to: NodeId, { view, slot, digest }: Proposal, requests: Batch): Message {
    const { signatures } = this.#env;
    const other = signatures.digest(JSON.stringify(requests));
    if (other !== digest) this.#told.set(`${to} ${view} ${slot}`, other);
    return { type: 'pre-prepare', view, slot, digest: other, signature: signatures.sign(statements.proposal(view, slot, other)), requests };
  }

  /** Votes for what this replica has proposed to `to`. */
  #consistent(to: NodeId, message: Message): Message {
    if (message.type !== 'commit') return message;
    const digest = this.#told.get(`${to} ${message.view} ${message.slot}`);
    return digest === undefined ? message : { ...message, digest };
  }

  /** The same proposal for a batch without requests. */
  #emptied({ view, slot }: Proposal): Proposal {
    const digest = this.#env.signatures.digest('[]');
    return { view, slot, digest, signature: this.#env.signatures.sign(statements.proposal(view, slot, digest)) };
  }

  /** Its last report, for another view. */
  #report(view: number): Extract<Message, { type: 'view-change' }> {
    const last = this.#sent.findLast((message) => message.type === 'view-change');
    const stable = last?.type === 'view-change' ? last.stable : { slot: 0, digest: '', proof: [] };
    return { type: 'view-change', view, node: this.#env.node, stable, prepared: [], signature: '' };
  }

  /** A proof, without any votes, that a batch without requests was prepared. */
  #invented(view: number, { slot }: Proposal): Prepared {
    return { ...this.#emptied({ view, slot, digest: '', signature: '' }), prepares: [] };
  }

  /** The claim, signed by this replica alone, that all replicas have an empty state. */
  #falseCheckpoint(slot: number): Message {
    const { node, signatures } = this.#env;
    const digest = signatures.digest(EMPTY_STATE);
    return { type: 'stable', slot, digest, proof: [{ node, signature: signatures.sign(statements.checkpoint(slot, digest)) }] };
  }

  #mutate(message: Message): Message {
    const step = this.#env.random() < 0.5 ? -1 : 1;
    const fields = (['view', 'slot'] as const).filter((field) => field in message);
    const field = fields[Math.floor(this.#env.random() * fields.length)];
    if (field === undefined) return message;
    const value = Math.max(0, Number((message as unknown as JsonObject)[field]) + step);
    return this.#signed({ ...message, [field]: value } as Message);
  }

  /** The message with the signature that fits its changed content, as far as this replica can sign it. */
  #signed(message: Message): Message {
    const { sign } = this.#env.signatures;
    switch (message.type) {
      case 'pre-prepare':
        return { ...message, signature: sign(statements.proposal(message.view, message.slot, message.digest)) };
      case 'prepare':
        return { ...message, signature: sign(statements.prepare(message.view, message.slot, message.digest)) };
      case 'checkpoint':
        return { ...message, signature: sign(statements.checkpoint(message.slot, message.digest)) };
      case 'view-change':
        return { ...message, signature: sign(statements.viewChange(message)) };
      default:
        return message;
    }
  }
}

/** A snapshot without items: its end mark alone. */
const EMPTY_STATE = Buffer.from([3]).toString('base64');

function invented(request: Batch[number]): Batch[number] {
  const value = 'invented';
  return { ...request, method: 'PUT', path: request.path.replace(/^(\/kv\/[^/]+).*/, '$1'), body: { value } };
}
