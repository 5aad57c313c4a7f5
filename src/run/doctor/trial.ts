/** What the steps of `doctor` share: the cluster, clients that say why an operation failed, and the report. */

import type { StartOptions } from '../../cluster/index.ts';
import type { RealCluster } from '../../cluster/local/index.ts';
import {
  type Completion,
  type Connection,
  Deadline,
  type Done,
  type Json,
  type Link,
  type Ms,
  messageOf,
  type NodeId,
  nodesNeededBy,
  type Operation,
  type Plan,
  type Reply,
  type Request,
  type ResolvedSystem,
} from '../../core/index.ts';
import type { Secrets } from '../../secrets/index.ts';
import { slowOpenWarning } from '../../system/resolve.ts';
import { type ClientThread, openThreads } from '../clients/client-thread.ts';
import { Recorder } from '../clients/recorder.ts';
import { clientRulesOf } from '../clients/service-clients.ts';
import { kindOf } from '../kinds/index.ts';
import type { TriedStep } from './tried-step.ts';
import type { TriedSystem } from './try-faults.ts';

/** How long a client tries an operation, and how long nodes may take to exchange something or to agree. */
const WAIT_MAX_MS: Ms = 10_000;
const LOOK_AGAIN_MS: Ms = 100;
const SHOWN_CHARS_MAX = 500;
const UNAVAILABLE = 503;
/** A thread takes the next process number after each operation whose outcome is unknown. */
const PROCESSES_PER_THREAD = 1000;

export interface Answer {
  readonly value: Json;
  /** A compare-and-swap has found another value. */
  readonly isMismatch?: true;
}

/** The steps that follow need the one that has failed. */
export class Stopped extends Error {}

export class Trial {
  readonly expansion: TriedSystem;
  readonly cluster: RealCluster;
  readonly report: (step: TriedStep) => void;
  readonly #secrets: Secrets;
  readonly #warnings: string[] = [];
  /** How the attempts of the current operation have failed. */
  readonly #attempts = new Set<string>();
  /** Whether nodes can only dial their peers. Otherwise each is expected to dial the services that it needs. */
  readonly dialsOnlyPeers: boolean;
  readonly pairs: readonly Link[];
  /** A sentence about the last HTTP answer to the latest operation, if it got one. */
  #lastAnswer: string | undefined;
  /** Whether that answer was a 503 in text, which leaves a write unknown. */
  #wasUnavailable = false;
  #hasNamedTexts = false;
  #threadCount = 0;

  constructor(expansion: TriedSystem, cluster: RealCluster, report: (step: TriedStep) => void, secrets: Secrets) {
    this.expansion = expansion;
    this.cluster = cluster;
    this.report = report;
    this.#secrets = secrets;
    this.dialsOnlyPeers = expansion.system.services.every(({ layout }) => layout.dialledPorts.every((port) => port === 'peer'));
    const { system } = expansion.plan;
    const dialledBy = (node: NodeId): readonly NodeId[] => (this.dialsOnlyPeers ? this.nodes : nodesNeededBy(system, node).flat());
    this.pairs = this.nodes.flatMap((from) => dialledBy(from).flatMap((to) => (to === from ? [] : [{ from, to }])));
  }

  /** Without the one-shot scripts that have ended. */
  get nodes(): readonly NodeId[] {
    return this.expansion.plan.system.nodes.filter((node) => this.cluster.lost(node) === undefined);
  }

  options(): StartOptions {
    const { args, config } = this.expansion.plan.system;
    return { args, config };
  }

  /** `mix`: the operations that it draws. `system`: where its client comes from. */
  openThread(mix: Readonly<Record<string, number>> = {}, system: ResolvedSystem = this.expansion.system): ClientThread {
    const { plan, workload, clientProgram } = this.expansion;
    const patient: Plan = {
      ...plan,
      workload: { ...plan.workload, mix },
      load: { ...plan.load, concurrency: 1, operationTimeoutMs: WAIT_MAX_MS },
    };
    const recorder = new Recorder(this.cluster.clock, []);
    // Actions and queries describe their answers themselves, without those of a login.
    const hasActions = plan.workload.invariants !== undefined;
    this.#threadCount += 1;
    const [thread] = openThreads({
      plan: patient,
      rules: kindOf(plan).load,
      cluster: hasActions
        ? this.cluster
        : { ...this.cluster, connect: (name, node) => this.#watch(this.cluster.connect(name, node), node) },
      system,
      workload,
      recorder,
      clientProgram,
      // Each thread needs its own sessions, or a store that applies operations once would take its writes for repeats.
      firstProcess: this.#threadCount * PROCESSES_PER_THREAD,
      note: ({ node, error }) => this.#attempts.add(`${node}: ${error}`),
      warn: (text) => void this.#warnings.push(text),
    });
    if (thread === undefined) throw new Error('no client thread was opened');
    return thread;
  }

  #watch(connection: Connection, node: NodeId): Connection {
    return {
      send: (request, done) =>
        connection.send(request, (reply) => {
          this.#noteAnswer(node, request, reply);
          done(reply);
        }),
      close: () => connection.close(),
      get open() {
        return connection.open;
      },
    };
  }

