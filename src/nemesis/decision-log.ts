/** What the executor has decided during a run. Goals, reports, replay and shrinking read it; the plan itself never changes. */
import { type CorePlan, defined, type FaultStep, type Ms, type Plan } from '../core/index.ts';

export class DecisionLog {
  /** The steps that were written or drawn before the run. */
  readonly scheduled: readonly FaultStep[];
  /** The faults that scenarios injected in the run that stored this plan. */
  readonly stored: readonly FaultStep[];
  readonly #plan: Plan;
  readonly #injected = new Map<string, FaultStep>();
  readonly #reservedIds: ReadonlySet<string>;
  /** By prefix: all lower numbers are taken. */
  readonly #lowestNumbers = new Map<string, number>();
  #core: CorePlan | undefined;
  #executed: Plan | undefined;

  constructor(plan: Plan) {
    const storedIds = new Set(plan.aims?.added);
    this.scheduled = plan.faults.filter(({ id }) => !storedIds.has(id));
    // The stored plan of a single scenario is that test case, whichever faults it had the last time.
    this.stored = plan.aims?.kind !== 'sequence' ? plan.faults.filter(({ id }) => storedIds.has(id)) : [];
    this.#reservedIds = new Set([...this.scheduled, ...this.stored].map(({ id }) => id));
    this.#plan = plan;
    this.#core = plan.core;
  }

  injected(step: FaultStep): void {
    this.#injected.set(step.id, step);
    this.#executed = undefined;
  }

  /** A fault that its scenario heals gets the duration that it had, so that a plan can repeat it. */
  healed(step: FaultStep, afterMs: Ms): void {
    this.injected({ ...step, forMs: Math.max(1, Math.round(afterMs)) });
  }

  choseMajority(core: CorePlan): void {
    this.#core = core;
    this.#executed = undefined;
  }

  /** An id that no fault has: `r3` for a reset, `f3` for others. */
  nextId(kind: string): string {
    const prefix = kind === 'reset' ? 'r' : 'f';
    const isTaken = (id: string): boolean => this.#reservedIds.has(id) || this.#injected.has(id);
    let number = this.#lowestNumbers.get(prefix) ?? 1;
    while (isTaken(`${prefix}${number}`)) number += 1;
    this.#lowestNumbers.set(prefix, number);
    return `${prefix}${number}`;
  }

  /** A plan that repeats the decisions so far. The run stores it as its plan.json. */
  toPlan(): Plan {
    const { aims } = this.#plan;
    if (aims === undefined) return this.#core === this.#plan.core ? this.#plan : { ...this.#plan, ...defined({ core: this.#core }) };
    this.#executed ??= {
      ...this.#plan,
      faults: [...this.scheduled, ...this.#injected.values()],
      aims: { ...aims, added: [...this.#injected.keys()] },
      ...defined({ core: this.#core }),
    };
    return this.#executed;
  }

  /**
   * A read-only view of `toPlan()`. A checker gets its plan once, before the run, and looks up
   * faults in it whenever their events arrive.
   */
  planForCheckers(): Plan {
    if (this.#plan.aims === undefined) return this.#plan;
    const view = { ...this.#plan };
    for (const field of ['faults', 'aims', 'core'] as const) {
      if (field in view) Object.defineProperty(view, field, { get: () => this.toPlan()[field] });
    }
    return Object.freeze(view);
  }
}
