/**
 * Checks the committed offsets of one log. The rules hold for every usual design: a commit may overwrite the offset or only raise it, a
 * listing may name the last processed offset or the next one, and commits may reach other nodes late.
 */
import { addIntegers, type Integer } from '../../src/core/index.ts';
import type { KeyOperations, Offset } from './kafka-operations.ts';
import type { KafkaRule } from './kafka-rules.ts';
import type { Citation, Violations } from './model.ts';
import { gapInFinalReads, type OperationLog } from './operations.ts';

/** Finds the first known message after an offset, or the first of the log. */
type MessageAfter = (offset: Integer | undefined) => { readonly offset: Integer; cite(): Citation } | undefined;
type Listing = KeyOperations['listings'][number];

/** `mayHideMessage`: whether the log can have a message whose offset nobody has seen. */
export function checkCommits(
  log: OperationLog,
  key: string,
  { commits, listings }: KeyOperations,
  violations: Violations<KafkaRule>,
  messageAfter: MessageAfter,
  mayHideMessage: () => boolean,
): { readonly finalListings: number; readonly doubt: string | undefined } {
  const answered = listings.filter(({ operation }) => operation.outcome === 'ok');
  const ofListings = checkAhead(key, commits, answered, violations, messageAfter, mayHideMessage);
  const finals = answered.filter(({ operation }) => operation.finalAt !== undefined);
  const lastListings = new Map(finals.map((listing) => [listing.operation.finalAt, listing]));
  for (const listing of lastListings.values()) checkKept(key, commits, listing, violations);
  const reads = listings.map(({ operation }) => operation);
  const isNeeded = log.declaresFinalReads && commits.some(({ operation }) => operation.outcome === 'ok');
  const gap = isNeeded ? gapInFinalReads(log, reads) : undefined;
  return { finalListings: lastListings.size, doubt: gap === undefined ? ofListings : `of the committed offsets, ${gap}` };
}

/** Returns a doubt if a listed offset can only be that of a message that nobody has seen. */
function checkAhead(
  key: string,
  commits: readonly Offset[],
  listings: readonly Listing[],
  violations: Violations<KafkaRule>,
  messageAfter: MessageAfter,
  mayHideMessage: () => boolean,
): string | undefined {
  let doubt: string | undefined;
  let highest: Offset | undefined;
  let begun = 0;
  for (const listing of listings.toSorted((a, b) => a.operation.complete - b.operation.complete)) {
    for (let next = commits[begun]; next !== undefined && next.operation.invoke < listing.operation.complete; next = commits[++begun])
      if (highest === undefined || next.offset > highest.offset) highest = next;
    const skipped = messageAfter(highest?.offset);
    if (listing.offset === undefined || listing.offset <= (skipped?.offset ?? addIntegers(highest?.offset ?? -1, 1))) continue;
    const commit = highest;
    const soFar = commit === undefined ? 'nothing had been committed' : `the highest commit so far was ${commit.offset}`;
    if (skipped === undefined && (doubt !== undefined || mayHideMessage())) {
      doubt ??= `the offset ${listing.offset} is listed although ${soFar}, which is wrong unless a message that nobody saw has that offset`;
      continue;
    }
    violations.add('committed-offset-ahead', () => ({
      key,
      operations: [
        citeListing(listing),
        ...(skipped === undefined ? [] : [skipped.cite()]),
        ...(commit === undefined ? [] : [citeCommit(commit)]),
      ],
      conclusion: `The listed offset is ${listing.offset}, but ${soFar}: a consumer would skip the ${skipped === undefined ? 'next messages' : `message at ${skipped.offset}`}.`,
    }));
  }
  return doubt;
}

/** Without names of nodes, a process stands for its node. */
function checkKept(key: string, commits: readonly Offset[], listing: Listing, violations: Violations<KafkaRule>): void {
  const { node, process, invoke, finalAt } = listing.operation;
  const own = commits.findLast(
    ({ operation }) =>
      operation.outcome === 'ok' &&
      operation.complete < invoke &&
      (node === undefined ? operation.process === process : operation.node === node),
  );
  if (own === undefined) return;
  const mayBeLater = ({ operation }: Offset): boolean => operation.outcome !== 'ok' || operation.complete > own.operation.invoke;
  const lowest = commits.filter(mayBeLater).reduce((low, commit) => (commit.offset < low.offset ? commit : low), own);
  // A consumer begins at 0 if no offset is listed.
  if ((listing.offset ?? 0) >= lowest.offset) return;
  violations.add('committed-offset-lost', () => ({
    key,
    operations: [citeListing(listing), citeCommit(own)],
    conclusion: `The commit of ${own.offset} was acknowledged, and no commit below ${lowest.offset} can have followed it, but in the end ${finalAt} lists ${listing.offset ?? 'no offset'}.`,
  }));
}

function citeListing({ operation, offset }: Listing): Citation {
  return [operation, `list-committed-offsets = ${offset ?? 'nothing'}`];
}

function citeCommit({ operation, offset }: Offset): Citation {
  return [operation, `commit-offsets ${offset}`];
}
