import picocolors from 'picocolors';
import type { Finding, Ms, NodeId, Outcome, RunSummary, RunVerdict, SimulationRates } from '../../core/index.ts';
import { describeFinding, oneOfEachKind, transactionsOf } from '../../findings/index.ts';
import { numberSteps, type StepsOfFindings } from '../result/index.ts';
import {
  brief,
  describeTarget,
  explainOutcome,
  formatCount,
  formatDuration,
  namePhase,
  plural,
  quote,
  readable,
  type Step,
  stepsOfTransactions,
} from '../words/index.ts';

const WIDTH_DEFAULT = 120;

/** The state of a run while it is running. */
export interface ProgressState {
  readonly phase: string;
  /** The scenario that runs now. */
  readonly scenario?: string | undefined;
  /** Why the load goes on after its time limit: `to finish the scenarios`. */
  readonly extensionReason?: string | undefined;
  readonly elapsedMs: Ms;
  /** Planned duration of the phase or run that `elapsedMs` measures; absent if unknown. */
  readonly totalMs?: Ms;
  readonly okPerSecond?: number;
  readonly ops: { readonly ok: number; readonly fail: number; readonly info: number };
  readonly faults: readonly { readonly kind: string; readonly target: readonly string[] }[];
  /** Absent: there is no leader now. `null`: the system never has a leader, or the leader cannot be known. */
  readonly leader?: null | { readonly node: NodeId /** `term 3`; absent: the system has no epochs. */; readonly epoch?: string };
  readonly findingCount?: number;
}

/** One line, without a line end: `load 7.6 s left  deposed-leader  198 ok/s  2,431 ok 12 fail 3 unknown  n4 leads term 3  partition n2 | n1 n3`. */
export function progressLine(state: ProgressState, options: TerminalOptions = {}): string {
  const colors = colorsOf(options);
  const { ops, leader, findingCount = 0 } = state;
  const { elapsedMs, totalMs } = state;
  const time = totalMs === undefined ? `${seconds(elapsedMs)} s` : `${seconds(Math.max(0, totalMs - elapsedMs))} s left`;
  return fitLine(
    [
      { text: `${namePhase(state.phase)} ${time}`, paint: colors.bold },
      ...(state.extensionReason === undefined ? [] : [{ text: `past the time limit ${state.extensionReason}` }]),
      ...(state.scenario === undefined ? [] : [{ text: state.scenario, paint: colors.cyan }]),
      ...(state.okPerSecond === undefined ? [] : [{ text: `${formatCount(state.okPerSecond)} ok/s` }]),
      { text: `${formatCount(ops.ok)} ok ${formatCount(ops.fail)} fail ${formatCount(ops.info)} unknown` },
      ...(findingCount === 0 ? [] : [{ text: plural(findingCount, 'finding'), paint: colors.red }]),
      ...(leader === null
        ? []
        : [
            {
              text: leader === undefined ? 'no leader' : `${leader.node} leads${leader.epoch === undefined ? '' : ` ${leader.epoch}`}`,
              paint: colors.dim,
            },
          ]),
      ...state.faults.map(({ kind, target }) => ({ text: `${kind} ${describeTarget(target)}`.trim(), paint: colors.yellow })),
    ],
    options.width,
  );
}

/** The state of a campaign in the simulation while it is running. */
export interface SimProgress {
  readonly done: number;
  readonly total: number;
  readonly elapsedMs: number;
  /** With a budget, the total is not known yet. */
  readonly budgetMs?: number | undefined;
  /** Number of seeds that are broken or have a violation. */
  readonly failureCount: number;
  readonly rates: SimulationRates;
}

/** One line, without a line end: `1,234/5,000 seeds  82 seeds/s  640 simulated s/s  210,000 events/s  no finding  45.9 s left`. */
export function simProgressLine(state: SimProgress, options: TerminalOptions = {}): string {
  const colors = colorsOf(options);
  const { done, total, elapsedMs, budgetMs, failureCount, rates } = state;
  const estimateMs = done === 0 ? undefined : (elapsedMs / done) * (total - done);
  const leftMs = budgetMs === undefined ? estimateMs : Math.max(0, budgetMs - elapsedMs);
  return fitLine(
    [
      { text: budgetMs === undefined ? `${formatCount(done)}/${formatCount(total)} seeds` : plural(done, 'seed'), paint: colors.bold },
      ...describeRates(rates).map((text) => ({ text })),
      failureCount === 0 ? { text: 'no finding', paint: colors.dim } : { text: plural(failureCount, 'finding'), paint: colors.red },
      ...(leftMs === undefined ? [] : [{ text: `${formatDuration(leftMs)} left`, paint: colors.dim }]),
    ],
    options.width,
  );
}

