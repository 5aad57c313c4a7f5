/** One scenario in one run: where it can run, its attempts so far, and the goals and results that follow from them. */
import { adviceFor, describeReasons } from '../agenda/index.ts';
import {
  defined,
  describePlace,
  type FullScenario,
  type FullScenarioView,
  formatDuration,
  type Goal,
  goal,
  type LeftOutItem,
  type Ms,
  type ScenarioGoal,
  type ScenarioPlace,
  type ScenarioPoints,
  type ScenarioRef,
  type ScenarioResult,
  type ScenarioState,
  sequenceOf,
  testOfScenarios,
} from '../core/index.ts';
import { adviceForTotalOutage, causesFailovers, type Registration, silentConnections } from '../scenarios/index.ts';
import type { Replicas } from './replicas.ts';
import type { RunView } from './run-view.ts';
import type { CallResult, ScenarioChecks } from './scenario-call.ts';
import type { ViewWithAgenda } from './scenario-view.ts';

const PLACES_MAX = 100;
/** Evidence names at most this many faults one by one. */
const FAULTS_NAMED_MAX = 4;
const ADVICE_WITHOUT_STATUS = 'If the nodes elect a leader, let `readStatus` return `leads` and the `epoch`';

/** What keeps a scenario from running. */
export interface Obstacle {
  readonly lack: string;
  readonly advice: string;
  /** Nothing is missing, but the agenda leaves it out. */
  readonly isLeftOut?: true;
}

export interface Attempt {
  /** The names of the places that share it. */
  readonly places: readonly string[];
  /** On the clock of the history. */
  readonly fromMs: Ms;
  /** Absent until the checks after the scenario have ended. */
  toMs?: Ms;
  /** Absent until the scenario has ended. */
  result?: CallResult;
}

/** The result and the goal of a scenario at one place, after the attempts so far. */
export interface PlaceStatus {
  /** Undefined if the scenario has none. */
  readonly place: ScenarioPlace | undefined;
  /** Undefined if the verdict needs no goal for the place. */
  readonly goal: Goal | undefined;
  readonly result: ScenarioResult;
  readonly kind: string | undefined;
  readonly attemptsMax: number;
}

interface CaseOptions {
  readonly scenario: FullScenario<ScenarioPlace>;
  /** Undefined for a scenario of the module. */
  readonly registration: Registration | undefined;
  readonly run: RunView;
  readonly view: ViewWithAgenda;
  readonly checks: ScenarioChecks;
  /** Undefined until a scenario has caused a failover in the service of this name. */
  knownReplicas(name: string): Replicas | undefined;
  /** Whether the run has waited in vain for its load to get going. */
  hasMissedStart(): boolean;
  /** Whether the failover scenarios have ended early, because the cluster took no writes. */
  hasStoppedServing(): boolean;
}

export class ScenarioCase {
  readonly scenario: FullScenario<ScenarioPlace>;
  readonly registration: Registration | undefined;
  readonly view: ViewWithAgenda;
  readonly checks: ScenarioChecks;
  readonly attempts: Attempt[] = [];
  readonly points: ScenarioPoints['byPlace'] = new Map();
  readonly #options: CaseOptions;
  readonly #leftOut: LeftOutItem | undefined;
  /** The places that it had when it was last due to run. */
  #places: readonly ScenarioPlace[] | undefined;

  constructor(options: CaseOptions) {
    this.scenario = options.scenario;
    this.registration = options.registration;
    this.view = options.view;
    this.checks = options.checks;
    this.#options = options;
    const item = options.view.agenda.items.find(({ scenario }) => scenario === options.registration?.scenario.name);
    this.#leftOut = item?.state === 'left-out' ? item : undefined;
  }

