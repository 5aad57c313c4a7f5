/**
 * A default run in the world `local` may get FUSE disks, for its power cuts. The user has not asked for them, so they must not make the run
 * fail. If they may have, its verdict does not count, and the run is repeated on plain disks, without power cuts.
 */
import {
  askedScenarioOf,
  type Finding,
  filePatternOf,
  heldOperationOf,
  holdsOperation,
  isKnown,
  type Plan,
  type RunVerdict,
  soleScenarioOf,
} from '../../core/index.ts';
import { leadingFinding } from '../../findings/index.ts';
import { explainOutcome } from '../../report/index.ts';
import { diskLacks, isLivenessFinding } from '../../run/index.ts';

/** Whether the user has named a scenario, a step or a trigger that works only on FUSE disks. */
export function asksForFileWatches(plan: Plan): boolean {
  const { aims, faults } = plan;
  if (aims?.watchesFiles === true) return askedScenarioOf(plan)?.isRequired === true;
  return faults.some((step) => holdsOperation(step) || (filePatternOf(step.when) ?? filePatternOf(step.until)) !== undefined);
}

/** Why the verdict of a run on such disks does not count, as a clause. Undefined if it counts. */
export function whyPlainDisks(verdict: RunVerdict, plan: Plan): string | undefined {
  const { outcome, code, reason = '', expected } = verdict;
  if (outcome === 'pass' || expected === true) return undefined;
  if (outcome === 'violation' && (hasWrongAnswer(verdict, plan) || cannotBeConfirmed(verdict))) return undefined;
  if (outcome === 'inconclusive' && lacksItsScenario(verdict, plan)) return undefined;
  if (code === diskLacks) return asClause(reason);
  const how = outcome === 'violation' ? 'failed before any power cut' : `was ${outcome}`;
  return `a first try on FUSE disks ${how}: ${asClause(explainOutcome(verdict).headline)}`;
}

/** Whether the finding counts on any disk. A disk may crash a node or make it slow, but excuses no wrong answer. */
export function isWrongAnswer(checker: string, finding: Finding, plan: Plan): boolean {
  return plan.checkers.includes(checker) && !isLivenessFinding(checker, finding) && !isKnown(finding);
}

function hasWrongAnswer({ results }: RunVerdict, plan: Plan): boolean {
  return Object.entries(results).some(([checker, { verdict, findings }]) => {
    if (verdict !== 'invalid') return false;
    return findings.length === 0 ? plan.checkers.includes(checker) : findings.some((each) => isWrongAnswer(checker, each, plan));
  });
}

/** No disk gives a system what the scenario of this run needs. */
function lacksItsScenario({ scenarios }: RunVerdict, plan: Plan): boolean {
  const results = scenarios.filter(({ scenario }) => scenario === soleScenarioOf(plan)?.name);
  return results.length > 0 && results.every(({ state }) => state === 'unavailable');
}

/** A plain run could not confirm a failure after a power cut or a held operation, and until then the nodes have worked on these disks. */
function cannotBeConfirmed({ results, faults, scenarios }: RunVerdict): boolean {
  const failedAtMs = leadingFinding(results)?.finding.when?.toMs ?? Number.POSITIVE_INFINITY;
  // The time of a hang is that of the node's last progress, and the attempt of a hold may begin with a partition of that node.
  const attempt = scenarios.flatMap(({ spans }) => spans).find(({ fromMs, toMs }) => fromMs <= failedAtMs && failedAtMs < toMs);
  return faults.some(({ kind, effect, beganAtMs }) => {
    if (beganAtMs === undefined || (kind !== 'power-cut' && heldOperationOf(effect) === undefined)) return false;
    return beganAtMs <= (kind === 'slow-disk' ? (attempt?.toMs ?? failedAtMs) : failedAtMs);
  });
}

function asClause(text: string): string {
  const [line = ''] = text.split('\n');
  return line.replace(/^[A-Z](?=[a-z ])/, (letter) => letter.toLowerCase()).replace(/\.$/, '');
}
