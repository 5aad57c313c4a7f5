/** Carries the messages of nodes on standard streams: applies the link table, and lets each message wait for its time. */
import { type Clock, getOrInsert, type Link, type LinkRule, type Ms, roundMs, type StdioMessage } from '../core/index.ts';
import type { LinkDecision } from './link-decision.ts';
import type { LinkTable } from './link-table.ts';
import type { SendEvent } from './stdio-trace.ts';

/** Messages that are due within the same fraction of a millisecond share a timer. */
const SLOTS_PER_MS = 4;

export interface Parcel {
  readonly message: StdioMessage;
  readonly isBetweenNodes: boolean;
  /** Undefined if the message is not traced. */
  readonly sent: SendEvent | undefined;
  readonly sentAtMs?: Ms;
}

interface LinkState {
  readonly link: Link;
  /** Rises with each reset of the link, which loses the messages on their way. */
  epoch: number;
  waitingCount: number;
}

interface Waiting {
  readonly parcel: Parcel;
  readonly state: LinkState;
  readonly epoch: number;
}

interface StdioLinksOptions {
  readonly table: LinkTable;
  readonly clock: Pick<Clock, 'timer'>;
  arrive(parcel: Parcel): void;
  lose(parcel: Parcel): void;
}

export class StdioLinks {
  /** The messages that wait for their time. Those that a fault holds are limited by the link table. */
  waitingCount = 0;
  waitingChars = 0;
  readonly #options: StdioLinksOptions;
  readonly #links = new Map<string, Map<string, LinkState>>();
  readonly #slots = new Map<number, Waiting[]>();

  constructor(options: StdioLinksOptions) {
    this.#options = options;
    options.table.onReset((link) => {
      this.#stateOf(link).epoch += 1;
      return 1;
    });
  }

  send(parcel: Parcel, latencyMs: Ms, nowMs: Ms): void {
    const { table, arrive } = this.#options;
    const state = this.#stateOf(parcel.message);
    if (!table.isClear(state.link)) return this.#decide(parcel, state, latencyMs);
    if (latencyMs === 0 && state.waitingCount === 0) arrive(parcel);
    else this.#wait(parcel, state, nowMs + latencyMs);
  }

  #decide(parcel: Parcel, state: LinkState, latencyMs: Ms): void {
    const { table, lose } = this.#options;
    const { type, fields, line } = parcel.message;
    const obey = (decision: LinkDecision): void => {
      if (decision.kind === 'held') return;
      // A line has no checksum. A corrupted one is lost, as if that of the transport had noticed it.
      if (decision.kind === 'dropped' || decision.corruptAt !== undefined) return lose(parcel);
      for (let copy = 0; copy < decision.copies; copy += 1) this.#wait(parcel, state, decision.dueMs + latencyMs);
    };
    // A client's request that is executed twice would make a correct system look wrong.
    const appliesTo = ({ kind }: LinkRule): boolean => parcel.isBetweenNodes || kind !== 'duplicate';
    obey(table.decide({ link: state.link, type, fields, bytes: line.length }, { appliesTo, released: obey }));
  }

  #wait(parcel: Parcel, state: LinkState, dueMs: Ms): void {
    const { clock, table } = this.#options;
    const slot = Math.ceil(roundMs(dueMs) * SLOTS_PER_MS);
    const waiting = getOrInsert(this.#slots, slot, () => {
      clock.timer(Math.max(0, slot / SLOTS_PER_MS - table.now()), () => this.#release(slot));
      return [];
    });
    waiting.push({ parcel, state, epoch: state.epoch });
    this.#count(parcel, state, 1);
  }

  #release(slot: number): void {
    const waiting = this.#slots.get(slot) ?? [];
    this.#slots.delete(slot);
    for (const { parcel, state, epoch } of waiting) {
      this.#count(parcel, state, -1);
      if (epoch === state.epoch) this.#options.arrive(parcel);
      else this.#options.lose(parcel);
    }
  }

  #count({ message }: Parcel, state: LinkState, change: 1 | -1): void {
    state.waitingCount += change;
    this.waitingCount += change;
    this.waitingChars += change * message.line.length;
  }

  #stateOf({ from, to }: Link): LinkState {
    const known = this.#links.get(from)?.get(to);
    if (known !== undefined) return known;
    const state = { link: { from, to }, epoch: 0, waitingCount: 0 };
    getOrInsert(this.#links, from, () => new Map()).set(to, state);
    return state;
  }
}
