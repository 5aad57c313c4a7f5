/** `faultline check` for trace files. All files together are the trace of one cluster. */

import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import {
  badInput,
  type CheckerResult,
  decideRunOutcome,
  defined,
  exitCodes,
  type Finding,
  getOrInsert,
  type NodeId,
  type TraceFormat,
} from '../../../core/index.ts';
import { describeFinding, findingsInOrder } from '../../../findings/index.ts';
import { noteInput } from '../../../outputs/index.ts';
import { checkers } from '../../../registry/index.ts';
import { describeRules, plural, readable } from '../../../report/index.ts';
import { AssertionCheck, chooseCheckers, requireDeclarations, resultsShape, Secrets, withRules } from '../../../run/index.ts';
import { emit, type Reporter } from '../../output/reporters.ts';
import { parseMemorySize } from './histories.ts';
import { openTraceFile, type TraceFile, type TraceLine } from './trace-files.ts';

export interface TraceFlags {
  readonly checkers?: string;
  readonly contains?: string;
  readonly memory?: string;
}

/** Maximum number of findings in the text. The JSON document has all of them. */
const SHOWN_FINDINGS = 5;

/** Returns the exit code. */
export function checkTraces(paths: readonly string[], flags: TraceFlags, reporters: readonly Reporter[]): number {
  const { name, format, rules } = chooseTraceChecker(flags);
  const names = paths.flatMap(filesIn);
  const files = names.map(openTraceFile);
  for (const [at, { contains = [] }] of files.entries())
    requireDeclarations(contains, format.declarations, 'field "contains"', { file: names[at] ?? '', line: 1 });
  const traceContains = flags.contains?.split(',').map((word) => word.trim()) ?? declaredIn(files);
  requireDeclarations(traceContains, format.declarations, 'check: --contains');
  const session = format.open({ traceContains, memoryBytes: parseMemorySize(flags.memory ?? '1g', 'check: --memory'), found: () => {} });
  const assertions = new AssertionCheck([], () => {});
  const places = new Places();
  // A node may have a file for each boot, whose names need not be in order.
  for (const { lines } of files.toSorted((a, b) => (a.first?.event.boot ?? 0) - (b.first?.event.boot ?? 0)))
    for (const traceLine of lines) {
      const { file, line, event } = traceLine;
      const problem = format.problemIn(event) ?? places.add(traceLine);
      if (problem !== undefined) throw badInput('bad-trace', problem, { file, line });
      session.trace?.({ kind: 'event', event });
      assertions.trace({ kind: 'event', event });
    }
  const results: Record<string, CheckerResult> = new Secrets({}).maskValue(
    { [name]: withRules(session.finish(), rules), ...defined({ assertions: assertions.result() }) },
    resultsShape,
  );
  const outcome = decideRunOutcome(Object.values(results));
  const exitCode = exitCodes[outcome];
  const findings = findingsInOrder(results).map(({ finding }) => finding);
  const placed = Object.entries(results).map(([checker, result]) => [
    checker,
    { ...result, findings: result.findings.map((finding) => ({ ...finding, lines: places.of(finding) })) },
  ]);
  const declared =
    traceContains.length === 0 ? 'nothing (see --contains), so only contradictions between events count' : traceContains.join(', ');
  emit(reporters, {
    json: () => ({ outcome, exitCode, files: names, events: places.count, contains: traceContains, results: Object.fromEntries(placed) }),
    text: () =>
      [
        `${outcome.toUpperCase()}  ${plural(places.count, 'event')} of ${plural(places.nodeCount, 'node')} in ${plural(names.length, 'file')}`,
        `  declared: ${declared}`,
        ...Object.entries(results).flatMap(([checker, result]) => [
          `  ${checker}  ${result.verdict}${result.reason === undefined ? '' : `  ${result.reason}`}`,
          ...describeRules(result).map((line) => `    ${line}`),
        ]),
        ...findings
          .slice(0, SHOWN_FINDINGS)
          .flatMap((finding) => [
            '',
            `  ${describeFinding(finding)}`,
            ...[finding.message, ...places.of(finding)].map((line) => `    ${line}`),
          ]),
        ...(findings.length > SHOWN_FINDINGS ? ['', `  and ${findings.length - SHOWN_FINDINGS} more with --reporter json`] : []),
      ]
        .map((line) => readable(line))
        .join('\n'),
  });
  return exitCode;
}