/** The state of a campaign with several runs at one time, or with a budget. */
interface RunsProgress {
  readonly done: number;
  readonly total?: number | undefined;
  readonly running: number;
  readonly failureCount: number;
  readonly leftMs?: Ms | undefined;
}

export function runsProgressLine({ done, total, running, failureCount, leftMs }: RunsProgress, options: TerminalOptions = {}): string {
  const colors = colorsOf(options);
  const failures = `${formatCount(failureCount)} did not pass`;
  return fitLine(
    [
      { text: `${total === undefined ? plural(done, 'run') : `${formatCount(done)}/${plural(total, 'run')}`} ended`, paint: colors.bold },
      { text: `${running} running` },
      ...(failureCount === 0 ? [] : [{ text: failures, paint: colors.red }]),
      ...(leftMs === undefined ? [] : [{ text: leftMs > 0 ? `${formatDuration(leftMs)} left` : 'the time is over', paint: colors.dim }]),
    ],
    options.width,
  );
}

export function describeRates({ seedsPerSecond: seeds, simulatedSecondsPerSecond: time, eventsPerSecond }: SimulationRates): string[] {
  return [`${formatCount(seeds)} seeds/s`, `${formatCount(time)} simulated s/s`, `${formatCount(eventsPerSecond)} events/s`];
}

interface LinePart {
  readonly text: string;
  readonly paint?: (text: string) => string;
}

/** Joins the parts that fit into the width. Parts are cut before they are coloured, because colour codes take no columns. */
export function fitLine(parts: readonly LinePart[], width: number = WIDTH_DEFAULT): string {
  let left = width;
  const shown: string[] = [];
  for (const { text, paint = String } of parts) {
    const clean = readable(text);
    if (clean.length > left) {
      if (left > 1) shown.push(paint(`${clean.slice(0, left - 1)}…`));
      break;
    }
    shown.push(paint(clean));
    left -= clean.length + 2;
  }
  return shown.join('  ');
}

function seconds(ms: Ms): string {
  return (ms / 1000).toFixed(1);
}

const LINE_CHARS_MAX = 500;

/** The result of repeating a run. */
export interface ReplayReport {
  readonly same: boolean;
  readonly comparedBy: 'events' | 'digest' | 'outcome' | 'itself';
  readonly verdict: RunVerdict;
  readonly recorded?: RunVerdict;
  readonly eventCount: number;
  readonly difference?: { readonly number: number; readonly recorded?: string; readonly now?: string };
  readonly remarks: readonly string[];
}

/** `identical`, or the first event that differs. */
export function formatReplay(replay: ReplayReport, options: TerminalOptions = {}): string {
  const colors = colorsOf(options);
  const { same, verdict, recorded, difference, remarks } = replay;
  const result = headline(replay);
  const lines = [
    `${same ? colors.green(colors.bold(result)) : colors.red(colors.bold(result))}`,
    ...remarks.map((remark) => `  ${colors.yellow(readable(remark))}`),
    '',
    `  outcome   ${verdict.outcome}: ${readable(explainOutcome(verdict).headline)}`,
    ...(recorded === undefined || recorded.outcome === verdict.outcome
      ? []
      : [`  recorded  ${recorded.outcome}: ${readable(explainOutcome(recorded).headline)}`]),
    `  events    ${formatCount(replay.eventCount)}`,
    `  digest    ${verdict.digest ?? 'none'}`,
    ...(recorded?.digest === undefined || recorded.digest === verdict.digest ? [] : [`  recorded  ${recorded.digest}`]),
  ];
  if (difference !== undefined)
    lines.push(
      '',
      `  the first event that differs is number ${difference.number} (a line of events.log):`,
      `    recorded  ${show(difference.recorded, 'nothing: that run had ended')}`,
      `    now       ${show(difference.now, 'nothing: the run has ended')}`,
    );
  return `${lines.join('\n')}\n`;
}

