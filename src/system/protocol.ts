/**
 * A user's own protocol over `Env`: one class, whose nodes run as processes (with power cuts, message faults and a trace) and in the
 * simulated world, with thousands of seeds on virtual time. The class is written like `nodes/primary-backup`: it awaits nothing, and uses
 * no clock, random numbers, disk or network except those of `Env`.
 */

import { fileURLToPath } from 'node:url';
import { defined, isJsonObject, type Json, type JsonObject, packageUrl, parseJson, type System } from '../core/index.ts';
import {
  type ClockRules,
  configuredClockRules,
  createHost,
  describeStamped,
  type Env,
  type MessageCodec,
  nodeAccess,
  nodeArguments,
  type ProtocolNode,
} from '../runtime/index.ts';
import { isJson, isPlainObject, isThenable, missingFunctions, shown } from './values.ts';

/**
 * Plain data with a `type`; a protocol may define narrower types for its messages. Faults can match the numbers, booleans and short texts
 * of a message, and the report shows them.
 */
export interface ProtocolMessage {
  readonly type: string;
}

export interface Protocol {
  /** Creates the node for one boot. */
  create(env: Env<ProtocolMessage>, how: ProtocolLaunch): ProtocolNode<ProtocolMessage>;
  /** The network format of the messages. Default: JSON, of which only `type` is checked. */
  readonly codec?: MessageCodec<ProtocolMessage>;
  /** The rules of the nodes' logical clocks. Default: none, or the correct ones with the setting `clocks: true`. */
  clocks?(variant: string | undefined): ClockRules;
}

export interface ProtocolLaunch {
  readonly config: JsonObject;
  readonly variant?: string;
}

/** Longer texts are treated as payload and are not shown or matched. */
const DESCRIBED_CHARS_MAX = 40;

export const messageCodec: MessageCodec<ProtocolMessage> = {
  encode(message) {
    if (!isMessage(message)) throw new TypeError(`env.send: expected a message { type, ... }, got ${shown(message)}`);
    return new TextEncoder().encode(JSON.stringify(message));
  },
  decode(bytes) {
    const message = parseJson(new TextDecoder().decode(bytes));
    return isMessage(message) ? message : undefined;
  },
  describe(message) {
    const { type, ...fields } = message as ProtocolMessage & JsonObject;
    const isShort = (value: Json): boolean => (typeof value === 'string' ? value.length <= DESCRIBED_CHARS_MAX : typeof value !== 'object');
    return { type, fields: Object.fromEntries(Object.entries(fields).filter(([, value]) => isShort(value))) };
  },
};

/**
 * The fields of a `System` that follow from its protocol. `module`: the URL of the file that exports the system; each node's process loads
 * it from there.
 */
export function fromProtocol(
  { create, clocks, codec = messageCodec }: Protocol,
  module: string | undefined,
): Pick<System, 'traced' | 'framed' | 'notesDurable' | 'access' | 'launch' | 'simulate' | 'describeFrame'> {
  return {
    traced: true,
    framed: true,
    notesDurable: true,
    access: nodeAccess,
    launch(launch) {
      if (module === undefined)
        throw new Error('a system with a protocol was defined without the URL of its module: defineSystem({ ... }, import.meta.url)');
      const { variant, config, args } = launch;
      const how = ['--module', module, '--config', JSON.stringify(config), ...(variant === undefined ? [] : ['--bug', variant])];
      const program = fileURLToPath(packageUrl('dist/src/system/node-main.js'));
      return { file: process.execPath, args: [program, ...how, ...nodeArguments(launch), ...args] };
    },
    simulate: ({ config, variant, ...launch }) =>
      createHost({
        ...launch,
        codec,
        clocks: clocks?.(variant) ?? configuredClockRules(config),
        create: (env) => createNode({ create }, env, { config, ...defined({ variant }) }),
      }),
    describeFrame: (payload) => describeStamped(codec, payload),
  };
}

/**
 * Creates a node of the user's class. If the node breaks a rule of `ProtocolNode` or `Env`, it ends with an error that names the rule, both
 * as a process and in simulation.
 */
export function createNode(
  { create }: Protocol,
  env: Env<ProtocolMessage>,
  launch: Parameters<Protocol['create']>[1],
): ProtocolNode<ProtocolMessage> {
  return steppedNode(create(checkedEnv(env), launch));
}

/** `env` with checks of its arguments. Without them a wrong argument would show only later, as a client that gets no answer. */
function checkedEnv(env: Env<ProtocolMessage>): Env<ProtocolMessage> {
  return {
    ...env,
    timer(afterMs, fire) {
      if (typeof fire !== 'function') throw new TypeError(`env.timer: expected (afterMs, callback), got ${shown(fire)} for the callback`);
      return env.timer(afterMs, fire);
    },
    reply(id, response) {
      const { status, body }: Partial<Response> = Object(response);
      if (typeof id !== 'number') throw new TypeError(`env.reply: expected the number that came with the request, got ${shown(id)}`);
      if (!Number.isInteger(status) || !isJson(body))
        throw new TypeError(`env.reply: expected { status, body }, an HTTP status and a JSON value, got ${shown(response)}`);
      env.reply(id, response);
    },
    trace(event, fields) {
      if (typeof event !== 'string' || !isPlainObject(fields) || !isJson(fields))
        throw new TypeError(`env.trace: expected a name and an object that JSON can hold, got ${shown(event)} and ${shown(fields)}`);
      env.trace(event, fields);
    },
  };
}

function steppedNode(node: ProtocolNode<ProtocolMessage>): ProtocolNode<ProtocolMessage> {
  const missing = missingFunctions(node, ['start', 'message', 'request', 'status'] satisfies (keyof ProtocolNode<ProtocolMessage>)[]);
  if (missing.length > 0)
    throw new TypeError(
      `protocol.create: expected a node with start, message, request and status, got ${shown(node)} without ${missing.join(', ')}`,
    );
  const step = (name: string, returned: unknown): void => {
    if (!isThenable(returned)) return;
    returned.then(undefined, () => {});
    throw new TypeError(
      `${name}: expected a function that returns at once, got a promise. A node cannot wait for anything: Env calls it back.`,
    );
  };
  return {
    start: (ready) =>
      step(
        'start',
        node.start((error) => {
          if (error !== undefined && !(error instanceof Error))
            throw new TypeError(`ready: expected nothing or an Error, got ${shown(error)}`);
          ready(error);
        }),
      ),
    message: (from, message) => step('message', node.message(from, message)),
    request: (id, request) => step('request', node.request(id, request)),
    cancelled: (id) => step('cancelled', node.cancelled?.(id)),
    drain: (done) => (node.drain === undefined ? done() : step('drain', node.drain(done))),
    status() {
      const status: unknown = node.status();
      if (!isPlainObject(status) || !isJson(status))
        throw new TypeError(`status: expected an object that JSON can hold, got ${shown(status)}`);
      return status;
    },
  };
}

function isMessage(value: unknown): value is ProtocolMessage {
  return isJsonObject(value) && typeof value['type'] === 'string';
}
