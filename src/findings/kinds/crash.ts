/** A node that ended by itself. */
import { brief, type CheckerResult, type FailedNode, isKnown, type Json, quotedLastLine } from '../../core/index.ts';
import { type EvidenceKind, readAs } from './kind.ts';

const LAST_LINE_CHARS_MAX = 160;
/** A run's summary names at most this many failed nodes: nodes that fail together mostly fail for the same reason. */
const FAILED_NODES_MAX = 3;

export const crash: EvidenceKind<FailedNode> = {
  type: 'crash',
  parse({ node, what, why, logged, lastLines, goesOn, logFile }) {
    if (typeof node !== 'string' || typeof what !== 'string' || !Array.isArray(lastLines)) return undefined;
    return {
      node,
      what,
      lastLines: lastLines.filter((line: Json) => typeof line === 'string'),
      ...(typeof why === 'string' ? { why } : {}),
      ...(typeof logged === 'string' ? { logged } : {}),
      ...(goesOn === true && { goesOn }),
      ...(typeof logFile === 'string' ? { logFile } : {}),
    };
  },
  headline: (failed, _key, title) => `${title}: ${describeFailedNode(failed)}`,
};

/** `n1 exited with code 1: Error: Cannot find module './store.js'`. If the log names no error, one of its last lines is quoted. */
export function describeFailedNode({ node, what, why, logged, lastLines }: FailedNode): string {
  if (why !== undefined) return `${node} ${what}: ${why}`;
  if (logged !== undefined) return `${node} ${what} after it logged "${brief(logged, LAST_LINE_CHARS_MAX)}"`;
  const quoted = quotedLastLine(lastLines);
  return quoted === undefined ? `${node} ${what}` : `${node} ${what}; its log ends with "${brief(quoted.trim(), LAST_LINE_CHARS_MAX)}"`;
}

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
  const byName = new Map(
    [...notStarted, ...died].map((failed) => [`${failed.node} ${failed.what} ${failed.why ?? failed.logged}`, failed]),
  );
  return [...byName.values()].slice(0, FAILED_NODES_MAX);
}
