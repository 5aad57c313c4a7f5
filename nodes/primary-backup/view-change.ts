import { type Env, type EnvTimer, majorityOf, type NodeId } from '../../src/runtime/index.ts';
import type { CommandLog } from './log.ts';
import type { Message } from './messages.ts';
import type { PrimaryBackupConfig, Rules } from './rules.ts';

export interface ViewChangeOptions {
  readonly env: Env<Message>;
  readonly config: PrimaryBackupConfig;
  readonly rules: Rules;
  readonly log: CommandLog;
  /** Whether this node is the primary, or has heard from the primary so recently that no node should replace it. */
  hasPrimary(): boolean;
  /** Enters the view: the node refuses primaries of earlier views from now on, and waits for the primary of this one. */
  enterView(view: number): void;
  /** Copies the log of `holder` up to `lastIndex`, then calls `done`. */
  copyLog(holder: NodeId, lastIndex: number, done: () => void): void;
  /** Makes this node the primary of the view that it has entered. */
  lead(): void;
}

/** How new a node's log is. The log with the later last view is newer; if the last views are equal, the longer log is. */
interface LogAge {
  readonly node: NodeId;
  readonly lastView: number;
  readonly lastIndex: number;
}

/**
 * Replaces a primary that is gone, as in Viewstamped Replication (Liskov and Cowling, 2012). The number of a view determines its only
 * possible primary, so a view never has two. A backup that misses the primary asks the other nodes whether they miss it too. If a majority
 * does, the backup starts its next view. A majority must enter that view, on disk, and report how new its logs are. The backup copies the
 * newest log before it becomes the primary. Every acknowledged command is on the disks of a majority, and two majorities share a node, so
 * the newest log has all of them.
 */
export class ViewChange {
  readonly #options: ViewChangeOptions;
  readonly #nodes: readonly NodeId[];
  #timer: EnvTimer | undefined;
  /** The view that this node wants to start, and the nodes that agree. */
  #proposal: { readonly view: number; readonly nodes: Set<NodeId> } | undefined;
  /** Logs of nodes that have entered the view that this node starts. */
  #entered: LogAge[] | undefined;

  constructor(options: ViewChangeOptions) {
    this.#options = options;
    this.#nodes = [options.env.node, ...options.env.peers].sort();
  }

  /** The only node that can be the primary of this view. */
  ownerOf(view: number): NodeId | undefined {
    return this.#nodes[view % this.#nodes.length];
  }

  /** Starts to wait for a primary, for a newly drawn time. */
  awaitPrimary(): void {
    const { env, config } = this.#options;
    const [least, most] = config.failoverMs;
    this.stop();
    this.#timer = env.timer(least + env.random() * (most - least), () => this.#missPrimary());
  }

  /** Stops waiting, and gives up a view that this node was about to start. */
  stop(): void {
    if (this.#timer !== undefined) this.#options.env.cancel(this.#timer);
    this.#timer = undefined;
    this.#proposal = undefined;
    this.#entered = undefined;
  }

  #missPrimary(): void {
    const { env, log } = this.#options;
    this.awaitPrimary();
    let view = log.view + 1;
    while (this.ownerOf(view) !== env.node) view += 1;
    this.#proposal = { view, nodes: new Set([env.node]) };
    this.#sendAll({ type: 'suspect', view });
    this.#startIfAgreed();
  }

  onSuspect(from: NodeId, view: number): void {
    const { env, hasPrimary } = this.#options;
    if (!hasPrimary()) env.send(from, { type: 'suspect-ok', view });
  }

  onSuspectOk(from: NodeId, view: number): void {
    if (this.#proposal?.view !== view) return;
    this.#proposal.nodes.add(from);
    this.#startIfAgreed();
  }

  #startIfAgreed(): void {
    const { env, log, enterView } = this.#options;
    const proposal = this.#proposal;
    if (proposal === undefined || proposal.nodes.size < majorityOf(this.#nodes.length)) return;
    enterView(proposal.view);
    const entered: LogAge[] = [];
    this.#entered = entered;
    // If a crash removed the record of this view, the node could start the view twice, with different commands.
    log.whenDurable(() => {
      if (this.#entered !== entered) return;
      this.#sendAll({ type: 'start-view-change', view: proposal.view });
      this.#addLog({ node: env.node, lastView: log.lastView, lastIndex: log.lastIndex });
    });
  }

  /** Called when the node has entered the view that `from` starts. */
  onStart(from: NodeId): void {
    const { env, log } = this.#options;
    const { view, lastView, lastIndex } = log;
    log.whenDurable(() => env.send(from, { type: 'do-view-change', view, lastView, lastIndex }));
  }

  onEntered(from: NodeId, { lastView, lastIndex }: Extract<Message, { type: 'do-view-change' }>): void {
    if (this.#entered?.every(({ node }) => node !== from)) this.#addLog({ node: from, lastView, lastIndex });
  }

  #addLog(age: LogAge): void {
    const { env, rules, copyLog, lead } = this.#options;
    const entered = this.#entered;
    if (entered === undefined) return;
    entered.push(age);
    const own = entered.find(({ node }) => node === env.node);
    if (own === undefined || entered.length < majorityOf(this.#nodes.length)) return;
    this.#entered = undefined;
    const newest = rules.takesNewestLog ? entered.reduce((best, each) => (isNewer(each, best) ? each : best), own) : own;
    if (newest === own) lead();
    else copyLog(newest.node, newest.lastIndex, lead);
  }

  #sendAll(message: Message): void {
    const { env } = this.#options;
    for (const peer of env.peers) env.send(peer, message);
  }
}

function isNewer(a: LogAge, b: LogAge): boolean {
  return a.lastView === b.lastView ? a.lastIndex > b.lastIndex : a.lastView > b.lastView;
}
