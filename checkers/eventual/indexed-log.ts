/**
 * The operations of a run whose caller keeps the history. The log keeps only the positions of each key's events, and pairs them again when
 * the model comes to that key. So the memory follows the longest key and not the whole run.
 */
import { addTo, type History, type HistoryEvent } from '../../src/core/index.ts';
import { type Operation, type OperationEvent, OperationLog } from './operations.ts';

/** Each read of a set returns nearly all elements, so the answers of a long key grow with the square of its length. */
const KEPT_ITEMS_MAX = 100;

export class IndexedLog extends OperationLog {
  private readonly history: History;
  private readonly positions = new Map<string | undefined, number[]>();
  /** The phases tell which reads are final. */
  private readonly phasePositions: number[] = [];
  private eventCount = 0;

  constructor(history: History) {
    super();
    this.history = history;
  }

  override add(event: OperationEvent): void {
    const position = this.eventCount;
    this.eventCount += 1;
    const operation = this.pair(event, position);
    if (operation !== undefined) addTo(this.positions, operation.key, position);
    else if (event.f === 'phase') this.phasePositions.push(position);
  }

  override keys(): (string | undefined)[] {
    return [...this.positions.keys()];
  }

  override *byKey(): Iterable<readonly [key: string | undefined, operations: readonly Operation[]]> {
    for (const [key, positions] of this.positions) yield [key, this.operationsAt(positions)];
  }

  override indexAt(position: number): number {
    return this.eventAt(position).index;
  }

  override timeAt(position: number): number {
    return this.eventAt(position).time;
  }

  private operationsAt(positions: readonly number[]): Operation[] {
    const ofKey = new OperationLog();
    const operations: Operation[] = [];
    for (const position of Uint32Array.from([...this.phasePositions, ...positions]).sort()) {
      const operation = ofKey.pair(this.eventAt(position), position);
      if (operation === undefined) continue;
      if (operation.invoke === position) operations.push(operation);
      else this.releaseLongAnswer(operation);
    }
    return operations;
  }

  /** Each use of the answer then reads it from the history. */
  private releaseLongAnswer(operation: Operation): void {
    if (!Array.isArray(operation.answer) || operation.answer.length <= KEPT_ITEMS_MAX) return;
    Object.defineProperty(operation, 'answer', { get: () => this.eventAt(operation.complete).value });
  }

  private eventAt(position: number): HistoryEvent {
    return this.history.at(position) as HistoryEvent;
  }
}
