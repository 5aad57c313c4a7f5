import {
  badInput,
  defaultSimulation,
  defined,
  type FaultKind,
  type FaultStep,
  findSystem,
  type Outcome,
  type Plan,
  type RunVerdict,
  type Systems,
  timingOf,
  type WorldName,
  worldNamed,
} from '../../core/index.ts';
import { unmetNeed } from '../../nemesis/index.ts';
import {
  buildId,
  builtInSystems,
  defaultPhases,
  type Expansion,
  faultSupport,
  localMajorityPhaseMs,
  resolvePlan,
  type SimulatedRun,
  type SimulatedRunOptions,
  simulateRun,
  stoppedOnViolation,
} from '../../run/index.ts';
import { firstFinding } from './seed-runner.ts';

/** The stored data of the run that is to be repeated. */
export interface RecordedRun {
  readonly plan: Plan;
  /** Absent if the run did not finish, or if there is only a plan. */
  readonly verdict?: RunVerdict;
  /** The lines of `events.log`. Empty and without a verdict: the run left no data. Absent: there is no such file, or only a plan. */
  readonly events?: Iterable<string>;
}

export interface ReplayOptions {
  readonly recorded: RecordedRun;
  /** Refuse a plan made by another build. */
  readonly strict: boolean;
  /** Default: the built-in systems. */
  readonly systems?: Systems;
}

/** `itself`: nothing was stored, so the plan was run twice. */
type ComparedBy = 'events' | 'digest' | 'outcome' | 'itself';

export interface Replay {
  readonly same: boolean;
  readonly comparedBy: ComparedBy;
  /** The verdict of the new run. */
  readonly verdict: RunVerdict;
  readonly recorded?: RunVerdict;
  /** The number of events in the new run that the digest covers: lines of `events.log`. */
  readonly eventCount: number;
  readonly difference?: EventDifference;
  /** Sentences that a reader needs to understand the comparison. */
  readonly remarks: readonly string[];
}

/**
 * Runs a recorded plan of the simulation again and compares. With the same build, everything must be equal: each event in order, the digest
 * and the outcome. With another build, if the runs differ, only the result counts: the outcome, and the checker and rule of the violation.
 * Throws bad input for a plan of the local world, for a recorded run without verdict and events, and with `strict` for a plan of another
 * build.
 */
export function replayRun({ recorded, strict, systems = builtInSystems }: ReplayOptions): Replay {
  const { plan, verdict } = recorded;
  if (!worldNamed(plan.world).deterministic)
    throw badInput('not-simulated', 'expected a run of the simulated world; this one used real processes, which no plan repeats exactly');
  const sameBuild = plan.build === buildId();
  const remarks = [...(sameBuild ? [] : [otherBuild(plan)]), ...moduleRemark(plan)];
  const expansion = resolvePlan(plan, systems);
  if (!sameBuild && strict) throw badInput('other-build', `${otherBuild(plan)}; --strict compares runs of one build only`);
  if (verdict === undefined && recorded.events === undefined) return { ...runTwice(expansion), remarks };
  const { ran, comparison } = runAgainst(expansion, recorded.events ?? [], endingOf(verdict, sameBuild));
  const difference = recorded.events === undefined ? undefined : comparison.finish();
  if (verdict === undefined && difference?.number === 1 && difference.recorded === undefined)
    throw badInput(
      'nothing-to-compare',
      'expected a verdict or events of the recorded run, found neither: it ended before it wrote any of them. `faultline run` runs its plan.json.',
    );
  const result = { verdict: ran.verdict, eventCount: comparison.count, ...defined({ recorded: verdict }) };
  const shown = difference === undefined ? {} : { difference };
  if (!sameBuild && verdict !== undefined && (verdict.digest !== ran.verdict.digest || difference !== undefined))
    return { ...result, ...shown, same: sameClass(verdict, ran.verdict), comparedBy: 'outcome', remarks };
  const outcomeSame = verdict === undefined || verdict.outcome === ran.verdict.outcome;
  if (recorded.events === undefined) {
    if (verdict?.digest === ran.verdict.digest && !outcomeSame) remarks.push(changedVerdict);
    return {
      ...result,
      same: verdict?.digest === ran.verdict.digest && outcomeSame,
      comparedBy: 'digest',
      remarks: [...remarks, 'there is no events.log, so only the digests were compared'],
    };
  }
  if (verdict === undefined) {
    // A killed run has stored only its first events.
    const same = difference === undefined || difference.recorded === undefined;
    remarks.push('the recorded run did not finish, so only its beginning was compared');
    return { ...result, ...(same ? {} : shown), same, comparedBy: 'events', remarks };
  }
  const digestSame = verdict.digest === ran.verdict.digest;
  if (digestSame && difference !== undefined)
    remarks.push('both runs have the same digest, so the runs were the same: events.log was changed after the run');
  if (!digestSame && difference === undefined)
    remarks.push(
      'every line of events.log is the same, but the digest is not: verdict.json was changed, or the runs differ in bytes that events.log does not show',
    );
  if (digestSame && !outcomeSame) remarks.push(changedVerdict);
  return { ...result, ...shown, same: digestSame && outcomeSame && difference === undefined, comparedBy: 'events', remarks };
}

