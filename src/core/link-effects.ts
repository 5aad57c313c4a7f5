/** What a recorded fault did to the links between nodes, as far as its step and its resolved target show. */
import type { FaultReport, FaultStep } from './fault.ts';
import { isClient } from './faults/description.ts';
import { commonNameOf, cutLinks, linkRuleOf } from './faults/kinds.ts';
import type { FrameMatch, Link, LinkRule } from './links.ts';
import type { NodeId } from './operation.ts';
import { faultStepOf, type Plan } from './plan.ts';

/** Links are listed for this many nodes, those that the report draws: the number of links grows with the square of the nodes. */
const NODES_MAX = 40;

/** Links between nodes on which the fault lost every message, as far as its step and its resolved target show. */
export function linksCutBy(plan: Plan, { id, target }: Pick<FaultReport, 'id' | 'target'>): Link[] {
  const step = faultStepOf(plan, id);
  return step === undefined ? [] : cutOf(step, target, plan.system.nodes);
}

export function cutOf(step: FaultStep, target: readonly string[], nodes: readonly NodeId[]): Link[] {
  return linkEffects(step, target, nodes.slice(0, NODES_MAX))
    .filter(({ from, to, effect, types }) => effect === 'cut' && types === undefined && nodes.includes(from) && nodes.includes(to))
    .map(({ from, to }) => ({ from, to }));
}

/** Effect of a fault on the messages of a link. `maybe`: only some messages are affected, or the record does not name the links. */
export interface AffectedLink {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly effect: 'cut' | 'delayed' | 'doubled' | 'held' | 'maybe';
  /** Only messages of these types are affected; all if absent. */
  readonly types?: readonly string[];
}

/** The links between nodes that a fault affected. If its target does not name them, as for a ring, every link may be affected. */
export function linkEffects(step: FaultStep, target: readonly string[], nodes: readonly NodeId[]): AffectedLink[] {
  const rule = linkRuleOf(step);
  if (rule === undefined) return [];
  const named = target.flatMap((text) => parseLink(text) ?? []);
  if (step.kind === 'partition' && named.length === 0) return partitioned(step, target, nodes);
  return effectsOn(named, linkRuleEffect(rule), 'match' in rule ? rule.match : undefined);
}

function linkRuleEffect(rule: LinkRule): AffectedLink['effect'] {
  const isSome = 'probability' in rule && (rule.probability ?? 1) < 1;
  switch (rule.kind) {
    case 'drop':
    case 'corrupt':
      return isSome ? 'maybe' : 'cut';
    case 'duplicate':
      return isSome ? 'maybe' : 'doubled';
    case 'delay':
      return 'delayed';
    case 'hold':
      return rule.count === undefined && rule.distinct !== true ? 'held' : 'maybe';
    default:
      return 'maybe';
  }
}

function partitioned(step: Extract<FaultStep, { kind: 'partition' }>, target: readonly NodeId[], nodes: readonly NodeId[]): AffectedLink[] {
  const links = nodes.flatMap((from) => nodes.flatMap((to): Link[] => (from === to ? [] : [{ from, to }])));
  // The links that these shapes cut were drawn at random, and the record names only the target.
  if (step.shape === 'bridge' || step.shape === 'ring') return effectsOn(links, 'maybe');
  const cut = new Set(cutLinks(step, target, nodes).map(({ from, to }) => `${from} ${to}`));
  return effectsOn(
    links.filter(({ from, to }) => cut.has(`${from} ${to}`)),
    'cut',
  );
}

/** A match on header fields selects only some of the messages of its types, so the effect becomes `maybe`. */
function effectsOn(links: readonly Link[], effect: AffectedLink['effect'], match?: FrameMatch): AffectedLink[] {
  const types = match?.type === undefined ? {} : { types: [match.type].flat() };
  return links.map(({ from, to }) => ({ from, to, effect: match?.fields === undefined ? effect : 'maybe', ...types }));
}

/** The two ends of `n1 -> n2`; undefined if the text is the name of a node. */
export function parseLink(text: string): { readonly from: string; readonly to: string } | undefined {
  const [, from, to] = /^(\S+)\s*(?:->|>)\s*(\S+)$/.exec(text) ?? [];
  return from === undefined || to === undefined ? undefined : { from, to };
}

/** `of db-1` or `between api-1 and db-1`, if a fault's target has one of these nodes, or a link among them and the clients. */
export function placeAmong(nodes: ReadonlySet<NodeId>, target: readonly string[]): string | undefined {
  const isInside = (end: string): boolean => nodes.has(end) || isClient(end);
  const link = target.flatMap((text) => parseLink(text) ?? []).find(({ from, to }) => isInside(from) && isInside(to));
  if (link !== undefined) {
    const first = [...nodes].find((node) => node === link.from || node === link.to);
    return `between ${first} and ${first === link.from ? link.to : link.from}`;
  }
  const affected = target.filter((each) => nodes.has(each));
  return affected.length === 0 ? undefined : `of ${affected.join(', ')}`;
}

/** Like `commonNameOf`, for a recorded fault. */
export function commonNameIn(plan: Plan, { id, kind }: Pick<FaultReport, 'id' | 'kind'>): string {
  const step = ['drop', 'hold', 'fragment'].includes(kind) ? faultStepOf(plan, id) : undefined;
  return step === undefined ? kind : commonNameOf(step);
}
