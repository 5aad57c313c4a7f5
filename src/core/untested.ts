/** Names what a pass has not tested, from the goals that it leaves open. */
import { addTo } from './collections.ts';
import { describePlace, type Goal, isLinkPlace, isMet, placeOfLink } from './goal.ts';

/** A longer list is counted in a brief text. */
const NAMED_MAX = 3;

/** If the scenarios that a run has missed have more remedies than this, they get a common one. */
const REMEDIES_OF_MISSED_MAX = 2;
/** A scenario alone gets more time and more attempts. If it is missed again, its result has its own remedy. */
export const ADVICE_TO_RUN_ALONE = 'Try --scenario NAME';

const FAULT_PREFIX = 'the fault ';
const SCENARIO_PREFIX = 'the scenario ';
const SITUATION_PREFIX = 'the situation of ';

/** What a pass has not tested, and could with one remedy. */
export interface Untested {
  /** With every name. */
  readonly what: string;
  /** The same, in which long lists are counted. */
  readonly briefly: string;
  /** A sentence without a full stop. Empty if there is none. */
  readonly remedy: string;
}

/** The `test` of scenarios that concern the whole run. */
export function testOfScenarios(names: readonly string[]): string {
  return phraseOf(SCENARIO_PREFIX, names, Infinity);
}

/** The `test` of a scenario whose steps may have run without causing what they are for. */
export function testOfSituation(scenario: string): string {
  return phraseOf(SITUATION_PREFIX, [scenario], Infinity);
}

/** One for each remedy. */
export function listUntested(goals: readonly Goal[] = []): Untested[] {
  const byRemedy = new Map<string, Goal[]>();
  const unmet = goals.filter((goal) => !isMet(goal));
  const easiestFirst = unmet.toSorted((a, b) => Number(b.hasRemedy === true) - Number(a.hasRemedy === true));
  const areMerged = new Set(unmet.filter(isMissedScenario).map(({ advice }) => advice)).size > REMEDIES_OF_MISSED_MAX;
  for (const goal of withoutRepeatedScenarios(easiestFirst))
    addTo(byRemedy, areMerged && isMissedScenario(goal) ? ADVICE_TO_RUN_ALONE : goal.advice, goal);
  return [...byRemedy].map(([remedy, same]) => ({ what: nameTests(same, Infinity), briefly: nameTests(same, NAMED_MAX), remedy }));
}

/** The runs of a campaign may have missed one scenario for different reasons. Its first remedy is enough. */
function withoutRepeatedScenarios(goals: readonly Goal[]): Goal[] {
  const named = new Set<string>();
  return goals.filter(({ test, place }) => {
    if (place !== undefined || !test.startsWith(SCENARIO_PREFIX)) return true;
    const isNew = !named.has(test);
    named.add(test);
    return isNew;
  });
}

/** The run has selected the scenario, but had no time for it, or did not trigger it or its situation. */
function isMissedScenario({ test, place, hasRemedy }: Goal): boolean {
  return hasRemedy !== true && place === undefined && (test.startsWith(SCENARIO_PREFIX) || test.startsWith(SITUATION_PREFIX));
}

/** All of them in one line: `kills, pauses of api, db; reads`. Undefined if every goal is met. */
export function describeUntested(goals: readonly Goal[] = []): string | undefined {
  const unmet = goals.filter((goal) => !isMet(goal));
  return unmet.length === 0 ? undefined : nameTests(unmet, Infinity);
}

function nameTests(goals: readonly Goal[], namedMax: number): string {
  const placesOfTest = new Map<string, string[]>();
  for (const { test, place } of goals) if (place !== undefined) addTo(placesOfTest, test, place);
  const testsAtPlaces = new Map<string, string[]>();
  for (const [test, places] of placesOfTest) addTo(testsAtPlaces, namePlaces([...new Set(places)], namedMax), test);
  const ofRun = [...new Set(goals.flatMap(({ test, place }) => (place === undefined ? [test] : [])))];
  const parts = [
    ...[...testsAtPlaces].map(([places, tests]) => `${withNamesJoined(tests, namedMax).join(', ')} ${places}`),
    ...withNamesJoined(ofRun, namedMax),
  ];
  return [...new Set(parts)].join('; ');
}

/** `of api, db`, `on the link from web to db`. */
function namePlaces(places: readonly string[], namedMax: number): string {
  if (places.length === 1 && places[0] === placeOfLink('node', 'node')) return 'between nodes';
  const areLinks = places.every(isLinkPlace);
  if (areLinks && places.length > namedMax) return `on ${places.length} links`;
  if (areLinks && places.length > 1)
    return `on the links ${places.map((place) => describePlace(place).replace('the link ', '')).join(', ')}`;
  const more = places.length > namedMax ? ` and ${places.length - namedMax} more` : '';
  return `${areLinks ? 'on' : 'of'} ${places.slice(0, namedMax).map(describePlace).join(', ')}${more}`;
}

/** The faults of the system among these tests become one phrase, and so do the situations and the scenarios. These come last. */
function withNamesJoined(tests: readonly string[], namedMax: number): string[] {
  const prefixes = [FAULT_PREFIX, SITUATION_PREFIX, SCENARIO_PREFIX];
  const phrases = prefixes.flatMap((prefix) => {
    const names = tests.filter((test) => test.startsWith(prefix)).map((test) => test.slice(prefix.length));
    return names.length === 0 ? [] : phraseOf(prefix, names, namedMax);
  });
  return [...tests.filter((test) => !prefixes.some((prefix) => test.startsWith(prefix))), ...phrases];
}

const countedNouns: Readonly<Record<string, string>> = {
  [FAULT_PREFIX]: 'faults of the system',
  [SCENARIO_PREFIX]: 'scenarios',
  [SITUATION_PREFIX]: 'situations of scenarios',
};

function phraseOf(prefix: string, names: readonly string[], namedMax: number): string {
  if (names.length > namedMax) return `${names.length} ${countedNouns[prefix]}`;
  const noun = names.length === 1 ? prefix : prefix.replace(/^the \w+/, '$&s');
  return `${noun}${names.join(', ')}`;
}
