/**
 * Completes the witness of an anomaly, so that its transactions are invalid by themselves. A dependency may rest on a transaction that is
 * not on the cycle: one whose read shows the order of two appends, or that a transaction committed, or the writer of a value that was read.
 */
import type { Anomaly } from './anomalies.ts';
import type { Dependencies } from './causal-past.ts';
import { NONE } from './columns.ts';
import { citedSteps, type Explaining, type Proof, shownPartOf } from './explain.ts';
import { ANY_WW, type Link } from './graph.ts';
import type { TransactionHistory } from './history.ts';
import { project, stored } from './projection.ts';
import { reduce } from './reduce.ts';

/** After this many checks, a proof keeps the transactions that it may not need. */
const TRIALS_MAX = 64;

export function completeProof(
  context: Dependencies & Explaining,
  anomaly: Anomaly,
  isInvalid: (part: TransactionHistory) => boolean,
): Proof {
  const { history, registers } = context;
  const ownerOf = (step: number): number => history.steps.transaction.get(step);
  const { links, cases, steps, isWhole } = shownPartOf(anomaly);
  const edges = [...links, ...(cases ?? []).flatMap((each) => each.links)];
  const assumed = (cases ?? []).flatMap(({ earlier, later }) => [earlier, later]);
  const reasons = links.flatMap(({ fromStep, toStep, sentence }) =>
    fromStep === NONE || sentence !== undefined ? [] : (registers?.reasonFor(fromStep, toStep)?.steps ?? []),
  );
  const cited = citedSteps({ steps: [...steps, ...assumed], links: edges });
  const witness = new Set([...edges.flatMap(({ from, to }) => [from, to]), ...cited.map(ownerOf)]);
  const named = new Set([...witness, ...reasons.map(ownerOf), ...(anomaly.support ?? [])]);
  const readers = readersOfOrder(context, edges, named);
  const transactionsWith = (premises: readonly number[]): number[] => [...new Set([...named, ...[...readers, ...premises].map(ownerOf)])];
  const proofWith = (premises: readonly number[]): Proof => ({
    transactions: transactionsWith(premises),
    witnessCount: witness.size,
    cited: new Set([...cited, ...reasons, ...readers, ...premises]),
    premises: [...readers, ...premises],
  });
  const suffices = (premises: readonly number[]): boolean =>
    isInvalid(
      stored(
        history,
        project(
          history,
          transactionsWith(premises).flatMap((each) => history.stepsOf(each)),
        ),
      ),
    );
  if (!isWhole || suffices([])) return proofWith([]);
  const isNew = (step: number): boolean => step !== NONE && !named.has(ownerOf(step));
  const own = [
    ...new Set([
      ...transactionsWith([])
        .flatMap((each) => history.stepsOf(each))
        .filter((step) => !cited.includes(step)),
      ...cited,
    ]),
  ];
  // The reduction drops the first ones first.
  let candidates = [...new Set(own.flatMap((step) => relatedTo(context, step)).reverse())].reverse().filter(isNew);
  if (!suffices(candidates))
    candidates = [...new Set([...own.flatMap((step) => writesSeenBy(history, step)).filter(isNew), ...candidates])];
  let trials = 0;
  return proofWith(suffices(candidates) ? reduce(candidates, suffices, () => ++trials > TRIALS_MAX) : []);
}

/** For each write dependency of a list that none of the transactions shows: a read that does. */
function readersOfOrder({ history, lists }: Dependencies, edges: readonly Link[], transactions: ReadonlySet<number>): number[] {
  if (lists === undefined) return [];
  const { steps, versions, elements } = history;
  const known = [...transactions].flatMap((each) => history.stepsOf(each)).filter((step) => steps.version.get(step) !== NONE);
  const readers: number[] = [];
  for (const { fromStep, toStep } of edges.filter(({ kind }) => (kind & ANY_WW) !== 0)) {
    // A read of the earlier append is enough: it has the later one behind it, or not at all.
    const element = steps.element.get(fromStep);
    const position = lists.position.get(element);
    const shows = (read: number): boolean =>
      steps.key.get(read) === steps.key.get(toStep) && versions.length.get(steps.version.get(read)) >= position;
    if (position > 0 && !known.some(shows) && !readers.some(shows)) readers.push(versions.read.get(elements.version.get(element)));
  }
  return readers;
}

/** For a read, the write that it ends with. For a write, the longest read of its list and the first read that shows it. */
function relatedTo({ history, reads, lists }: Dependencies, step: number): number[] {
  const { steps, versions, elements } = history;
  if (steps.element.get(step) === NONE) return [reads.source.get(step)];
  const version = elements.version.get(steps.element.get(step));
  const longest = lists === undefined ? NONE : versions.read.get(lists.longest.get(steps.key.get(step)));
  return [longest, version === NONE ? NONE : versions.read.get(version)];
}

function writesSeenBy(history: TransactionHistory, step: number): number[] {
  const version = history.steps.version.get(step);
  return version === NONE ? [] : history.elementsOf(version).map((element) => history.elements.write.get(element));
}
