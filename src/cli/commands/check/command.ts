import { existsSync, realpathSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { badInput, defaultConsistency, defined, kebabCase, parseAnyLevel, type RunVerdict } from '../../../core/index.ts';
import { fileFormats, fileModelNames, historyInStore } from '../../../registry/index.ts';
import { type CampaignDocument, formatVerdict, quote } from '../../../report/index.ts';
import { recheckRun, stepsOf, summarizeAll } from '../../../run/index.ts';
import { runFiles } from '../../../store/index.ts';
import { parseDuration } from '../../../suite/index.ts';
import { pathInRun } from '../../options/latest-run.ts';
import { openedSystem } from '../../options/system-option.ts';
import { escapeForLog } from '../../output/job-log.ts';
import {
  campaignReporters,
  emitCampaign,
  isOnOutput,
  parseReporters,
  plainReporters,
  reporterOption,
  verboseOption,
} from '../../output/reporters.ts';
import { fitAddressSpace } from '../../start-again.ts';
import { checkFiles, type FileFlags, warn } from './histories.ts';
import { checkTraces, type TraceFlags } from './traces.ts';

interface CheckOptions extends FileFlags, TraceFlags {
  readonly reporter: string[];
  readonly verbose?: boolean;
}

/** `faultline check`: checks recorded data again, from run folders, history files or trace files. */
export function checkCommand(): Command {
  return new Command('check')
    .argument(
      '<path...>',
      'run folders (results/latest), trace files (with --checkers), or history files: history.jsonl, a Jepsen store folder, - for standard input',
    )
    .option('--model <name>', `model of the history files: ${fileModelNames.join(', ')}`)
    .option(
      '--consistency <level>',
      `level that keys or transactions must have, like sequential or snapshot-isolation; default: that of the run, or else linearizable or ${defaultConsistency}`,
    )
    .option('--accept-undecided', 'transactions in history files pass if the search for an order ends at --budget or --memory')
    .option('--allow-negative-balances', 'accounts of the model bank may be overdrawn')
    .option('--unanswered-dequeue <how>', 'a dequeue of unknown outcome in total-queue histories: may-remove (default) or removes-nothing')
    .option('--init <json>', 'initial value of every key in the history files')
    .option('--format <name>', `format of the history files: ${fileFormats.join(', ')}; default: detected`)
    .option(
      '--failed-cas <how>',
      'a failed compare-and-swap in history files: observe (another value was found) or ignore (nothing was done)',
    )
    .option('--nil <how>', 'a read of nil in history files: value (nil was read) or nothing (the result is unknown)')
    .option('--field <role=name>', 'the field of the history files that has a role, like value=payload; repeatable', collect)
    .option(
      '--operation <name=known>',
      'read an operation of the history files as one that the model knows, like final-read=read; name= skips it; repeatable',
      collect,
    )
    .option('--skip-field <name>', 'a field of the history files that does not matter; repeatable', collect)
    .option('--strict', 'refuse a history file with a field, a result or an operation that is not read')
    .option(
      '--empty-error <text>',
      'an error with which a failed dequeue in total-queue histories says that the queue is empty; repeatable',
      collect,
    )
    .option('--order <how>', 'what orders the events of history files: lines or time; default: both must give the same verdict')
    .option('--independent <how>', 'whether values in history files are pairs [key value]: yes or no; default: detected')
    .option('--minimize', 'find the smallest history that is still invalid')
    .option('--checkers <names>', 'checkers for run folders, separated by commas; for trace files, raft-safety')
    .option('--contains <kinds>', 'the kinds of events of which the trace files have every occurrence, like storage or full')
    .option(
      '--system <path>',
      'module with the system of the run folders, to run its checkers again, or with the model of the history files',
    )
    .option('--budget <time>', 'time limit for each history, like 30s', '60s')
    .option(
      '--memory <size>',
      'memory limit for reading and checking each history file, or for the trace files, like 512m; default: 1g for a search',
    )
    .addOption(reporterOption('; for history files only text, json and html; for trace files text and json'))
    .addOption(verboseOption())
    .action(async (given: string[], options: CheckOptions) => {
      await fitAddressSpace();
      const paths = given.map(pathInRun);
      const folders = paths.filter((path) => isRunFolder(path, options));
      const missing = paths.find((path) => path !== '-' && !existsSync(path));
      // Among several history files, a missing one must not hide the verdicts of the others.
      if (missing !== undefined && (folders.length > 0 || paths.length === 1 || options.model === undefined))
        throw badInput('no-such-file', `check: there is no ${missing}`, { file: missing });
      const reporters = parseReporters(options.reporter, folders.length > 0 ? campaignReporters : [...plainReporters, 'html']);
      const files = paths.filter((path) => !folders.includes(path));
      if (folders.length > 0 && files.length > 0)
        throw badInput('mixed-inputs', 'check: give run folders or history files, not both at once');
      const areTraces = folders.length === 0 && wantsTraces(options);
      if (options.contains !== undefined && !areTraces)
        throw badInput('bad-declaration', 'check: --contains is for trace files; a run has the `traceContains` of its system');
      refuseUnused(options, folders.length > 0 ? 'run folders' : areTraces ? 'trace files' : undefined);
      if (areTraces) process.exitCode = checkTraces(files, options, parseReporters(options.reporter, plainReporters));
      else
        process.exitCode =
          folders.length > 0 ? await checkFolders(folders, options, reporters) : await checkFiles(files, options, reporters);
    });
}

function collect(text: string, all: readonly string[] = []): string[] {
  return [...all, text];
}

const onlyForHistories = [
  'acceptUndecided',
  'allowNegativeBalances',
  'unansweredDequeue',
  'init',
  'format',
  'failedCas',
  'nil',
  'field',
  'operation',
  'skipField',
  'strict',
  'emptyError',
  'order',
  'independent',
] as const;

/** `others`: the input, unless it is history files. Their models refuse the options that they have no use for. */
function refuseUnused(options: CheckOptions, others: string | undefined): void {
  if (others === undefined && options.checkers !== undefined)
    throw badInput('unused-option', 'check: --checkers is for run folders and trace files; a history file is checked with --model alone');
  const flag = onlyForHistories.find((name) => options[name] !== undefined);
  if (others !== undefined && flag !== undefined)
    throw badInput('unused-option', `check: --${kebabCase(flag)} is for history files, and means nothing for ${others}; leave it out`);
}

async function checkFolders(
  folders: readonly string[],
  options: CheckOptions,
  reporters: ReturnType<typeof parseReporters>,
): Promise<number> {
  if (options.model !== undefined)
    warn('check', `--model is ignored, because a run has the model of its workload; to use another, name its ${runFiles.history}`);
  const system = options.system === undefined ? undefined : await openedSystem(options.system);
  const checkers = options.checkers?.split(',').map((name) => name.trim());
  const consistency = options.consistency === undefined ? undefined : parseAnyLevel(options.consistency, 'check: --consistency');
  // `results/latest` will soon point to another run, so the verdict contains the real path.
  const verdicts = folders.map((folder) =>
    recheckRun(realpathSync(folder), {
      budgetMs: parseDuration(options.budget),
      ...defined({ checkers, system, consistency }),
    }),
  );
  const suite = [...new Set(verdicts.map(({ plan }) => plan))].join(', ');
  // The check of a history file does not wait for this module.
  const { toldCampaign, ungatedOverview } = await import('../../../campaign/index.ts');
  const summary = summarizeAll(verdicts.map(withoutMissingReport));
  const document: CampaignDocument = {
    summary: { ...summary, ...ungatedOverview(summary.runs, summary.outcome) },
    suite,
    startedAt: new Date(),
    reasons: [],
  };
  const { verbose } = options;
  const fileText = (): string =>
    `${verdicts.map((verdict) => formatVerdict(verdict, { ...missingReportHint(verdict), stepsOf, verbose })).join('\n')}\n`;
  return emitCampaign(reporters, toldCampaign(document), {
    fileText,
    ...(isOnOutput(reporters, 'text') ? { summary: escapeForLog(fileText()) } : {}),
  });
}

function withoutMissingReport(verdict: RunVerdict): RunVerdict {
  return missingReportHint(verdict).reportBy === undefined ? verdict : { ...verdict, noReport: true };
}

/** An aborted run has no page yet, so this names the command that creates it. */
function missingReportHint({ dir }: RunVerdict): { readonly reportBy?: string } {
  return dir === undefined || existsSync(join(dir, runFiles.report)) ? {} : { reportBy: `npx faultline report ${quote(dir)}` };
}

/** A run's folder may contain an export with the name of one of Jepsen's files. With `--model`, any other folder is meant as a store. */
function isRunFolder(path: string, options: CheckOptions): boolean {
  if (path === '-' || !existsSync(path) || !statSync(path).isDirectory()) return false;
  return (
    existsSync(join(path, runFiles.plan)) || (options.model === undefined && !wantsTraces(options) && historyInStore(path) === undefined)
  );
}

function wantsTraces({ model, checkers, contains }: CheckOptions): boolean {
  return model === undefined && (checkers !== undefined || contains !== undefined);
}
