/**
 * The part of the load that scenarios see and steer. Chance alone rarely deletes a key while a node is away, or repeats a call across a
 * restart, and the next write to the key would hide the result.
 */
import type {
  AttemptQuery,
  ClientRequest,
  ClientsView,
  Clock,
  Completion,
  Ms,
  NodeId,
  Operation,
  OperationKind,
  Plan,
  ResolvedSystem,
  Workload,
  WorkloadPlan,
} from '../../core/index.ts';
import { assignClientRole, type ClientRole } from './roles.ts';
import { clientRulesOf } from './service-clients.ts';

const ATTEMPTS_KEPT = 4096;
/** A node that only refers a client to the leader answers sooner. */
const UNANSWERED_AFTER_MS: Ms = 30;
/** The absent node may lack one of the keys anyway. */
const DELETE_COUNT = 3;
const WITHHELD_COUNT = 2;

interface Attempt {
  readonly sentAtMs: Ms;
  readonly operation: Operation;
  /** Undefined if a driver has chosen it. */
  node: NodeId | undefined;
  outcome: 'open' | 'ok' | 'refused' | 'unknown';
}

/** What a client does in place of its next operation. */
export interface Errand {
  readonly purpose: 'delete' | 'repeat';
  readonly mix: WorkloadPlan['mix'];
}

export type AttemptEnded = (outcome: Attempt['outcome'], node: NodeId | undefined) => void;

interface ScenarioLoadOptions {
  readonly plan: Plan;
  readonly workload: Workload;
  readonly clock: Clock;
  readonly system: ResolvedSystem;
  readonly rules: { readonly scenariosSteerClients: boolean };
  loadFromMs(): Ms;
}

/** Undefined for a run without scenarios that look for their situations. */
export function openScenarioLoad(options: ScenarioLoadOptions): ScenarioLoad | undefined {
  const { plan, rules } = options;
  const isWanted = plan.aims?.agenda.checksRecovery === true && rules.scenariosSteerClients;
  return isWanted ? new ScenarioLoad(options) : undefined;
}

export class ScenarioLoad implements ClientsView {
  readonly hasDeletes: boolean;
  readonly repeatsCalls: boolean;
  readonly #options: ScenarioLoadOptions;
  readonly #deletes: WorkloadPlan['mix'];
  /** The writes whose second effect would show. */
  readonly #repeatable: WorkloadPlan['mix'];
  readonly #errands = new WeakMap<Operation, Errand>();
  readonly #withheld = new Set<() => void>();
  /** In the order in which they were sent. */
  #attempts: Attempt[] = [];
  #wantedDeleteCount = 0;
  #wantedWithheldCount = 0;

