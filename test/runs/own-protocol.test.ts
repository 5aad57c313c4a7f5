/** A protocol with typed messages, defined as in a user's file. */

import { expect, it } from 'vitest';
import { SeedRunner } from '../../src/campaign/sim/seed-runner.ts';
import { smallEntry } from '../../src/campaign/test-support/seeds.ts';
import { builtInSystems } from '../../src/run/plan/systems.ts';
import type { SuiteEntry } from '../../src/suite/index.ts';
import {
  createKeyValueClient,
  defineSystem,
  type Env,
  KeyValueStore,
  type NodeId,
  type ProtocolNode,
  parseRequest,
  ReplicatedMachine,
  type Request,
  type RequestId,
  type Response,
  writeResponse,
} from '../../src/system/index.ts';
import { resolved } from '../../src/system/test-support/resolve.ts';

type Message =
  | { readonly type: 'request'; readonly id: RequestId; readonly request: Request }
  | { readonly type: 'response'; readonly id: RequestId; readonly response: Response };

/** The first node executes all operations. The others forward requests to it. */
class ForwardingNode implements ProtocolNode<Message> {
  readonly #env: Env<Message>;
  readonly #machine = new ReplicatedMachine(new KeyValueStore());
  readonly #forwarded = new Set<RequestId>();
  #appliedCount = 0;

  constructor(env: Env<Message>) {
    this.#env = env;
  }

  start(ready: () => void): void {
    ready();
  }

  request(id: RequestId, request: Request): void {
    if (this.#env.node === 'n1') return this.#env.reply(id, this.#answer(request));
    this.#forwarded.add(id);
    this.#env.send('n1', { type: 'request', id, request });
  }

  message(from: NodeId, message: Message): void {
    if (message.type === 'request') this.#env.send(from, { type: 'response', id: message.id, response: this.#answer(message.request) });
    else if (this.#forwarded.delete(message.id)) this.#env.reply(message.id, message.response);
  }

  #answer(request: Request): Response {
    const call = parseRequest(request);
    if (call.kind === 'bad') return call.response;
    if (call.kind === 'read') return { status: 200, body: { value: this.#machine.read(call.key) } };
    this.#appliedCount += 1;
    return writeResponse(this.#machine.apply(call.command).result, this.#appliedCount);
  }

  status() {
    return { applied: this.#appliedCount };
  }
}

const forwarding = defineSystem(
  {
    name: 'forwarding',
    appliesOnce: true,
    protocol: { create: (env) => new ForwardingNode(env) },
    client: createKeyValueClient,
    converged: () => true,
  },
  import.meta.url,
);

it('a protocol is launched from the file that defines it', () => {
  const launch = { node: 'n2', boot: 1, peers: [], config: {}, args: [], seed: 1, dataFolder: '/data', ports: {} };
  expect(forwarding.launch(launch as unknown as Parameters<typeof forwarding.launch>[0]).args).toContain(import.meta.url);
});

it('a restarted node receives no answers to requests from before it was killed', () => {
  const small = smallEntry();
  const entry: SuiteEntry = {
    ...small,
    system: { ...small.system, name: 'forwarding' },
    load: { concurrency: 9, ratePerSecond: 60, attemptTimeoutMs: 600 },
    nemesis: {
      kind: 'schedule',
      steps: [
        { id: 'late', kind: 'hold', from: 'n1', to: 'n2', when: { atMs: 100 }, forMs: 3000 },
        { id: 'restarted', kind: 'kill', target: 'n2', when: { atMs: 1500 }, forMs: 400 },
      ],
    },
    limits: { minOkDuringFaults: 0 },
  };
  const systems = new Map([...builtInSystems, ['forwarding', resolved(forwarding)]]);
  const runner = new SeedRunner({ entries: [entry], strategy: 'random', fixed: {} }, systems);
  for (let seed = 1; seed <= 10; seed += 1) expect(runner.run({ seed, entry: 0 }).run).toMatchObject({ seed, outcome: 'pass' });
});
