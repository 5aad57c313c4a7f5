/** Scenarios as a list of test cases: a sign, the name, the time, and the downtime of a pass or the reason of anything else. */
import type { Ms, RunSummary } from '../../core/index.ts';
import { type PlayedScenario, statesOfScenarios } from '../result/index.ts';
import {
  describeScenarioRun,
  downtimeOfRun,
  formatDowntime,
  formatSeconds,
  nameScenarioEntry,
  oneLine,
  type RunState,
  readable,
  stateOfRun,
} from '../words/index.ts';
import { type Colors, colorsOf, type TerminalOptions } from './progress.ts';

/** What is known of a run before it begins. */
type Listed = Pick<RunSummary, 'plan' | 'seed' | 'onlyScenario'>;

/** The lines of a run are printed one by one, before its other scenarios are known. This fits the names of ours. */
const NAME_WIDTH = 24;
const TIME_WIDTH = 7;
const marks = {
  pass: { sign: '✓', color: 'green' },
  expected: { sign: '✓', color: 'green' },
  skipped: { sign: '-', color: 'dim' },
  violation: { sign: '✗', color: 'red' },
  inconclusive: { sign: '?', color: 'yellow' },
  broken: { sign: '!', color: 'magenta' },
} as const satisfies Record<RunState, unknown>;

/** Returns the function that formats the line of a run, aligned with those of `all`. Seeds are named where they tell runs apart. */
export function scenarioLineFormat(all: readonly Listed[], options: TerminalOptions = {}): (run: RunSummary) => string {
  const colors = colorsOf(options);
  const listed = all.filter(({ onlyScenario }) => onlyScenario !== undefined);
  const seedOfEntry = new Map(listed.map(({ plan, seed }) => [plan, seed]));
  const hasOtherSeed = ({ plan, seed }: Listed): boolean => seedOfEntry.get(plan) !== seed;
  const hasSeveralSeeds = listed.some(hasOtherSeed);
  const nameOf = (run: Listed): string => {
    const name = readable(nameScenarioEntry(run));
    return hasSeveralSeeds || hasOtherSeed(run) ? `${name} seed ${run.seed}` : name;
  };
  const width = listed.reduce((most, run) => Math.max(most, nameOf(run).length), 0);
  return (run) => {
    const state = stateOfRun(run);
    const durationMs = state === 'skipped' ? undefined : run.durationMs;
    const downtime = state === 'pass' ? downtimeOfRun(run) : undefined;
    return caseLine({ name: nameOf(run).padEnd(width), state, durationMs, downtime, remark: describeScenarioRun(run) }, colors);
  };
}

/** A line for each of these scenarios of one run. */
export function playedScenarioLines(scenarios: readonly PlayedScenario[], options: TerminalOptions = {}): string[] {
  const colors = colorsOf(options);
  return scenarios.map(({ name, outcome, durationMs, downtime, remark = '' }) => {
    const state = statesOfScenarios[outcome];
    const shown = {
      name: readable(name).padEnd(NAME_WIDTH),
      state,
      durationMs,
      downtime: state === 'violation' ? undefined : downtime,
      remark,
    };
    return caseLine(shown, colors);
  });
}

interface TestCase {
  readonly name: string;
  readonly state: RunState;
  readonly durationMs: Ms | undefined;
  readonly downtime: PlayedScenario['downtime'];
  readonly remark: string;
}

function caseLine({ name, state, durationMs, downtime, remark }: TestCase, colors: Colors): string {
  const { sign, color } = marks[state];
  const time = durationMs === undefined ? '' : formatSeconds(durationMs, 1);
  const texts = [readable(oneLine(remark)), downtime === undefined ? '' : colors.dim(`downtime ${formatDowntime(downtime)}`)];
  const title = state === 'violation' ? colors.red(`${sign} ${name}`) : `${colors[color](sign)} ${name}`;
  return `${title}  ${time.padStart(TIME_WIDTH)}  ${texts.filter((text) => text !== '').join('; ')}`.trimEnd();
}
