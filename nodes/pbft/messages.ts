import {
  isJsonObject,
  type Json,
  type JsonObject,
  type MessageCodec,
  type NodeId,
  parseJson,
  type Request,
} from '../../src/runtime/index.ts';

/**
 * A request as its client sent it to every replica. `sequence` counts the requests of a session. Replicas agree on requests, not on what
 * they mean: each replica reads them in the same way.
 */
export interface ClientRequest {
  readonly session: string;
  readonly sequence: number;
  readonly method: string;
  readonly path: string;
  readonly body: Json;
}

/** The requests of one sequence number, in order. An empty batch fills a gap after a view change. */
export type Batch = readonly ClientRequest[];

export interface Signed {
  readonly node: NodeId;
  readonly signature: string;
}

/** The primary of `view` has assigned `slot`, a sequence number, to the batch with this digest. The signature is the primary's. */
export interface Proposal {
  readonly view: number;
  readonly slot: number;
  readonly digest: string;
  readonly signature: string;
}

/** A proposal that a quorum has accepted, with the signatures of the backups: no other batch can be prepared in this view and slot. */
export interface Prepared extends Proposal {
  readonly prepares: readonly Signed[];
}

/** A quorum has signed that the state after `slot` has this digest. Slot 0 is the empty state, which needs no proof. */
export interface Checkpoint {
  readonly slot: number;
  readonly digest: string;
  readonly proof: readonly Signed[];
}

/** A replica wants to enter `view`, and reports what it has prepared after its last stable checkpoint. */
export interface ViewChange extends Signed {
  readonly view: number;
  readonly stable: Checkpoint;
  readonly prepared: readonly Prepared[];
}

/** The primary of `view` proves with the reports of a quorum that its proposals keep everything that may have been committed. */
export interface NewView {
  readonly view: number;
  readonly changes: readonly ViewChange[];
  readonly proposals: readonly Proposal[];
}

export type Message =
  /** The sender has had these requests from clients for a while. */
  | { readonly type: 'request'; readonly requests: Batch }
  | ({ readonly type: 'pre-prepare'; readonly requests: Batch } & Proposal)
  | ({ readonly type: 'prepare' } & Proposal)
  | { readonly type: 'commit'; readonly view: number; readonly slot: number; readonly digest: string }
  | { readonly type: 'checkpoint'; readonly slot: number; readonly digest: string; readonly signature: string }
  | ({ readonly type: 'stable' } & Checkpoint)
  | ({ readonly type: 'view-change' } & ViewChange)
  | ({ readonly type: 'new-view' } & NewView)
  /** Sent regularly. A replica that stands still gets what it lacks. */
  | { readonly type: 'progress'; readonly view: number; readonly isActive: boolean; readonly executed: number; readonly stable: number }
  /** The sender has executed this batch. */
  | { readonly type: 'executed'; readonly slot: number; readonly digest: string; readonly requests: Batch }
  /** Asks for a batch whose digest is known. */
  | { readonly type: 'fetch-batch'; readonly slot: number; readonly digest: string }
  | { readonly type: 'batch'; readonly slot: number; readonly requests: Batch }
  /** Asks for a part of the state at a checkpoint. */
  | { readonly type: 'fetch-state'; readonly slot: number; readonly part: number }
  | { readonly type: 'state'; readonly slot: number; readonly part: number; readonly parts: number; readonly data: string };

export const messageTypes: readonly Message['type'][] = [
  'request',
  'pre-prepare',
  'prepare',
  'commit',
  'checkpoint',
  'stable',
  'view-change',
  'new-view',
  'progress',
  'executed',
  'fetch-batch',
  'batch',
  'fetch-state',
  'state',
];

/** What a replica signs. No two kinds of statements have the same text. */
export const statements = {
  proposal: (view: number, slot: number, digest: string): string => `pre-prepare ${view} ${slot} ${digest}`,
  prepare: (view: number, slot: number, digest: string): string => `prepare ${view} ${slot} ${digest}`,
  checkpoint: (slot: number, digest: string): string => `checkpoint ${slot} ${digest}`,
  viewChange: ({ view, stable, prepared }: Omit<ViewChange, keyof Signed>): string =>
    `view-change ${JSON.stringify([view, stable, prepared])}`,
} as const;

