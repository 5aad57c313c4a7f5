/** What a run must show to earn a pass. A run is inconclusive if one of its required goals has no evidence. */
import { addTo } from './collections.ts';

export interface Goal {
  /**
   * A scenario and its place, like `each-service/kill/api`. Absent in runs of earlier releases, and
   * for goals that follow from the history.
   */
  readonly id?: string;
  /** The name of its scenario, if a module has added that. */
  readonly scenario?: string;
  /** A sentence, which is the same in all runs of one entry: `api is killed under load`. */
  readonly what: string;
  /** False if the user's options have ruled it out, or if a correct system may give no chance to meet it. */
  readonly required: boolean;
  /** `f7 at 12.3 s, after 412 acknowledged operations`. Absent: the goal is not met. */
  readonly evidence?: string;
  /** What happened instead, if the goal is not met. */
  readonly lack?: string;
  /** What the user can change to meet it. */
  readonly advice: string;
  /** A pass prints the advice too, because one line of the module would close this gap. */
  readonly hasRemedy?: true;
  /** It has no place, but the runs of a campaign can still meet it for each other. */
  readonly isShared?: true;
  /** It has a place, but each run must meet it by itself. */
  readonly isPerRun?: true;
  /** What is tested, as a short noun: `kills`. With a `place`, it labels the goal in the table of goals. */
  readonly test: string;
  /** A service, or a link between two: `api > db`. The runs of a campaign can meet such a goal for each other. Absent: it concerns the run. */
  readonly place?: string;
}

type GoalText = Pick<Goal, 'id' | 'scenario' | 'what' | 'test' | 'place' | 'advice' | 'hasRemedy' | 'isShared' | 'isPerRun'> & {
  readonly lack: string;
  readonly required?: boolean;
};

/** A goal is required unless it says otherwise. Its `lack` is kept only if there is no evidence. */
export function goal({ lack, required = true, ...text }: GoalText, evidence: string | false | undefined): Goal {
  return { ...text, required, ...(typeof evidence === 'string' ? { evidence } : { lack }) };
}

export function isMet({ evidence }: Goal): boolean {
  return evidence !== undefined;
}

/** The goals that keep a run from passing. */
export function openGoals(goals: readonly Goal[] = []): Goal[] {
  return goals.filter((goal) => goal.required && !isMet(goal));
}

/** What a pass advises for the goals that it leaves open. */
export function remediesOf(goals: readonly Goal[] = []): string[] {
  const open = goals.filter((goal) => goal.hasRemedy === true && !isMet(goal));
  return [...new Set(open.map(({ advice }) => advice))];
}

export function placeOfLink(from: string, to: string): string {
  return `${from} > ${to}`;
}

export function isLinkPlace(place: string): boolean {
  return place.includes(' > ');
}

const FAULT_PREFIX = 'the fault ';
const SCENARIO_PREFIX = 'the scenario ';
const SITUATION_PREFIX = 'the situation of ';

/** The `test` of scenarios that concern the whole run. */
export function testOfScenarios(names: readonly string[]): string {
  return phraseOf(SCENARIO_PREFIX, names);
}

/** The `test` of a scenario whose steps may have run without causing what they are for. */
export function testOfSituation(scenario: string): string {
  return phraseOf(SITUATION_PREFIX, [scenario]);
}

/** `kills, pauses of api, db; the link web > db`. Undefined if every goal is met. */
export function describeUntested(goals: readonly Goal[] = []): string | undefined {
  const unmet = goals.filter((goal) => !isMet(goal));
  const isUnaffectedLink = (place: string): boolean => isLinkPlace(place) && !goals.some((goal) => goal.place === place && isMet(goal));
  const links = new Set<string>();
  const placesOfTest = new Map<string, string[]>();
  for (const { test, place } of unmet) {
    if (place === undefined) continue;
    if (isUnaffectedLink(place)) links.add(place);
    else addTo(placesOfTest, test, place);
  }
  const testsAtPlaces = new Map<string, string[]>();
  for (const [test, places] of placesOfTest) addTo(testsAtPlaces, [...new Set(places)].join(', '), test);
  const hasOwnLink = links.delete(placeOfLink('node', 'node'));
  const ofRun = [...new Set(unmet.flatMap(({ test, place }) => (place === undefined ? [test] : [])))];
  const parts = [
    ...[...testsAtPlaces].map(([places, tests]) => `${withNamesJoined(tests).join(', ')} of ${places}`),
    ...(hasOwnLink ? ['resets between nodes'] : []),
    ...(links.size === 0 ? [] : [`the ${links.size === 1 ? 'link' : 'links'} ${[...links].join(', ')}`]),
    ...withNamesJoined(ofRun),
  ];
  return parts.length === 0 ? undefined : [...new Set(parts)].join('; ');
}

/** The faults of the system among these tests become one phrase, and so do the situations and the scenarios. These come last. */
function withNamesJoined(tests: readonly string[]): string[] {
  const prefixes = [FAULT_PREFIX, SITUATION_PREFIX, SCENARIO_PREFIX];
  const phrases = prefixes.flatMap((prefix) => {
    const names = tests.filter((test) => test.startsWith(prefix)).map((test) => test.slice(prefix.length));
    return names.length === 0 ? [] : phraseOf(prefix, names);
  });
  return [...tests.filter((test) => !prefixes.some((prefix) => test.startsWith(prefix))), ...phrases];
}

function phraseOf(prefix: string, names: readonly string[]): string {
  const noun = names.length === 1 ? prefix : prefix.replace(/^the \w+/, '$&s');
  return `${noun}${names.join(', ')}`;
}
