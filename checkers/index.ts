/** The registry of checkers, one folder for each. */
import type { Checker } from '../src/core/index.ts';
import { agreement } from './agreement/index.ts';
import { atomicCommitment } from './atomic-commitment/index.ts';
import { constantSum } from './constant-sum/index.ts';
import { eventualCheckers } from './eventual/index.ts';
import { failureDetection } from './failure-detection/index.ts';
import { happensBefore } from './happens-before/index.ts';
import { invariants } from './invariants/index.ts';
import { leaderElection } from './leader-election/index.ts';
import { linearizability } from './linearizability/index.ts';
import { mutualExclusion } from './mutual-exclusion/index.ts';
import { performance } from './performance/index.ts';
import { raftSafety } from './raft-safety/index.ts';
import { rangeOwnership } from './range-ownership/index.ts';
import { withNoteOnStaleReads } from './stale-reads.ts';
import { statistics } from './statistics/index.ts';
import { bank, causalConsistency, closedPredicate, listAppend, rwRegister, sequentialConsistency } from './transactions/index.ts';

/** For `faultline check FILE --model NAME`, which checks a history file without a run. */
export {
  checkHistory,
  type FieldMap,
  FileError,
  fileFormats,
  historyInStore,
  type Model,
  modelNamed,
  modelNames,
  parseExactJson,
  parseFieldMap,
  textOf,
} from './linearizability/index.ts';
export { checkHistoryFile, checkRecords, fileModelNames, type HistoryCheck, type HistoryFileOptions } from './recorded-histories.ts';
export { keyModels, strongestLevels } from './transactions/index.ts';

export const checkers: ReadonlyMap<string, Checker> = new Map(
  [
    withNoteOnStaleReads(linearizability),
    sequentialConsistency,
    causalConsistency,
    raftSafety,
    rangeOwnership,
    agreement,
    atomicCommitment,
    constantSum,
    listAppend,
    rwRegister,
    closedPredicate,
    bank,
    ...eventualCheckers,
    invariants,
    mutualExclusion,
    leaderElection,
    failureDetection,
    happensBefore,
    statistics,
    performance,
  ].map((checker) => [checker.name, checker]),
);
