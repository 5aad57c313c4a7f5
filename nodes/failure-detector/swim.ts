import type { EnvTimer, NodeId } from '../../src/runtime/index.ts';
import type { DetectorConfig, DetectorEnv, FailureDetector, Message } from './detector.ts';
import type { Report, Rules } from './rules.ts';
import type { Suspicions } from './suspicions.ts';

const ALIVE = 0;
const SUSPECTED = 1;
const DEAD = 2;

/** Number of other nodes that are asked to reach a node that did not answer. */
const HELPERS = 2;

/**
 * SWIM (Das, Gupta, Motivala, 2002): in each interval a node asks one other node whether it is alive, at first itself and then through others.
 * A node that does not answer is suspected, and dead if it has not contradicted in `timeoutMs`. Every message carries what its sender knows
 * of all nodes. SWIM sends only the latest changes, so that messages stay short in large groups.
 */
export class SwimDetector implements FailureDetector {
  readonly #env: DetectorEnv;
  readonly #config: DetectorConfig;
  readonly #rules: Rules;
  readonly #suspicions: Suspicions;
  readonly #reports: Map<NodeId, Report>;
  /** For each suspected node, the end of its time to contradict. */
  readonly #deadlines = new Map<NodeId, EnvTimer>();
  /** The nodes that this round has not asked yet, in random order. */
  #turn: NodeId[] = [];
  #round = 0;
  #hasAnswer = false;

  constructor(env: DetectorEnv, config: DetectorConfig, rules: Rules, suspicions: Suspicions) {
    this.#env = env;
    this.#config = config;
    this.#rules = rules;
    this.#suspicions = suspicions;
    this.#reports = new Map([env.node, ...env.peers].map((node) => [node, { incarnation: 0, rank: ALIVE }]));
  }

  start(): void {
    this.#askNext();
  }

  /** Asks one node, suspects it if no answer comes within the interval, and goes on with the next. */
  #askNext(): void {
    const asked = this.#nextToAsk();
    if (asked === undefined) return;
    const { intervalMs } = this.#config;
    this.#round += 1;
    this.#hasAnswer = false;
    this.#send(asked, { type: 'ping', about: asked, asker: this.#env.node, round: this.#round });
    this.#env.timer(intervalMs / 3, () => this.#askThroughOthers(asked));
    this.#env.timer(intervalMs, () => {
      const known = this.#reportOf(asked);
      if (!this.#hasAnswer && known.rank === ALIVE) this.#learn(asked, { incarnation: known.incarnation, rank: SUSPECTED });
      this.#askNext();
    });
  }

  message(from: NodeId, { type, reports, about = from, asker = from, round = 0 }: Message): void {
    for (const [node, report] of Object.entries(reports)) this.#learn(node, report);
    const { node } = this.#env;
    if (type === 'ping' && about !== node) this.#send(about, { type, about, asker, round });
    else if (type === 'ping') this.#send(from, { type: 'ack', about, asker, round });
    else if (asker !== node) this.#send(asker, { type, about, asker, round });
    else if (round === this.#round) this.#hasAnswer = true;
  }

  #nextToAsk(): NodeId | undefined {
    if (this.#turn.length === 0) this.#turn = this.#shuffled(this.#env.peers);
    return this.#turn.pop();
  }

  #askThroughOthers(about: NodeId): void {
    if (this.#hasAnswer) return;
    const others = this.#env.peers.filter((peer) => peer !== about);
    for (const helper of this.#shuffled(others).slice(0, HELPERS))
      this.#send(helper, { type: 'ping', about, asker: this.#env.node, round: this.#round });
  }

  #learn(node: NodeId, report: Report): void {
    const known = this.#reportOf(node);
    if (node === this.#env.node) {
      const isWrong = report.rank > ALIVE && report.incarnation >= known.incarnation;
      if (isWrong && this.#rules.contradicts) this.#reports.set(node, { incarnation: report.incarnation + 1, rank: ALIVE });
      return;
    }
    if (!this.#rules.isNews(report, known)) return;
    this.#reports.set(node, report);
    const deadline = this.#deadlines.get(node);
    if (deadline !== undefined) this.#env.cancel(deadline);
    this.#deadlines.delete(node);
    const { incarnation, rank } = report;
    if (rank === ALIVE) this.#suspicions.trust(node, incarnation);
    else if (rank === DEAD || this.#suspicions.nodes.includes(node)) this.#suspicions.suspect(node, incarnation);
    if (rank !== SUSPECTED) return;
    const isDead = (): void => this.#learn(node, { incarnation, rank: DEAD });
    this.#deadlines.set(node, this.#env.timer(this.#config.timeoutMs, isDead));
  }

  #reportOf(node: NodeId): Report {
    return this.#reports.get(node) ?? { incarnation: 0, rank: ALIVE };
  }

  #send(to: NodeId, message: Omit<Message, 'reports'>): void {
    this.#env.send(to, { ...message, reports: Object.fromEntries(this.#reports) });
  }

  #shuffled(nodes: readonly NodeId[]): NodeId[] {
    return nodes
      .map((node) => ({ node, at: this.#env.random() }))
      .sort((a, b) => a.at - b.at)
      .map(({ node }) => node);
  }
}
