import { firstIndex, type GracefulRestart, isJsonObject, type Json, parseJson, readableFields } from '../../core/index.ts';
import { describeFinding, findingsInOrder, type ReportedFinding } from '../../findings/index.ts';
import {
  absent,
  type DrawnHistory,
  isRefusal,
  isWithinAny,
  lowerBound,
  type NodeTimeline,
  type OperationColumns,
  outcomeCodes,
  type ReportData,
  type RoleChange,
  spansNearFindings,
} from '../data/index.ts';
import { formatSeconds, readable } from '../words/index.ts';

/** The data of a run, with lookups for the page. */
export interface Run extends OperationRows {
  readonly data: ReportData;
  readonly findings: readonly TitledFinding[];
  /** The first role of most nodes; undefined if no node reports a role. */
  readonly ordinaryRole: string | undefined;
}

/** The operations of a run or of a history file. Each row is an operation. */
export interface OperationRows {
  readonly data: Pick<ReportData, 'operations'>;
  /** Number of lanes, one for each client. */
  readonly laneCount: number;
  readonly columns: RunColumns;
  lane(row: number): number;
  startMs(row: number): number;
  /** End of the operation's bar; for an operation that never ended, the end of the run. */
  endMs(row: number): number;
  /** The first row that may still be running at this time, or starts later. */
  firstRow(atMs: number): number;
  /** How the operation is drawn; where operations overlap, the highest shade is drawn. */
  shade(row: number): Shade;
  /** The row of the operation that this event of the history belongs to. */
  rowOfEvent(index: number): number | undefined;
  describe(row: number): OperationText;
  /** The start or end of an operation: `1.250 s`, or `line 7` in a file. */
  formatMoment(atMs: number): string;
}

/** Values by row, each read up to a million times for one picture. */
interface RunColumns {
  readonly startMs: Float64Array;
  readonly endMs: Float64Array;
  readonly shade: Uint8Array;
  readonly lane: Int32Array;
  /** Rows of operations that never ended, in order. */
  readonly open: readonly number[];
}

/** `no`: the system answered no, as to a compare-and-swap that found another value. This is not a failure. */
export const shades = { ok: 0, no: 1, fail: 2, info: 3, open: 4 } as const;
type Shade = (typeof shades)[keyof typeof shades];

/** A finding with its title, which is safe to display. */
export interface TitledFinding extends ReportedFinding {
  readonly title: string;
}

export function openRun(data: ReportData): Run {
  const { load, workload } = data.plan;
  return {
    ...openRows(data, Math.max(1, load.concurrency), workload.invariants !== undefined),
    data,
    findings: findingsInOrder(data.verdict.results).map((found) => ({ ...found, title: readable(describeFinding(found.finding)) })),
    ordinaryRole: mostCommonFirstRole(data),
  };
}

/** Like the checker's messages, the rows of a file name its processes and lines. */
export function openHistory({ operations, places, unit }: DrawnHistory): OperationRows {
  const rows = openRows({ operations, endMs: places.length }, 1, false);
  return {
    ...rows,
    describe: (row) => ({ ...rows.describe(row), client: `process ${operations.process[row]}` }),
    formatMoment: (position) => (position < places.length ? `${unit} ${places[position]}` : 'the end'),
  };
}

/** `areActions`: the operations are those of an application, whose values have named fields. */
function openRows(data: Pick<ReportData, 'operations' | 'endMs'>, concurrency: number, areActions: boolean): OperationRows {
  const { operations } = data;
  const { columns, longestMs, laneCount } = buildRunColumns(data, concurrency);
  let rowsByCompletion: Map<number, number> | undefined;
  return {
    data,
    laneCount,
    columns,
    lane: (row) => columns.lane[row] ?? 0,
    startMs: (row) => columns.startMs[row] ?? 0,
    endMs: (row) => columns.endMs[row] ?? 0,
    firstRow: (atMs) => lowerBound(columns.startMs, atMs - longestMs),
    shade: (row) => (columns.shade[row] ?? shades.open) as Shade,
    rowOfEvent(index) {
      const row = lowerBound(operations.invokeIndex, index);
      if (operations.invokeIndex[row] === index) return row;
      rowsByCompletion ??= new Map(Array.from({ length: operations.count }, (_, i) => [operations.completionIndex[i] ?? absent, i]));
      return index < 0 ? undefined : rowsByCompletion.get(index);
    },
    describe: (row) => describeOperation(data.operations, row, columns.lane[row] ?? 0, areActions),
    formatMoment: (atMs) => formatSeconds(atMs, 3),
  };
}

