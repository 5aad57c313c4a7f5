/** A node that ended by itself. */
import { brief, type CheckerResult, type FailedNode, isKnown, type Json } from '../../core/index.ts';
import { type EvidenceKind, readAs } from './kind.ts';

const LAST_LINE_CHARS_MAX = 160;
/** If a log names no error, one of this many last lines is quoted. */
const QUOTED_FROM_LAST = 3;
/** A run's summary names at most this many failed nodes: nodes that fail together mostly fail for the same reason. */
const FAILED_NODES_MAX = 3;

export const crash: EvidenceKind<FailedNode> = {
  type: 'crash',
  parse({ node, what, why, lastLines, logFile }) {
    if (typeof node !== 'string' || typeof what !== 'string' || !Array.isArray(lastLines)) return undefined;
    return {
      node,
      what,
      lastLines: lastLines.filter((line: Json) => typeof line === 'string'),
      ...(typeof why === 'string' ? { why } : {}),
      ...(typeof logFile === 'string' ? { logFile } : {}),
    };
  },
  headline: (failed, _key, title) => `${title}: ${describeFailedNode(failed)}`,
};

/** `n1 exited with code 1: Error: Cannot find module './store.js'`. If the log names no error, one of its last lines is quoted. */
export function describeFailedNode({ node, what, why, lastLines }: FailedNode): string {
  if (why !== undefined) return `${node} ${what}: ${why}`;
  // An indented line belongs to a longer report, whose end is often a hint how to get help.
  const candidates = lastLines.slice(-QUOTED_FROM_LAST).filter((line) => !/^\s/.test(line));
  const quoted = candidates.findLast((line) => errorPattern.test(line)) ?? candidates.at(-1);
  return quoted === undefined ? `${node} ${what}` : `${node} ${what}; its log ends with "${brief(quoted.trim(), LAST_LINE_CHARS_MAX)}"`;
}

const errorPattern =
  /\b(?:error|fatal|fail\w*|cannot|can't|could not|unable|unknown|invalid|bad|refused|denied|in use|not found|no such|missing)\b/i;

/**
 * The nodes that could not be started, then those that ended by themselves according to the findings. Equal failures of one node are listed
 * once.
 */
export function collectFailedNodes(
  results: Readonly<Record<string, CheckerResult>>,
  notStarted: readonly FailedNode[] = [],
): readonly FailedNode[] {
  const died = Object.values(results).flatMap(({ findings }) =>
    findings.flatMap((finding) => (finding.rule === 'log-pattern' || isKnown(finding) ? [] : (readAs(crash, finding) ?? []))),
  );
  const byName = new Map([...notStarted, ...died].map((failed) => [`${failed.node} ${failed.what} ${failed.why}`, failed]));
  return [...byName.values()].slice(0, FAILED_NODES_MAX);
}
