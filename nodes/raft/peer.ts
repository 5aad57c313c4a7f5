/** An append with entries that the peer has not answered yet. */
interface Unanswered {
  readonly previousIndex: number;
  readonly lastIndex: number;
}

/**
 * What a leader knows of one peer, and how much it may send now. Several appends may be under way, so that new entries need not wait for an
 * answer to earlier ones. Only one is while the leader searches where the two logs agree, and none after the peer has left one unanswered:
 * until it answers a heartbeat, it costs the leader nothing else.
 */
export class Peer {
  /** The peer's log is known to match up to this index. */
  matchIndex = 0;
  /** The next entry to send. */
  nextIndex: number;
  heardAt: number;
  /** The latest round of this term that the peer has answered. */
  round = 0;
  /** The part of the snapshot to send next, if the peer lacks entries that only the snapshot has. */
  part: { readonly index: number; readonly next: number } | undefined;
  wasSentPart = false;
  /** How often the peer left an append unanswered. */
  timeouts = 0;
  /** How often the current part of the snapshot was sent again. */
  repeats = 0;
  /** Oldest first. */
  #unanswered: Unanswered[] = [];
  /** When the oldest of them was sent, or when the peer answered the one before it. */
  #waitsSince = 0;
  /** How many may be unanswered. */
  #allowed = 1;

  constructor(nextIndex: number, now: number) {
    this.nextIndex = nextIndex;
    this.heardAt = now;
  }

  /** The entry before the first one that the peer may lack. */
  get previousIndex(): number {
    return this.#unanswered[0]?.previousIndex ?? this.nextIndex - 1;
  }

  /** Whether to send entries or a part of a snapshot now. */
  isReady(now: number, timeoutMs: number): boolean {
    if (this.#unanswered.length > 0 && now - this.#waitsSince > timeoutMs) {
      this.timeouts += 1;
      this.repeats += 1;
      this.#sendAgainFrom(this.previousIndex + 1, 0);
    }
    return this.#unanswered.length < this.#allowed;
  }

  /** Entries up to `lastIndex` are on their way. */
  sent(lastIndex: number, now: number): void {
    this.#wait(lastIndex, now);
    this.nextIndex = lastIndex + 1;
  }

  sentPart(now: number): void {
    this.wasSentPart = true;
    this.#wait(this.nextIndex - 1, now);
  }

  /** The peer has answered anything. */
  heard(now: number): void {
    this.heardAt = now;
    this.#allowed = Math.max(this.#allowed, 1);
  }

  answeredPart(index: number, next: number): void {
    this.part = { index, next };
    this.repeats = 0;
    this.#unanswered = [];
  }

  /** The peer has the leader's log up to this index. Up to `window` appends may be unanswered from now on. */
  matches(index: number, window: number, now: number): void {
    this.matchIndex = Math.max(this.matchIndex, index);
    this.nextIndex = Math.max(this.nextIndex, this.matchIndex + 1);
    this.#allowed = window;
    let answered = 0;
    for (const { lastIndex } of this.#unanswered) if (lastIndex <= this.matchIndex) answered += 1;
    if (answered === 0) return;
    this.#unanswered.splice(0, answered);
    this.#waitsSince = now;
  }

  /** Whether a refusal answers the latest attempt: a late one would move `nextIndex` back for nothing. */
  isRefusedAt(previousIndex: number): boolean {
    if (previousIndex <= this.matchIndex) return false;
    if (this.#unanswered.length === 0) return previousIndex === this.nextIndex - 1;
    return this.#unanswered.some((append) => append.previousIndex === previousIndex);
  }

  /** The logs may agree before this index. */
  searchFrom(nextIndex: number): void {
    this.#sendAgainFrom(nextIndex, 1);
  }

  #wait(lastIndex: number, now: number): void {
    if (this.#unanswered.length === 0) this.#waitsSince = now;
    this.#unanswered.push({ previousIndex: this.nextIndex - 1, lastIndex });
  }

  #sendAgainFrom(nextIndex: number, allowed: number): void {
    this.nextIndex = Math.max(nextIndex, this.matchIndex + 1);
    this.#unanswered = [];
    this.#allowed = allowed;
  }
}