/** Whether any node reports its role. Otherwise only the effects of faults on nodes are known. */
export function hasRoles({ data: { nodes } }: Pick<Run, 'data'>): boolean {
  return nodes.some(({ roles }) => roles.length > 0);
}

function mostCommonFirstRole({ nodes }: ReportData): string | undefined {
  const first = nodes.flatMap(({ roles }) => roles[0]?.role ?? []);
  const countOf = (role: string) => first.filter((each) => each === role).length;
  return first.reduce<string | undefined>((most, role) => (most === undefined || countOf(role) > countOf(most) ? role : most), undefined);
}

/** `term 3`, after the text `before`; empty if the system has no epochs. */
export function epochText({ data: { epochName } }: Pick<Run, 'data'>, epoch: number | undefined, before = ''): string {
  return epoch === undefined ? '' : `${before}${readable(epochName)} ${epoch}`;
}

/** When all nodes were first ready; undefined if set-up never ended. */
export function readyMs({ data: { phases } }: Pick<Run, 'data'>): number | undefined {
  return phases.find(({ name }) => name !== 'set-up')?.fromMs;
}

/** The node's role at this time. Undefined before its first one, and where the page has left its roles out. */
export function roleAt(node: NodeTimeline, atMs: number): RoleChange | undefined {
  const role = node.roles[firstIndex(node.roles.length, (i) => (node.roles[i]?.atMs ?? 0) > atMs) - 1];
  return role?.untilMs !== undefined && atMs >= role.untilMs ? undefined : role;
}

/** Whether the page has every fault and every role at this time. Otherwise their absence proves nothing. */
export function isCompleteAt({ data }: Pick<Run, 'data'>, atMs: number): boolean {
  if (data.omitted.faultEvents === 0 && data.omitted.roleChanges === 0) return true;
  if (isWithinAny(atMs, spansNearFindings(data.verdict))) return true;
  const lacksRole = data.nodes.some((node) => atMs > (node.roles[0]?.atMs ?? atMs) && roleAt(node, atMs) === undefined);
  return data.omitted.faultEvents === 0 && !lacksRole;
}

/** For how many operations of the run a row stands that was invoked at this time: 1, unless the page has only a sample there. */
export function weightAt({ data: { operations } }: Pick<Run, 'data'>, atMs: number): number {
  const { sampling } = operations;
  return sampling === undefined || isWithinAny(atMs, sampling.complete) ? 1 : 1 / sampling.share;
}

/** The age of the status that gives the node's role at this time. Undefined for a role from a trace, which shows every change. */
export function roleAgeMs(node: NodeTimeline, atMs: number): number | undefined {
  const role = roleAt(node, atMs);
  if (role?.isPolled !== true) return undefined;
  const polledAtMs = node.polledAtMs.findLast((each) => each <= atMs) ?? 0;
  return Math.round(atMs - Math.max(role.atMs, polledAtMs));
}

export function stateAt(node: NodeTimeline, atMs: number): 'down' | 'paused' | undefined {
  const states = node.states.filter(({ fromMs, toMs }) => fromMs <= atMs && atMs < toMs).map(({ state }) => state);
  return states.includes('down') ? 'down' : states[0];
}

export function gracefulRestarts({ data }: Run, node: string): GracefulRestart[] {
  return data.verdict.faults.flatMap(({ restarts = [] }) => restarts.filter((restart) => restart.node === node));
}

/** The value of a step line at this time. */
export function valueAt(series: NodeTimeline['applied'], atMs: number): number | undefined {
  return series.value[firstIndex(series.atMs.length, (i) => (series.atMs[i] ?? 0) > atMs) - 1];
}

const shadeByOutcome: readonly Shade[] = [shades.ok, shades.fail, shades.info, shades.open];

function buildRunColumns(
  { operations, endMs }: Pick<ReportData, 'operations' | 'endMs'>,
  concurrency: number,
): { readonly columns: RunColumns; readonly longestMs: number; readonly laneCount: number } {
  const { count, startUs, durationUs, outcome, process, error } = operations;
  const columns = {
    startMs: new Float64Array(count),
    endMs: new Float64Array(count),
    shade: new Uint8Array(count),
    lane: new Int32Array(count),
    open: [] as number[],
  };
  const isNo = [absent, ...operations.errors.keys()].filter((index) => isRefusal(operations.errors[index]));
  let longestMs = 0;
  let laneCount = 0;
  for (let row = 0; row < count; row += 1) {
    const start = (startUs[row] ?? 0) / 1000;
    const tookMs = Math.max(0, durationUs[row] ?? 0) / 1000;
    const lane = (process[row] ?? 0) % concurrency;
    let shade = shadeByOutcome[outcome[row] ?? outcomeCodes.open] ?? shades.open;
    if (shade === shades.fail && isNo.includes(error[row] ?? absent)) shade = shades.no;
    columns.startMs[row] = start;
    columns.endMs[row] = shade === shades.open ? endMs : start + tookMs;
    columns.shade[row] = shade;
    columns.lane[row] = lane;
    if (shade === shades.open) columns.open.push(row);
    if (tookMs > longestMs) longestMs = tookMs;
    if (lane >= laneCount) laneCount = lane + 1;
  }
  return { columns, longestMs, laneCount };
}

