/** Two questions that a reader has about a violation: what clients lost, and which node did it. */
import { checkerOfKeyLevel, type Finding, isKnown, type RunVerdict } from '../core/index.ts';
import { crash } from './kinds/crash.ts';
import { askKind } from './kinds/index.ts';
import { readAs } from './kinds/kind.ts';
import { anomalyKindOf, blamedNode, wrongAnswerOf } from './kinds/linearizability.ts';
import { outlineFindings } from './outline.ts';
import { isSeenByClients } from './rank.ts';

/**
 * The effect of a violation on clients, in one sentence: `A client read 3 after 5 had been acknowledged.`, or that no client noticed, which
 * is only claimed if the whole history was checked. Undefined if the findings do not show it.
 */
export function describeClientLoss({ results, ops }: Pick<RunVerdict, 'results' | 'ops'>): string | undefined {
  const found = Object.values(results).flatMap(({ verdict, findings }) => (verdict === 'invalid' ? findings : []));
  const lostCount = found.filter((finding) => anomalyKindOf(finding) === 'lost-write' && !isKnown(finding)).length;
  // Each finding is about one key, which may have lost several writes.
  if (lostCount > 1) return `At least ${lostCount} acknowledged writes are gone.`;
  const told = outlineFindings(results).map(({ first, harm = first }) => harm.finding);
  const leading = told.find(isSeenByClients) ?? told[0];
  if (leading === undefined) return undefined;
  const effect = askKind(leading, (kind, parsed) => kind.effect?.(parsed, ops));
  if (effect !== undefined) return effect;
  if (ops.ok + ops.fail + ops.info === 0) return 'Nothing is lost: no client sent a request in this run.';
  // A cluster that also does not recover gives no wrong answers by that.
  const stuck = results['liveness']?.findings ?? [];
  const isOfNodes = ({ trace, events }: Finding): boolean => trace !== undefined && events === undefined;
  if (!isOfNodes(leading) || !found.every((finding) => stuck.includes(finding) || isOfNodes(finding))) return undefined;
  const [answers] = Object.values(checkerOfKeyLevel).flatMap((name) => results[name] ?? []);
  if (answers === undefined) return 'Clients lost nothing, as far as the record shows.';
  return answers.verdict === 'valid'
    ? 'No client noticed: all answers are consistent, and only internal rules of the nodes were broken.'
    : 'Whether a client noticed is not known: not all answers could be checked.';
}

/**
 * The node whose mistake the finding is: it broke a rule, crashed, or answered with an old value. Undefined if the record does not prove it:
 * the node that acknowledged a write is not always the one that lost it, and a node with wrong data may have got it from another.
 */
export function nodeToBlame(finding: Finding): string | undefined {
  const { node, about, harm, trace = [] } = finding;
  if (node !== undefined) return node;
  const wrong = wrongAnswerOf(finding);
  if (wrong?.kind === 'stale-read') return blamedNode(wrong);
  const [first, ...others] = new Set(trace.map((event) => event.node));
  const isOwnMistake = others.length === 0 && about?.isConsequence !== true && harm !== 'split';
  return (isOwnMistake ? first : undefined) ?? readAs(crash, finding)?.node;
}
