import type { NodeId, Signatures } from '../../src/runtime/index.ts';
import { type Checkpoint, type NewView, type Prepared, type Signed, statements, type ViewChange } from './messages.ts';
import type { Rules } from './rules.ts';

/** What it takes to check the statements of others. */
export interface Electorate {
  /** All replicas, sorted. */
  readonly nodes: readonly NodeId[];
  readonly signatures: Signatures;
  readonly rules: Rules;
  /** Maximum number of slots after a stable checkpoint. */
  readonly window: number;
}

/** A batch that a new view proposes again. */
interface Kept {
  readonly slot: number;
  readonly digest: string;
}

/** More signatures are not remembered. */
const REMEMBERED_MAX = 10_000;

/**
 * The same signatures, but each valid one is verified only once: the reports of a view change have most of their votes in common, and the new
 * view contains the reports again. Otherwise a view change of seven replicas costs thousands of verifications on each of them.
 */
export function rememberValid(signatures: Signatures): Signatures {
  const valid = new Map<string, string>();
  return {
    digest: (text) => signatures.digest(text),
    sign: (text) => signatures.sign(text),
    verify(node, text, signature) {
      const signed = `${node} ${text}`;
      if (valid.get(signature) === signed) return true;
      if (!signatures.verify(node, text, signature)) return false;
      if (valid.size >= REMEMBERED_MAX) valid.clear();
      valid.set(signature, signed);
      return true;
    },
  };
}

/** The only replica that may propose batches in this view. */
export function viewPrimary({ nodes }: Pick<Electorate, 'nodes'>, view: number): NodeId {
  const primary = nodes[view % nodes.length];
  if (primary === undefined) throw new RangeError('a system without replicas has no primary');
  return primary;
}

/** The digest of a batch without requests, which fills a slot of which nothing was prepared. */
function emptyDigest({ signatures }: Pick<Electorate, 'signatures'>): string {
  return signatures.digest('[]');
}

/** Whether enough distinct replicas have signed that the state after the slot has this digest. */
export function isStable(electorate: Electorate, { slot, digest, proof }: Checkpoint): boolean {
  const { nodes, rules } = electorate;
  return slot === 0 || signersOf(electorate, proof, statements.checkpoint(slot, digest)).size >= rules.checkpointSigners(nodes.length);
}

/** Whether the report is signed by its node, and proves all that it says. */
export function isProven(electorate: Electorate, change: ViewChange): boolean {
  const { signatures, window, rules } = electorate;
  const { node, signature, stable, view } = change;
  return (
    signatures.verify(node, statements.viewChange(change), signature) &&
    isStable(electorate, stable) &&
    change.prepared.every(
      (each) =>
        each.view < view &&
        each.slot > stable.slot &&
        each.slot <= stable.slot + window &&
        (isPrepared(electorate, each) || !rules.checksReports),
    )
  );
}

function isPrepared(electorate: Electorate, { view, slot, digest, signature, prepares }: Prepared): boolean {
  const { nodes, signatures, rules } = electorate;
  const primary = viewPrimary(electorate, view);
  if (!signatures.verify(primary, statements.proposal(view, slot, digest), signature)) return false;
  const backups = signersOf(electorate, prepares, statements.prepare(view, slot, digest));
  backups.delete(primary);
  return backups.size + 1 >= rules.quorumOf(nodes.length);
}

function signersOf({ nodes, signatures }: Electorate, proof: readonly Signed[], statement: string): Set<NodeId> {
  const valid = proof.filter(({ node, signature }) => nodes.includes(node) && signatures.verify(node, statement, signature));
  return new Set(valid.map(({ node }) => node));
}

const noCheckpoint: Checkpoint = { slot: 0, digest: '', proof: [] };

/** The newest stable checkpoint in the reports. */
export function newestStable(changes: readonly ViewChange[]): Checkpoint {
  return changes.map(({ stable }) => stable).reduce((best, each) => (each.slot > best.slot ? each : best), noCheckpoint);
}

/**
 * What a new view must propose again: for each slot after the newest stable checkpoint the batch that was prepared in the latest view, and
 * an empty batch for a slot of which nothing was prepared. Each batch that some replica has committed was prepared by a quorum, so a report
 * of any other quorum names it.
 */
export function keptBatches(electorate: Electorate, changes: readonly ViewChange[]): Kept[] {
  const from = newestStable(changes).slot;
  const newest = new Map<number, Prepared>();
  for (const { prepared } of changes)
    for (const each of prepared) {
      const known = newest.get(each.slot);
      if (each.slot > from && (known === undefined || each.view > known.view)) newest.set(each.slot, each);
    }
  const last = Math.max(from, ...newest.keys());
  return Array.from({ length: last - from }, (_, i) => {
    const slot = from + 1 + i;
    return { slot, digest: newest.get(slot)?.digest ?? emptyDigest(electorate) };
  });
}

/** Whether the reports of a quorum justify the proposals, and the primary of the view has signed these. */
export function isJustified(electorate: Electorate, { view, changes, proposals }: NewView): boolean {
  const { nodes, signatures, rules } = electorate;
  const primary = viewPrimary(electorate, view);
  const isSigned = proposals.every(
    ({ slot, digest, signature, view: of }) =>
      of === view && signatures.verify(primary, statements.proposal(view, slot, digest), signature),
  );
  if (!isSigned || !rules.checksNewView) return isSigned;
  const reporters = new Set(changes.map(({ node }) => node));
  if (reporters.size < changes.length || reporters.size < rules.quorumOf(nodes.length)) return false;
  if (!changes.every((change) => change.view === view && nodes.includes(change.node) && isProven(electorate, change))) return false;
  const kept = keptBatches(electorate, changes);
  return (
    kept.length === proposals.length && kept.every(({ slot, digest }, i) => proposals[i]?.slot === slot && proposals[i].digest === digest)
  );
}
