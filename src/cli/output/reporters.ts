/** Writes the results of a command with each `--reporter`, to a file or to standard output. The summary for people comes last. */

import { spawn } from 'node:child_process';
import { appendFileSync, statSync } from 'node:fs';
import { platform } from 'node:os';
import { Option } from 'commander';
import { renderCampaignPage } from '../../campaign/index.ts';
import { badInput, type CampaignSummary, FaultlineError, messageOf } from '../../core/index.ts';
import { requireInputsKept } from '../../outputs/index.ts';
import {
  type CampaignDocument,
  countRuns,
  formatRuns,
  formatScenarioRuns,
  renderAnnotations,
  renderJunit,
  renderMarkdown,
  stepSummary,
  type TerminalOptions,
} from '../../report/index.ts';
import { standardOutput } from '../ending.ts';
import { collect } from '../options/options.ts';
import { canFold, escapeDocument, escapeForLog, folded, standardError, unfolded, withRelativeDir } from './job-log.ts';
import { terminalStyle, wrappedFor } from './terminal-style.ts';
import { writeFile } from './write-file.ts';

/** `plainReporters` work with every command. The others need a command that runs, merges or checks whole runs. */
type ReporterName = 'text' | 'json' | 'junit' | 'github' | 'markdown' | 'html';
export const plainReporters: readonly ReporterName[] = ['text', 'json'];
export const campaignReporters: readonly ReporterName[] = [...plainReporters, 'junit', 'github', 'markdown', 'html'];

export interface Reporter {
  readonly name: ReporterName;
  /** Undefined: standard output. */
  readonly file?: string;
}

/** Only text for people and workflow commands may share standard output. Every other reporter writes a document, which must be alone. */
const canShareOutput: readonly ReporterName[] = ['text', 'github'];

/** `--reporter` for commands that support all reporters. */
export function reporterOption(more = ''): Option {
  return new Option('--reporter <name[=file]>', `output format: ${campaignReporters.join(', ')}; repeatable${more}`)
    .argParser(collect)
    .default([], 'text');
}

export function verboseOption(): Option {
  return new Option(
    '--verbose',
    'also print what does not fit on one screen, and each checker, rule, kind of fault and sometimes assertion',
  );
}

/** `--reporter` for commands that support only text and JSON. */
export function plainReporterOption(): Option {
  return new Option('--reporter <name[=file]>', 'output format: text, json; repeatable').argParser(collect).default([], 'text');
}

/** Parses `--reporter` values: each is a list of `name` or `name=file`, separated by commas. Default: text. */
export function parseReporters(values: readonly string[], known: readonly ReporterName[] = plainReporters): Reporter[] {
  const reporters = (values.length === 0 ? ['text'] : values)
    .flatMap((value) => value.split(','))
    .map((text) => {
      const at = text.indexOf('=');
      const name = known.find((each) => each === (at < 0 ? text : text.slice(0, at)).trim());
      if (name === undefined)
        throw badInput('unknown-reporter', `--reporter: expected ${listed(known)} (each optionally =file), got "${text}"`);
      const file = at < 0 ? undefined : text.slice(at + 1);
      if (file === '') throw badInput('unknown-reporter', `--reporter ${text}: the file name after = is empty`);
      // The page's links to the runs depend on its location.
      if (name === 'html' && file === undefined)
        throw badInput('unknown-reporter', '--reporter html: expected a file, like html=campaign.html, got none');
      return file === undefined ? { name } : { name, file };
    });
  const toOutput = reporters.filter(({ file }) => file === undefined).map(({ name }) => name);
  const documents = toOutput.filter((name) => !canShareOutput.includes(name));
  // A document and workflow commands are no conflict: GitHub also reads commands on standard error.
  if (documents.length > 1 || (documents.length === 1 && toOutput.includes('text')) || new Set(toOutput).size < toOutput.length)
    throw badInput(
      'reporter-conflict',
      `--reporter: only one reporter can write to standard output, got ${toOutput.join(' and ')}; give the others a file, like json=run.json`,
    );
  return reporters;
}

/** Whether this reporter writes to standard output. */
export function isOnOutput(reporters: readonly Reporter[], reporter: ReporterName): boolean {
  return reporters.some(({ name, file }) => name === reporter && file === undefined);
}

function listed(names: readonly string[]): string {
  return `${names.slice(0, -1).join(', ')} or ${names.at(-1)}`;
}

/** Where text for people goes: standard output, unless a document is written there. */
export function outputForPeople(reporters: readonly Reporter[]): { write(text: string): void } {
  if (isOnOutput(reporters, 'text')) return { write: (text) => standardOutput.write(wrappedFor(process.stdout, text)) };
  return { write: (text) => standardError.write(wrappedFor(process.stderr, text)) };
}

/** The summary of a campaign, for the end of a job's log and for a file. */
export function formatCampaignTexts(format: (options: TerminalOptions) => string, verbose?: boolean): CampaignTexts {
  return {
    summary: `\n${unfolded(escapeForLog(format(terminalStyle(verbose))))}`,
    fileText: () => format({ ...terminalStyle(verbose), color: false }),
  };
}

/** A summary that lists the runs. `wereShown`: each run got its line when it ended. */
export function textsOfRuns(document: CampaignDocument, verbose?: boolean, wereShown = false): CampaignTexts {
  const shown = { ...document, summary: { ...document.summary, runs: document.summary.runs.map(withRelativeDir) } };
  const unshown = wereShown ? [] : shown.summary.runs;
  return formatCampaignTexts((options) => formatScenarioRuns(unshown, options) + formatRuns(shown, options), verbose);
}

