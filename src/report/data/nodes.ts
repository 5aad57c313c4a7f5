import { defined, Elections, faultKindOf, type NodeId, type NodeObservation, type Plan, roundMs } from '../../core/index.ts';
import { stepFinder } from './faults.ts';
import { isWithinAny, overlapsAny } from './near-findings.ts';
import type { DeathMark, FaultInterval, IndexSeries, NodeStateSpan, NodeTimeline, RoleChange, Span } from './report-data.ts';

/** Of a node's further roles, only those that it had near findings are kept. */
export const ROLE_CHANGES_MAX = 10_000;
const SERIES_POINTS_MAX = 2000;
/** A series whose points are further apart than this gets more of them near findings: at most this many, this far apart. */
const COARSE_SPACING_MS = 250;
const NEAR_POINTS_MAX = 2000;
const NEAR_SPACING_MS = 20;
const BOOTS_MAX = 10_000;
/** Events up to this long after a node's recorded death still belong to the boot that died. */
const LATE_EVENTS_MS = 50;
/** The same for a fault: a simulated kill may wait 100 ms for a system call of its victim. */
const LATE_KILL_MS = 150;

interface Boot {
  fromMs: number;
  lastMs: number;
  isUp: boolean;
}

/** Derives the roles, states and progress of a node from its trace events and observations. Both must come in order. */
export class NodeCollector {
  readonly node: NodeId;
  readonly #roles: RoleChange[] = [];
  /** The node's latest role. Whether it is kept depends on when it ends. */
  #role: RoleChange | undefined;
  readonly #near: readonly Span[];
  readonly #boots: Boot[] = [];
  readonly #bootsByNumber = new Map<number, Boot>();
  /** For a node without a trace: when each boot first told its status. */
  readonly #firstStatusMs = new Map<number, number>();
  readonly #committed: StepSeries;
  readonly #applied: StepSeries;
  /** Only its times are used. */
  readonly #polls: StepSeries;
  readonly #elections = new Elections();
  #eventCount = 0;
  #boot = 0;
  /** The boot of the last event, unless it is left out. */
  #running: Boot | undefined;
  electionsWon = 0;
  rolesOmitted = 0;
  bootsOmitted = 0;

  /** `near`: the times around findings. */
  constructor(node: NodeId, near: readonly Span[] = []) {
    this.node = node;
    this.#near = near;
    this.#committed = new StepSeries(near);
    this.#applied = new StepSeries(near);
    this.#polls = new StepSeries(near);
  }

