/** The implementation of `faultline accept`, loaded only when the command runs. */
import {
  badInput,
  type DistinctFinding,
  type KnownFinding,
  keyOfClass,
  matchesKnown,
  messageOf,
  orUndefined,
  plural,
  type RunSummary,
  type RunVerdict,
} from '../../../core/index.ts';
import { acceptableFindings, knownEntryFor, openFieldsOf, whatClassHides } from '../../../findings/index.ts';
import { formatCommand, knownFilesOf, type StoredCommand, withKnownFile } from '../../../report/index.ts';
import { summarize } from '../../../run/index.ts';
import { openRun } from '../../../store/index.ts';
import { parsePlan } from '../../../suite/index.ts';
import { standardOutput } from '../../ending.ts';
import { escapeForLog } from '../../output/job-log.ts';
import { type AddedEntry, describeAcceptance, describeRest, nameRun } from './describe.ts';
import { addToKnownFile, chooseKnownFile, isSameFile, readKnownFile } from './known-file.ts';
import { findResult, type Result } from './result.ts';
import { isUnchanged, simulateWith } from './simulate-again.ts';
import { suiteOf } from './stored-run.ts';

export interface AcceptFlags {
  readonly reason: string;
  readonly known?: string;
  readonly simulate: boolean;
  readonly results: string;
}

/** At most this many failed runs are simulated again. */
const SIMULATED_RUNS_MAX = 25;
/** A run is simulated again at most this often. Each time but the last has added an entry. */
const ROUNDS_MAX = 10;

export async function accept(references: readonly string[], flags: AcceptFlags): Promise<void> {
  const { reason } = flags;
  if (!/\S/.test(reason)) throw badInput('no-reason', '--reason: expected why the findings may stay, got an empty text');
  const result = findResult(references, flags.results);
  const failed = result.runs.filter(({ outcome, expected, expectsOther }) => outcome === 'violation' && !expected && !expectsOther);
  const rest = describeRest(result);
  if (result.command === undefined || failed.every(({ findings = [] }) => findings.length === 0))
    return print(describeAcceptance({ result: result.name, added: [], rest, notes: [] }));

  const file = chooseKnownFile(flags.known, result.command, failed.find(({ dir }) => dir !== undefined)?.dir);
  const entries = new NewEntries(readKnownFile(file), reason);
  entries.addRecorded(result, failed);
  const notes = entries.count === 0 ? [] : await followRuns(failed, entries, flags);
  const added = entries.list();
  const known = added.map(({ entry }) => entry);
  if (added.length > 0) addToKnownFile(file, known);
  const again = formatCommand(commandWithFile(result.command, file));
  print(describeAcceptance({ result: result.name, file, added, rest, notes, again }));
}

function print(text: string): void {
  standardOutput.write(escapeForLog(text));
}

function commandWithFile(command: StoredCommand, file: string): StoredCommand {
  const used = [suiteOf(command) ?? [], knownFilesOf(command)].flat();
  return used.some((each) => isSameFile(each, file)) ? command : withKnownFile(command, file);
}

/** Adds what the failed runs find when they go on. Returns a sentence for whatever may still keep them from passing. */
async function followRuns(failed: readonly RunSummary[], entries: NewEntries, { simulate }: AcceptFlags): Promise<string[]> {
  // Only simulated runs have a digest.
  const followed = simulate ? failed.filter(({ digest }) => digest !== undefined).slice(0, SIMULATED_RUNS_MAX) : [];
  if (followed.length > 0) process.stderr.write(`faultline: simulating ${plural(followed.length, 'run')} again, with the new entries\n`);
  const problems = new Map<RunSummary, string | undefined>();
  const waiting = new Set(followed);
  for (const run of waiting) {
    const hangCount = entries.hangCount;
    waiting.delete(run);
    problems.set(run, await followRun(run, entries).catch((error: unknown) => `could not be simulated again: ${messageOf(error)}`));
    // A known hang changes how every run waits for its nodes, so the earlier runs may now go differently.
    if (entries.hangCount > hangCount) for (const other of followed) if (other !== run) waiting.add(other);
  }
  const notes = [...problems].flatMap(([run, problem]) => (problem === undefined ? [] : `${nameRun(run)} ${problem}`));
  if (followed.length < failed.length) notes.push('a run goes on after a known finding, and may then find more. If it does, accept again');
  return notes;
}

