/** Counts the operations of a history that the goals of its run ask for. */
import {
  addTo,
  type ClientEvent,
  type HistoryEvent,
  isClientEvent,
  isJsonObject,
  isReadBack,
  type Json,
  type Ms,
  sameJson,
  type Workload,
} from '../../core/index.ts';

/** Unlike a failed precondition, these definite errors say nothing about the data. */
export const rejections: readonly string[] = ['bad-request', 'too-large', 'refused', 'not-leader', 'no-leader', 'temporarily-unavailable'];

/** Counts of a run's operations that show whether anything was tested. */
export interface LoadCounts {
  readonly okDuringFaults: number;
  /** The calls that began while a fault was active, and that an application turned down. */
  readonly rejectedDuringFaults?: number;
  readonly okInLoad: number;
  /** Those of them that began after the last fault had ended. */
  readonly okSinceFault?: number;
  /** The calls that the controls of an application made before the load, and that succeeded. They may use up all that it can give. */
  readonly okInSetUp?: number;
  /** Operations that may change something and succeeded, in all phases. */
  readonly okChanges: number;
  /** When the last of these began, not counting the probes at the end of the run. */
  readonly lastChangeMs?: Ms;
  /** Operations, in all phases, that showed their client a value which some client had written. */
  readonly sights: number;
  /**
   * Whether any operation of the workload returns a value. A lock has none: its refused acquires and releases show whether it is held.
   * Default: true.
   */
  readonly canSee?: boolean;
  /** For each kind of operation that was never carried out: the errors of those that began while no fault was active. */
  readonly neverDone?: ReadonlyMap<string, readonly string[]>;
}

/**
 * Counts operations that began in the load phase and succeeded, and those of them that began while at least one fault was active. Also
 * counts changes, and values that clients saw, over the whole run.
 */
export class LoadCounter implements LoadCounts {
  readonly #isReadOnly: (f: string, value: Json) => boolean;
  readonly #isLoad: (f: string) => boolean;
  readonly #active = new Set<string>();
  readonly #ofLoad = new Set<number>();
  readonly #duringFault = new Set<number>();
  /** The invocation of each open operation, by process. A completion may have the answer in place of the argument. */
  readonly #invocations = new Map<number, ClientEvent>();
  #isOutsideLoad = false;
  #isSettingUp = false;
  #isHealed = false;
  readonly #operations: Workload['operations'] | undefined;
  readonly #done = new Set<string>();
  readonly neverDone: Map<string, string[]> = new Map();
  readonly canSee: boolean;
  okDuringFaults = 0;
  rejectedDuringFaults = 0;
  okInLoad = 0;
  okSinceFault = 0;
  okInSetUp = 0;
  okChanges = 0;
  lastChangeMs = 0;
  sights = 0;

  /** `operations`: those of the workload. Absent: only read-only operations return a value. */
  constructor(
    isReadOnly: (f: string, value: Json) => boolean,
    operations?: Workload['operations'],
    isLoad: (f: string) => boolean = () => true,
  ) {
    this.#isLoad = isLoad;
    this.#isReadOnly = isReadOnly;
    this.#operations = operations;
    this.canSee =
      operations === undefined || Object.values(operations).some(({ readOnly, answers }) => readOnly === true || answers === true);
  }

  history(event: HistoryEvent): void {
    if (isReadBack(event)) return;
    if (!isClientEvent(event)) {
      const { id = '', name } = isJsonObject(event.value) ? event.value : {};
      if (event.f === 'phase') this.#isOutsideLoad = name !== 'safety';
      if (event.f === 'phase') this.#isSettingUp = name === 'set-up';
      if (event.f === 'phase' && name === 'convergence') this.#isHealed = true;
      if (event.f === 'fault-begin') this.#active.add(String(id));
      if (event.f === 'fault-begin' || event.f === 'fault-end') this.okSinceFault = 0;
      if (event.f === 'fault-end') this.#active.delete(String(id));
      return;
    }
    if (event.type === 'invoke') {
      this.#invocations.set(event.process, event);
      if (this.#isOutsideLoad) this.#ofLoad.delete(event.process);
      else this.#ofLoad.add(event.process);
      if (this.#active.size > 0 && !this.#isOutsideLoad) this.#duringFault.add(event.process);
      else this.#duringFault.delete(event.process);
      return;
    }
    const { value: argument = null, time = 0 } = this.#invocations.get(event.process) ?? {};
    this.#invocations.delete(event.process);
    this.#noteKind(event);
    if (event.error === 'rejected' && this.#duringFault.has(event.process)) this.rejectedDuringFaults += 1;
    if (this.#shows(event, argument)) this.sights += 1;
    // If no operation returns a value, a refusal that names what was in the way counts as an answer.
    if (event.type !== 'ok' && (this.canSee || event.seen === undefined)) return;
    if (!this.#isReadOnly(event.f, argument)) {
      this.okChanges += 1;
      if (!this.#isHealed) this.lastChangeMs = Math.max(this.lastChangeMs, time / 1e6);
    }
    if (!this.#isLoad(event.f)) return;
    if (this.#isSettingUp) this.okInSetUp += 1;
    if (this.#ofLoad.has(event.process)) this.okInLoad += 1;
    if (this.#ofLoad.has(event.process) && !this.#duringFault.has(event.process) && this.#active.size === 0) this.okSinceFault += 1;
    if (this.#duringFault.has(event.process)) this.okDuringFaults += 1;
  }

  #noteKind({ type, f, error = '', process }: ClientEvent): void {
    if (type === 'ok' || (type === 'fail' && !rejections.includes(error))) this.#done.add(f);
    if (this.#done.has(f)) this.neverDone.delete(f);
    else if (this.#ofLoad.has(process) && !this.#duringFault.has(process)) addTo(this.neverDone, f, error);
  }

  /**
   * Whether the client saw a written value. Keys begin with nothing. A successful compare-and-swap found the value that it expected; other
   * changes may return what they removed.
   */
  #shows({ type, f, value, seen = null }: ClientEvent, argument: Json): boolean {
    if (type === 'fail') return isTransaction(seen) ? hasWrittenValue(seen) : seen !== null;
    if (type !== 'ok') return false;
    const kind = this.#operations?.[f];
    if (kind?.observed !== undefined) return kind.observed(argument, value).length > 0;
    if (this.#isReadOnly(f, argument)) return hasWrittenValue(value);
    if (f === 'cas') return Array.isArray(value) && value[0] !== null;
    return kind?.answers === true && hasWrittenValue(value);
  }
}

/** The answer of a transaction repeats its writes, and its reads may return them. Neither shows that the system keeps anything. */
function hasWrittenValue(answer: Json): boolean {
  if (!isTransaction(answer)) return !isNothing(answer);
  const isOwn = (key: Json, value: Json): boolean => answer.some((own) => own[0] !== 'r' && own[1] === key && sameJson(own[2], value));
  return answer.some(
    ([kind, key, read]) => kind === 'r' && !isOwn(key, read) && [read].flat().some((value) => !isNothing(value) && !isOwn(key, value)),
  );
}

/** A transaction in Jepsen's notation. */
function isTransaction(value: Json): value is readonly (readonly [kind: string, key: Json, value: Json])[] {
  const isAccess = (access: Json): boolean => Array.isArray(access) && access.length === 3 && ['r', 'w', 'append'].includes(access[0]);
  return Array.isArray(value) && value.length > 0 && value.every(isAccess);
}

/** Whether this is the initial value of a counter, a set or a key. */
function isNothing(value: Json): boolean {
  return value === null || value === 0 || (Array.isArray(value) && value.length === 0);
}
