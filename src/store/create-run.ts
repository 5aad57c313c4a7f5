import { randomBytes } from 'node:crypto';
import { closeSync, mkdirSync, openSync, renameSync, rmdirSync, rmSync, symlinkSync } from 'node:fs';
import { basename, join, relative, resolve } from 'node:path';
import {
  badInput,
  type CallStories,
  errorCode,
  type FaultlineError,
  getOrInsert,
  type HistoryEvent,
  type JsonObject,
  messageOf,
  type NodeId,
  type NodeObservation,
  orUndefined,
  type Plan,
  planNamePattern,
  type RunSummary,
  type RunVerdict,
  type TraceEvent,
  worldNamed,
} from '../core/index.ts';
import {
  describeThisProcess,
  latestLink,
  orUnwritable,
  requireFreeForLatest,
  runFiles,
  runName,
  writeAll,
  writeAtomically,
} from './files.ts';
import { GatheredFile } from './gathered-file.ts';
import { removeRuns } from './list-runs.ts';
import { ObservationFile } from './observation-file.ts';
import type { LogTime } from './open-run.ts';

/** Maximum number of runs of one plan and seed that begin in the same millisecond. */
const SUFFIX_MAX = 1000;

const unmaskedTraces = join(runFiles.unmasked, runFiles.trace);

export interface CreateRunOptions {
  /** The results folder; created if it does not exist. */
  readonly root: string;
  readonly plan: Plan;
  readonly startedAt: Date;
  /** The seed at the end of the folder's name. Default: the plan's seed. A campaign may derive a plan from the plan of another seed. */
  readonly seed?: number;
  /** Leaves `latest` where it is. */
  readonly keepsLatest?: boolean | undefined;
}

/**
 * Creates the folder of a new run, with `plan.json` and an empty `history.jsonl`, and points `latest` at it. Throws `results-unwritable`
 * (255) if that fails; never changes an earlier run.
 */
export function createRun({ root, plan, startedAt, seed = plan.seed, keepsLatest }: CreateRunOptions): RunWriter {
  if (!planNamePattern.test(plan.name)) {
    throw badInput(
      'bad-plan-name',
      `A plan's name is a folder's: expected letters, digits, dots, dashes, not "latest", got "${plan.name}".`,
    );
  }
  const parent = join(resolve(root), plan.name);
  orUnwritable(parent, () => mkdirSync(parent, { recursive: true }));
  const dir = makeExclusively(parent, runName(startedAt, seed));
  // A simulated run has no processes, so it needs no working folders.
  const folders = [runFiles.unmasked, unmaskedTraces, runFiles.logs, ...(worldNamed(plan.world).realProcesses ? [runFiles.work] : [])];
  for (const name of folders) orUnwritable(dir, () => mkdirSync(join(dir, name)));
  write(dir, runFiles.running, describeThisProcess());
  write(dir, runFiles.plan, plan);
  const runId = `${basename(dir)}-${randomBytes(6).toString('hex')}`;
  const writer = openRunWriter(dir, runId);
  const problem = keepsLatest === true ? undefined : pointLatest(resolve(root), dir);
  return problem === undefined ? writer : { ...writer, warnings: [problem] };
}

export interface SearchFolder {
  /** Absolute path. */
  readonly dir: string;
  close(run: RunSummary, report: string): void;
  remove(): void;
}

/** Like `createRun`, for a search of crash points. It has no plan or history, so of the other commands only `clean` sees it. It becomes `latest` when it is closed. */
export function createSearchFolder(root: string, name: string, startedAt: Date, seed: number): SearchFolder {
  const parent = join(resolve(root), name);
  orUnwritable(parent, () => mkdirSync(parent, { recursive: true }));
  const dir = makeExclusively(parent, runName(startedAt, seed));
  write(dir, runFiles.running, describeThisProcess());
  write(dir, runFiles.search, { format: 1 });
  return {
    dir,
    close(run, report) {
      write(dir, runFiles.search, { format: 1, ...run });
      replace(join(dir, runFiles.report), report);
      rmSync(join(dir, runFiles.running), { force: true });
      pointLatest(resolve(root), dir);
    },
    remove: () => removeRuns(root, [dir]),
  };
}

function makeExclusively(parent: string, name: string): string {
  for (let suffix = 1; suffix <= SUFFIX_MAX; suffix += 1) {
    const dir = join(parent, suffix === 1 ? name : `${name}-${suffix}`);
    if (orUnwritable(dir, () => madeHere(dir))) return dir;
  }
  return orUnwritable(join(parent, name), () => {
    throw new Error(`${SUFFIX_MAX} runs of that name are there already`);
  });
}

function madeHere(dir: string): boolean {
  try {
    mkdirSync(dir);
    return true;
  } catch (error) {
    if (errorCode(error) === 'EEXIST') return false;
    throw error;
  }
}

function write(dir: string, name: string, content: unknown): void {
  const path = join(dir, name);
  orUnwritable(path, () => writeAtomically(path, `${JSON.stringify(content, null, 2)}\n`));
}

/** Sets the link by rename, so that two runs at once leave one complete link. A failure is harmless, so it is only a warning. */
export function pointLatest(root: string, dir: string): string | undefined {
  const temporary = join(root, `.${latestLink}-${randomBytes(6).toString('hex')}`);
  try {
    requireFreeForLatest(join(root, latestLink));
    symlinkSync(relative(root, dir), temporary);
    renameSync(temporary, join(root, latestLink));
    return undefined;
  } catch (error) {
    rmSync(temporary, { force: true });
    return `${join(root, latestLink)} could not be pointed at this run: ${messageOf(error)}`;
  }
}