const changedVerdict = 'both runs have the same digest, but verdict.json has another outcome: it was changed after the run';

type Ending = Pick<SimulatedRunOptions, 'loadEnd' | 'endsLoadOnViolation' | 'interruption'>;

/** Another build may show the violation at another event, so the load must go on until it has. */
function endingOf(recorded: RunVerdict | undefined, sameBuild: boolean): Ending {
  const { loadEnd, interruption } = recorded ?? {};
  return !sameBuild && loadEnd?.reason === stoppedOnViolation ? { endsLoadOnViolation: true } : { loadEnd, interruption };
}

function runAgainst(
  expansion: Expansion,
  events: Iterable<string>,
  ending: Ending = {},
): { ran: SimulatedRun; comparison: EventComparison } {
  const comparison = new EventComparison(events);
  const ran = simulateRun({ expansion, reproduce: () => '', ...ending, onEvent: (line) => comparison.event(line) });
  return { ran, comparison };
}

/** Without stored data to compare with, the plan is run twice; both runs must be equal. */
function runTwice(expansion: Expansion): Omit<Replay, 'remarks'> {
  const lines: string[] = [];
  const first = simulateRun({ expansion, reproduce: () => '', onEvent: (line) => void lines.push(line) });
  const { ran, comparison } = runAgainst(expansion, lines);
  const difference = comparison.finish();
  return {
    same: first.verdict.digest === ran.verdict.digest && difference === undefined,
    comparedBy: 'itself',
    verdict: ran.verdict,
    recorded: first.verdict,
    eventCount: comparison.count,
    ...defined({ difference }),
  };
}

/** Whether the outcomes are equal, and the first violation of the recorded run was found again: same checker, same rule. */
function sameClass(recorded: RunVerdict, now: RunVerdict): boolean {
  const outcome: Outcome = recorded.outcome;
  if (outcome !== now.outcome) return false;
  const first = firstFinding(recorded);
  if (first === undefined) return true;
  const result = now.results[first.checker];
  return result?.verdict === 'invalid' && (first.rule === first.checker || result.findings.some(({ rule }) => rule === first.rule));
}

/** The build id covers Faultline's code, but not the user's module. */
function moduleRemark({ system: { from } }: Plan): string[] {
  return from === undefined ? [] : [`the system comes from ${from}: the run repeats only if this module and its imports are unchanged`];
}

function otherBuild(plan: Plan): string {
  return `the plan was made by build ${plan.build}, and this is ${buildId()}`;
}

/** The first event that differs between two runs. */
export interface EventDifference {
  /** Line number in `events.log`, from 1. */
  readonly number: number;
  /** Absent if the recorded run had already ended. */
  readonly recorded?: string;
  /** Absent if the new run has already ended. */
  readonly now?: string;
}

/** Compares the events of a run, while it happens, with recorded lines. Keeps only the first difference in memory. */
export class EventComparison {
  readonly #recorded: Iterator<string>;
  #count = 0;
  #ended = false;
  #difference: EventDifference | undefined;

  constructor(recorded: Iterable<string>) {
    this.#recorded = recorded[Symbol.iterator]();
  }

