import { defined, Elections, type Finding, isJsonObject, type Json, type JsonObject, type NodeObservation } from '../../core/index.ts';
import { brief, describeTarget, formatCount, formatDuration, plural, readable } from '../../report/index.ts';
import { type ShownFinding, shownFinding } from '../runs/read-run.ts';
import { LIVE_FAULTS_MAX, LIVE_FINDINGS_MAX, type LiveState, type LiveView, RATE_SECONDS } from './live-state.ts';

/** The phases of a run, in order. Only some runs have a majority phase. */
const phases = ['set-up', 'safety', 'core', 'heal', 'convergence', 'final-reads', 'stop'] as const;

export function buildLiveView(state: LiveState): LiveView {
  const { ops, ended, unreadableCount } = state;
  return {
    phase: state.phase,
    phases: phases.filter((phase) => phase !== 'core' || state.hasMajorityPhase),
    progress: safetyPhaseProgress(state),
    texts: {
      elapsed: `${ended === undefined ? 'runs' : 'ran'} for ${formatDuration(state.elapsedMs)}`,
      rate: formatCount(state.okPerSecond),
      ok: formatCount(ops.ok),
      fail: formatCount(ops.fail),
      info: formatCount(ops.info),
      open: formatCount(state.openCount),
      top: formatCount(Math.max(0, ...state.rates.map((rate) => rate.ok + rate.fail + rate.info))),
      ...('leader' in state ? { leader: state.leader ?? 'none' } : {}),
      'ended-faults': formatCount(state.endedFaultCount),
      'finding-count': formatCount(state.findingCount),
      judging: describeLiveCheckers(state.liveCheckers),
      unreadable: unreadableCount === 0 ? '' : `${plural(unreadableCount, 'line')} of the history cannot be read.`,
    },
    faults: state.faults.map(({ kind, target, forMs }) => ({ title: kind, beside: target, pale: `for ${formatDuration(forMs)}` })),
    findings: state.findings.map(({ title, checker, message }) => ({ title, pale: checker, below: message })),
    rates: state.rates,
    ...defined({ ended }),
  };
}

function safetyPhaseProgress({ timeLimitMs, loadElapsedMs }: LiveState): number {
  if (timeLimitMs === undefined || loadElapsedMs === undefined) return 0;
  return Math.min(1, Math.max(0, loadElapsedMs / timeLimitMs));
}

function describeLiveCheckers(names: readonly string[]): string {
  if (names.length === 0) return 'All checkers report their findings when the run ends.';
  return `Live findings come from ${names.map((name) => readable(name)).join(', ')}; the other checkers report when the run ends.`;
}

const TEXT_CHARS_MAX = 120;
const MESSAGE_CHARS_MAX = 1000;
/** No history has more processes at the same time. Further open operations are not counted. */
const OPEN_PROCESSES_MAX = 100_000;

interface OpenFault {
  readonly kind: string;
  readonly target: string;
  readonly beganNs: number;
}

/** Collects the state of a run in progress from its history and its observations. Invalid input never causes an error. */
export class LiveTally {
  readonly #ops = { ok: 0, fail: 0, info: 0 };
  readonly #open = new Set<number>();
  readonly #faults = new Map<string, OpenFault>();
  readonly #rates = new Map<number, { ok: number; fail: number; info: number }>();
  readonly #findings: ShownFinding[] = [];
  #findingCount = 0;
  #endedFaultCount = 0;
  #phase = 'starting';
  #loadNs: number | undefined;
  #hasRoles = false;
  readonly #elections = new Elections();
  #leader: { readonly node: string; readonly epoch: number | undefined } | undefined;
  #unreadable = 0;
  /** The run's time at its last event, and the real time at which that event was read. */
  #lastNs = 0;
  #lastAtMs: number | undefined;

  unreadable(count = 1): void {
    this.#unreadable += count;
  }