/** An operation as text; all fields are safe to display. */
interface OperationText {
  readonly call: string;
  readonly f: string;
  readonly argument: string | undefined;
  readonly result: string;
  readonly outcome: 'ok' | 'fail' | 'info' | 'open';
  readonly client: string;
  readonly process: number;
  readonly node: string;
  /** Every node that was asked, with its answer unless that was `ok`: `n1: not-leader`, `n3`. */
  readonly attempts: readonly string[];
  readonly key: string | undefined;
  readonly error: string | undefined;
}

function describeOperation(operations: OperationColumns, row: number, thread: number, areActions: boolean): OperationText {
  const at = (table: readonly string[], column: ArrayLike<number>) => {
    const text = table[column[row] ?? absent];
    return text === undefined ? undefined : readable(text);
  };
  const error = at(operations.errors, operations.error);
  const key = at(operations.keys, operations.key);
  const name = at(operations.names, operations.f) ?? '';
  const [input, output] = [operations.input, operations.output].map((column) => {
    const text = at(operations.values, column);
    const fields = areActions && text !== undefined ? parseJson(text) : undefined;
    if (isJsonObject(fields)) return readableFields(fields);
    return name === 'txn' && key === undefined && text !== undefined ? (stepsIn(text) ?? text) : text;
  });
  const node = at(operations.nodes, operations.node) ?? '';
  const attempts = at(operations.attemptLists, operations.attempts);
  const outcome = (['ok', 'fail', 'info', 'open'] as const)[operations.outcome[row] ?? outcomeCodes.open] ?? 'open';
  // The invocation of a read has the value null, which is not shown. For other operations a missing output means that it repeats the
  // argument.
  const argument = input === undefined || input === 'null' ? undefined : input;
  return {
    call: `${name}${key === undefined ? '' : ` ${key}`}${argument === undefined ? '' : ` ${argument}`}`,
    f: name,
    argument,
    result: formatOperationResult(
      outcome,
      output ?? (outcome === 'ok' && argument === undefined && name !== 'delete' ? input : undefined),
      error,
    ),
    outcome,
    client: `client ${thread}`,
    process: operations.process[row] ?? 0,
    node,
    attempts: [...(attempts?.split(', ') ?? []), ...(attempts === undefined || outcome === 'ok' ? [node] : [])],
    key,
    error,
  };
}

/** `r k1 [c0.1 c2.4]; append k2 c1.5`: a bar has no room for JSON. Undefined if the text is not a whole list of steps. */
function stepsIn(json: string): string | undefined {
  const steps = parseJson(json);
  if (!Array.isArray(steps) || !steps.every((step) => Array.isArray(step) && step.length === 3)) return undefined;
  const textOf = (value: Json): string =>
    Array.isArray(value) ? `[${value.map(textOf).join(' ')}]` : typeof value === 'string' ? value : JSON.stringify(value);
  return readable(steps.map((step: readonly Json[]) => step.flatMap((part) => (part === null ? [] : textOf(part))).join(' ')).join('; '));
}

/** `n1: timeout (3 times), n2`. */
export function describeAttempts({ attempts }: Pick<OperationText, 'attempts'>): string {
  const runs: { readonly attempt: string; count: number }[] = [];
  for (const attempt of attempts) {
    const last = runs.at(-1);
    if (last?.attempt === attempt) last.count += 1;
    else runs.push({ attempt, count: 1 });
  }
  return runs.map(({ attempt, count }) => (count === 1 ? attempt : `${attempt} (${count} times)`)).join(', ');
}

function formatOperationResult(outcome: OperationText['outcome'], output: string | undefined, error: string | undefined): string {
  switch (outcome) {
    case 'ok':
      return output ?? 'ok';
    case 'fail': {
      const seen = output === undefined ? '' : output === 'null' ? ' (the key was absent)' : ` (saw ${output})`;
      return `failed${error === undefined ? '' : `: ${error}`}${seen}`;
    }
    case 'info':
      return `unknown${error === undefined ? '' : `: ${error}`}`;
    case 'open':
      return 'never answered';
    default:
      return outcome satisfies never;
  }
}
