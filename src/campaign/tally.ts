import { type CampaignSummary, type Outcome, type RunSummary, worstOutcome } from '../core/index.ts';
import { FaultCounts, type FaultTally, type VacuousSeed } from '../report/index.ts';
import type { CheckedRun } from './gate/index.ts';

export interface TallyRules {
  /** If more than this share of the runs is vacuous, the campaign is inconclusive. */
  readonly vacuousShareMax: number;
  /** Whether the campaign is inconclusive if a kind of fault was planned often and never took effect. */
  readonly requiresEachFaultKind: boolean;
}

const rulesOfRun: TallyRules = { vacuousShareMax: 0, requiresEachFaultKind: false };
export const rulesOfSim: TallyRules = { vacuousShareMax: 0.05, requiresEachFaultKind: true };

/** In a campaign of this many seeds, each kind of fault planned in `KIND_PLANNED_SEEDS_MIN` seeds or more must have been active once. */
export const KIND_CAMPAIGN_SEEDS_MIN = 200;
export const KIND_PLANNED_SEEDS_MIN = 20;
/** At most this many seeds of each kind of problem are listed. */
const LISTED_MAX = 5;

interface TallyResult {
  readonly outcome: Outcome;
  /** Why the campaign is not a pass, apart from violations, as sentences. */
  readonly reasons: readonly string[];
}

/** Decides the outcome of a campaign from those of its runs. Keeps counts, not runs. */
export class CampaignTally {
  readonly #rules: TallyRules;
  readonly #faults = new FaultCounts();
  readonly #vacuous: VacuousSeed[] = [];
  readonly #inconclusive: string[] = [];
  readonly #broken: string[] = [];
  #worst: Outcome = 'pass';
  seedCount = 0;
  passCount = 0;
  violationCount = 0;
  vacuousCount = 0;
  brokenCount = 0;
  inconclusiveCount = 0;

  constructor(rules: TallyRules = rulesOfRun) {
    this.#rules = rules;
  }

  /** `outcome`: how the run counts, after the gate. */
  add({ run, outcome }: CheckedRun, failure?: CampaignSummary['error']): void {
    this.seedCount += 1;
    this.#faults.add(run.faults);
    if (run.vacuous === true && outcome === 'inconclusive') {
      this.vacuousCount += 1;
      this.#vacuous.push(...atMost(LISTED_MAX - this.#vacuous.length, { seed: run.seed, reason: whyVacuous(run) }));
      return;
    }
    this.#worst = worstOutcome([this.#worst, outcome]);
    switch (outcome) {
      case 'pass':
        this.passCount += 1;
        return;
      case 'violation':
        this.violationCount += 1;
        return;
      case 'inconclusive':
        this.inconclusiveCount += 1;
        this.#inconclusive.push(...atMost(LISTED_MAX - this.#inconclusive.length, `seed ${run.seed}: ${whyInconclusive(run)}`));
        return;
      case 'broken':
        this.brokenCount += 1;
        this.#broken.push(...atMost(LISTED_MAX - this.#broken.length, `seed ${run.seed}: ${failure?.message ?? 'the harness failed'}`));
        return;
      default:
        return outcome satisfies never;
    }
  }

  /** Sorted by the name of the kind. */
  faults(): readonly FaultTally[] {
    return this.#faults.list();
  }

  /** The first few vacuous seeds. */
  get vacuous(): readonly VacuousSeed[] {
    return this.#vacuous;
  }

  /** `leftOut`: the number of seeds that were not run because of an interrupt. */
  result(leftOut: number): TallyResult {
    const { vacuousShareMax } = this.#rules;
    const reasons: string[] = [];
    const share = this.seedCount === 0 ? 0 : this.vacuousCount / this.seedCount;
    if (share > vacuousShareMax)
      reasons.push(
        `${this.vacuousCount} of ${this.seedCount} seeds are vacuous (${percent(share)}): at most ${percent(vacuousShareMax)} may be`,
      );
    for (const kind of this.#neverActive())
      reasons.push(`no ${kind.kind} fault ever took effect, though ${kind.seeds} seeds planned one: the campaign proves nothing about it`);
    if (leftOut > 0) reasons.push(`it was interrupted: ${leftOut} seeds were not run`);
    const campaign: readonly Outcome[] = reasons.length > 0 ? ['inconclusive'] : [];
    reasons.push(...withRest(this.#inconclusive, this.inconclusiveCount, 'inconclusive'));
    reasons.push(...withRest(this.#broken, this.brokenCount, 'broken'));
    return { outcome: worstOutcome([this.#worst, ...campaign]), reasons };
  }

  #neverActive(): readonly FaultTally[] {
    if (!this.#rules.requiresEachFaultKind || this.seedCount < KIND_CAMPAIGN_SEEDS_MIN) return [];
    return this.faults().filter(({ seeds, inForce }) => seeds >= KIND_PLANNED_SEEDS_MIN && inForce === 0);
  }
}

function whyInconclusive({ checkers, note }: RunSummary): string {
  const unknown = Object.entries(checkers).filter(([, { verdict }]) => verdict === 'unknown');
  const [name, result] = unknown.find(([checker]) => checker !== 'vacuity') ?? unknown[0] ?? [];
  return name === undefined ? (note ?? 'it gave no reason') : `${name}: ${result?.reason ?? 'it gave no reason'}`;
}

/** The shortest of several reasons. */
function whyVacuous({ checkers }: RunSummary): string {
  const { reason = 'it gave no reason', reasons = [reason] } = checkers['vacuity'] ?? {};
  return reasons.reduce((shortest, each) => (each.length < shortest.length ? each : shortest));
}

/** The listed seeds, and how many more there are of that kind. */
function withRest(lines: readonly string[], count: number, what: string): string[] {
  return count <= lines.length ? [...lines] : [...lines, `and ${count - lines.length} more seeds are ${what}`];
}

function atMost<T>(room: number, item: T): T[] {
  return room > 0 ? [item] : [];
}

function percent(share: number): string {
  return `${(share * 100).toFixed(1)} %`;
}
