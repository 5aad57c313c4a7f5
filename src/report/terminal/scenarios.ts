/** Runs of single scenarios as a list of test cases: a sign, the name, the time, and the downtime of a pass or the reason of anything else. */
import type { RunSummary } from '../../core/index.ts';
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
import { colorsOf, type TerminalOptions } from './progress.ts';

/** What is known of a run before it begins. */
type Listed = Pick<RunSummary, 'plan' | 'seed' | 'onlyScenario'>;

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
    const { sign, color } = marks[state];
    const time = state === 'skipped' || run.durationMs === undefined ? '' : formatSeconds(run.durationMs, 1);
    const downtime = state === 'pass' ? downtimeOfRun(run) : undefined;
    const texts = [
      readable(oneLine(describeScenarioRun(run))),
      downtime === undefined ? '' : colors.dim(`downtime ${formatDowntime(downtime)}`),
    ];
    const reason = texts.filter((text) => text !== '').join('; ');
    return `${colors[color](sign)} ${nameOf(run).padEnd(width)}  ${time.padStart(TIME_WIDTH)}  ${reason}`.trimEnd();
  };
}
