import type { Finding } from '../../../../core/index.ts';
import { anomalyKindOf, nodeToBlame, titleOfFinding, wrongAnswerOf } from '../../../../findings/index.ts';
import { eventRow } from '../../../story/explanation.ts';
import type { Run } from '../../../story/run.ts';
import { anchorOf, faultsDuring, isCutOff, list } from '../../../story/story.ts';
import { capitalize, readable } from '../../../words/index.ts';
import { labelOfFinding } from './kinds.ts';

/** A cause may itself have a cause: a lost write, two leaders, and the node that voted for both. */
const CAUSES_MAX = 3;

/** Which node caused the finding: its name, and its mistake if that is another finding. Undefined if the record does not prove it. */
export function describeBlame(run: Run, finding: Finding): string | undefined {
  const mistake = mistakeBehind(run, finding);
  if (mistake !== undefined && mistake !== finding) {
    const index = run.findings.findIndex((found) => found.finding === mistake);
    return `${readable(capitalize(titleOfFinding(mistake)))} (finding ${labelOfFinding(run, index)})`;
  }
  const [only = '', ...others] = run.data.plan.system.nodes;
  const node = others.length === 0 ? only : nodeToBlame(finding);
  const liars = liarsBefore(run, finding);
  if (liars !== undefined) return liars;
  // Another node may have told this one that its value was still the newest.
  if (node !== undefined) return `${readable(node)}${anomalyKindOf(finding) === 'stale-read' ? ' gave the answer' : ''}`;
  const alone = nodeThatAnsweredAlone(run, finding);
  if (alone !== undefined) return `${alone} acknowledged the write while it was cut off from a majority`;
  const refusing = nodesThatRefused(run, finding);
  if (refusing.length > 0) return `${refusing.length === 1 ? '' : 'One of '}${list(refusing)}, which reported the write as failed`;
  const suspect = run.findings.find(
    ({ checker, finding: other }) => checker !== 'linearizability' && isMistake(other) && !isLater(other, finding),
  );
  if (anomalyKindOf(finding) === undefined && finding.rule === 'not-linearizable' && suspect !== undefined)
    return `Probably: ${readable(titleOfFinding(suspect.finding))} (finding ${labelOfFinding(run, run.findings.indexOf(suspect))})`;
  return undefined;
}

/** `n1 lied (equivocation, silence) and n2 lied (silence)`: the nodes that a fault let lie before or during the finding, if any. */
function liarsBefore(run: Run, finding: Finding): string | undefined {
  const untilMs = anchorOf(run, finding)?.atMs ?? Number.POSITIVE_INFINITY;
  const lies = faultsDuring(run, 0, untilMs).filter(({ isLie }) => isLie === true);
  const liars = [...new Set(lies.flatMap(({ target }) => target))].sort();
  const kindsOf = (liar: string) => new Set(lies.filter(({ target }) => target.includes(liar)).map(({ kind }) => kind));
  if (liars.length === 0) return undefined;
  // What a liar has sent to whom is in a finding about it.
  const proof = run.findings.findIndex(
    ({ finding: other }) => other !== finding && other.trace !== undefined && liars.includes(`${other.node}`),
  );
  const where = proof < 0 ? '' : `; see finding ${labelOfFinding(run, proof)} about ${run.findings[proof]?.finding.node}`;
  return `${list(liars.map((liar) => `${liar} lied (${[...kindsOf(liar)].join(', ')})`))}${where}`;
}

/** What happened after the finding may be its consequence, and cannot be its cause. */
function isLater({ when }: Finding, finding: Finding): boolean {
  return when !== undefined && finding.when !== undefined && when.fromMs > finding.when.toMs;
}

/** Whether a node broke a rule, and not only because other nodes had. */
function isMistake(finding: Finding): boolean {
  return finding.trace !== undefined && finding.about?.isConsequence !== true && nodeToBlame(finding) !== undefined;
}

/** The earliest mistake of a single node that is known to have led to the finding, which may be the finding itself. */
function mistakeBehind(run: Run, finding: Finding, causes = 0): Finding | undefined {
  const { clause = '' } = finding.cause ?? {};
  // A cause that is another finding begins with its title.
  const earlier = run.findings.find((other) => other.finding !== finding && clause.startsWith(`after ${titleOfFinding(other.finding)}`));
  const first = earlier === undefined || causes === CAUSES_MAX ? undefined : mistakeBehind(run, earlier.finding, causes + 1);
  // What a node did wrong with a key explains wrong answers about it.
  const ofKey = run.findings.find(
    ({ finding: other }) => other.key !== undefined && other.key === finding.key && other.node !== undefined && !isLater(other, finding),
  );
  return [first, finding, ofKey?.finding].find((each) => each !== undefined && nodeToBlame(each) !== undefined);
}

/** A node that acknowledged the missing write while a fault kept it from a majority: no majority can have had the write then. */
function nodeThatAnsweredAlone(run: Run, finding: Finding): string | undefined {
  const missed = rowIn(run, finding, 'missed');
  if (missed === undefined) return undefined;
  const fromMs = run.startMs(missed);
  const toMs = run.endMs(missed);
  const { node } = run.describe(missed);
  const isAlone = faultsDuring(run, fromMs, toMs).some(
    (fault) => (fault.span?.fromMs ?? toMs) <= fromMs && (fault.span?.toMs ?? 0) >= toMs && isCutOff(run, fault, node),
  );
  return node !== '' && isAlone ? node : undefined;
}

/** The nodes that refused a write which took effect. Empty for other findings, and if the record does not name all attempts. */
function nodesThatRefused(run: Run, finding: Finding): string[] {
  const row = anomalyKindOf(finding) === 'failed-write-seen' ? rowIn(run, finding, 'wrote') : undefined;
  const attempts = row === undefined ? [] : run.describe(row).attempts;
  // `refused` is the answer of the network: no node got the request.
  const answers = attempts.map((attempt) => attempt.split(': ')).filter(([, error]) => error !== 'refused');
  return answers.every(([, error]) => error !== undefined) ? [...new Set(answers.map(([node = '']) => node))] : [];
}

function rowIn(run: Run, finding: Finding, part: 'missed' | 'wrote'): number | undefined {
  return eventRow(run, wrongAnswerOf(finding)?.events[part]);
}
