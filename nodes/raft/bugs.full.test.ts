import { describe, expect, it } from 'vitest';
import { drawPlan } from '../../src/campaign/explore/index.ts';
import { testEntry } from '../../src/campaign/test-support/entry.ts';
import { simulateRun } from '../../src/run/simulated-run.ts';
import { plantedBugs } from './bugs.ts';

/**
 * For each bug a seed whose drawn plan exposes it. When plans change, another seed may be needed: run with FAULTLINE_FIND_SEEDS=1000 to
 * search for it among so many.
 */
const seeds: Readonly<Record<string, number>> = {
  'stale-read': 1,
  'leader-read-unconfirmed': 1,
  'read-before-first-commit': 4,
  'read-before-applied': 4,
  'lease-from-answer': 75,
  'read-id-reused': 1143,
  'late-refusal-confirms-read': 1661,
  'lease-kept-in-transfer': 22,
  'lease-forgotten-in-restart': 290,
  'vote-not-persisted': 1,
  'vote-before-durable': 1,
  'vote-forgotten': 1,
  'no-vote-for-itself': 1,
  'refusals-counted': 5,
  'late-votes-counted': 46,
  'repeated-votes-counted': 10,
  'one-vote-elects': 2,
  'vote-with-old-term': 1,
  'old-election-timer-kept': 1,
  'pre-votes-counted': 2,
  'longer-log-wins': 17,
  'later-term-wins': 17,
  'log-not-compared': 9,
  'longer-log-never-votes': 2042,
  'leader-not-protected': 52,
  'deposed-leader-continues': 6,
  'newer-term-in-reply-ignored': 52,
  'ack-before-fsync': 1,
  'leader-counts-unsynced': 1,
  'nothing-durable': 1,
  'failed-write-ignored': 5,
  'damaged-log-cut': 8,
  'truncate-on-every-append': 2,
  'rollback-to-commit': 4,
  'old-tail-kept': 2,
  'old-leader-followed': 2,
  'previous-entry-unchecked': 9,
  'whole-log-acknowledged': 43,
  'refusal-counted-as-match': 13,
  'late-acknowledgements-counted': 120,
  'lost-entries-not-repeated': 2,
  'commit-previous-term': 1,
  'follower-commits-too-much': 2,
  'half-is-enough': 1,
  'learners-counted': 11,
  'answer-before-commit': 3,
  'answer-by-index': 6,
  'unknown-reported-as-failed': 1,
  'retry-applied-twice': 1,
  'older-snapshot-installed': 6,
  'transaction-reads-early': 89,
  'snapshot-without-sessions': 1,
  'conflict-kept-behind-snapshot': 9,
  'members-changed-in-one-step': 10,
  'next-change-too-early': 10,
};

const searched = Number(process.env['FAULTLINE_FIND_SEEDS'] ?? 0);

function findingsOf(bug: string, seed: number): string[] {
  const variants = Object.fromEntries(testEntry.system.nodes.map((node) => [node, bug]));
  const expansion = drawPlan({ ...testEntry, system: { ...testEntry.system, variants } }, seed, 'swarm');
  const { checkers } = simulateRun({ expansion, reproduce: () => '' }).verdict;
  return Object.entries(checkers).flatMap(([name, { verdict, reason }]) => (verdict === 'invalid' ? [`${name} ${reason}`] : []));
}

describe('a planted bug is found by drawn faults', () => {
  it.each(plantedBugs)('$name', ({ name, foundBy }) => {
    let seed = seeds[name] ?? 1;
    const isExpected = (finding: string): boolean => foundBy.some((by) => by.split('/').every((part) => finding.includes(part)));
    for (const last = seed + searched; seed < last && !findingsOf(name, seed).some(isExpected); ) seed += 1;
    if (searched > 0) console.log(`  '${name}': ${seed},`);
    expect(findingsOf(name, seed).filter(isExpected)).not.toEqual([]);
  });
});
