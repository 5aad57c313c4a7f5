/** What usually causes each common kind of finding, and what fixes it. The run proves neither, so every output calls them usual. */
import type { Advice, Finding } from '../core/index.ts';
import { nameOfAnomaly } from './headline.ts';

/** The advice of the finding's rule, or else that of its anomaly. Undefined for a kind whose causes have too little in common. */
export function adviceFor(finding: Pick<Finding, 'rule' | 'evidence' | 'about' | 'harm'>): Advice | undefined {
  // The name of an anomaly of transactions ends with Adya's: `write skew (G2-item)`.
  const anomaly = nameOfAnomaly(finding)?.replace(/ \(.*\)$/, '') ?? '';
  return finding.about?.advice ?? byAnomaly.get(anomaly);
}

const duplicate: Advice = {
  cause: 'A write succeeded but its reply was lost, so a client, driver or queue sent it again.',
  fix: 'Give each request an id, store the id atomically with its effect, and ignore an id that is already stored.',
};

const lostWrite: Advice = {
  cause: 'The write was acknowledged before it was on disk, or before it was on the node that took over.',
  fix: 'Acknowledge a write only when a majority has synced it, and let only an up-to-date node take over.',
};

const byAnomaly: ReadonlyMap<string, Advice> = new Map(
  Object.entries({
    'duplicate write': duplicate,
    'write applied twice': duplicate,
    'lost write': lostWrite,
    'lost commit': lostWrite,
    'stale read': {
      cause: 'A node answered from its own copy while it was behind, or after another node had become the leader.',
      fix: 'Read at the leader, and let it confirm with a majority that it still leads before it answers.',
    },
    'stale read or lost write': {
      cause: 'A node that did not have the write answered: it was behind, or the write was acknowledged too early.',
      fix: 'Acknowledge a write only when a majority has synced it, and confirm each read with a majority.',
    },
    'aborted write': {
      cause: 'A timeout or a broken connection was reported as a failure, although the write may have been committed.',
      fix: 'Report such an outcome as unknown, over HTTP with a status 5xx.',
    },
    'lost update': {
      cause: 'Two transactions read the same value, and each wrote a result that ignores the other.',
      fix: 'Change the value in one statement, lock it when reading it (SELECT FOR UPDATE), or use serializable isolation and retry.',
    },
    'write skew': {
      cause: 'Each transaction read what the other changed, and wrote elsewhere. Snapshot isolation allows that.',
      fix: 'Use serializable isolation and retry, or lock the rows that a transaction only reads.',
    },
    'read skew': {
      cause: 'The statements of one transaction read from different snapshots, as they do under read committed.',
      fix: 'Read everything from one snapshot, with snapshot or serializable isolation.',
    },
  }),
);
