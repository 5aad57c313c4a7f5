/** Which operations a client sends, and when: those of the load, and the writes that probe a cluster. */

import {
  BUSY_FACTOR,
  type Draw,
  DrawSequence,
  drawOperation,
  drawUnit,
  type Json,
  type LoadPlan,
  type Ms,
  type Operation,
  type Workload,
  type WorkloadPlan,
} from '../../core/index.ts';
import type { KeyPool } from './key-pool.ts';
import { type ClientRole, readsOf } from './roles.ts';
import type { ScenarioLoad } from './scenario-load.ts';
import type { SharedKeys } from './shared-keys.ts';

/** The operations of one client in the load phase, and their times on the cluster's clock. */
export interface LoadSource {
  begin(nowMs: Ms): void;
  /** When the next operation is due; a time in the past means now. Undefined if there are no more operations. */
  nextAtMs(): Ms | undefined;
  take(): Operation;
  /** Called when the operation that was taken has ended. The client has waited `waitedMs` for it while the load ran. */
  ended(nowMs: Ms, waitedMs: Ms): void;
  /** How many operations were due, and were skipped because of such waits. Not a whole number. */
  readonly unsentCount: number;
}

interface LoadOptions {
  /** Client thread, from 0. */
  readonly thread: number;
  readonly seed: number;
  readonly workload: Workload;
  readonly workloadPlan: WorkloadPlan;
  readonly load: LoadPlan;
  readonly lastSeen: (key: string) => Json | undefined;
  readonly memory: () => Json | undefined;
  readonly role?: ClientRole | undefined;
  readonly keyPool?: KeyPool;
  readonly sharedKeys?: SharedKeys | undefined;
  readonly scenarioLoad?: ScenarioLoad | undefined;
  readonly loadGate?: { readonly isAtFullSpeed?: boolean } | undefined;
}

/** Uses the plan's script if there is one, otherwise operations that the workload draws. */
export function openLoad(options: LoadOptions): LoadSource {
  return options.load.script === undefined ? new DrawnLoad(options) : new ScriptedLoad(options.thread, options.load.script);
}

class DrawnLoad implements LoadSource {
  unsentCount = 0;
  readonly #options: LoadOptions;
  #ordinal = 0;
  #begunAtMs: Ms = 0;
  #nextAtMs: Ms = 0;
  #endedAtMs: Ms = 0;

  constructor(options: LoadOptions) {
    this.#options = options;
  }

  begin(nowMs: Ms): void {
    const { seed, thread } = this.#options;
    this.#begunAtMs = nowMs;
    this.#nextAtMs = nowMs + this.#gap() * drawUnit(seed, 'offset', thread);
  }

  nextAtMs(): Ms {
    return this.#nextAtMs;
  }

  take(): Operation {
    const { workload, workloadPlan, thread, seed, lastSeen, memory, role, keyPool, sharedKeys, scenarioLoad } = this.#options;
    const ordinal = this.#ordinal;
    this.#ordinal += 1;
    const errand = role && scenarioLoad?.errandFor(role);
    const mix = role?.name === 'reader' ? readsOf(workload, workloadPlan) : errand?.mix;
    const plan = mix === undefined ? workloadPlan : { ...workloadPlan, mix };
    const context = { plan, client: thread, ordinal, draw: operationDraw(seed, thread, ordinal), lastSeen, memory: memory(), sharedKeys };
    const drawn = drawOperation(workload, context);
    if (role === undefined || keyPool === undefined) return drawn;

    // The same draws give the same kind of operation, whose argument may depend on the key.
    const key = role.name === 'reader' ? keyPool.newest : keyPool.take(drawn, errand?.purpose === 'delete');
    const again = { ...context, draw: operationDraw(seed, thread, ordinal), lastSeen: () => keyPool.lastSeen(key) };
    const operation = drawOperation(workload, again, key);
    if (errand !== undefined) scenarioLoad?.assign(operation, errand);
    return operation;
  }

