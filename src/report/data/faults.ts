import {
  commonNameOf,
  cutOf,
  defined,
  type FaultStep,
  faultKindOf,
  isBackgroundLatency,
  isJsonObject,
  type Json,
  type JsonObject,
  majoritySteps,
  type NemesisEvent,
  type PhaseName,
  type Plan,
  type RunVerdict,
  stateUnder,
  takenForGood,
} from '../../core/index.ts';
import { isWithinAny, overlapsAny, spansNearFindings } from './near-findings.ts';
import type { OutcomeCounts } from './outcome-counts.ts';
import { splitRemoved } from './power-cuts.ts';
import { boundJson, type DeathMark, type FaultInterval, type PhaseSpan, type Span } from './report-data.ts';

/** Faults, lags and deaths together. Of further ones, only those near findings and the causes of findings are kept. */
export const SPANS_MAX = 20_000;
const effectBounds = { chars: 400, items: 24, depth: 4 };

/** Collects phases, faults, lags of the harness and nodes that died by themselves from the nemesis events of the history. */
export class NemesisCollector {
  readonly #phases: { name: PhaseName; atMs: number }[] = [];
  /** Events left out because of the limit. */
  omitted = 0;
  readonly #begun = new Map<string, { atMs: number; value: JsonObject }>();
  readonly #ended = new Map<string, { atMs: number; value: JsonObject }>();
  readonly lags: Span[] = [];
  readonly deaths: DeathMark[] = [];
  /** CLOCK_MONOTONIC at the history's zero, from the first phase of a run on real processes. */
  monotonicStartMs: number | undefined;
  readonly #reports: RunVerdict['faults'];
  readonly #outcomes: OutcomeCounts;
  readonly #near: readonly Span[];
  /** Ids of the faults that are kept in spite of the limit. */
  readonly #wanted: ReadonlySet<string>;
  readonly #omittedFaults = new Set<string>();