/** Writes one run while it happens. Every method that writes throws `results-unwritable` (255) if it fails. */
export interface RunWriter {
  /** Absolute path. */
  readonly dir: string;
  /** Unique among all runs on this machine. */
  readonly runId: string;
  /** Where real nodes write their traces. Absolute path. */
  readonly traceFolder: string;
  /** Harmless failures: `latest` could not be set. */
  readonly warnings: readonly string[];
  /** Writes one line before it returns, so a kill of this process loses nothing. After a failed write every call throws. */
  history(event: HistoryEvent): void;
  /** Moves the history to `unmasked/`. To be called before an event with a secret is written. */
  withholdHistory(): void;
  /** Moves the traces out of `unmasked/` if `isMasked` says so. To be called once, when they are complete. */
  releaseTraces(isMasked: () => boolean): void;
  /** Writes one line to `notes.jsonl`: attempts, late replies and other remarks. */
  note(note: JsonObject): void;
  /** Buffers an observation, and writes it shortly afterwards in the run's time. The file exists once a node has reported. */
  observation(observation: NodeObservation): void;
  /** Buffers a trace event of a simulated node; it is written with the verdict at the latest. A real process writes its trace itself. */
  trace(event: TraceEvent): void;
  /** Buffers a line of `events.log`, like `trace`. */
  event(line: string): void;
  /** Buffers a line of a simulated node's log, like `trace`. */
  log(node: NodeId, line: string): void;
  /** Replaces the plan with one that has the faults which the run has added. */
  plan(plan: Plan): void;
  /** The file is complete or does not exist. */
  verdict(verdict: RunVerdict): void;
  calls(stories: CallStories): void;
  logTimes(times: Iterable<LogTime>): void;
  report(html: string): void;
  /** Removes the traces and `events.log`. */
  discardTraces(): void;
  /** Ends the run. A second call does nothing. */
  close(): void;
}

function openRunWriter(dir: string, runId: string): RunWriter {
  const history = openLines(join(dir, runFiles.history));
  const notes = openLines(join(dir, runFiles.notes));
  const traces = new Map<NodeId, GatheredFile>();
  const logs = new Map<NodeId, GatheredFile>();
  const events = new GatheredFile(join(dir, runFiles.events));
  const observations = new ObservationFile(join(dir, runFiles.observations));
  const unmasked = join(dir, runFiles.unmasked);
  const traceFolder = join(dir, unmaskedTraces);
  let isWithheld = false;
  return {
    dir,
    runId,
    traceFolder,
    warnings: [],
    history: (event) => history.append(event),
    withholdHistory() {
      if (!isWithheld) orUnwritable(dir, () => renameSync(join(dir, runFiles.history), join(unmasked, runFiles.history)));
      isWithheld = true;
    },
    releaseTraces(isMasked) {
      for (const file of traces.values()) file.flush();
      if (isMasked()) orUnwritable(dir, () => renameSync(traceFolder, join(dir, runFiles.trace)));
      // This fails unless the folder is empty.
      orUndefined(() => rmdirSync(unmasked));
    },
    note: (note) => notes.append(note),
    observation: (observation) => observations.add(observation),
    trace(event) {
      const file = getOrInsert(traces, event.node, () => new GatheredFile(join(traceFolder, `${event.node}.jsonl`)));
      file.add(JSON.stringify(event));
    },
    event: (line) => events.add(line),
    log: (node, line) => getOrInsert(logs, node, () => new GatheredFile(join(dir, runFiles.logs, `${node}.log`))).add(line),
    plan: (plan) => write(dir, runFiles.plan, plan),
    verdict(verdict) {
      for (const file of [events, observations, ...traces.values(), ...logs.values()]) file.flush();
      replace(join(dir, runFiles.verdict), `${JSON.stringify(verdict)}\n`);
    },
    calls: (stories) => write(dir, runFiles.calls, stories),
    logTimes(times) {
      const file = new GatheredFile(join(dir, runFiles.logTimes));
      for (const time of times) file.add(JSON.stringify(time));
      file.flush();
    },
    report: (html) => replace(join(dir, runFiles.report), html),
    discardTraces() {
      for (const name of [runFiles.trace, unmaskedTraces, runFiles.events])
        orUnwritable(dir, () => rmSync(join(dir, name), { recursive: true, force: true }));
    },
    close() {
      history.close();
      notes.close();
      rmSync(join(dir, runFiles.running), { force: true });
    },
  };
}

interface Lines {
  append(value: unknown): void;
  close(): void;
}

function openLines(path: string): Lines {
  const fd = orUnwritable(path, () => openSync(path, 'ax'));
  let open = true;
  let failure: FaultlineError | undefined;
  return {
    append(value) {
      if (!open) throw new Error(`${path} was closed`);
      // The file may now end with a part of a line. A further line would turn this torn end into damage in the middle.
      if (failure !== undefined) throw failure;
      try {
        orUnwritable(path, () => writeAll(fd, `${JSON.stringify(value)}\n`));
      } catch (error) {
        failure = error as FaultlineError;
        throw error;
      }
    },
    close() {
      if (!open) return;
      open = false;
      closeSync(fd);
    },
  };
}

function replace(path: string, text: string): void {
  orUnwritable(path, () => writeAtomically(path, text));
}