function chooseTraceChecker({ checkers: given = '' }: TraceFlags): {
  name: string;
  format: TraceFormat;
  rules: Parameters<typeof withRules>[1];
} {
  const [checker, ...others] = given === '' ? [] : chooseCheckers(given.split(',').map((name) => name.trim()));
  if (checker?.traceFormat !== undefined && others.length === 0)
    return { name: checker.name, format: checker.traceFormat, rules: checker.rules };
  const able = [...checkers.values()].filter(({ traceFormat }) => traceFormat !== undefined).map(({ name }) => name);
  throw badInput(
    'no-trace-checker',
    `check: --checkers: expected ${able.join(' or ')} for trace files, got "${given}"; history files need --model instead`,
  );
}

function filesIn(path: string): string[] {
  noteInput(path === '-' ? '/dev/stdin' : path);
  if (path === '-' || !statSync(path).isDirectory()) return [path];
  const names = readdirSync(path).filter((name) => /\.jsonl(\.gz)?$/.test(name));
  for (const name of names) noteInput(join(path, name));
  if (names.length > 0) return names.sort().map((name) => join(path, name));
  throw badInput('not-a-run', 'check: expected the folder of a run, or one with trace files (*.jsonl); got one with neither', {
    file: path,
  });
}

/** What the files declare. Rules compare nodes with each other, so all files with events must declare the same. */
function declaredIn(files: readonly TraceFile[]): readonly string[] {
  const [model, ...others] = files.filter(({ first }) => first !== undefined);
  const wordsOf = ({ contains = [] }: TraceFile): string => contains.toSorted().join(', ') || 'nothing';
  const odd = model && others.find((other) => wordsOf(other) !== wordsOf(model));
  if (model === undefined || odd === undefined) return model?.contains ?? [];
  const message = `expected the declaration of ${model.first?.file} (${wordsOf(model)}), got ${wordsOf(odd)}; --contains declares for all files`;
  throw badInput('bad-trace', message, { file: odd.first?.file ?? '', line: 1 });
}

/** Consecutive events of a node's boot in one file. */
interface Stretch {
  readonly file: string;
  readonly boot: number;
  readonly firstSeq: number;
  readonly lines: number[];
}

/** The file and line of every event. */
class Places {
  count = 0;
  readonly #stretches = new Map<NodeId, Stretch[]>();

  get nodeCount(): number {
    return this.#stretches.size;
  }

  /** Returns what is wrong with the order of this event, if anything is. */
  add({ file, line, event: { node, boot, seq } }: TraceLine): string | undefined {
    const stretches = getOrInsert(this.#stretches, node, () => []);
    const last = stretches.at(-1);
    const nextSeq = last === undefined ? 1 : last.firstSeq + last.lines.length;
    if (last !== undefined && (boot < last.boot || (boot === last.boot && seq < nextSeq)))
      return `field "${boot < last.boot ? 'boot' : 'seq'}": expected an event of ${node} after boot ${last.boot}, seq ${nextSeq - 1} (${last.file}:${last.lines.at(-1)}), got boot ${boot}, seq ${seq}; all files together must be the trace of one cluster`;
    if (last?.file === file && last.boot === boot && seq === nextSeq) last.lines.push(line);
    else stretches.push({ file, boot, firstSeq: seq, lines: [line] });
    this.count += 1;
    return undefined;
  }

  /** `FILE:LINE` of each event of the finding. */
  of({ trace = [] }: Finding): string[] {
    return trace.flatMap(({ node, boot, seq }) => {
      const stretch = this.#stretches.get(node)?.findLast((each) => each.boot === boot && each.firstSeq <= seq);
      return stretch === undefined ? [] : [`${stretch.file}:${stretch.lines[seq - stretch.firstSeq]}`];
    });
  }
}