  #noteAnswer(node: NodeId, { method, path }: Request, reply: Reply): void {
    const response = reply.ok ? reply.response : reply.partial;
    if (response === undefined) return;
    const answer = `${node} answered ${method} ${path} with the status ${response.status} and the body ${this.show(response.body ?? null)}.`;
    this.#wasUnavailable = response.isText === true && response.status === UNAVAILABLE;
    this.#lastAnswer = reply.ok ? answer : `${answer} It had no Content-Length, so it may have been cut off.`;
  }

  /** Adds the last answer to a text, on a line of its own. */
  withLastAnswer(text: string): string {
    return this.#lastAnswer === undefined ? text : `${text}\n${this.#lastAnswer}`;
  }

  async performWithNewClient(operation: Operation): Promise<Answer | string> {
    const thread = this.openThread();
    const answer = await this.perform(thread, operation);
    thread.close();
    return answer;
  }

  /**
   * Retries and redirects as in a run. Returns the answer, or why there is none. A follower or a node that starts may answer with a 503 in
   * text, and a connection may open too slowly for one attempt. A run then goes on with its next write, so this one is repeated.
   */
  async perform(thread: ClientThread, operation: Operation, node?: NodeId): Promise<Answer | string> {
    let answer: Answer | string = '';
    await this.until(async () => {
      answer = await this.performOnce(thread, operation, node);
      if (this.expansion.clientProgram.failure !== undefined) throw new Stopped('the client program has failed');
      const mayWorkLater = this.#wasUnavailable || this.#warnings.includes(slowOpenWarning);
      const isRepeated = typeof answer === 'string' && mayWorkLater && !operation.readOnly;
      if (isRepeated) this.#nameTexts();
      return !isRepeated;
    });
    return answer;
  }

  #nameTexts(): void {
    if (this.#hasNamedTexts || this.#warnings.length === 0) return;
    this.#hasNamedTexts = true;
    this.report({ what: 'the outcome of a write was unknown', works: true, advice: [...new Set(this.#warnings)].join('\n') });
  }

  /** Like `perform`, but all attempts have the same session and sequence. */
  async performOnce(thread: ClientThread, operation: Operation, node?: NodeId): Promise<Answer | string> {
    this.#wasUnavailable = false;
    this.#warnings.length = 0;
    this.#attempts.clear();
    this.#lastAnswer = undefined;
    let completion: Completion;
    try {
      completion = await new Promise<Completion>((resolve) =>
        thread.perform(operation, node, (ended, _node, detail) => {
          const wrong = detail?.violation ?? detail?.assertion;
          if (wrong !== undefined) this.#warnings.push(wrong);
          resolve(ended);
        }),
      );
    } catch (error) {
      const { cause } = error as Error;
      return `made the client throw an error: ${messageOf(cause ?? error)}`;
    }
    if (completion.type === 'ok' && operation.readOnly && completion.value === undefined)
      return this.withLastAnswer('got no value from the client. For a key without a value, return ok(null).');
    if (completion.type === 'ok') return { value: completion.value };
    const { error } = completion;
    // A compare-and-swap that found another value was carried out as well.
    if (error === 'precondition-failed') return { value: null, isMismatch: true };
    const { meaning = 'an error of the system' } = clientRulesOf(this.expansion.system).errors[error] ?? {};
    const attempts = this.#attempts.size > 1 ? [`Its attempts ended with ${[...this.#attempts].join(', ')}.`] : [];
    const said = completion.type === 'fail' && typeof completion.seen === 'string' ? [completion.seen] : [];
    const failure = [`failed with the error \`${error}\` (${meaning}).`, ...said, ...attempts].join(' ');
    return [this.withLastAnswer(failure), ...new Set(this.#warnings), ...this.expansion.clientProgram.lastOutput()].join('\n');
  }

  /** The beginning of a value. Secrets are masked first, because a part of one would not be recognized. */
  show(value: Json): string {
    const text = JSON.stringify(this.#secrets.maskValue(value));
    return text.length > SHOWN_CHARS_MAX ? `${text.slice(0, SHOWN_CHARS_MAX)}...` : text;
  }

  stop(what: string, advice: string): never {
    this.report({ what, works: false, advice });
    throw new Stopped(advice);
  }

  call(call: (done: Done) => void): Promise<Error | undefined> {
    return new Promise((resolve) => call((error) => resolve(error)));
  }

  async until(condition: () => boolean | Promise<boolean>, graceMs: Ms = WAIT_MAX_MS): Promise<boolean> {
    const deadline = new Deadline(this.cluster.clock, { ms: graceMs });
    while (!(await condition())) {
      if (deadline.isExpired()) return false;
      await new Promise((resolve) => setTimeout(resolve, LOOK_AGAIN_MS));
    }
    return true;
  }
}