  /** Takes the boot and the time of each trace event. */
  add(boot: number, atMs: number): void {
    this.#eventCount += 1;
    if (boot === this.#boot) {
      if (this.#running !== undefined) this.#running.lastMs = Math.max(this.#running.lastMs, atMs);
      return;
    }
    this.#boot = boot;
    if (this.#boots.length >= BOOTS_MAX) {
      this.#running = undefined;
      this.bootsOmitted += 1;
      return;
    }
    this.#running = { fromMs: atMs, lastMs: atMs, isUp: false };
    this.#boots.push(this.#running);
    if (!this.#bootsByNumber.has(boot)) this.#bootsByNumber.set(boot, this.#running);
  }

  observe(observation: NodeObservation): void {
    const { atMs, boot, role, progress, polled } = observation;
    if (polled?.boot !== undefined && !this.#firstStatusMs.has(polled.boot)) this.#firstStatusMs.set(polled.boot, atMs);
    const started = boot === undefined ? undefined : this.#bootsByNumber.get(boot);
    // A node is up from its first reported role; before that it reads its disk.
    if (role !== undefined && started?.isUp === false) {
      started.fromMs = atMs;
      started.isUp = true;
    }
    if (this.#elections.observe(observation)) this.electionsWon += 1;
    this.#changeRole(observation);
    if (polled !== undefined && role !== undefined) this.#polls.add(atMs, 0, true);
    if (progress?.committed !== undefined) this.#committed.add(atMs, progress.committed, polled !== undefined);
    if (progress?.applied !== undefined) this.#applied.add(atMs, progress.applied, polled !== undefined);
  }

  finish(plan: Plan, faults: readonly FaultInterval[], deaths: readonly DeathMark[], endMs: number): NodeTimeline {
    this.#endRole(endMs);
    return {
      node: this.node,
      roles: this.#roles,
      polledAtMs: this.#polls.finish().atMs,
      states: this.#states(faults, deaths, endMs),
      clock: clockOf(this.node, plan, faults, endMs),
      committed: this.#committed.finish(),
      applied: this.#applied.finish(),
    };
  }

  #changeRole({ atMs, role, leads, epoch, polled }: NodeObservation): void {
    const last = this.#role;
    const next = {
      role: role ?? last?.role,
      epoch: epoch ?? last?.epoch,
      leads: role === undefined ? last?.leads === true : leads === true,
    };
    if (next.role === undefined) return;
    if (last?.role === next.role && last.epoch === next.epoch && (last.leads === true) === next.leads) return;
    this.#endRole(atMs);
    this.#role = {
      atMs,
      role: next.role,
      ...(next.leads ? { leads: true } : {}),
      ...(polled === undefined ? {} : { isPolled: true }),
      ...defined({ epoch: next.epoch }),
    };
  }

  #endRole(toMs: number): void {
    const role = this.#role;
    if (role === undefined) return;
    if (this.#roles.length < ROLE_CHANGES_MAX || overlapsAny({ fromMs: role.atMs, toMs }, this.#near)) {
      this.#roles.push(role);
      return;
    }
    this.rolesOmitted += 1;
    const last = this.#roles.at(-1);
    if (last !== undefined && last.untilMs === undefined) this.#roles[this.#roles.length - 1] = { ...last, untilMs: role.atMs };
  }

  #states(faults: readonly FaultInterval[], deaths: readonly DeathMark[], endMs: number): NodeStateSpan[] {
    const spans: NodeStateSpan[] = [];
    for (const { stops, target, span, state } of faults) {
      if (span === undefined || state === 'missing' || !target.includes(this.node)) continue;
      if (stops === 'paused') spans.push({ ...span, state: 'paused' });
      // The fault ends when the node is started, but the node is up only when it reports a role. Without a trace the end of the fault
      // counts.
      if (stops === 'down')
        spans.push({
          state: 'down',
          fromMs: span.fromMs,
          toMs: this.#upAfter(span.fromMs, LATE_KILL_MS) ?? (this.#eventCount > 0 && this.bootsOmitted === 0 ? endMs : span.toMs),
        });
    }
    for (const { node, atMs } of deaths) {
      if (node !== this.node) continue;
      const upMs = this.#upAfter(atMs) ?? [...this.#firstStatusMs.values()].find((statusMs) => statusMs > atMs);
      spans.push({ state: 'down', fromMs: atMs, toMs: upMs ?? endMs });
    }
    return spans.sort((a, b) => a.fromMs - b.fromMs);
  }

  /** When the node was up again. This is `atMs` if a boot was already running then, as when a death is noticed late. */
  #upAfter(atMs: number, lateMs = LATE_EVENTS_MS): number | undefined {
    const next = this.#boots.find(({ fromMs, lastMs }) => fromMs > atMs || lastMs > atMs + lateMs);
    return next === undefined ? undefined : Math.max(next.fromMs, atMs);
  }
}

/** Keeps a step line within a fixed number of points: when it is full, every second point is removed and the spacing doubles. */
class StepSeries {
  #atMs: number[] = [];
  #value: number[] = [];
  #spacingMs = 0;
  #pending: { atMs: number; value: number } | undefined;
  #hasPolls = false;
  readonly #near: readonly Span[];
  readonly #nearPoints: { readonly atMs: number; readonly value: number }[] = [];

  constructor(near: readonly Span[]) {
    this.#near = near;
  }