  ended(nowMs: Ms, waitedMs: Ms): void {
    const { seed, thread } = this.#options;
    const meanGap = this.#gap();
    const gap = meanGap * (0.5 + drawUnit(seed, 'gap', thread, this.#ordinal));
    const dueMs = this.#after(this.#nextAtMs, gap);
    // Time in which Faultline held the operation back is not the system's.
    const answeredAtMs = Math.max(this.#endedAtMs, this.#nextAtMs) + waitedMs;
    const skippedMs = Math.min(waitedMs, Math.max(0, answeredAtMs - gap - dueMs));
    if (meanGap > 0) this.unsentCount += skippedMs / meanGap;
    this.#endedAtMs = nowMs;
    // A client that is more than one gap behind skips what it missed. Otherwise an outage would end in a burst.
    this.#nextAtMs = Math.max(dueMs, nowMs - gap);
  }

  /** The time when this much of a gap has passed. In a busy time, it passes faster. */
  #after(fromMs: Ms, gapMs: Ms): Ms {
    let atMs = fromMs - this.#begunAtMs;
    let leftMs = gapMs;
    for (const [beginMs, endMs] of this.#options.load.busy ?? []) {
      if (endMs <= atMs) continue;
      const calmMs = Math.max(0, beginMs - atMs);
      if (leftMs <= calmMs) break;
      leftMs -= calmMs;
      atMs = Math.max(atMs, beginMs);
      const passesMs = (endMs - atMs) * BUSY_FACTOR;
      if (leftMs <= passesMs) return this.#begunAtMs + atMs + leftMs / BUSY_FACTOR;
      leftMs -= passesMs;
      atMs = endMs;
    }
    return this.#begunAtMs + atMs + leftMs;
  }

  #gap(): Ms {
    const { ratePerSecond, concurrency } = this.#options.load;
    return ratePerSecond === 0 || this.#options.loadGate?.isAtFullSpeed === true ? 0 : (concurrency * 1000) / ratePerSecond;
  }
}

/** Performs the operations of the script: nothing is drawn, and no operation depends on what the client saw. */
class ScriptedLoad implements LoadSource {
  readonly unsentCount = 0;
  readonly #script: readonly { readonly atMs: Ms; readonly operation: Operation }[];
  #begunAtMs: Ms = 0;
  #next = 0;

  constructor(thread: number, script: NonNullable<LoadPlan['script']>) {
    this.#script = script.filter(({ client }) => client === thread).map(({ client: _client, atMs, ...operation }) => ({ atMs, operation }));
  }

  begin(nowMs: Ms): void {
    this.#begunAtMs = nowMs;
  }

  nextAtMs(): Ms | undefined {
    const next = this.#script[this.#next];
    return next === undefined ? undefined : this.#begunAtMs + next.atMs;
  }

  take(): Operation {
    const next = this.#script[this.#next];
    if (next === undefined) throw new RangeError('the script of this client has no more operations');
    this.#next += 1;
    return next.operation;
  }

  ended(): void {}
}

/**
 * Probes have ordinals from here on, above those of any load. So the value of a probe differs from every other value of its client, and
 * stays the same when operations of the load (drawn or scripted) are removed.
 */
const PROBE_ORDINALS_FROM = 1_000_000;
/** A workload that draws only reads this many times is assumed to have no writes. */
const DRAWS_MAX = 64;

interface ProbeOptions {
  readonly workload: Workload;
  readonly workloadPlan: WorkloadPlan;
  readonly seed: number;
  /** Client thread, from 0. */
  readonly client: number;
  /** Zero-based index of the probe in the run. */
  readonly attempt: number;
  /** The key to write to. Undefined: the workload draws the key. */
  readonly key: string | undefined;
  /** The kind of write. Undefined: any. */
  readonly f: string | undefined;
  readonly lastSeen: (key: string) => Json | undefined;
}

/** Draws a write of the workload, to check whether the cluster still commits. Undefined if the workload draws no writes. */
export function probeWrite(options: ProbeOptions): Operation | undefined {
  const { workload, workloadPlan, seed, client, key, lastSeen } = options;
  const isRead = Object.values(workload.operations).some(({ readOnly, answers }) => readOnly === true || answers === true);
  for (let draw = 0; draw < DRAWS_MAX; draw += 1) {
    const ordinal = PROBE_ORDINALS_FROM + options.attempt * DRAWS_MAX + draw;
    const context = { plan: workloadPlan, client, ordinal, draw: operationDraw(seed, client, ordinal), lastSeen };
    // If a workload has no reads, as with a lock, another client may hold the key for good. The probe then uses the key that the workload
    // draws for it.
    const operation = drawOperation(workload, context, isRead ? key : undefined);
    if (!operation.readOnly && (options.f ?? operation.f) === operation.f) return operation;
  }
  return undefined;
}

/** Draws for one operation of a client. They do not depend on other operations. */
export function operationDraw(seed: number, client: number, ordinal: number): Draw {
  const draws = new DrawSequence(seed, 'operation', client, ordinal);
  let count = 0;
  const unit = (): number => {
    count += 1;
    return draws.unit(count);
  };
  const integer = (from: number, to: number): number => from + Math.floor(unit() * (to - from + 1));
  return {
    unit,
    integer,
    item(items) {
      if (items.length === 0) throw new RangeError('item: the list is empty');
      return items[integer(0, items.length - 1)] as (typeof items)[number];
    },
    weighted(weights) {
      let sum = 0;
      for (const name in weights) sum += Math.max(0, weights[name] ?? 0);
      if (sum === 0) throw new RangeError('weighted: no weight is above zero');
      let left = unit() * sum;
      let last = '';
      for (const name in weights) {
        const weight = weights[name] ?? 0;
        if (weight <= 0) continue;
        last = name;
        left -= weight;
        if (left < 0) break;
      }
      return last;
    },
  };
}
