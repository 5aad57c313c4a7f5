/** What the history of an application holds besides its queries: the calls, the faults, and what the controls have measured. */
import {
  type ClientEvent,
  commonNameOf,
  type EffectTime,
  type FaultStep,
  type HistoryEvent,
  type InvariantPlan,
  isBackgroundLatency,
  isJsonObject,
  type JsonObject,
  type NodeId,
  type Plan,
  type SilentLink,
} from '../../src/core/index.ts';

export interface Call {
  readonly invocation: ClientEvent;
  readonly completion?: ClientEvent | undefined;
}

/** Times are in nanoseconds, like those of the history. */
export interface Fault {
  readonly id: string;
  readonly kind: string;
  /** For a sentence: `reset that lost replies`. */
  readonly name: string;
  readonly target: readonly string[];
  readonly from: number;
  to: number;
  isIdle?: boolean;
}

/** The restart with which a run has tested whether its lists can grow. */
export interface RestartControl {
  readonly nodes: readonly NodeId[];
  /** The calls and queries after it. They show only how long a list can be. */
  readonly calls: readonly Call[];
}

export class ApplicationRecord {
  readonly plan: Plan;
  readonly actions: readonly Call[];
  /** Those that had an effect, in the order in which they began. */
  readonly faults: readonly Fault[];
  /** When the first fault began; infinite without any. */
  readonly firstFaultAt: number;
  /** When the last fault ended; minus infinity without any. */
  readonly lastFaultAt: number;
  /** When the application had had its time to recover, and calls were made to see whether assertions still fail. Otherwise infinite. */
  readonly recoveredAt: number;
  readonly silentLinks: readonly SilentLink[];
  readonly restart: RestartControl | undefined;
  readonly #effectTimes: readonly EffectTime[];

  constructor(plan: Plan, history: readonly HistoryEvent[], actions: readonly Call[], restart?: RestartControl) {
    const faults = faultsIn(history, plan);
    this.plan = plan;
    this.actions = actions;
    this.restart = restart;
    this.faults = faults.filter(({ isIdle }) => isIdle !== true);
    this.firstFaultAt = Math.min(...faults.map(({ from }) => from));
    this.lastFaultAt = Math.max(...faults.map(({ to }) => to));
    this.recoveredAt = 1e6 * Number(phaseIn(history, 'stop')['recoveredAtMs'] ?? Number.POSITIVE_INFINITY);
    this.silentLinks = (phaseIn(history, 'stop')['silentLinks'] ?? []) as SilentLink[];
    this.#effectTimes = (phaseIn(history, 'safety')['controls'] ?? []) as EffectTime[];
  }

  /** How long an effect took before the faults, in nanoseconds. */
  latencyOf({ f }: InvariantPlan): number {
    return 1e6 * (this.#effectTimes.find((time) => time.f === f)?.waitedMs ?? 0);
  }

  /** Defined if effects missed their bound before any fault, so that missing it later proves no loss. */
  doubtAboutLatency({ f, withinMs }: InvariantPlan): string | undefined {
    const time = this.#effectTimes.find((each) => each.f === f);
    if (time === undefined || time.isShown || time.waitedMs < withinMs) return undefined;
    return `Even before any fault, calls showed no effect within ${Math.round(time.waitedMs / 100) / 10} s`;
  }
}

export function callId({ invocation }: Call): string {
  return String(Object(invocation.value).id);
}

function phaseIn(history: readonly HistoryEvent[], name: string): JsonObject {
  const phases = history.flatMap(({ process, f, value }) => (process === 'nemesis' && f === 'phase' && isJsonObject(value) ? [value] : []));
  return phases.find((phase) => phase['name'] === name) ?? {};
}

function faultsIn(history: readonly HistoryEvent[], plan: Plan): Fault[] {
  const faults = new Map<string, Fault>();
  for (const { process, f, value, time } of history) {
    if (process !== 'nemesis' || !isJsonObject(value)) continue;
    const id = String(value['id']);
    const step = plan.faults.find((each) => each.id === id);
    if (isBackgroundLatency(plan, id)) continue;
    const begun = faults.get(id);
    if (f === 'fault-begin') {
      const kind = String(value['kind']);
      const target = [value['target'] ?? []].flat().map(String);
      faults.set(id, { id, kind, name: step === undefined ? kind : nameFaultStep(step), target, from: time, to: Number.POSITIVE_INFINITY });
    } else if (f === 'fault-end' && begun !== undefined) {
      begun.to = time;
      begun.isIdle = value['state'] === 'idle';
    }
  }
  return [...faults.values()];
}

function nameFaultStep(step: FaultStep): string {
  if (step.kind !== 'reset') return commonNameOf(step);
  const reset = step.orderly === true ? 'reset with FIN' : 'reset';
  if (step.keeps !== undefined) return `${reset} in the middle of a reply`;
  const losesReplies = step.holdMs !== undefined || step.loses === 'reply';
  return `${reset}${losesReplies ? ' that lost replies' : ''}`;
}