  /** The places at which it can run now. */
  openPlaces(): ScenarioPlace[] {
    if (this.#missingFaults() !== undefined) return [];
    this.#places = this.#findPlaces();
    return this.#places.filter((place) => this.obstacleAt(place) === undefined);
  }

  /** What keeps the scenario from running at this place. */
  obstacleAt(place: ScenarioPlace): Obstacle | undefined {
    const { view } = this;
    const unmet = this.#missingFaults() ?? this.#unmetNeed(nameOfPlace(place));
    if (this.#leftOut === undefined) return unmet ?? this.#declaredObstacle(place, view);
    // `all` would add faults, but nothing that the module does not declare.
    const isOfSystem = (fault: string): boolean => view.systemFaults.some(({ name }) => name === fault);
    const allows = (fault: string): boolean =>
      view.allows(fault) || (isOfSystem(fault) && this.#options.run.whyImpossible?.(fault) === undefined);
    const { reasons } = this.#leftOut;
    const leftOut = { lack: describeReasons(reasons), advice: adviceFor(reasons, view.agenda, view.plan), isLeftOut: true } as const;
    return unmet ?? this.#declaredObstacle(place, { ...view, allows }) ?? leftOut;
  }

  #declaredObstacle(place: ScenarioPlace, view: FullScenarioView): Obstacle | undefined {
    return this.checks.guard('unavailable', () => {
      const { result: advice, ofWorld } = this.#askAboutFaults(view, (asked) => this.scenario.unavailable?.(place, asked));
      if (advice === undefined) return undefined;
      if (typeof advice !== 'string') throw this.checks.unexpected('a text or undefined', advice);
      return { lack: 'it cannot run with this system and these faults', advice: ofWorld ?? advice };
    });
  }

  /** A scenario advises adding the faults that it has asked for in vain. `ofWorld`: why the last of them is impossible here, if it is. */
  #askAboutFaults<Result>(
    view: FullScenarioView,
    ask: (view: FullScenarioView) => Result,
  ): { result: Result; ofWorld?: string | undefined } {
    const { whyImpossible } = this.#options.run;
    if (whyImpossible === undefined) return { result: ask(view) };
    let ofWorld: string | undefined;
    const allows = (fault: string): boolean => {
      const isAllowed = view.allows(fault);
      if (!isAllowed) ofWorld = whyImpossible(fault) ?? ofWorld;
      return isAllowed;
    };
    const result = ask({ ...view, allows });
    return { result, ofWorld };
  }

  /** One for each name of a place. A module's `places` may depend on the moment, so they count only when it is due to run. */
  statuses(): PlaceStatus[] {
    const places = this.registration === undefined ? (this.#places ?? []) : this.#findPlaces();
    const byName = new Map<string, PlaceStatus>();
    for (const place of places) {
      const name = nameOfPlace(place);
      const rival = byName.get(name);
      const status = this.#statusAt(name, place);
      if (rival === undefined || rankStatus(status) > rankStatus(rival)) byName.set(name, { ...status, kind: rival?.kind ?? status.kind });
    }
    for (const name of this.attempts.flatMap((attempt) => attempt.places)) {
      if (!byName.has(name)) byName.set(name, this.#statusAt(name, undefined));
    }
    return [...byName.values()];
  }

  /** For a scenario that has no place, or was never due to run. */
  statusWithoutPlace(obstacle: Obstacle | undefined = this.#missingFaults() ?? this.#lackOfPlaces()): PlaceStatus {
    const { name } = this.scenario;
    const result = this.#resultOf([], obstacle);
    const text = { id: name, scenario: name, what: `the scenario ${name} is triggered`, test: testOfScenarios([name]), required: false };
    const open = goal({ ...text, lack: describeMiss(result), advice: result.advice ?? '' }, false);
    return { place: undefined, goal: open, result, kind: undefined, attemptsMax: 0 };
  }

  #findPlaces(): readonly ScenarioPlace[] {
    const { scenario, view, checks } = this;
    const { group, suits } = this.registration ?? {};
    const isForClusters = group === 'database' || (group === 'failover' && suits === 'nodes');
    if (isForClusters && view.plan.system.services !== undefined) return [];
    return checks.guard('places', () => {
      const places = scenario.places === undefined ? view.services : scenario.places(view);
      if (!Array.isArray(places) || (scenario.goal === undefined && places.length > PLACES_MAX)) {
        throw checks.unexpected(`a list of at most ${PLACES_MAX} places`, places);
      }
      const names = new Set<string>();
      for (const place of places) {
        const name: unknown = typeof place === 'string' ? place : place?.name;
        if (typeof name !== 'string' || (names.has(name) && scenario.goal === undefined)) {
          throw checks.unexpected('each place to be a different name, or to have one as `name`', place);
        }
        names.add(name);
      }
      const refs = sequenceOf(view.plan)?.turns.filter(({ name }) => name === scenario.name);
      return places.filter((place) => refs?.some((ref) => isAt(ref, place)) ?? true);
    });
  }

  #missingFaults(): Obstacle | undefined {
    const missing = this.scenario.uses.filter((fault) => !this.view.allows(fault));
    const [first] = missing;
    if (first === undefined) return undefined;
    const lack = `it uses ${missing.join(', ')}, which this run does not generate`;
    const ofWorld = missing.map((fault) => this.#options.run.whyImpossible?.(fault)).find((why) => why !== undefined);
    if (ofWorld !== undefined) return { lack, advice: ofWorld };
    if (first === 'kill-all') return { lack, advice: adviceForTotalOutage(this.view) };
    if (!this.view.tolerates(first)) return { lack, advice: `If the system survives it, let \`tolerates\` allow \`${first}\`` };
    if (this.registration?.scenario === silentConnections)
      return { lack, advice: adviceFor(['on-request'], this.view.agenda, this.view.plan) };
    return { lack, advice: `Add ${first} to the faults` };
  }

  #unmetNeed(place: string): Obstacle | undefined {
    const { view } = this;
    const { needs = [] } = this.scenario;
    if (needs.length === 0) return undefined;
    if (needs.includes('reordering') && !view.tolerates('reorder')) {
      return { lack: 'it reorders messages', advice: 'If the system survives reordered messages, let `tolerates` allow `reorder`' };
    }
    const { nodes } = view.services.find(({ name }) => name === place) ?? view.plan.system;
    if (needs.includes('epochs') && nodes.every((node) => view.epochOf(node) === undefined)) {
      return { lack: 'no node reports its epoch', advice: ADVICE_WITHOUT_STATUS };
    }
    if (needs.includes('failover') && this.#options.knownReplicas(place)?.keepsItsLeader === true) {
      return {
        lack: 'a partitioned leader was not replaced',
        advice: 'If a partitioned leader is ever replaced, say how soon in `timing`',
      };
    }
    return undefined;
  }

  #lackOfPlaces(): Obstacle | undefined {
    if (this.#places === undefined) return undefined;
    if (this.registration === undefined) return { lack: 'it has no place', advice: 'Let its `places` return one' };
    return { lack: 'it applies to no service or link here', advice: `\`faultline list ${this.scenario.name}\` describes it` };
  }

  /** How many attempts at this place were triggered, and have seen their situation. */
  countSituationsAt(place: ScenarioPlace): number {
    const attempts = this.attempts.filter(({ places }) => places.includes(nameOfPlace(place)));
    return attempts.filter((attempt) => attempt.result?.returned === true && this.#lackIn(attempt) === undefined).length;
  }

  /** How it has gone so far, at all places together. Undefined unless it has attempts, and all of them had ended by this time. */
  resultUntil(untilMs: Ms): ScenarioResult | undefined {
    const ended = this.attempts.filter(({ toMs }) => toMs !== undefined && toMs <= untilMs);
    return ended.length === 0 || ended.length < this.attempts.length ? undefined : this.#resultOf(ended, undefined);
  }

  #statusAt(name: string, place: ScenarioPlace | undefined): PlaceStatus {
    const attempts = this.attempts.filter(({ places }) => places.includes(name));
    const obstacle = place === undefined ? undefined : this.obstacleAt(place);
    const declared = place === undefined ? undefined : this.#declaredGoal(place);
    const isWhole = this.view.plan.system.services === undefined && name === this.view.services[0]?.name;
    const where = isWhole ? {} : { place: labelOfPlace(name, declared), placeName: name };
    const result: ScenarioResult = { ...this.#resultOf(attempts, obstacle, declared), ...where };
    if (declared === undefined) {
      const usual = this.scenario.goal === undefined ? this.#usualGoal(name, result) : undefined;
      return { place, result, goal: usual, kind: undefined, attemptsMax: 0 };
    }
    const { evidence, kind, attemptsMax = 0, required = false, ...text } = declared;
    const id = `${this.scenario.name}/${name}`;
    const advice = (obstacle?.isLeftOut === true ? obstacle : this.#missingFaults())?.advice ?? text.advice;
    const own = goal(
      { id, ...text, required, ...(this.registration?.group !== 'coverage' && { advice }), ...this.#nameIfOfModule() },
      evidence,
    );
    return { place, result, goal: own, kind, attemptsMax: obstacle === undefined ? attemptsMax : 0 };
  }

  #declaredGoal(place: ScenarioPlace): ScenarioGoal | undefined {
    return this.checks.guard('goal', () => {
      const { result: declared, ofWorld } = this.#askAboutFaults(this.view, (asked) => this.scenario.goal?.(place, asked));
      if (declared === undefined) return undefined;
      const { what, test, lack, advice } = Object(declared);
      if ([what, test, lack, advice].every((text) => typeof text === 'string'))
        return withPlaceInWords(ofWorld === undefined ? declared : withoutRemedy(declared, ofWorld));
      throw this.checks.unexpected('undefined, or a goal with the texts what, test, lack and advice', declared);
    });
  }

  /** It is not required, because whether an election goes the way that a scenario needs is partly chance. */
  #usualGoal(place: string, result: ScenarioResult): Goal {
    const { name } = this.scenario;
    const isOfRun = (result.place === undefined || result.state === 'not-selected') && this.registration !== undefined;
    const text = {
      id: `${name}/${isOfRun && result.place === undefined ? 'cluster' : place}`,
      what: `the scenario ${name}${isOfRun ? '' : ` at ${describePlace(place)}`} is triggered`,
      test: testOfScenarios([name]),
      lack: describeMiss(result),
      required: false,
      advice: result.advice ?? 'Raise the time limit',
      ...(isOfRun ? { isShared: true as const } : { place }),
      ...((result.advice === ADVICE_WITHOUT_STATUS || result.state === 'not-selected' || result.state === 'unavailable') && {
        hasRemedy: true as const,
      }),
      ...this.#nameIfOfModule(),
    };
    return goal(text, result.state === 'tested' && result.detail);
  }

  /** A pass names the scenarios of a module that it has tested. */
  #nameIfOfModule(): Pick<Goal, 'scenario'> {
    return this.registration === undefined ? { scenario: this.scenario.name } : {};
  }

  #resultOf(attempts: readonly Attempt[], obstacle: Obstacle | undefined, declared?: ScenarioGoal): ScenarioResult {
    const { run } = this.#options;
    const { name, description } = this.scenario;
    const nowMs = (): Ms => run.activity.loadFromMs + run.elapsedMs();
    const spans = attempts.map(({ fromMs, toMs = nowMs() }) => ({ fromMs: Math.floor(fromMs), toMs: Math.ceil(toMs) }));
    const last = attempts.at(-1);
    const hasFailedWait = run.hasFailedWait?.() === true;
    const wasJudged = last?.result !== undefined || hasFailedWait;
    const didNotRecover = run.isStuck() && wasJudged && last !== undefined && last.toMs === undefined;
    const failure = didNotRecover && { didNotRecover, ...(hasFailedWait && { hasFailedWait }) };
    const common = { scenario: name, ...defined({ description }), spans, ...this.#pointsIn(attempts), ...failure };

    const evidence = declared === undefined ? this.#evidenceIn(attempts) : declared.evidence;
    if (typeof evidence === 'string') return { ...common, state: 'tested', detail: evidence, ...this.#situationIn(attempts) };
    if (last !== undefined) {
      const advice = obstacle?.advice ?? declared?.advice ?? this.#adviceAfter(last);
      return { ...common, state: 'not-triggered', detail: declared?.lack ?? this.#lackIn(last) ?? '', advice };
    }
    const state = obstacle?.isLeftOut === true ? 'not-selected' : 'unavailable';
    if (obstacle !== undefined) return { ...common, state, detail: obstacle.lack, advice: obstacle.advice };
    const { lack, advice } = this.#whyNotRun(declared);
    return { ...common, state: 'no-time', detail: declared?.lack ?? lack, advice };
  }

  #pointsIn(attempts: readonly Attempt[]): Pick<ScenarioResult, 'points'> {
    const places = new Set(attempts.flatMap((attempt) => attempt.places));
    const points = [...places].flatMap((place) => this.points.get(place) ?? []);
    if (points.length === 0) return {};
    const reached = points.filter(({ isReached }) => isReached).length;
    return { points: { seen: points.length, reached, tried: points.flatMap(({ tried }) => tried) } };
  }

  #situationIn(attempts: readonly Attempt[]): Pick<ScenarioResult, 'situation'> {
    const { situation: what } = this.scenario;
    const triggered = attempts.filter((attempt) => this.#lackIn(attempt) === undefined);
    if (what === undefined || this.#options.run.clients === undefined || triggered.length === 0) return {};
    if (triggered.some(({ result }) => result?.returned === true)) return { situation: { what, isSeen: true } };
    const lack = triggered.at(-1)?.result?.returned;
    return { situation: { what, isSeen: false, lack: typeof lack === 'string' ? lack : 'the scenario did not return true' } };
  }

  #whyNotRun(declared: ScenarioGoal | undefined): Obstacle {
    const { run, hasMissedStart, hasStoppedServing } = this.#options;
    if (hasMissedStart()) {
      return { lack: 'the system did not begin to serve', advice: "Read the nodes' logs, and raise `readyTimeout` if they start slowly" };
    }
    // The failovers of a default run go on after a violation.
    const stopsAtViolation = this.view.isAlone || this.registration?.group !== 'failover';
    if (run.isStuck() || (run.hasViolation() && stopsAtViolation)) {
      return { lack: 'the system had already failed a check', advice: 'Fix that failure first' };
    }
    const earlyEnd = run.whyCutShort?.();
    if (earlyEnd !== undefined) return earlyEnd;
    if (hasStoppedServing() && causesFailovers(this.registration)) {
      return { lack: 'the cluster took no writes before its turn', advice: 'See in the report why the cluster took no writes' };
    }
    return { lack: 'the faults ended before its turn', advice: declared?.advice ?? 'Raise the time limit' };
  }

  #evidenceIn(attempts: readonly Attempt[]): string | undefined {
    const result = attempts.find((attempt) => this.#lackIn(attempt) === undefined)?.result;
    if (result === undefined) return undefined;
    const { faults, fullSpeedCount } = result;
    if (faults.length === 0) return `${fullSpeedCount.toLocaleString('en-US')} operations at full speed`;
    return faults.length <= FAULTS_NAMED_MAX ? faults.join(', ') : `${faults.length} faults, from ${faults[0]} to ${faults.at(-1)}`;
  }

  /** Undefined if the attempt has triggered the scenario. */
  #lackIn({ result }: Attempt): string | undefined {
    if (result === undefined && this.#options.run.hasFailedWait?.() === true) return 'the majority that it waited for served no write';
    if (result === undefined) return 'the faults ended before it had finished';
    if (result.lack !== undefined) return result.lack;
    if (result.faults.length === 0) return result.fullSpeedCount > 0 ? undefined : 'it injected no fault';
    const own = this.#options.run.reports().filter(({ id }) => result.faults.includes(id));
    const useless = own.filter(({ state }) => state === 'idle' || state === 'missing');
    const blamed = useless.find(({ id }) => useless.length === own.length || result.essential.includes(id));
    return blamed && `${blamed.id} (${blamed.kind}) had no effect`;
  }

  #adviceAfter({ result }: Attempt): string {
    if (result?.advice !== undefined) return result.advice;
    if (result?.replicas === undefined) return 'See in the report what the nodes did meanwhile';
    const { reportsLeaders, longMs } = result.replicas;
    if (!reportsLeaders) return ADVICE_WITHOUT_STATUS;
    if (result.lack === undefined) return 'Raise the time limit';
    const { promisesService, spareNodes } = this.view;
    const needed = promisesService ? result.replicas.nodes.filter((node) => !spareNodes.includes(node)) : [];
    if (needed.length > 0)
      return `The members need not serve without ${needed.join(' or ')}. Add members that vote, hold data and may lead`;
    return `Raise the time limit, or \`timing\` if a failover can stop writes for longer than ${formatDuration(longMs)}`;
  }
}

function withoutRemedy({ hasRemedy: _, ...declared }: ScenarioGoal, advice: string): ScenarioGoal {
  return { ...declared, advice };
}

function withPlaceInWords(declared: ScenarioGoal): ScenarioGoal {
  const { place, what, lack } = declared;
  if (typeof place !== 'string') return declared;
  const inWords = (text: string): string => text.replaceAll(place, () => describePlace(place));
  return { ...declared, what: inWords(what), lack: inWords(lack) };
}

export function isAt(ref: ScenarioRef, place: ScenarioPlace): boolean {
  return ref.place === undefined || ref.place === nameOfPlace(place);
}

export function nameOfPlace(place: ScenarioPlace): string {
  return typeof place === 'string' ? place : place.name;
}

/** The name of a place may be an id, like `kill/api`. Its goal says that in words. */
function labelOfPlace(name: string, declared: ScenarioGoal | undefined): string {
  if (declared === undefined || declared.place === name) return name;
  return declared.place === undefined ? declared.test : `${declared.place} (${declared.test})`;
}

/** `the scenario split-vote was not triggered: no new leader was elected`. */
export function describeMiss({ scenario, place, state, detail }: ScenarioResult): string {
  const where = place === undefined ? '' : ` at ${describePlace(place)}`;
  return `the scenario ${scenario}${where} ${state === 'not-triggered' ? 'was not triggered' : 'did not run'}: ${detail}`;
}

const ranks: Readonly<Record<ScenarioState, number>> = { 'not-selected': 0, unavailable: 0, 'no-time': 1, 'not-triggered': 2, tested: 4 };

/** Of several ways to one goal, that with evidence counts, or else one that the run may try. */
export function rankStatus({ result, attemptsMax }: PlaceStatus): number {
  return Math.max(ranks[result.state], attemptsMax > 0 ? 3 : 0);
}
