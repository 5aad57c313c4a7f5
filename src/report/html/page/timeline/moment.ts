/** What the record says about each node at one moment. A value that is not exact comes with its age. */
import { firstIndex, type Ms } from '../../../../core/index.ts';
import type { NodeLine, NodeLines, NodeTimeline } from '../../../data/index.ts';
import { epochText, gracefulRestarts, hasRoles, type Run, readyMs, roleAgeMs, roleAt, stateAt } from '../../../story/run.ts';
import { formatMs, readable } from '../../../words/index.ts';

/** The address and the nodes' reports have times in microseconds, and the history in nanoseconds. */
const ROUNDING_MS: Ms = 0.001;

/** `leader in term 4`, `paused, follower in term 2 (polled 80 ms earlier)`, `down`. */
export function describeCondition(run: Run, node: NodeTimeline, atMs: Ms): string {
  const state = stateAt(node, atMs);
  if (state === 'down') return 'down';
  if (gracefulRestarts(run, node.node).some(({ fromMs, toMs }) => fromMs <= atMs && atMs < toMs)) return 'restarting gracefully';
  if (!hasRoles(run)) return state ?? (atMs >= (readyMs(run) ?? Number.POSITIVE_INFINITY) ? 'up' : 'not known to be up yet');
  const role = describeRole(run, node, atMs);
  return state === undefined ? role : `${state}, ${role}`;
}

function describeRole(run: Run, node: NodeTimeline, atMs: Ms): string {
  const role = roleAt(node, atMs + ROUNDING_MS);
  if (role === undefined)
    return atMs > (node.roles[0]?.atMs ?? Number.POSITIVE_INFINITY) ? 'role not in this page' : 'no role reported yet';
  const ageMs = roleAgeMs(node, atMs + ROUNDING_MS);
  const text = `${readable(role.role)}${epochText(run, role.epoch, ' in ')}`;
  if (ageMs === undefined) return text;
  const restart = hasStoppedBetween(run, node, atMs - ageMs, atMs) ? ', before its restart' : '';
  return `${text} (polled ${formatMs(ageMs)} earlier${restart})`;
}

/** `170`, or `170 (12 ms earlier)` if it may have changed since. Empty if the running process has not reported one. */
export function describeProgress(run: Run, node: NodeTimeline, name: 'committed' | 'applied', atMs: Ms): string {
  const series = node[name];
  const last = firstIndex(series.atMs.length, (i) => (series.atMs[i] ?? 0) > atMs + ROUNDING_MS) - 1;
  const value = series.value[last];
  const reportedMs = series.atMs[last];
  if (value === undefined || reportedMs === undefined) return '';
  if (stateAt(node, atMs) === 'down' || hasStoppedBetween(run, node, reportedMs, atMs)) return '';
  return series.isSampled === true ? `${value} (${formatMs(Math.round(Math.max(0, atMs - reportedMs)))} earlier)` : `${value}`;
}

function hasStoppedBetween(run: Run, node: NodeTimeline, fromMs: Ms, toMs: Ms): boolean {
  const stops = [...node.states.filter(({ state }) => state === 'down'), ...gracefulRestarts(run, node.node)];
  return stops.some((stop) => stop.fromMs >= fromMs && stop.fromMs <= toMs);
}

/** A line, or the number of lines that the page lacks at this place. */
export type ShownLine = NodeLine | { readonly omitted: number };

/** The last lines up to the moment. A gap at the end has lines from before or after the moment. */
export function linesUntil({ lines, count }: NodeLines, atMs: Ms, linesMax: number): ShownLine[] {
  const end = firstIndex(lines.length, (i) => (lines[i]?.atMs ?? 0) > atMs + ROUNDING_MS);
  const gapBefore = (i: number): ShownLine[] => {
    const omitted = (lines[i]?.number ?? count + 1) - (lines[i - 1]?.number ?? 0) - 1;
    return omitted === 0 ? [] : [{ omitted }];
  };
  const start = Math.max(0, end - linesMax);
  const shown = lines.slice(start, end).flatMap((line, i) => [...gapBefore(start + i), line]);
  return [...shown, ...gapBefore(end)].slice(-linesMax);
}

/** The next or previous moment at which a role changed, a fault began or ended, or that is one of `namedMs`. */
export function momentAfter({ data }: Run, namedMs: readonly Ms[], atMs: Ms, direction: 1 | -1): Ms | undefined {
  const times = [
    ...namedMs,
    ...data.nodes.flatMap(({ roles }) => roles.map((role) => role.atMs)),
    ...data.faults.flatMap(({ span }) => (span === undefined ? [] : [span.fromMs, span.toMs])),
  ].filter((each) => each >= 0 && each <= data.endMs);
  return times.sort((a, b) => (a - b) * direction).find((each) => (each - atMs) * direction > ROUNDING_MS);
}
