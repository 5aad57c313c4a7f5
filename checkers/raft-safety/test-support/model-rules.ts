import type { NodeId } from '../../../src/core/index.ts';
import type { ScenarioEntry } from './scenario.ts';

/** The rules of Raft that a model node can break. */
export interface ModelRules {
  readonly voteDurable: boolean;
  readonly entriesDurable: boolean;
  readonly countsOwnTermOnly: boolean;
  readonly removesConflictsOnly: boolean;
  readonly comparesLogs: boolean;
  readonly knowsDuplicates: boolean;
  readonly bindsCommitToLog: boolean;
  readonly countsVotersOnce: boolean;
  readonly snapshotsHaveSessions: boolean;
  readonly snapshotsAreApplied: boolean;
  readonly installsOnlyNewer: boolean;
}

export const correctRules: ModelRules = {
  voteDurable: true,
  entriesDurable: true,
  countsOwnTermOnly: true,
  removesConflictsOnly: true,
  comparesLogs: true,
  knowsDuplicates: true,
  bindsCommitToLog: true,
  countsVotersOnce: true,
  snapshotsHaveSessions: true,
  snapshotsAreApplied: true,
  installsOnlyNewer: true,
};

export type ModelMessage = { readonly from: NodeId; readonly to: NodeId; readonly term: number } & (
  | { readonly type: 'vote'; readonly lastIndex: number; readonly lastTerm: number }
  | { readonly type: 'vote-reply'; readonly granted: boolean }
  | {
      readonly type: 'append';
      readonly previousIndex: number;
      readonly previousTerm: number;
      readonly entries: readonly ScenarioEntry[];
      readonly commitIndex: number;
    }
  /** The snapshot covers these entries. */
  | { readonly type: 'snapshot'; readonly covered: readonly ScenarioEntry[] }
  | { readonly type: 'append-reply'; readonly success: boolean; readonly matchIndex: number }
  | { readonly type: 'snapshot-reply'; readonly success: boolean; readonly matchIndex: number }
);