/** Maximum number of requests in a batch. */
export const MAX_BATCH = 1000;
/** Maximum number of slots between a stable checkpoint and the newest proposal. */
export const MAX_WINDOW = 1000;
/** Maximum number of replicas. */
const MAX_NODES = 100;
const MAX_NAME_LENGTH = 200;
/** Maximum length of a session's name: that of the key-value store. */
const MAX_SESSION_LENGTH = 128;
/** Maximum length of a part of a state, in characters. */
const MAX_PART_LENGTH: number = 512 * 1024;

/** The last message with its bytes: most messages go to all replicas. */
let last: { readonly message: Message; readonly bytes: Uint8Array } | undefined;

/** Messages are JSON. Everything that a faulty replica could send is checked here, so that the protocol deals with valid messages only. */
export const messageCodec: MessageCodec<Message> = {
  encode(message) {
    if (last?.message !== message) last = { message, bytes: new TextEncoder().encode(JSON.stringify(message)) };
    return last.bytes;
  },
  decode(bytes) {
    const message = parseJson(new TextDecoder().decode(bytes));
    return isMessage(message) ? message : undefined;
  },
  describe(message) {
    const { type } = message;
    const fields: Record<string, Json> = {};
    for (const [name, value] of Object.entries(message as unknown as JsonObject))
      if (name !== 'type' && name !== 'signature' && name !== 'data' && typeof value !== 'object') fields[name] = value;
    if ('requests' in message) fields['count'] = message.requests.length;
    return { type, fields };
  },
};

type Check = (value: Json | undefined) => boolean;

const isCount: Check = (value) => typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
const isName: Check = (value) => typeof value === 'string' && value.length <= MAX_NAME_LENGTH;
const isFlag: Check = (value) => typeof value === 'boolean';
const isAny: Check = (value) => value !== undefined;
const isPart: Check = (value) => typeof value === 'string' && value.length <= MAX_PART_LENGTH;

function isRecord(fields: Readonly<Record<string, Check>>): Check {
  return (value) => isJsonObject(value) && Object.entries(fields).every(([name, check]) => check(value[name]));
}

function isList(item: Check, most: number): Check {
  return (value) => Array.isArray(value) && value.length <= most && value.every((each: Json) => item(each));
}

const requestFields = {
  session: (value) => typeof value === 'string' && value.length > 0 && value.length <= MAX_SESSION_LENGTH,
  sequence: (value) => isCount(value) && value !== 0,
  method: isName,
  path: (value) => typeof value === 'string',
  body: isAny,
} satisfies {
  [Field in keyof ClientRequest]: Check;
};
const isBatch = isList(isRecord(requestFields), MAX_BATCH);
const signed = { node: isName, signature: isName };
const isProof = isList(isRecord(signed), MAX_NODES);
const proposal = { view: isCount, slot: isCount, digest: isName, signature: isName };
const prepared = { ...proposal, prepares: isProof };
const stable = { slot: isCount, digest: isName, proof: isProof };
const viewChange = { ...signed, view: isCount, stable: isRecord(stable), prepared: isList(isRecord(prepared), MAX_WINDOW) };

const checks: { readonly [Type in Message['type']]: Check } = {
  request: isRecord({ requests: isBatch }),
  'pre-prepare': isRecord({ ...proposal, requests: isBatch }),
  prepare: isRecord(proposal),
  commit: isRecord({ view: isCount, slot: isCount, digest: isName }),
  checkpoint: isRecord({ slot: isCount, digest: isName, signature: isName }),
  stable: isRecord(stable),
  'view-change': isRecord(viewChange),
  'new-view': isRecord({
    view: isCount,
    changes: isList(isRecord(viewChange), MAX_NODES),
    proposals: isList(isRecord(proposal), MAX_WINDOW),
  }),
  progress: isRecord({ view: isCount, isActive: isFlag, executed: isCount, stable: isCount }),
  executed: isRecord({ slot: isCount, digest: isName, requests: isBatch }),
  'fetch-batch': isRecord({ slot: isCount, digest: isName }),
  batch: isRecord({ slot: isCount, requests: isBatch }),
  'fetch-state': isRecord({ slot: isCount, part: isCount }),
  state: isRecord({ slot: isCount, part: isCount, parts: isCount, data: isPart }),
};

function isMessage(value: unknown): value is Message {
  if (!isJsonObject(value)) return false;
  const { type } = value;
  return typeof type === 'string' && Object.hasOwn(checks, type) && checks[type as Message['type']](value);
}

/** The client's request in the form in which replicas exchange it. */
export function buildClientRequest(
  { session, sequence }: Pick<ClientRequest, 'session' | 'sequence'>,
  { method, path, body = null }: Request,
): ClientRequest {
  return { session, sequence, method, path, body };
}