  add(atMs: number, value: number, isPolled: boolean): void {
    if (isPolled) this.#hasPolls = true;
    this.#keepIfNear(atMs, value);
    const lastMs = this.#atMs.at(-1);
    if (lastMs !== undefined && atMs - lastMs < this.#spacingMs) {
      this.#pending = { atMs, value };
      return;
    }
    this.#push(atMs, value);
  }

  finish(): IndexSeries {
    if (this.#pending !== undefined) this.#push(this.#pending.atMs, this.#pending.value);
    const isSampled = this.#hasPolls || this.#spacingMs > 0;
    if (this.#spacingMs > COARSE_SPACING_MS) this.#mergeNearPoints();
    return { atMs: this.#atMs, value: this.#value, ...(isSampled && { isSampled }) };
  }

  #keepIfNear(atMs: number, value: number): void {
    if (this.#nearPoints.length >= NEAR_POINTS_MAX || !isWithinAny(atMs, this.#near)) return;
    const last = this.#nearPoints.at(-1);
    if (last === undefined || atMs - last.atMs >= NEAR_SPACING_MS) this.#nearPoints.push({ atMs: roundMs(atMs), value });
  }

  #mergeNearPoints(): void {
    const sampled = this.#atMs.map((atMs, i) => ({ atMs, value: this.#value[i] ?? 0 }));
    const points = [...this.#nearPoints, ...sampled].sort((a, b) => a.atMs - b.atMs);
    this.#atMs = points.map(({ atMs }) => atMs);
    this.#value = points.map(({ value }) => value);
  }

  #push(atMs: number, value: number): void {
    this.#pending = undefined;
    this.#atMs.push(roundMs(atMs));
    this.#value.push(value);
    if (this.#atMs.length < SERIES_POINTS_MAX) return;
    const lengthMs = (this.#atMs.at(-1) ?? 0) - (this.#atMs[0] ?? 0);
    this.#spacingMs = Math.max(this.#spacingMs * 2, (2 * lengthMs) / SERIES_POINTS_MAX);
    this.#atMs = this.#atMs.filter((_, i) => i % 2 === 0);
    this.#value = this.#value.filter((_, i) => i % 2 === 0);
  }
}

interface Skew {
  readonly fromMs: number;
  readonly toMs: number;
  readonly offsetMs: number;
  readonly driftPpm: number;
}

/**
 * Offset of a node's clock from true time: the plan's initial offset and drift, plus those of faults. When a fault ends, its drift stops,
 * but its jump and the offset gained by drift stay.
 */
function clockOf(node: NodeId, plan: Plan, faults: readonly FaultInterval[], endMs: number): IndexSeries {
  const skews: Skew[] = [];
  const planned = plan.simulation?.clocks[node];
  if (planned !== undefined) skews.push({ fromMs: 0, toMs: endMs, ...planned });
  const stepOf = stepFinder(plan);
  for (const { id, span, target, state } of faults) {
    const step = stepOf(id);
    const acts = step === undefined ? undefined : faultKindOf(step.kind)?.acts;
    if (step === undefined || acts?.on !== 'clocks' || span === undefined || state === 'missing' || !target.includes(node)) continue;
    skews.push({ ...span, ...acts.rule(step) });
  }
  if (skews.length === 0) return { atMs: [], value: [] };
  const offsetAt = (atMs: number, including: boolean): number =>
    skews.reduce((sum, { fromMs, toMs, offsetMs, driftPpm }) => {
      if (atMs < fromMs || (atMs === fromMs && !including)) return sum;
      return sum + offsetMs + ((Math.min(atMs, toMs) - fromMs) * driftPpm) / 1_000_000;
    }, 0);
  const corners = [...new Set([0, endMs, ...skews.flatMap(({ fromMs, toMs }) => [fromMs, toMs])])].sort((a, b) => a - b);
  const points = corners.flatMap((atMs) => [
    { atMs, value: offsetAt(atMs, false) },
    { atMs, value: offsetAt(atMs, true) },
  ]);
  return { atMs: points.map(({ atMs }) => atMs), value: points.map(({ value }) => Math.round(value * 1000) / 1000) };
}
