import { closeSync, openSync, readSync, statSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import {
  defined,
  getOrInsert,
  type HistoryEvent,
  isClientEvent,
  isJsonObject,
  orUndefined,
  type Plan,
  type ResolvedSystem,
  type RunSummary,
  type RunVerdict,
  roundMs,
  type ScriptedOperation,
  type TraceEvent,
  type TraceItem,
} from '../../core/index.ts';
import { anomalyKindOf, outlineFindings, transactionsOf } from '../../findings/index.ts';
import {
  collectReport,
  type ExportFormat,
  type ExportSource,
  type ExportWindow,
  type ReportSource,
  renderReport,
  stepsOfFindings,
  tellFindings,
} from '../../report/index.ts';
import { type Secrets, verdictShape } from '../../secrets/index.ts';
import { openRun, type RunReader } from '../../store/index.ts';
import { parsePlan } from '../../suite/index.ts';
import { describeBugs, liesOf, observationsOf, readOnlyOperations, recordedEpochName, tracedOf, workloadNamed } from '../plan/systems.ts';
import { secretsOf } from './declarations.ts';
import { storedLogLines } from './log-times.ts';
import { mapped, maskedRun } from './masked-run.ts';

/** The report shows the end of each node's log, at most this much of it. */
const LOG_TAIL_BYTES = 64 * 1024;

interface ReportInput {
  readonly plan: Plan;
  readonly verdict: RunVerdict;
  readonly history: Iterable<HistoryEvent>;
  /** Reads everything else from the run's folder. */
  readonly reader: RunReader;
  /** Default: those that the stored run gives away. */
  readonly secrets?: Secrets;
}

/** Builds the page of a run from the contents of its folder. */
export function buildReport(input: ReportInput): string {
  return renderReport(collectReport(readReportSource(input)));
}

type Steps = Readonly<ReturnType<typeof stepsOfFindings>>;

/** A run is printed to the terminal and to a file, and its folder is read only once for both. */
const stepsByRun = new WeakMap<RunVerdict, Steps>();

/** The steps that the page of a run shows for each finding, read from the run's folder. Empty if the folder cannot be read. */
export function stepsOf(run: RunVerdict): Steps {
  return getOrInsert(stepsByRun, run, () => readSteps(run));
}

/** Adds the stories of its findings to a run with a violation. The folder of a merged run may be on another machine. */
export function withStoriesOfRun(run: RunSummary): RunSummary {
  const { dir, stories, outcome } = run;
  if (dir === undefined || stories !== undefined || outcome !== 'violation') return run;
  const verdict = orUndefined(() => maskedRun(openRun(dir, parsePlan)).verdict());
  const told = verdict === undefined ? [] : tellFindings(verdict, stepsOf({ ...verdict, dir }));
  return told.length === 0 ? run : { ...run, stories: told };
}

function readSteps(verdict: RunVerdict): Steps {
  if (verdict.dir === undefined || !hasSteps(verdict)) return [];
  try {
    const reader = openRun(verdict.dir, parsePlan);
    const source = readReportSource({ plan: reader.plan, verdict, history: reader.history(), reader });
    return stepsOfFindings(collectReport({ ...source, isForPage: false }));
  } catch {
    // The folder of a merged run may be on another machine. The verdict is still printed, with the checker's message.
    return [];
  }
}

/** Only anomalies have steps. */
function hasSteps({ results }: RunVerdict): boolean {
  return outlineFindings(results).some(
    ({ first, harm = first }) => (anomalyKindOf(harm.finding) ?? transactionsOf(harm.finding)) !== undefined,
  );
}

function readReportSource({ plan, verdict, history, reader: stored, secrets = secretsOf(plan) }: ReportInput): ReportSource {
  const reader = maskedRun(stored, secrets);
  const tails = reader.logs().map(({ node, path }) => ({ node, ...lastLines(path, secrets) }));
  return {
    plan,
    verdict: secrets.maskValue(verdict, verdictShape),
    history: mapped(history, (event) => secrets.maskEvent(event)),
    notes: reader.notes(),
    calls: reader.calls(),
    trace: reader.traceTexts(),
    lacksTraces: lacksTraces(reader),
    observations: observationsOf(reader),
    epochName: recordedEpochName(plan),
    lies: liesOf(plan),
    bugs: describeBugs(plan),
    logLines: mapped(storedLogLines(reader), (line) => ({ ...line, text: secrets.maskLine(line.text) })),
    logTails: Object.fromEntries(tails.map(({ node, lines }) => [node, lines])),
    cutLogs: tails.filter(({ isCut }) => isCut).map(({ node }) => node),
  };
}

/** The traces of a run that has passed may have been deleted. */
function lacksTraces(reader: RunReader): boolean {
  return tracedOf(reader.plan) === true && reader.traces().size === 0;
}

function* filterTraceEvents(trace: Iterable<TraceItem>): Generator<TraceEvent> {
  for (const item of trace) if (item.kind === 'event') yield item.event;
}

function lastLines(path: string, secrets: Secrets): { readonly lines: string[]; readonly isCut: boolean } {
  const size = statSync(path).size;
  const bytes = Buffer.alloc(Math.min(size, LOG_TAIL_BYTES));
  const fd = openSync(path, 'r');
  try {
    readSync(fd, bytes, 0, bytes.length, size - bytes.length);
  } finally {
    closeSync(fd);
  }
  const lines = secrets
    .maskLog(bytes.toString('utf8'))
    .split('\n')
    .filter((line) => line !== '');
  return { lines, isCut: size > bytes.length };
}

export interface ExportRequest {
  readonly dir: string;
  readonly format: ExportFormat;
  readonly window?: ExportWindow;
  readonly warn: (warning: string) => void;
}

/** Exports a recorded run in another tool's format, piece by piece. No checker runs: the recorded data is enough. */
export function* exportRun({ dir, format, window, warn }: ExportRequest): Generator<string> {
  const reader = maskedRun(openRun(dir, parsePlan));
  const events = reader.events();
  const source: ExportSource = {
    plan: reader.plan,
    name: runDisplayName(reader.dir, reader.plan),
    history: () => reader.history(),
    observations: () => observationsOf(reader),
    epochName: recordedEpochName(reader.plan),
    traces: new Map([...reader.traces()].map(([node, read]) => [node, () => filterTraceEvents(read())])),
    lacksTraces: lacksTraces(reader),
    ...(events === undefined ? {} : { eventLog: () => reader.events() ?? [] }),
  };
  yield* format.write(source, { warn, ...defined({ window }) });
  // Each reading of the history repeats the same warnings.
  for (const warning of new Set(reader.warnings)) warn(warning);
}
function runDisplayName(dir: string, plan: Plan): string {
  return `${plan.name}/${relative(resolve(dir, '..'), dir)}`;
}

/**
 * Returns a script of what the clients of a recorded run did in its load phase: the same operations, by the same threads, each at the
 * time it was invoked. In the simulated world, under the same plan, the script gives the same history, so operations can then be removed
 * from it. Final reads and the probes of the majority phase are not included, because these phases perform them again. Throws `badInput`
 * for a plan whose workload is not known.
 */
export function extractClientScript(history: readonly HistoryEvent[], plan: Plan, system?: ResolvedSystem): ScriptedOperation[] {
  const workload = workloadNamed(plan.workload.name, system);
  const isReadOnly = readOnlyOperations(plan, workload);
  const script: ScriptedOperation[] = [];
  let beganAtNs: number | undefined;
  for (const event of history) {
    if (!isClientEvent(event)) {
      if (event.f !== 'phase') continue;
      if (beganAtNs !== undefined) break;
      if (isJsonObject(event.value) && event.value['name'] === 'safety') beganAtNs = event.time;
    } else if (event.type === 'invoke' && beganAtNs !== undefined)
      script.push({
        client: event.process % plan.load.concurrency,
        atMs: roundMs((event.time - beganAtNs) / 1e6),
        f: event.f,
        ...defined({ key: event.key }),
        value: event.value,
        readOnly: isReadOnly(event.f, event.value),
        ...(workload.operations[event.f]?.answers === true ? { answers: true as const } : {}),
      });
  }
  return script;
}
