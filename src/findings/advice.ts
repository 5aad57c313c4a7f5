/**
 * What usually causes each common kind of finding, and what fixes it. The run proves neither, so every output calls them usual. Where the
 * record rules a usual cause out, the advice leaves it out too.
 */
import { type Advice, type FaultReport, type Finding, stateUnder } from '../core/index.ts';
import { overlap } from './dating.ts';
import { nameOfAnomaly } from './headline.ts';
import { wrongAnswerOf } from './kinds/linearizability.ts';
import { transactionsOf } from './kinds/transactions.ts';
import { latestLeader, mayHaveLed } from './node-states.ts';

/** The advice of the finding itself, or else that of its anomaly. Undefined for a kind whose causes have too little in common. */
export function adviceFor(finding: Pick<Finding, 'rule' | 'evidence' | 'about' | 'harm'>): Advice | undefined {
  if (finding.about?.advice !== undefined) return finding.about.advice;
  if (wrongAnswerOf(finding)?.otherKey !== undefined) return crossedKeys;
  // The name of an anomaly of transactions ends with Adya's: `write skew (G2-item)`.
  const anomaly = nameOfAnomaly(finding)?.replace(/ \(.*\)$/, '') ?? '';
  // A transaction may have been rolled back as reported, and only its isolation failed.
  if (anomaly === 'aborted read' && transactionsOf(finding) !== undefined) return undefined;
  const isolation = ofIsolation.get(anomaly);
  if (isolation === undefined) return byAnomaly.get(anomaly);
  const { level } = transactionsOf(finding) ?? {};
  if (level === undefined) return isolation;
  // The run cannot see whether the transactions really had the level that it checked.
  const fix = `The level ${level} forbids this. Check that every transaction really runs at that level; if so, the database has a bug.`;
  return { cause: isolation.cause, fix };
}

/** Gives a dated finding about a missed write the advice that fits the nodes' roles and the faults of its time. */
export function withFittingAdvice(finding: Finding, faults: readonly FaultReport[]): Finding {
  const advice = finding.about?.advice === undefined ? fittingAdvice(finding, faults) : undefined;
  return advice === undefined ? finding : { ...finding, about: { ...finding.about, advice } };
}

function fittingAdvice(finding: Finding, faults: readonly FaultReport[]): Advice | undefined {
  const { kind } = wrongAnswerOf(finding) ?? {};
  const { when, states = [] } = finding;
  const [write, answer] = states;
  if (when === undefined || (kind !== 'lost-write' && kind !== 'stale-read' && kind !== 'missed-write')) return undefined;
  const hasRestart = faults.some(({ kind: faultKind, state, beganAtMs = 0, endedAtMs = Infinity }) => {
    const sinceWrite = { fromMs: Math.min(when.fromMs, write?.atMs ?? Infinity), toMs: when.toMs };
    return stateUnder(faultKind) === 'down' && state === 'in-force' && overlap({ fromMs: beganAtMs, toMs: endedAtMs }, sinceWrite);
  });
  if (kind === 'lost-write') return hasRestart ? undefined : lostInFailover;
  if (write?.moment !== 'write' || answer === undefined) return undefined;

  const reader = answer.nodes.find(({ node }) => node === answer.node);
  // A follower has passed the write on, but a leader acknowledges it itself, even one that has been replaced.
  const acknowledger = write.nodes.find(({ node, leads }) => leads && node === write.node);
  const writer = acknowledger ?? latestLeader(write.nodes);
  if (reader?.leads !== true || writer === undefined) return undefined;
  // A role that has changed between two polls is not known.
  if ([reader, ...(acknowledger === undefined ? write.nodes : [acknowledger])].some(mayHaveLed)) return undefined;
  if (reader.node === writer.node && reader.epoch === writer.epoch) return kind === 'stale-read' ? readBeforeApplied : undefined;
  if (reader.epoch === undefined || writer.epoch === undefined) return undefined;
  if (reader.epoch < writer.epoch) return readAtOldLeader;
  return kind === 'stale-read' || !hasRestart ? readAtNewLeader : undefined;
}

const lostInFailover: Advice = {
  cause: 'The write was acknowledged before enough nodes had it, or a node without it took over.',
  fix: 'Acknowledge a write only when a majority has it, and let only an up-to-date node take over.',
};

const readAtOldLeader: Advice = {
  cause: 'A leader that had been replaced answered from its own copy.',
  fix: 'Let a leader confirm with a majority that it still leads before it answers a read.',
};

const readAtNewLeader: Advice = {
  cause: 'A new leader answered before it knew what its predecessor had committed, or it was elected without that write.',
  fix: 'Let a new leader commit and apply an entry of its own before it answers reads, and let only an up-to-date node take over.',
};

const readBeforeApplied: Advice = {
  cause: 'The leader answered from a state that did not yet contain all that it had acknowledged.',
  fix: 'Let a read wait until everything that was committed before it has been applied.',
};

const crossedKeys: Advice = {
  cause: 'A reply was given to another request than its own, or two keys share their storage.',
  fix: 'Match each reply to its request by an id that is never used again, also after a restart or a change of the leader.',
};

const duplicate: Advice = {
  cause: 'A write succeeded but its reply was lost, so a client, driver or queue sent it again.',
  fix: 'Give each request an id, store the id atomically with its effect, and ignore an id that is already stored.',
};

const lostWrite: Advice = {
  cause: 'The write was acknowledged before it was on disk, or before it was on the node that took over.',
  fix: 'Acknowledge a write only when a majority has synced it, and let only an up-to-date node take over.',
};

const failedButCommitted: Advice = {
  cause: 'A timeout or a broken connection was reported as a failure, although the write may have been committed.',
  fix: 'Report such an outcome as unknown, over HTTP with a status 5xx.',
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
    'aborted write': failedButCommitted,
    'aborted read': failedButCommitted,
  }),
);

/** The fixes are for findings that name no level. */
const ofIsolation: ReadonlyMap<string, Advice> = new Map(
  Object.entries({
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
