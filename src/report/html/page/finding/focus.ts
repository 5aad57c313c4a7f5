/** What the timeline shows of a finding: its time range, its moments, and the operation to pin. */
import { defined, type Finding, type FindingState } from '../../../../core/index.ts';
import { wrongAnswerOf } from '../../../../findings/index.ts';
import { NEAR_MS } from '../../../data/index.ts';
import { eventRow } from '../../../story/explanation.ts';
import { hasManyFaults } from '../../../story/fault-groups.ts';
import type { Run } from '../../../story/run.ts';
import { anchorOf, citedTraceLines, storyOf } from '../../../story/story.ts';
import { centerOn, type Hit, type View } from '../timeline/layout.ts';
import { cachedFindingKinds } from './kinds.ts';

const WINDOW_MIN_MS = 600;
/** Share of a finding's time that is free on either side of it. */
const ROOM = 0.15;
/** The view of the first finding includes its harm, unless that makes it longer than this. */
const WITH_HARM_MAX_MS = 8000;
/** In a long run, a finding that spans more time than this is shown around its moment only. */
const LONG_RUN_VIEW_MAX_MS = 20_000;

export interface Focus {
  readonly view?: View;
  readonly pinned?: Hit;
  readonly momentMs?: number;
}

/** Empty if nothing dates the finding. */
export function focusOf(run: Run, index: number): Focus {
  const finding = run.findings[index]?.finding;
  const momentMs = finding && timeOfFinding(run, finding);
  if (finding === undefined || momentMs === undefined) return {};
  const own = [momentMs, ...focusTimesMs(run, finding)];
  const harm = harmOf(run, index);
  const both = harm === undefined ? own : [...own, ...focusTimesMs(run, harm)];
  const times = Math.max(...both) - Math.min(...both) <= WITH_HARM_MAX_MS ? both : own;
  const { fromMs, toMs } = spanOfTimes(run, times, momentMs);
  const roomMs = Math.max((toMs - fromMs) * ROOM, WINDOW_MIN_MS / 4);
  const view = centerOn((fromMs + toMs) / 2, Math.max(toMs - fromMs + 2 * roomMs, WINDOW_MIN_MS), run.data.endMs);
  const row = anchorOf(run, finding)?.row;
  const pinned = row === undefined ? undefined : ({ kind: 'operation', row, atMs: momentMs } as const);
  return { view, momentMs, ...defined({ pinned }) };
}

/** A finding of a long run may cite events that are minutes apart, and a view of them all would show none. */
function spanOfTimes(run: Run, times: readonly number[], momentMs: number): View {
  const fromMs = Math.min(...times);
  const toMs = Math.max(...times);
  const isLongRun = hasManyFaults(run) || run.data.operations.sampling !== undefined;
  if (!isLongRun || toMs - fromMs <= LONG_RUN_VIEW_MAX_MS) return { fromMs, toMs };
  return { fromMs: Math.max(fromMs, momentMs - NEAR_MS / 2), toMs: Math.min(toMs, momentMs + NEAR_MS / 2) };
}

/** Where the finding's flag stands: at the wrong answer, at the broken rule, or where an outage began. */
export function timeOfFinding(run: Run, finding: Finding): number | undefined {
  const anchor = anchorOf(run, finding);
  const atMs = finding.states?.at(-1)?.atMs ?? (anchor === undefined ? finding.when?.fromMs : anchor.atMs + anchor.spanMs / 2);
  return atMs === undefined ? undefined : Math.min(Math.max(atMs, 0), run.data.endMs);
}

/** For a finding that stands by itself: the wrong answer that is told with it. */
export function harmOf(run: Run, index: number): Finding | undefined {
  const kinds = cachedFindingKinds(run);
  const first = kinds.find(({ part, findings }) => part === 'first' && findings[0] === index);
  const harm = kinds.find(({ part, outline }) => part === 'harm' && outline === first?.outline);
  return harm && run.findings[harm.findings[0]]?.finding;
}

/** A missed write reaches from its call to the first answer that misses it. A later read that proves the loss may come much later. */
function focusTimesMs(run: Run, finding: Finding): number[] {
  const { missed, answer, stuck } = wrongAnswerOf(finding)?.events ?? {};
  const cited = [...(storyOf(run, finding)?.parts.keys() ?? []), anchorOf(run, finding)?.row];
  const rows = missed === undefined ? cited : [eventRow(run, missed), eventRow(run, answer ?? stuck)];
  const causes = run.data.faults.filter(({ id }) => finding.cause?.faults.includes(id) === true);
  const times = [
    ...rows.flatMap((row) => (row === undefined ? [] : [run.startMs(row), run.endMs(row)])),
    ...citedTraceLines(run, finding).map(({ atMs }) => atMs),
    ...causes.flatMap(({ span }) => span?.fromMs ?? []),
  ];
  const { when } = finding;
  return times.length > 0 || when === undefined ? times : [when.fromMs, when.toMs];
}

const momentNames: Readonly<Record<FindingState['moment'], string>> = {
  write: 'the write',
  answer: 'the wrong answer',
  finding: 'the finding',
};

export interface NamedMoment {
  readonly name: string;
  readonly atMs: number;
}

/** The moments of the finding and of its harm, in order. */
export function findingMoments(run: Run, index: number): NamedMoment[] {
  const findings = [run.findings[index]?.finding ?? [], harmOf(run, index) ?? []].flat();
  const states = findings.flatMap(({ states = [] }) => states);
  return states.map(({ moment, atMs }) => ({ name: momentNames[moment], atMs })).sort((a, b) => a.atMs - b.atMs);
}