  event(event: JsonObject, nowMs: number): void {
    const { time, process, type, f, value } = event;
    if (typeof time === 'number' && time >= this.#lastNs) {
      this.#lastNs = time;
      this.#lastAtMs = nowMs;
    }
    if (process === 'nemesis') return this.#nemesis(f, isJsonObject(value) ? value : {});
    if (typeof process !== 'number') return this.unreadable();
    if (type === 'invoke') {
      if (this.#open.size < OPEN_PROCESSES_MAX) this.#open.add(process);
      return;
    }
    if (type !== 'ok' && type !== 'fail' && type !== 'info') return this.unreadable();
    this.#open.delete(process);
    this.#ops[type] += 1;
    const second = Math.floor(this.#lastNs / 1e9);
    const rate = this.#rates.get(second) ?? { ok: 0, fail: 0, info: 0 };
    rate[type] += 1;
    this.#rates.set(second, rate);
    for (const old of this.#rates.keys()) {
      if (old >= second - RATE_SECONDS) break;
      this.#rates.delete(old);
    }
  }

  observe(observation: NodeObservation): void {
    const { node, role, leads, epoch } = observation;
    const isElected = this.#elections.observe(observation);
    this.#hasRoles ||= role !== undefined;
    if (leads !== true || (epoch ?? 0) < (this.#leader?.epoch ?? 0)) return;
    if (isElected || this.#leader === undefined || !this.#elections.leads(this.#leader.node)) this.#leader = { node, epoch };
  }

  found(checker: string, finding: Finding): void {
    this.#findingCount += 1;
    if (this.#findings.length < LIVE_FINDINGS_MAX) this.#findings.push(shownFinding(checker, finding));
  }

  /** `epochName` is the system's word for an epoch. */
  state(nowMs: number, timeLimitMs: number | undefined, epochName = 'epoch'): Omit<LiveState, 'hasMajorityPhase' | 'liveCheckers'> {
    // Time also advances without events. Otherwise a system that no longer answers would keep showing its last rate.
    const nowNs = this.#lastAtMs === undefined ? 0 : this.#lastNs + (nowMs - this.#lastAtMs) * 1e6;
    const second = Math.floor(nowNs / 1e9);
    const first = Math.max(0, second - RATE_SECONDS + 1);
    const rates = Array.from({ length: second - first + 1 }, (_, i) => this.#rates.get(first + i) ?? { ok: 0, fail: 0, info: 0 });
    return {
      phase: this.#phase,
      elapsedMs: Math.round(nowNs / 1e6),
      ...defined({ timeLimitMs }),
      ...(this.#loadNs === undefined ? {} : { loadElapsedMs: Math.round((nowNs - this.#loadNs) / 1e6) }),
      okPerSecond: this.#rates.get(second - 1)?.ok ?? 0,
      ops: { ...this.#ops },
      openCount: this.#open.size,
      faults: [...this.#faults].slice(0, LIVE_FAULTS_MAX).map(([id, { kind, target, beganNs }]) => ({
        id,
        kind,
        target,
        forMs: Math.round((nowNs - beganNs) / 1e6),
      })),
      endedFaultCount: this.#endedFaultCount,
      ...(this.#hasRoles ? { leader: this.#describeLeader(epochName) } : {}),
      findings: this.#findings.map(({ checker, title, message }) => ({
        checker: shown(checker),
        title: shown(title),
        message: readable(brief(message, MESSAGE_CHARS_MAX), { lines: true }),
      })),
      findingCount: this.#findingCount,
      rates,
      unreadableCount: this.#unreadable,
    };
  }

  #describeLeader(epochName: string): string | undefined {
    const node = this.#leader && shown(this.#leader.node);
    const epoch = this.#leader?.epoch;
    return epoch === undefined ? node : `${node}, ${shown(epochName)} ${epoch}`;
  }

  #nemesis(f: Json | undefined, { name, id, kind, target }: JsonObject): void {
    if (f === 'phase' && typeof name === 'string') {
      this.#phase = shown(name);
      if (name === 'safety') this.#loadNs = this.#lastNs;
    }
    if (typeof id !== 'string') return;
    if (f === 'fault-begin') {
      const targets = Array.isArray(target) ? (target as readonly Json[]).filter((item) => typeof item === 'string') : [];
      const description = shown(describeTarget(targets));
      this.#faults.set(shown(id), { kind: typeof kind === 'string' ? shown(kind) : 'fault', target: description, beganNs: this.#lastNs });
    }
    if (f === 'fault-end' && this.#faults.delete(shown(id))) this.#endedFaultCount += 1;
  }
}

function shown(text: string): string {
  return readable(brief(text, TEXT_CHARS_MAX));
}