/** Undefined if the run passes in the end. */
async function followRun(run: RunSummary, entries: NewEntries): Promise<string | undefined> {
  for (let round = 1; round <= ROUNDS_MAX; round += 1) {
    const verdict = await simulateWith(run, entries.all());
    if (verdict.outcome === 'pass') return undefined;
    if (verdict.outcome !== 'violation')
      return `is ${verdict.outcome} with the new entries, which no entry can change. ${summarize(verdict).headline}`;
    if (round === 1 && !(await isUnchanged(run)))
      return 'has further findings, which are not accepted, because the suite, the system or Faultline has changed since the run';
    if (!entries.addLater(run, verdict)) break;
  }
  return 'still fails with the new entries';
}

interface Candidate {
  readonly finding: DistinctFinding;
  /** Undefined if the run that has the finding has no folder. */
  readonly results: () => RunVerdict['results'] | undefined;
  readonly laterIn?: RunSummary;
}

/** The findings that no entry accepts yet, each class once. */
class NewEntries {
  readonly #existing: readonly KnownFinding[];
  readonly #reason: string;
  readonly #candidates: Candidate[] = [];

  constructor(existing: readonly KnownFinding[], reason: string) {
    this.#existing = existing;
    this.#reason = reason;
  }

  get count(): number {
    return this.#candidates.length;
  }

  get hangCount(): number {
    return this.#candidates.filter(({ finding }) => finding.checker === 'liveness').length;
  }

  /** A campaign of very many runs lists only some of them, but all classes of findings. */
  addRecorded({ findings: ofCampaign = [] }: Result, failed: readonly RunSummary[]): void {
    for (const { findings = [], dir } of failed)
      this.#add(findings, {
        results: () => (dir === undefined ? undefined : orUndefined(() => openRun(dir, parsePlan).verdict()?.results)),
      });
    this.#add(ofCampaign, { results: () => undefined });
  }

  /** Returns whether the verdict has a new class. */
  addLater(run: RunSummary, { findings = [], results }: RunVerdict): boolean {
    const countBefore = this.count;
    this.#add(findings, { results: () => results, laterIn: run });
    return this.count > countBefore;
  }

  #add(findings: readonly DistinctFinding[], source: Omit<Candidate, 'finding'>): void {
    for (const finding of acceptableFindings(findings)) {
      const isListed = this.#candidates.some((each) => keyOfClass(each.finding) === keyOfClass(finding));
      if (!isListed && !this.#existing.some((entry) => matchesKnown(entry, finding))) this.#candidates.push({ finding, ...source });
    }
  }

  /** With those that the file has. */
  all(): KnownFinding[] {
    return [...this.#existing, ...this.#candidates.map(({ finding }) => knownEntryFor(finding, this.#reason))];
  }

  /** A class needs no entry if the wider entry of another one accepts it. */
  list(): AddedEntry[] {
    const found = this.#candidates.map(({ finding }) => finding);
    const isCovered = (finding: DistinctFinding): boolean =>
      found.some((other) => matchesKnown(knownEntryFor(other, ''), finding) && !matchesKnown(knownEntryFor(finding, ''), other));
    return this.#candidates
      .filter(({ finding }) => !isCovered(finding))
      .map(({ finding, results, laterIn }) => ({
        entry: knownEntryFor(finding, this.#reason),
        headline: finding.headline,
        mayHide: whatClassHides(finding, results()),
        openFields: openFieldsOf(finding, found),
        laterIn,
      }));
  }
}