  constructor(options: ScenarioLoadOptions) {
    const { plan, workload, system } = options;
    const { appliesOnce, singleAttempt = false } = clientRulesOf(system);
    const mixOf = (isWanted: (kind: OperationKind) => boolean): WorkloadPlan['mix'] => writesOf(workload, plan.workload, isWanted);
    const accumulating = mixOf(({ leaves }) => leaves === undefined);
    this.#options = options;
    this.#deletes = mixOf(removesKey);
    this.#repeatable = isEmpty(accumulating) ? mixOf(() => true) : accumulating;
    this.hasDeletes = !isEmpty(this.#deletes);
    this.repeatsCalls = appliesOnce && !singleAttempt && hasWaiters(plan) && !isEmpty(this.#repeatable);
  }

  count({ of, sinceMs, nodes, outcome }: AttemptQuery): number {
    const fromMs = this.#options.loadFromMs() + sinceMs;
    let count = 0;
    for (let index = this.#attempts.length - 1; index >= 0; index -= 1) {
      const attempt = this.#attempts[index];
      if (attempt === undefined || attempt.sentAtMs < fromMs) break;
      const isThere = attempt.node === undefined || nodes === undefined || nodes.includes(attempt.node);
      if (isThere && this.#isOf(attempt.operation, of) && this.#hasOutcome(attempt, outcome)) count += 1;
    }
    return count;
  }

  withheldCount(): number {
    return this.#withheld.size;
  }

  request(request: ClientRequest): void {
    if (request === 'delete-keys' && this.hasDeletes) this.#wantedDeleteCount = DELETE_COUNT;
    if (request === 'withhold-replies' && this.repeatsCalls) this.#wantedWithheldCount = WITHHELD_COUNT;
    if (request !== 'repeat-calls') return;
    this.#wantedWithheldCount = 0;
    for (const repeat of [...this.#withheld]) repeat();
  }

  /** To be called after a scenario, and when the load stops. */
  endRequests(): void {
    this.#wantedDeleteCount = 0;
    this.request('repeat-calls');
  }

  /** Must be called for each attempt. The returned function takes its result. */
  attempted(operation: Operation, node: NodeId | undefined): AttemptEnded {
    const attempt: Attempt = { sentAtMs: this.#options.clock.now(), operation, node, outcome: 'open' };
    if (this.#attempts.length >= 2 * ATTEMPTS_KEPT) this.#attempts = this.#attempts.slice(ATTEMPTS_KEPT);
    this.#attempts.push(attempt);
    return (outcome, answerer) => {
      attempt.outcome = outcome;
      attempt.node = answerer;
    };
  }

  /** Writers soon find a new leader, and only waiters have a timeout that outlasts a restart. */
  errandFor({ name }: ClientRole): Errand | undefined {
    if (name === 'writer' && this.#wantedDeleteCount > 0) return { purpose: 'delete', mix: this.#deletes };
    return name === 'waiter' && this.#wantedWithheldCount > 0 ? { purpose: 'repeat', mix: this.#repeatable } : undefined;
  }

  assign(operation: Operation, errand: Errand): void {
    this.#errands.set(operation, errand);
  }

  /** Returns whether the operation has deleted its key on request. */
  completed(operation: Operation, { type }: Completion): boolean {
    if (type !== 'ok' || this.#errands.get(operation)?.purpose !== 'delete') return false;
    this.#wantedDeleteCount -= 1;
    return true;
  }

  /** For an attempt that has succeeded. Returns whether its reply is withheld. `repeat` is then called once, within `withinMs`. */
  withholdsReply(operation: Operation, withinMs: Ms, repeat: () => void): boolean {
    if (this.#wantedWithheldCount === 0 || withinMs <= 0 || this.#errands.get(operation)?.purpose !== 'repeat') return false;
    const { clock } = this.#options;
    const release = (): void => {
      clock.cancel(timer);
      this.#withheld.delete(release);
      repeat();
    };
    const timer = clock.timer(Math.floor(withinMs), release);
    this.#errands.delete(operation);
    this.#wantedWithheldCount -= 1;
    this.#withheld.add(release);
    return true;
  }

  #isOf({ f, readOnly }: Operation, of: AttemptQuery['of']): boolean {
    if (of === 'deletes') return Object.hasOwn(this.#deletes, f);
    return readOnly === (of === 'reads');
  }

  #hasOutcome({ outcome, sentAtMs }: Attempt, wanted: AttemptQuery['outcome']): boolean {
    if (wanted === undefined) return true;
    if (wanted === 'ok') return outcome === 'ok';
    return outcome === 'unknown' || (outcome === 'open' && this.#options.clock.now() - sentAtMs >= UNANSWERED_AFTER_MS);
  }
}

function writesOf({ operations }: Workload, { mix }: WorkloadPlan, isWanted: (kind: OperationKind) => boolean): WorkloadPlan['mix'] {
  const wanted = Object.entries(mix).filter(([f, weight]) => {
    const kind = operations[f];
    return weight > 0 && kind !== undefined && kind.readOnly !== true && isWanted(kind);
  });
  return Object.fromEntries(wanted);
}

/** A write without an argument or an answer can only leave a constant. */
function removesKey({ value, answers, leaves }: OperationKind): boolean {
  return value === undefined && answers !== true && leaves?.(null, null) === null;
}

function hasWaiters({ load, system }: Plan): boolean {
  const roles = Array.from({ length: load.concurrency }, (_, thread) => assignClientRole(thread, system.nodes.length, load));
  return roles.some((role) => role?.name === 'waiter');
}

function isEmpty(mix: WorkloadPlan['mix']): boolean {
  return Object.keys(mix).length === 0;
}