  /** Takes the next event of the new run. */
  event(line: string): void {
    this.#count += 1;
    if (this.#difference !== undefined || this.#ended) return;
    const next = this.#next();
    if (next === undefined) this.#difference = { number: this.#count, now: line };
    else if (next !== line) this.#difference = { number: this.#count, recorded: next, now: line };
    if (this.#difference !== undefined) this.#close();
  }

  /** Call this when the new run is over. */
  finish(): EventDifference | undefined {
    if (this.#difference !== undefined || this.#ended) return this.#difference;
    const next = this.#next();
    if (next !== undefined) this.#difference = { number: this.#count + 1, recorded: next };
    this.#close();
    return this.#difference;
  }

  /** The number of events in the new run. */
  get count(): number {
    return this.#count;
  }

  #next(): string | undefined {
    const { done, value } = this.#recorded.next();
    return done === true ? undefined : value;
  }

  /** Closes the file that the lines come from, even if it was not read to its end. */
  #close(): void {
    this.#ended = true;
    this.#recorded.return?.();
  }
}

/** Real processes need at least this long to start and to stop, even if the plan allows less virtual time. */
const LOCAL_READY_MIN_MS = 20_000;
const LOCAL_STOP_MIN_MS = 5000;

export interface MovedPlan {
  readonly plan: Plan;
  /** The faults that could not be moved. */
  readonly left: readonly LeftBehind[];
  /** What they would need, each reason once. */
  readonly reasons: readonly string[];
}

/** A fault that is not possible in the other world. */
export interface LeftBehind {
  readonly id: string;
  readonly kind: FaultKind;
}

/** The same plan for another world, without the faults that are not possible there. */
export function movePlan(plan: Plan, world: WorldName, systems: Systems = builtInSystems): MovedPlan {
  if (plan.world === world) return { plan, left: [], reasons: [] };
  if (worldNamed(world).realProcesses) return toProcesses({ ...plan, world }, systems);
  return { plan: { ...plan, world, simulation: plan.simulation ?? defaultSimulation }, left: [], reasons: [] };
}

function toProcesses({ simulation: _, ...plan }: Plan, systems: Systems): MovedPlan {
  const impossible = findImpossible(plan, systems);
  const faults = withoutSteps(plan.faults, impossible.keys());
  const { phases, system } = plan;
  const lost = plan.faults.filter((step) => !faults.includes(step));
  // In virtual time, waiting long costs nothing. With real processes, the user waits too.
  const coreMs = localMajorityPhaseMs(timingOf(findSystem(systems, system), system.config));
  return {
    plan: {
      ...plan,
      faults,
      phases: {
        ...phases,
        coreMs: Math.min(phases.coreMs, coreMs),
        convergenceMs: Math.min(phases.convergenceMs, defaultPhases.convergenceMs),
        finalReadsMs: Math.min(phases.finalReadsMs, defaultPhases.finalReadsMs),
        readyTimeoutMs: Math.max(phases.readyTimeoutMs, LOCAL_READY_MIN_MS),
        stopMs: Math.max(phases.stopMs, LOCAL_STOP_MIN_MS),
      },
    },
    left: lost.map(({ id, kind }) => ({ id, kind })),
    reasons: [...new Set(impossible.values())],
  };
}

/** By id, why a fault is not possible for processes of this system on this machine. */
function findImpossible(plan: Plan, systems: Systems): Map<string, string> {
  const { faults: steps, system: ref, world } = plan;
  const impossible = new Map<string, string>();
  const system = findSystem(systems, ref);
  // An unknown system is reported when the plan is resolved.
  if (system === undefined) return impossible;
  const support = faultSupport(system, world, ref.config);
  for (const step of steps) {
    const unmet = unmetNeed(step, support);
    if (unmet !== undefined) impossible.set(step.id, unmet.why);
  }
  return impossible;
}

/** Removes these faults, and the faults that refer to them. */
function withoutSteps(steps: readonly FaultStep[], ids: Iterable<string>): readonly FaultStep[] {
  const gone = new Set(ids);
  for (let before = -1; before !== gone.size; ) {
    before = gone.size;
    for (const step of steps) if (namedBy(step).some((id) => gone.has(id))) gone.add(step.id);
  }
  return steps.filter(({ id }) => !gone.has(id));
}

/** The steps that this one refers to, to wait for them or to use their nodes: `after`, `@f3`, `!@f3`. */
function namedBy({ id: _, ...step }: FaultStep): string[] {
  const after = [step.when, step.until].flatMap((when) => (when?.after === undefined ? [] : [when.after]));
  const targets = [...JSON.stringify(step).matchAll(/"!?@([^"]+)"/g)].map(([, id = '']) => id);
  return [...after, ...targets];
}
