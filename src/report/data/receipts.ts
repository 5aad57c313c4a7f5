/** The `receive` events that the runtime of the nodes recorded, each with the (boot, seq) of the sender's `send` event. */
import type { NodeId, TraceEvent } from '../../core/index.ts';
import type { ScannedEvent, TraceScan } from './trace-scan.ts';

/** When a message first arrived, and whether it arrived again. */
export interface Receipt {
  readonly atMs: number;
  readonly isDoubled: boolean;
}

/** Keeps only the receipts of the messages that the page draws. A message may be held for long, so the whole traces are searched. */
export class Receipts {
  readonly #found = new Map<string, Receipt>();
  readonly #last = new Map<NodeId, { boot: number; seq: number; atMs: number }>();
  readonly #incomplete = new Set<NodeId>();
  #any = false;

  /** Whether the runtime records arrivals at all: older runs and other systems do not. */
  get any(): boolean {
    return this.#any;
  }

  /** Takes every event of every node, before `find`. The events of one node must come in order. */
  follow(event: ScannedEvent, atMs: number): void {
    const { node, boot, seq } = event;
    if (!this.#any && event.event === 'receive' && event.field('fromSeq') !== undefined) this.#any = sendOf(event.parse()) !== undefined;
    const last = this.#last.get(node);
    if (last === undefined) {
      if (seq !== 1) this.#incomplete.add(node);
      this.#last.set(node, { boot, seq, atMs });
      return;
    }
    if (seq !== (boot === last.boot ? last.seq + 1 : 1)) this.#incomplete.add(node);
    last.boot = boot;
    last.seq = seq;
    last.atMs = Math.max(last.atMs, atMs);
  }

  /** Searches the traces for the receipts of these `send` events. */
  find(sends: readonly TraceEvent[], scan: TraceScan, timeOf: (at: number) => number): void {
    if (!this.#any || sends.length === 0) return;
    const wanted = new Set(sends.map(traceEventKey));
    const visit = (event: ScannedEvent): void => {
      if (event.event !== 'receive') return;
      const parsed = event.parse();
      if (parsed === undefined) this.#incomplete.add(event.node);
      const key = sendOf(parsed);
      if (key === undefined || !wanted.has(key)) return;
      const first = this.#found.get(key);
      this.#found.set(key, { atMs: first?.atMs ?? timeOf(event.at), isDoubled: first !== undefined });
    };
    scan(visit, ['receive']);
  }

  of(send: TraceEvent): Receipt | undefined {
    return this.#found.get(traceEventKey(send));
  }

  /** Time of the node's last trace event. Undefined if its trace has a gap: a missing receipt then proves nothing. */
  recordedUntilMs(node: NodeId): number | undefined {
    return this.#incomplete.has(node) ? undefined : this.#last.get(node)?.atMs;
  }
}

/** The key of the `send` event that a `receive` event names. */
function sendOf(receive: TraceEvent | undefined): string | undefined {
  if (receive === undefined) return undefined;
  const { from, fromBoot, fromSeq } = receive;
  const isNamed = typeof from === 'string' && typeof fromBoot === 'number' && typeof fromSeq === 'number';
  return isNamed ? traceEventKey({ node: from, boot: fromBoot, seq: fromSeq }) : undefined;
}

function traceEventKey({ node, boot, seq }: Pick<TraceEvent, 'node' | 'boot' | 'seq'>): string {
  return `${node}/${boot}/${seq}`;
}