  constructor(verdict: RunVerdict, outcomes: OutcomeCounts) {
    this.#reports = verdict.faults;
    this.#outcomes = outcomes;
    this.#near = spansNearFindings(verdict);
    const causes = Object.values(verdict.results).flatMap(({ findings }) => findings.flatMap(({ cause }) => cause?.faults ?? []));
    const near = verdict.faults.filter(
      ({ beganAtMs: fromMs, endedAtMs: toMs = Number.POSITIVE_INFINITY }) =>
        fromMs !== undefined && overlapsAny({ fromMs, toMs }, this.#near),
    );
    this.#wanted = new Set([...causes, ...near.map(({ id }) => id)]);
  }

  add(event: NemesisEvent): void {
    const atMs = event.time / 1_000_000;
    const value = isJsonObject(event.value) ? event.value : {};
    if (!this.#keeps(event.f, text(value['id']), atMs)) {
      this.omitted += 1;
      if (event.f === 'fault-begin') this.#omittedFaults.add(text(value['id']));
      return;
    }
    switch (event.f) {
      case 'phase':
        this.#phases.push({ name: text(value['name']) as PhaseName, atMs });
        if (typeof value['monotonicMs'] === 'number') this.monotonicStartMs ??= value['monotonicMs'];
        break;
      case 'fault-begin':
        this.#begun.set(text(value['id']), { atMs, value });
        this.#outcomes.mark(atMs);
        break;
      case 'fault-end':
        this.#ended.set(text(value['id']), { atMs, value });
        this.#outcomes.mark(atMs);
        break;
      case 'lag':
        this.lags.push({ fromMs: number(value['fromMs'], atMs), toMs: number(value['toMs'], atMs) });
        break;
      case 'node-died':
        this.deaths.push({ node: text(value['node']), atMs, how: text(value['how']) });
        break;
      case 'node-rebuilt':
        // The effect of its fault names it.
        break;
      default:
        // A history written by another build may contain unknown events; they are not drawn.
        event.f satisfies never;
    }
  }

  #keeps(name: NemesisEvent['f'], id: string, atMs: number): boolean {
    if (name === 'phase' || name === 'node-rebuilt') return true;
    if (name === 'fault-end') return !this.#omittedFaults.has(id);
    if (this.#begun.size + this.lags.length + this.deaths.length < SPANS_MAX) return true;
    return name === 'fault-begin' ? this.#wanted.has(id) : isWithinAny(atMs, this.#near);
  }

  phases(endMs: number): PhaseSpan[] {
    return this.#phases.map(({ name, atMs }, i) => ({ name, fromMs: atMs, toMs: this.#phases[i + 1]?.atMs ?? endMs }));
  }

  faults(plan: Plan, endMs: number, lies: readonly string[]): FaultInterval[] {
    const reports = new Map(this.#reports.map((report) => [report.id, report]));
    const stepOf = stepFinder(plan);
    const ids = new Set([...plan.faults.map(({ id }) => id), ...reports.keys(), ...this.#begun.keys()]);
    for (const id of this.#omittedFaults) ids.delete(id);
    return [...ids].map((id) => {
      const begun = this.#begun.get(id);
      const ended = this.#ended.get(id);
      const step = stepOf(id);
      const report = reports.get(id);
      const effect = mergeFaultEffects(report?.effect, ended?.value['effect']);
      const kind = report?.kind ?? step?.kind ?? text(begun?.value['kind']);
      const taken = takenForGood(effect);
      const { effect: shown = effect, removed } = splitRemoved(effect);
      const target = report?.target ?? texts(begun?.value['target']);
      const { befell, isForGood } = faultKindOf(kind) ?? {};
      const stops = stateUnder(kind);
      const forGood = isForGood === true && taken.length > 0;
      const span = begun === undefined ? undefined : { fromMs: begun.atMs, toMs: (forGood ? undefined : ended?.atMs) ?? endMs };
      return {
        id,
        kind,
        name: step === undefined ? kind : formatFaultName(step),
        label: step === undefined ? kind : formatFaultLabel(step),
        target,
        state: report?.state ?? faultState(ended?.value['state'], begun !== undefined),
        cut: step === undefined ? [] : cutOf(step, target, plan.system.nodes),
        taken,
        ...defined({ stops }),
        ...(lies.includes(kind) ? { isLie: true as const, befell: `lied (${kind})` } : {}),
        ...(befell === undefined ? {} : { befell: target.length === 1 ? befell.one : befell.several }),
        forGood,
        ...(step?.kind === 'delay' && isBackgroundLatency({ ...plan, faults: [step] }, id) && { isBackground: true as const }),
        operations: span === undefined ? { ok: 0, fail: 0, info: 0 } : this.#outcomes.within(span),
        ...defined({ span, removed }),
        ...(shown === undefined ? {} : { effect: boundJson(shown, effectBounds) }),
        ...(report?.reason === undefined ? {} : { reason: report.reason }),
      };
    });
  }
}

/** Like `faultStepOf`, for a caller that looks up many faults. */
export function stepFinder({ faults, core }: Pick<Plan, 'faults' | 'core'>): (id: string) => FaultStep | undefined {
  const steps = new Map([...(core === undefined ? [] : majoritySteps(core)), ...faults].map((step) => [step.id, step]));
  return (id) => steps.get(id);
}

/** The verdict has the final effect, but its `termAfter` may be later than the fault's end: in earlier releases, the last of the run. */
function mergeFaultEffects(final: Json | undefined, atEnd: Json | undefined): Json | undefined {
  if (!isJsonObject(final) || !isJsonObject(atEnd)) return final ?? atEnd;
  const epochs = Object.entries(atEnd).filter(([name, value]) => name.endsWith('After') && typeof value === 'number');
  return { ...final, ...Object.fromEntries(epochs) };
}

/** The fault as the plan describes it: `partition, isolate leader`, `drop append 30 %, n1 to any`. */
function formatFaultLabel(step: FaultStep): string {
  const name = formatFaultName(step);
  if ('from' in step) return `${name}, ${[step.from].flat().join(' ')} to ${[step.to].flat().join(' ')}`;
  return step.target === undefined ? name : `${name} ${[step.target].flat().join(' ')}`;
}

function formatFaultName(step: FaultStep): string {
  const type = 'match' in step && step.match?.type !== undefined ? ` ${[step.match.type].flat().join('/')}` : '';
  const share = 'probability' in step && step.probability !== undefined ? ` ${Math.round(step.probability * 100)} %` : '';
  return `${commonNameOf(step)}${type}${faultKindOf(step.kind)?.detail?.(step) ?? ''}${share}`;
}

function faultState(state: Json | undefined, begun: boolean): FaultInterval['state'] {
  if (state === 'in-force' || state === 'idle' || state === 'merged' || state === 'missing') return state;
  return begun ? 'unended' : 'missing';
}

function texts(value: Json | undefined): string[] {
  if (typeof value === 'string') return [value];
  return Array.isArray(value) ? value.filter((item) => typeof item === 'string') : [];
}

function text(value: Json | undefined): string {
  return typeof value === 'string' ? value : '';
}

function number(value: Json | undefined, otherwise: number): number {
  return typeof value === 'number' ? value : otherwise;
}