/** The texts of a campaign for people. */
export interface CampaignTexts {
  /** Written after the output of all reporters, so that a job's log ends with it. Absent if it was already printed. */
  readonly summary?: string | undefined;
  /** For `text=FILE`. */
  readonly fileText: () => string;
}

/**
 * Writes a campaign with each reporter, and returns the exit code. If a report cannot be written, the code is 255, but never instead of
 * that of a violation. The error is printed last, because nothing else explains the exit code.
 */
export function emitCampaign(reporters: readonly Reporter[], document: CampaignDocument, texts: CampaignTexts): number {
  const { summary } = document;
  const failures: FaultlineError[] = [];
  for (const reporter of reporters) {
    try {
      writeOne(reporter, document, texts, reporters);
    } catch (error) {
      if (!(error instanceof FaultlineError)) throw error;
      failures.push(error);
    }
  }
  if (texts.summary !== undefined) outputForPeople(reporters).write(texts.summary);
  for (const { message } of failures) process.stderr.write(`faultline: ${message}\n`);
  return summary.outcome === 'violation' ? summary.exitCode : (failures.at(-1)?.exitCode ?? summary.exitCode);
}

function writeOne({ name, file }: Reporter, document: CampaignDocument, texts: CampaignTexts, all: readonly Reporter[]): void {
  const output = (content: string): void => {
    if (file === undefined) standardOutput.write(forLog(name, content));
    else writeReport(file, content);
  };
  switch (name) {
    case 'text':
      return file === undefined ? undefined : writeReport(file, escapeForLog(texts.fileText()));
    case 'json':
      return output(`${JSON.stringify(asJson(document), null, file === undefined ? 0 : 2)}\n`);
    case 'junit':
      return output(renderJunit(document));
    case 'markdown':
      return output(renderMarkdown(document));
    case 'html':
      return file === undefined ? undefined : writeReport(file, renderCampaignPage(document, file));
    case 'github': {
      appendStepSummary(document);
      const commands = renderAnnotations(document);
      if (file !== undefined) return writeReport(file, commands);
      // GitHub also shows each command as a line of the log, so the commands are folded. It also finds them in folded lines.
      const text = canFold() ? folded('Annotations', commands) : commands;
      // GitHub also reads commands on standard error, so a document stays alone on standard output.
      if (all.some((other) => other.file === undefined && !canShareOutput.includes(other.name))) return standardError.write(text);
      return void standardOutput.write(text);
    }
    default:
      return name satisfies never;
  }
}

/** Standard output may be the log of a CI job. */
function forLog(name: ReporterName, content: string): string {
  if (name === 'json') return escapeDocument('json', content);
  return name === 'junit' ? escapeDocument('xml', content) : escapeForLog(content);
}

/** The JSON document: the summary, and what does not belong to a single run. */
function asJson(document: CampaignDocument): CampaignSummary {
  const { summary, reasons, rerun = [], beyond } = document;
  return {
    ...summary,
    ...(reasons.length === 0 ? {} : { reasons }),
    ...(rerun.length === 0 ? {} : { rerun }),
    // Otherwise the list of runs would look complete.
    ...(beyond === undefined || beyond.entries.size === 0 ? {} : { counts: countRuns(document) }),
  };
}

/** Each GitHub step has its own summary file, which all commands of the step share. */
function appendStepSummary(document: CampaignDocument): void {
  const file = process.env['GITHUB_STEP_SUMMARY'] ?? '';
  if (file === '') return;
  try {
    appendFileSync(file, stepSummary(document, statSync(file, { throwIfNoEntry: false })?.size ?? 0));
  } catch (error) {
    throw new FaultlineError('reporter-unwritable', `cannot write the step summary ${file}: ${messageOf(error)}`);
  }
}

interface PlainTexts {
  readonly json: () => unknown;
  readonly text: () => string;
}

/** For commands that support only text and JSON: writes the output of each reporter. */
export function emit(reporters: readonly Reporter[], render: PlainTexts): void {
  for (const { name, file } of reporters) {
    const text = name === 'json' ? `${JSON.stringify(render.json(), null, file === undefined ? 0 : 2)}\n` : `${render.text()}\n`;
    if (file === undefined) standardOutput.write(forLog(name, text));
    else writeReport(file, text);
  }
}

/** Like `emit`, but also prints the text on standard error if no reporter writes it to standard output. */
export function emitShown(reporters: readonly Reporter[], render: PlainTexts): void {
  if (!isOnOutput(reporters, 'text')) process.stderr.write(`${escapeForLog(render.text())}\n`);
  emit(reporters, render);
}

/** Also creates the folder: CI jobs often keep their results in a separate one. */
export function writeReport(file: string, text: string): void {
  requireInputsKept();
  writeFile('reporter-unwritable', file, text);
}

/** Opens a file or an address in the user's browser, without a shell. If that fails, only a message is printed. */
export function openBrowser(target: string): Promise<void> {
  const program = platform() === 'darwin' ? 'open' : 'xdg-open';
  return new Promise((resolve) => {
    const child = spawn(program, [target], { stdio: 'ignore', detached: true });
    // The program exits at once if it finds no browser. If it keeps running, it is the browser itself and is left alone.
    const timer = setTimeout(() => done(), BROWSER_WAIT_MS);
    const done = (why?: string): void => {
      clearTimeout(timer);
      child.unref();
      if (why !== undefined) process.stderr.write(`faultline: no browser could be opened (${why}); open ${target} yourself\n`);
      resolve();
    };
    child.on('error', (error: NodeJS.ErrnoException) => done(error.code === 'ENOENT' ? `there is no ${program}` : error.message));
    child.on('exit', (code) => done(code === 0 || code === null ? undefined : `${program} ended with ${code}`));
  });
}

/** How long to wait for xdg-open to report a failure. */
const BROWSER_WAIT_MS = 3000;