function headline({ same, comparedBy }: ReplayReport): string {
  switch (comparedBy) {
    case 'events':
    case 'digest':
      return same ? 'identical' : 'different';
    case 'itself':
      return same ? 'identical: this plan has no recorded run, so it was run twice' : 'different: the plan was run twice';
    case 'outcome':
      return same ? 'same outcome' : 'different outcome';
    default:
      return comparedBy satisfies never;
  }
}

function show(line: string | undefined, otherwise: string): string {
  return line === undefined ? otherwise : readable(brief(line, LINE_CHARS_MAX));
}

export interface TerminalOptions {
  /** Default: true if standard output is a terminal and NO_COLOR is not set. */
  readonly color?: boolean;
  /** Adds each checker, rule, kind of fault and `sometimes` assertion. */
  readonly verbose?: boolean | undefined;
  /** Width of the terminal in columns; longer progress lines are cut. */
  readonly width?: number;
  /** The steps that the run's page shows for each finding, the earliest first. A finding without steps is told by its checker's message. */
  readonly stepsOf?: (run: RunVerdict) => StepsOfFindings;
}

/** The steps of a finding as numbered lines; undefined if it has none. */
export function stepLines(steps: readonly Step[] = []): string[] | undefined {
  return steps.length === 0 ? undefined : numberSteps(steps);
}

/** The lines of a finding about transactions, from its evidence alone. Undefined for other findings. */
function transactionLines(finding: Pick<Finding, 'rule' | 'evidence'>): string[] | undefined {
  const evidence = transactionsOf(finding);
  return evidence === undefined ? undefined : stepLines(stepsOfTransactions(evidence));
}

/** The findings of a history file: for one of each kind its headline, and its message or the steps of its transactions. */
export function findingLines(findings: readonly Finding[]): string[] {
  return oneOfEachKind(findings).flatMap(({ finding, repeats }) => [
    `${readable(describeFinding(finding))}${describeRepetitions(repeats)}`,
    ...(transactionLines(finding) ?? [finding.message]).map((line) => `  ${line}`),
  ]);
}

export function describeRepetitions(count: number): string {
  return count === 0 ? '' : ` (and ${formatCount(count)} more of this kind)`;
}

/** The page of the manual for an outcome that decides nothing. */
export function helpLines(outcome: Outcome): string[] {
  return labeled('help', outcome === 'inconclusive' || outcome === 'broken' ? ['docs/troubleshooting.md in the package faultline'] : []);
}

/** Lines in the second column, with the label before the first of them. */
export function labeled(label: string, lines: readonly string[]): string[] {
  return lines.map((line, i) => `  ${(i === 0 ? label : '').padEnd(12)}${line}`);
}

export type Colors = ReturnType<typeof picocolors.createColors>;

export function colorsOf({ color = colorsWanted(process.stdout, process.env) }: TerminalOptions): Colors {
  return picocolors.createColors(color);
}

/** NO_COLOR takes precedence over FORCE_COLOR. Without either only a terminal gets colours, also on CI machines. */
export function colorsWanted(stream: { readonly isTTY?: boolean }, env: Readonly<Record<string, string | undefined>>): boolean {
  if ((env['NO_COLOR'] ?? '') !== '') return false;
  if ((env['FORCE_COLOR'] ?? '') !== '' && env['FORCE_COLOR'] !== '0') return true;
  return stream.isTTY === true && env['TERM'] !== 'dumb';
}

/** The first word of a verdict in its colour. `word` replaces the name of the outcome. */
export function paintOutcome(outcome: Outcome, colors: Colors, word: string = outcome.toUpperCase()): string {
  switch (outcome) {
    case 'pass':
      return colors.green(colors.bold(word));
    case 'violation':
      return colors.red(colors.bold(word));
    case 'inconclusive':
      return colors.yellow(colors.bold(word));
    case 'broken':
      return colors.magenta(colors.bold(word));
    default:
      return outcome satisfies never;
  }
}

/** For a simulated violation, the command that tries its plan on real processes. */
export function realReplayLine({ outcome, digest, dir }: Pick<RunSummary, 'outcome' | 'digest' | 'dir'>, colors: Colors): string[] {
  if (outcome !== 'violation' || digest === undefined || dir === undefined) return [];
  return [`  for real    ${colors.bold(readable(`npx faultline replay ${quote(dir)} --world local`))}`];
}

const VERBOSE_CHARS_MAX = 20_000;

/** How many characters of an explanation are shown. */
export function charsShown(usual: number, { verbose }: TerminalOptions): number {
  return verbose === true ? VERBOSE_CHARS_MAX : usual;
}
