import { closeSync, fstatSync, mkdirSync, openSync, renameSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { Command, Option } from 'commander';
import { rebuildCampaignPage } from '../../campaign/index.ts';
import { badInput, defined } from '../../core/index.ts';
import { requireInputsKept, requireReplaceable } from '../../outputs/index.ts';
import { type ExportFormat, type ExportWindow, exportFormats } from '../../report/index.ts';
import { exportRun, rebuildReport, withTemporary } from '../../run/index.ts';
import { findCampaign, temporaryBeside, writeAll } from '../../store/index.ts';
import { parseDuration } from '../../suite/index.ts';
import { standardOutput } from '../ending.ts';
import { findRunFolder } from '../options/latest-run.ts';
import { resultsOption } from '../options/options.ts';
import { exportBundle } from '../output/bundle-folder.ts';
import { escapeDocument, escapeForLog } from '../output/job-log.ts';
import { openBrowser } from '../output/reporters.ts';
import { orUnwritable } from '../output/write-file.ts';

interface ReportFlags extends ExportFlags {
  readonly results: string;
  readonly open?: boolean;
  readonly export?: string;
}

/** `faultline report`: creates report.html of recorded runs again, or exports runs in the format of another tool. */
export function reportCommand(): Command {
  const formats = Object.entries(exportFormats).map(([name, { description }]) => `${name} (${description})`);
  formats.push('bundle (a folder for a bug report: plan, system, versions, logs, page and text)');
  return new Command('report')
    .argument('[run...]', 'run folders, run names, or campaign files (SUITE/TIME.campaign.json); default: latest')
    .addOption(resultsOption())
    .option('--open', 'open the report in a browser')
    .addOption(new Option('--export <format>', `export format: ${formats.join('; ')}`).choices([...Object.keys(exportFormats), 'bundle']))
    .option('--output <file>', 'export file, a folder for several runs or a bundle, or - for standard output; default: the run’s folder')
    .option('--from <time>', 'start of the exported part of the run, like 12s')
    .option('--to <time>', 'end of the exported part of the run, like 13.5s')
    .action(async (runs: string[], flags: ReportFlags) => {
      const subjects = (runs.length === 0 ? ['latest'] : runs).map(
        (run) => findCampaign(run) ?? resolve(findRunFolder(flags.results, run)),
      );
      if (flags.export !== undefined) {
        const folders = subjects.filter((subject) => typeof subject === 'string');
        if (folders.length < subjects.length)
          throw badInput('export-campaign', 'report: --export writes single runs; name the folders of the runs instead of their campaign');
        if (flags.open === true) throw badInput('open-export', 'report: --open opens reports; an export is opened in the tool it is for');
        return exportRuns(folders, flags.export, flags);
      }
      for (const name of ['output', 'from', 'to'] as const)
        if (flags[name] !== undefined)
          throw badInput(
            'no-export',
            `report: --${name} belongs to --export; a report always contains the whole run, and is written to its folder`,
          );
      const files = subjects.map((subject) => {
        const file = typeof subject === 'string' ? rebuildReport(subject) : rebuildCampaignPage(subject);
        standardOutput.write(`${file}\n`);
        return file;
      });
      if (flags.open === true) for (const file of files) await openBrowser(file);
    });
}

interface ExportFlags {
  readonly output?: string;
  readonly from?: string;
  readonly to?: string;
}

/** Text is collected up to this size before it is written: otherwise each line would need a call. */
const WRITE_CHARS = 256 * 1024;

/** Writes each run as one file of the format, and prints its path. */
async function exportRuns(folders: readonly string[], name: string, flags: ExportFlags): Promise<void> {
  if (name === 'bundle') {
    if ((flags.from ?? flags.to) !== undefined)
      throw badInput('whole-export', 'report: --from and --to: expected the whole run for a bundle');
    return exportBundle(folders, flags.output);
  }
  const format = exportFormats[name];
  if (format === undefined)
    throw badInput('unknown-export', `report: --export: expected ${Object.keys(exportFormats).join(', ')}, got "${name}"`);
  const window = windowOf(name, format, flags);
  const warn = (warning: string): void => void process.stderr.write(`faultline: ${warning}\n`);
  const pieces = (dir: string) => exportRun({ dir, format, warn, ...defined({ window }) });
  if (flags.output === '-') {
    const [only, another] = folders;
    if (only === undefined || another !== undefined)
      throw badInput('one-output', 'report: --output - takes one run; several are written to a folder');
    return toStandardOutput(pieces(only), format.fileName.endsWith('.csv'));
  }
  for (const [dir, file] of outputFilesOf(folders, format, flags.output)) {
    await writeAtomically(file, pieces(dir));
    standardOutput.write(`${file}\n`);
  }
}

function windowOf(name: string, { takesWindow }: ExportFormat, { from, to }: ExportFlags): ExportWindow | undefined {
  if (from === undefined && to === undefined) return undefined;
  if (!takesWindow)
    throw badInput('whole-export', `report: --from and --to: expected the whole run for ${name}: a history with holes must not be checked`);
  const fromMs = from === undefined ? 0 : parseDuration(from, 'report: --from');
  const toMs = to === undefined ? Number.POSITIVE_INFINITY : parseDuration(to, 'report: --to');
  if (fromMs > toMs) throw badInput('empty-window', `report: expected --from before --to, got ${from} and ${to}`);
  return { fromMs, toMs };
}

/** The path of each run's file. Before anything is written, this checks that no two paths are equal, and that no other file is lost. */
function outputFilesOf(
  folders: readonly string[],
  { fileName, mark }: ExportFormat,
  output: string | undefined,
): [dir: string, file: string][] {
  if (output === undefined) return folders.map((dir) => [dir, join(dir, fileName)]);
  const isFolder = output.endsWith('/') || statSync(output, { throwIfNoEntry: false })?.isDirectory() === true;
  const [only, another] = folders;
  if (only !== undefined && another === undefined && !isFolder) return [[only, resolve(output)]];
  if (!isFolder && statSync(output, { throwIfNoEntry: false }) !== undefined)
    throw badInput('output-not-folder', `report: --output: expected a folder for ${folders.length} runs, got ${output}, which is a file`);
  const files = folders.map((dir): [string, string] => [
    dir,
    join(resolve(output), `${basename(dirname(dir))}-${basename(dir)}-${fileName}`),
  ]);
  if (new Set(files.map(([, file]) => file)).size < files.length)
    throw badInput('same-output', 'report: expected runs of different names, got the same one twice');
  const kind = { noun: 'an export of this format', marks: [mark] };
  for (const [, file] of files) requireReplaceable(file, kind, 'name another folder with --output');
  orUnwritable('export-unwritable', output, () => mkdirSync(output, { recursive: true }));
  return files;
}

/** The file appears only when it is complete. */
function writeAtomically(file: string, pieces: Iterable<string>): Promise<void> {
  const unfinished = temporaryBeside(file);
  return withTemporary(unfinished, () => {
    const fd = orUnwritable('export-unwritable', file, () => openSync(unfinished, 'w'));
    try {
      for (const text of inLargeChunks(pieces)) orUnwritable('export-unwritable', file, () => writeAll(fd, text));
    } finally {
      closeSync(fd);
    }
    requireInputsKept();
    orUnwritable('export-unwritable', file, () => renameSync(unfinished, file));
  });
}

/** Waits for a slow reader, and stops if the reader goes away. Unless the output is a file, it may be the log of a CI job. */
async function toStandardOutput(pieces: Iterable<string>, isTable: boolean): Promise<void> {
  const isFile = fstatSync(1).isFile();
  for (const chunk of inLargeChunks(pieces)) {
    if (process.stdout.destroyed) return;
    // EDN has the escapes of JSON.
    const text = isFile ? chunk : isTable ? escapeForLog(chunk) : escapeDocument('json', chunk);
    if (!standardOutput.write(text))
      await new Promise<void>((resolve) => {
        const resume = (): void => {
          for (const event of ['drain', 'close', 'error']) process.stdout.off(event, resume);
          resolve();
        };
        for (const event of ['drain', 'close', 'error']) process.stdout.on(event, resume);
      });
  }
}

function* inLargeChunks(pieces: Iterable<string>): Generator<string> {
  let texts: string[] = [];
  let length = 0;
  for (const piece of pieces) {
    texts.push(piece);
    length += piece.length;
    if (length < WRITE_CHARS) continue;
    yield texts.join('');
    texts = [];
    length = 0;
  }
  if (length > 0) yield texts.join('');
}
