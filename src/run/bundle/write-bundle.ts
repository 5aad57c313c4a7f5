/**
 * A bundle hands a run to the maintainers of the tested program. It is a redacted copy of the run's
 * folder, with the system's description and a text for an issue, and it is the working folder of its plan.
 */
import { appendFileSync, existsSync, mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { release, type } from 'node:os';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { badInput, composeVariableNames, defined, messageOf, type Plan, type RunVerdict, worldNamed } from '../../core/index.ts';
import { leadingFinding } from '../../findings/index.ts';
import { type BundleVersions, renderIssue } from '../../report/index.ts';
import { isSecretName, lineShape, logTimeShape, noteShape, observationShape, REDACTED, type Shape } from '../../secrets/index.ts';
import { openRun, type RunReader, readLines, requireHistory, runFiles, storedPath } from '../../store/index.ts';
import { parsePlan, readInputFile } from '../../suite/index.ts';
import { rebuildReport } from '../recheck-run.ts';
import { nextStepsOf } from '../record/next-steps.ts';
import { summarize } from '../record/verdict.ts';
import { stepsOf } from '../record/write-report.ts';
import { EXTERNAL } from './local-paths.ts';
import { filesNamedBy, isInProject, type ProjectFile, variablesReadBy } from './project-files.ts';
import { Redactor } from './redactor.ts';

/** Lines are collected up to this size before they are written. */
const WRITE_CHARS = 256 * 1024;

/** Other files have what the nodes wrote. */
const shapes: Readonly<Record<string, Shape | 'history'>> = {
  [runFiles.history]: 'history',
  [runFiles.notes]: noteShape,
  [runFiles.logTimes]: logTimeShape,
  [runFiles.observations]: observationShape,
};

/** Writes the bundle of the run in `dir` into the folder `target`. Returns the files that the receiver must supply. */
export function writeBundle(dir: string, target: string, warn: (warning: string) => void): string[] {
  const reader = openRun(dir, parsePlan);
  const recorded = reader.verdict();
  if (recorded === undefined)
    throw badInput('run-unfinished', 'Expected a finished run for a bundle, got one without a verdict.', { file: dir });
  requireHistory(dir);
  const description = readDescription(reader.plan, recorded, warn);
  const named = description === undefined ? [] : filesNamedBy(description);
  const files = description === undefined ? [] : [description, ...named];
  const { env = [], services = [] } = reader.plan.system;
  const secretNames = variablesReadBy(files).filter(isSecretName);
  const secretValues = [...env, ...secretNames].flatMap((name) => process.env[name] ?? []);
  const redactor = new Redactor(reader.plan, files, secretValues, [reader.dir, recorded.dir ?? reader.dir]);

  const inputs = inputsOf(description, redactor);
  for (const [path, text] of inputs) write(join(target, path), text);
  copyRecord(reader, target, redactor);
  const attach = worldNamed(reader.plan.world).startsNodes ? [] : ['--attach attach.yaml'];
  const reproduce = ['npx faultline run plan.json', ...attach, ...env.map((name) => `--env ${name}`)].join(' ');
  // The reader of a bundle has neither the suite nor the folder that these commands name.
  const { nextSteps, ...redacted } = redactor.verdict(recorded);
  const first = leadingFinding(redacted.results)?.finding;
  const ofBundle = nextSteps && nextStepsOf({ plan: reader.plan, first, dir: '.', scenarioBase: reproduce });
  const verdict: RunVerdict = { ...redacted, dir: '.', reproduce, ...defined({ nextSteps: ofBundle }) };
  write(join(target, runFiles.verdict), jsonText(verdict));
  // The page embeds compressed data, so it is built again from the redacted files.
  rebuildReport(target);

  const versions = versionsOf(verdict);
  write(join(target, 'versions.json'), jsonText(versions));
  const places = description === undefined ? [] : named.map(({ path }) => pathInBundle(path, description));
  const missingFiles = [...new Set([...places, ...redactor.neededPaths])].sort();
  const issue = renderIssue({
    plan: openRun(target, parsePlan).plan,
    run: summarize(verdict),
    steps: stepsOf({ ...verdict, dir: target })[0] ?? [],
    versions,
    missingFiles,
    variables: [...new Set([...env, ...secretNames, ...composeVariableNames(services)])],
    maskedFiles: [...inputs].filter(([, text]) => text.includes(REDACTED)).map(([path]) => path),
    leftOutBodyCount: redactor.leftOutBodyCount,
  });
  write(join(target, 'ISSUE.md'), issue);
  return missingFiles;
}

/** Undefined for a built-in system. Only the description shows which secrets the logs may hold, so a bundle needs it. */
function readDescription({ system: { from } }: Plan, { startedAt }: RunVerdict, warn: (warning: string) => void): ProjectFile | undefined {
  if (from === undefined) return undefined;
  try {
    if (statSync(from).mtime > new Date(startedAt)) warn(`${from} is newer than the run, and the bundle has it as it is now`);
    return { path: resolve(from), text: readInputFile(from) };
  } catch (error) {
    const advice = 'Export it from the working folder of the run';
    throw badInput('system-module-missing', `expected the description ${from} for the bundle, got: ${messageOf(error)}. ${advice}`);
  }
}

/** The texts of the plan and the description, by their paths in the bundle. */
function inputsOf(description: ProjectFile | undefined, redactor: Redactor): Map<string, string> {
  const { plan } = redactor;
  if (description === undefined) return new Map([[runFiles.plan, jsonText(plan)]]);
  const place = pathInBundle(description.path, description);
  return new Map([
    [runFiles.plan, jsonText({ ...plan, system: { ...plan.system, from: `./${place}` } })],
    [place, redactor.description(description, relative(dirname(place), '') || '.')],
  ]);
}

/** Files keep their places relative to the description. */
function pathInBundle(path: string, description: ProjectFile): string {
  return isInProject(description.path) ? relative('', path) : join(EXTERNAL, relative(dirname(description.path), path));
}

/** The nodes' data and earlier exports are left out. */
function copyRecord(reader: RunReader, target: string, redactor: Redactor): void {
  const copy = (path: string): boolean =>
    copyLines(storedPath(reader.dir, path), join(target, path), (line) => redactor.line(line, shapes[path] ?? lineShape));
  const names = readdirSync(reader.dir).filter((each) => each.endsWith('.jsonl'));
  for (const name of new Set([runFiles.history, ...names])) copy(name);
  for (const node of reader.traces().keys()) copy(join(runFiles.trace, `${node}.jsonl`));
  for (const { node, path } of reader.logs()) copyLines(path, join(target, runFiles.logs, basename(path)), redactor.openLog(node));
  const calls = reader.calls();
  if (calls !== undefined) write(join(target, runFiles.calls), jsonText(redactor.stories(calls)));
  if (!existsSync(join(reader.dir, runFiles.events))) return;
  // `replay` would report each redacted event as a difference. Without the file, it compares the digests.
  const isChanged = copy(runFiles.events);
  if (isChanged) rmSync(join(target, runFiles.events));
}

/** Returns whether a line was changed. */
function copyLines(from: string, to: string, redact: (line: string, number: number) => string): boolean {
  write(to, '');
  let isChanged = false;
  let chunk = '';
  for (const { number, text, complete } of readLines(from)) {
    const line = redact(text, number);
    if (line !== text) isChanged = true;
    chunk += complete ? `${line}\n` : line;
    if (chunk.length < WRITE_CHARS) continue;
    appendFileSync(to, chunk);
    chunk = '';
  }
  appendFileSync(to, chunk);
  return isChanged;
}

function versionsOf({ build, systemVersion, images = [] }: RunVerdict): BundleVersions {
  return {
    faultline: build,
    ...defined({ system: systemVersion }),
    images: Object.fromEntries(images.map(({ reference, digest }) => [reference, digest])),
    exportedOn: { node: process.version, os: `${type()} ${release()} ${process.arch}` },
  };
}

function jsonText(value: unknown): string {
  return `${JSON.stringify(value, null, 2)}\n`;
}

function write(file: string, text: string): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
}
