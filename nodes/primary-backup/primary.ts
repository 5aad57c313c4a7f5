import { type Env, type EnvTimer, majorityOf, type NodeId, type RequestId } from '../../src/runtime/index.ts';
import { type ClientCommand, errorResponse, type WriteResult, writeResponse } from '../../src/state-machine/index.ts';
import type { CommandLog } from './log.ts';
import type { LogEntry, Message } from './messages.ts';
import type { PrimaryBackupConfig, Rules } from './rules.ts';

/** Maximum number of requests that wait on a primary. Further ones get `temporarily-unavailable`. */
const MAX_WAITING = 4096;

export interface PrimaryOptions {
  readonly env: Env<Message>;
  readonly config: PrimaryBackupConfig;
  readonly rules: Rules;
  readonly log: CommandLog;
  readonly commitIndex: () => number;
  /** Called when enough nodes have the commands up to this index. */
  commit(index: number): void;
  /** Answers a read from the current state. */
  answerRead(request: RequestId, key: string): void;
  /** Called when the primary no longer hears from a majority. */
  lostMajority(): void;
}

/** What a primary knows of a backup. */
interface Backup {
  /** The backup has the log up to here on disk. */
  index: number;
  /** The latest round that it has answered. */
  round: number;
  heardAt: number;
}

/** The primary of one view, from its start to its end. It orders the commands, sends them, and counts the nodes that have them. */
export class Primary {
  readonly #options: PrimaryOptions;
  readonly #backups: ReadonlyMap<NodeId, Backup>;
  readonly #writes = new Map<number, RequestId>();
  #reads: { readonly request: RequestId; readonly key: string; readonly round: number }[] = [];
  #durableIndex = 0;
  #round = 0;
  #timer: EnvTimer | undefined;
  #isOver = false;

  constructor(options: PrimaryOptions) {
    const { env } = options;
    this.#options = options;
    this.#backups = new Map(env.peers.map((peer) => [peer, { index: 0, round: 0, heardAt: env.now() }]));
  }

  /** Begins with a command that does nothing: once it is committed, all earlier commands are too. */
  start(): void {
    this.#propose({ view: this.#options.log.view, command: { kind: 'noop' } });
    this.#beat();
  }

  /** Answers all waiting requests with what is certain: a read was not answered, and a write may still take effect. */
  stop(): void {
    const { env } = this.#options;
    this.#isOver = true;
    if (this.#timer !== undefined) env.cancel(this.#timer);
    for (const request of this.#writes.values())
      env.reply(
        request,
        errorResponse(503, 'leadership-lost', 'the node is no longer the primary; whether the write takes effect is not known'),
      );
    for (const { request } of this.#reads)
      env.reply(request, errorResponse(503, 'no-leader', 'the node is no longer the primary; nothing was done'));
  }

  write(request: RequestId, command: ClientCommand): void {
    if (this.#isFull(request)) return;
    this.#writes.set(this.#options.log.lastIndex + 1, request);
    this.#propose({ view: this.#options.log.view, command });
  }

  /** A read waits for a new round of messages. If a majority answers it, there was no other primary before the read arrived. */
  read(request: RequestId, key: string): void {
    if (!this.#options.rules.readsAreConfirmed) return this.#options.answerRead(request, key);
    if (this.#isFull(request)) return;
    this.#sendHeartbeat();
    this.#reads.push({ request, key, round: this.#round });
    this.#answerReads();
  }

  answered(from: NodeId, { index, round }: Extract<Message, { type: 'prepare-ok' }>): void {
    const backup = this.#backups.get(from);
    if (backup === undefined || index > this.#options.log.lastIndex) return;
    backup.index = Math.max(backup.index, index);
    backup.round = Math.max(backup.round, Math.min(round, this.#round));
    backup.heardAt = this.#options.env.now();
    this.#commit();
  }

  /** Called when the command at this index has taken effect. */
  applied(index: number, result: WriteResult): void {
    const request = this.#writes.get(index);
    if (request === undefined) return;
    this.#writes.delete(index);
    this.#options.env.reply(request, writeResponse(result, index));
  }

  #propose(entry: LogEntry): void {
    const { log } = this.#options;
    const previousIndex = log.lastIndex;
    log.append([entry]);
    log.whenDurable(() => {
      if (this.#isOver) return;
      this.#durableIndex = Math.max(this.#durableIndex, previousIndex + 1);
      this.#commit();
    });
    this.#send(previousIndex, [entry]);
  }

  #beat(): void {
    const { env, config, lostMajority } = this.#options;
    this.#timer = env.timer(config.heartbeatMs, () => this.#beat());
    const heard = [...this.#backups.values()].filter(({ heardAt }) => env.now() - heardAt <= config.failoverMs[1]);
    if (heard.length + 1 < majorityOf(this.#backups.size + 1)) lostMajority();
    else this.#sendHeartbeat();
  }

  #sendHeartbeat(): void {
    this.#round += 1;
    this.#send(this.#options.log.lastIndex, []);
  }

  #send(previousIndex: number, entries: readonly LogEntry[]): void {
    const { env, log, commitIndex } = this.#options;
    const previousView = log.viewAt(previousIndex);
    const prepare = {
      type: 'prepare',
      view: log.view,
      commitIndex: commitIndex(),
      round: this.#round,
      previousIndex,
      previousView,
      entries,
    } as const;
    for (const peer of env.peers) env.send(peer, prepare);
  }

  #commit(): void {
    const { log, rules, commitIndex, commit } = this.#options;
    const index = this.#reachedBy(rules.holdersNeeded(this.#backups.size + 1), this.#durableIndex, ({ index: held }) => held);
    // Commands of earlier views are committed only with the first command of this view: until then a newer log without them may exist.
    if (index > commitIndex() && log.viewAt(index) === log.view) commit(index);
    this.#answerReads();
  }

  #answerReads(): void {
    const { log, commitIndex, answerRead } = this.#options;
    // Until a command of its own view is committed, a new primary may not know everything that its predecessor committed.
    if (this.#reads.length === 0 || log.viewAt(commitIndex()) !== log.view) return;
    const confirmed = this.#reachedBy(majorityOf(this.#backups.size + 1), this.#round, ({ round }) => round);
    const ready = this.#reads.filter(({ round }) => round <= confirmed);
    this.#reads = this.#reads.filter(({ round }) => round > confirmed);
    for (const { request, key } of ready) answerRead(request, key);
  }

  /** The highest number that at least `count` nodes have reached. `own` is the number that this node has reached. */
  #reachedBy(count: number, own: number, reached: (backup: Backup) => number): number {
    const numbers = [own, ...[...this.#backups.values()].map(reached)].sort((a, b) => b - a);
    return numbers[count - 1] ?? 0;
  }

  #isFull(request: RequestId): boolean {
    if (this.#writes.size + this.#reads.length < MAX_WAITING) return false;
    this.#options.env.reply(
      request,
      errorResponse(503, 'temporarily-unavailable', `${MAX_WAITING} requests wait already; nothing was done`),
    );
    return true;
  }
}
