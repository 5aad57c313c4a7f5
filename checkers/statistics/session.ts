import {
  type CheckerResult,
  type CheckerSession,
  type ClientEvent,
  getOrInsert,
  type HistoryEvent,
  isClientEvent,
  isJsonObject,
} from '../../src/core/index.ts';

/** How operations ended. `info` includes operations without a recorded end: the effect of both is unknown. */
export type Outcomes = { ok: number; fail: number; info: number };

/** The `data` of the result. An operation belongs to the phase in which it was invoked (`before` if no phase had begun). */
interface StatisticsData {
  readonly total: Outcomes;
  /** By kind of operation. */
  readonly operations: Readonly<Record<string, Outcomes>>;
  /** By phase, then by kind of operation. */
  readonly phases: Readonly<Record<string, Readonly<Record<string, Outcomes>>>>;
  /** Number of operations that ended `fail` or `info`, by error. */
  readonly errors: Readonly<Record<string, number>>;
}

/** Maximum number of kinds, phases and errors that are counted separately; further ones share the name `others`. */
const MAX_NAMES = 200;
const OTHERS = 'others';

/** Counts while the history is read; remembers one open operation for each process. */
export class StatisticsSession implements CheckerSession {
  readonly #phases = new Map<string, Map<string, Outcomes>>();
  readonly #errors = new Map<string, number>();
  readonly #open = new Map<number, Outcomes>();
  #phase = 'before';

  history(event: HistoryEvent): void {
    if (isClientEvent(event)) this.#count(event);
    else if (event.f === 'phase' && isJsonObject(event.value)) this.#phase = String(event.value['name']);
  }

  finish(): CheckerResult {
    const phases = new Map(
      [...this.#phases].map(([phase, kinds]) => [phase, new Map([...kinds].map(([f, outcomes]) => [f, { ...outcomes }]))]),
    );
    const total: Outcomes = { ok: 0, fail: 0, info: 0 };
    const operations = new Map<string, Outcomes>();
    for (const kinds of phases.values())
      for (const [f, outcomes] of kinds) {
        const sum = getOrInsert(operations, f, () => ({ ok: 0, fail: 0, info: 0 }));
        add(sum, outcomes);
        add(total, outcomes);
      }
    const data = {
      total,
      operations: Object.fromEntries(operations),
      phases: Object.fromEntries([...phases].map(([phase, kinds]) => [phase, Object.fromEntries(kinds)])),
      errors: Object.fromEntries(this.#errors),
    } satisfies StatisticsData;
    const shared = { findings: [], counts: { ...total }, data };
    return total.ok > 0 ? { verdict: 'valid', ...shared } : { verdict: 'unknown', reason: 'no operation succeeded', ...shared };
  }

  #count(event: ClientEvent): void {
    if (event.type === 'invoke') {
      const outcomes = this.#outcomes(event.f);
      // The outcome is unknown until the end of the operation is recorded.
      outcomes.info += 1;
      this.#open.set(event.process, outcomes);
      return;
    }
    const outcomes = this.#open.get(event.process);
    if (outcomes === undefined) return;
    this.#open.delete(event.process);
    outcomes.info -= 1;
    outcomes[event.type] += 1;
    if (event.error === undefined) return;
    const error = nameIn(this.#errors, event.error);
    this.#errors.set(error, (this.#errors.get(error) ?? 0) + 1);
  }

  #outcomes(f: string): Outcomes {
    const phase = nameIn(this.#phases, this.#phase);
    const kinds = getOrInsert(this.#phases, phase, () => new Map<string, Outcomes>());
    const kind = nameIn(kinds, f);
    return getOrInsert(kinds, kind, () => ({ ok: 0, fail: 0, info: 0 }));
  }
}

function nameIn(known: ReadonlyMap<string, unknown>, name: string): string {
  return known.has(name) || known.size < MAX_NAMES ? name : OTHERS;
}

function add(sum: Outcomes, { ok, fail, info }: Outcomes): void {
  sum.ok += ok;
  sum.fail += fail;
  sum.info += info;
}
