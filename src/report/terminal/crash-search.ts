import { join } from 'node:path';
import { type CrashResult, isKnown, type Ms, type RunSummary } from '../../core/index.ts';
import {
  acceptCommand,
  adviceOnGoals,
  crashFindingFacts,
  describeCoverage,
  doubtsOf,
  formatCount,
  formatDuration,
  overviewOfRun,
  overviewRows,
  plural,
  readable,
} from '../words/index.ts';
import { overviewBlocks } from './overview.ts';
import { colorsOf, fitLine, helpLines, labeled, paintOutcome, type TerminalOptions } from './progress.ts';

/** The result of `faultline crash`, with each finding in full. `shown` shortens a path. */
export function formatCrashSearch(run: RunSummary, shown: (path: string) => string, options: TerminalOptions = {}): string {
  const colors = colorsOf(options);
  const { crash, outcome, headline = '', dir = '', durationMs = 0 } = run;
  const { notes = [], operations = 0 } = crash ?? {};
  const findings = crash?.findings.filter((finding) => !isKnown(finding)) ?? [];
  const facts = (label: string, lines: readonly string[]): string[] =>
    labeled(
      label,
      lines.map((line) => readable(line.replaceAll('\t', '  '))),
    );
  const [first] = findings;
  const lines = [
    `${paintOutcome(outcome, colors)}  ${readable(headline)}`,
    ...(crash === undefined ? [] : doubtsOf(crash)).map((doubt) => `  ${colors.yellow(readable(doubt))}`),
    '',
    ...findings.flatMap((finding) => [
      ...(finding === first && finding.headline === headline ? [] : [`  ${colors.red(readable(finding.headline))}`]),
      ...crashFindingFacts(finding).flatMap(([label, texts]) => facts(label, texts)),
      ...facts('history', finding.report === undefined ? [] : [shown(finding.report)]),
      '',
    ]),
    ...overviewBlocks(
      overviewRows({ ...overviewOfRun(run), acceptCommand: acceptCommand(shown(dir), run) }, () => true),
      { verbose: true },
    ).flatMap(({ lines }) => lines),
    ...facts('recorded', [plural(operations, 'file operation')]),
    ...facts('covered', crash === undefined ? [] : [`${describeCoverage(crash)}, in ${formatDuration(durationMs)}`]),
    ...(crash === undefined ? [] : adviceOnGoals(crash, outcome)).flatMap((text) => facts('try', [text])),
    ...facts('note', notes),
    ...helpLines(outcome),
    `  report      ${colors.underline(readable(shown(join(dir, 'report.html'))))}`,
  ];
  return `${lines.join('\n')}\n`;
}

/** `40/91 points  312 states  no finding  45.9 s left`. */
export function crashProgressLine(state: CrashResult & { readonly leftMs: Ms }, options: TerminalOptions = {}): string {
  const colors = colorsOf(options);
  const { coveredPoints, points, states, findings, leftMs } = state;
  const parts = [
    { text: `${formatCount(coveredPoints)}/${formatCount(points)} points`, paint: colors.bold },
    { text: plural(states, 'state') },
    findings.length === 0 ? { text: 'no finding', paint: colors.dim } : { text: plural(findings.length, 'finding'), paint: colors.red },
    { text: `at most ${formatDuration(leftMs)} left`, paint: colors.dim },
  ];
  return fitLine(parts, options.width);
}
