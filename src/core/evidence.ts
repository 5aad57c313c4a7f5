/**
 * The kinds of `Finding.evidence` that Faultline understands, told apart by `type`. Checkers write them, and `src/findings` reads them. Any
 * other JSON object is evidence too: the report shows its fields as they are.
 */

import type { AnomalyKind } from './checker.ts';
import type { CitedFaults } from './cited-faults.ts';
import type { ConsistencyLevel } from './consistency.ts';
import type { Json } from './json.ts';
import type { ClientEvent, NodeId } from './operation.ts';

export type EvidenceType = (
  | LinearizabilityEvidence
  | LogsEvidence
  | CrashEvidence
  | StuckEvidence
  | TransactionsEvidence
  | OperationsEvidence
)['type'];

/** Why no order explains the operations of a key. */
export type LinearizabilityEvidence = Contradiction & {
  readonly type: 'linearizability';
  readonly anomaly: Anomaly;
  readonly whyNot: readonly WhyNot[];
  readonly smallest?: SmallestProof;
};

/** The logs of nodes side by side, by name. An unknown log is null. */
export type LogsEvidence = {
  readonly type: 'logs';
  /** The index that the finding is about. */
  readonly index?: number;
  readonly logs: Readonly<Record<string, LogExcerpt | null>>;
};

/** A node that ended by itself, with the fields of a `FailedNode`. */
export type CrashEvidence = {
  readonly type: 'crash';
  readonly node: NodeId;
  readonly what: string;
  readonly lastLines: readonly string[];
  /** The index in the history at which it happened. */
  readonly event?: number;
  /** The node itself, and those whose answers may depend on it. Absent if the record does not show that. */
  readonly dependents?: readonly NodeId[];
  /** The system must keep its data if this node dies: it is durable, or the run has killed the node too, and no other has crashed. */
  readonly isTolerated?: true;
};

/** What a quorum of healthy nodes did not achieve in time, and the status of each node then. */
export type StuckEvidence = {
  readonly type: 'liveness';
  readonly waitedFor: 'agreement' | 'write' | 'read';
  readonly states: readonly string[];
};

/** Transactions that the promised level does not allow together: a cycle of dependencies, or an anomaly without a cycle. */
export type TransactionsEvidence = {
  readonly type: 'transactions';
  /** The formal name, as in Elle: `G2-item`, `G-single-item-realtime`, `lost-update`. */
  readonly kind: string;
  /** `write skew`. */
  readonly commonName: string;
  /** The promised level, and the weakest levels that forbid the anomaly. Absent for a bank, whose total does not depend on a level. */
  readonly level?: ConsistencyLevel;
  readonly forbiddenBy?: readonly ConsistencyLevel[];
  readonly transactions: readonly TransactionView[];
  /** In a cycle, edge i leads from transaction i to transaction i + 1, and the last edge to the first transaction. */
  readonly edges: readonly DependencyView[];
  readonly isCycle: boolean;
  /** In place of `edges`, if the cycle depends on an order of writes that no read shows. */
  readonly cases?: readonly CaseView[];
  /** One sentence that follows the edges: why this is impossible. */
  readonly conclusion: string;
  /** Set if this is the view of an `OperationsEvidence`: each transaction is a single operation. */
  readonly areOperations?: true;
};

/** One order of two writes to a key. Cases come in pairs, one for each order. */
export type CaseView = {
  /** `1`, `2`, `2.1`. A case also makes the assumptions of those that its label begins with. */
  readonly label: string;
  /** A sentence, and the two writes that it orders. The order holds for all keys that both transactions wrote. */
  readonly assumption: string;
  readonly earlier: DependencyView['from'];
  readonly later: DependencyView['from'];
  /** A cycle among some of the transactions. Empty if the cases that follow divide this one. */
  readonly edges: readonly DependencyView[];
};

/** The few operations that break a rule about a set, a counter, a queue or a log. */
export type OperationsEvidence = {
  readonly type: 'operations';
  /** The rule, and how often it was broken. The operations show one case. */
  readonly kind: string;
  readonly count: number;
  /** In order of invocation. */
  readonly operations: readonly CitedOperationView[];
  /** Set if the wrong answer lacks what an acknowledged operation added: on every node, or only on the one that answered. */
  readonly lacks?: 'everywhere' | 'there';
  readonly conclusion: string;
};

export type CitedOperationView = Pick<TransactionView, 'invoke' | 'complete' | 'line' | 'process' | 'node' | 'outcome'> & {
  readonly f: string;
  /** What it did, with long answers shortened: `read of 87 elements, without 12`. */
  readonly text: string;
  /** Its answer is the one that the others contradict. */
  readonly isWrong: boolean;
  /** The faults that `text` names. Only calls of an application have them. */
  readonly faults?: CitedFaults;
};

export type TransactionView = {
  /** How sentences call it: `T` and the index of its invocation. */
  readonly name: string;
  /** Indexes in the history; `complete` is null if the transaction did not complete. */
  readonly invoke: number;
  readonly complete: number | null;
  /** The line of its last event, if the history is a file. */
  readonly line?: number;
  readonly process: number;
  readonly node?: string;
  readonly outcome: 'ok' | 'fail' | 'info' | 'open';
  readonly steps: readonly StepView[];
  /** Of a long transaction, steps that are not cited may be left out. */
  readonly stepsOmitted?: number;
};

export type StepView = {
  /** `r`, `append` or `w`; in a bank, `read` or `transfer`. */
  readonly f: string;
  readonly key: Json;
  /** The value that was written or read. Null for a read without an answer. */
  readonly value: Json;
  /** The step for people, with long lists shortened: `read x = [1 2]`, `append 3 to x`. */
  readonly text: string;
  /** The step is part of the anomaly. */
  readonly isCited: boolean;
};

/** One transaction must come before another. */
export type DependencyView = {
  /**
   * `ww`: the second overwrote the first. `wr`: the second read the first's write. `rw`: the first did not see the second's write.
   * `process`: one client ran both in this order. `realtime`: the first completed before the second began.
   */
  readonly kind: 'ww' | 'wr' | 'rw' | 'process' | 'realtime';
  /** Positions in `transactions` and in their `steps`. The step is null if the edge concerns the whole transaction. */
  readonly from: { readonly transaction: number; readonly step: number | null };
  readonly to: { readonly transaction: number; readonly step: number | null };
  readonly sentence: string;
};

export type LogExcerpt = { readonly lastIndex: number; readonly entries: readonly { readonly index: number }[] };

/** An operation as the report draws it and messages name it. */
export type OperationView = {
  /** Indexes in the history; `complete` is null if the operation did not complete. */
  readonly invoke: number;
  readonly complete: number | null;
  readonly process: number;
  readonly node: string | null;
  readonly f: string;
  /** The argument and the answer; `output` is null if the operation did not complete. */
  readonly input: Json;
  readonly output: Json;
  /** The value that a failed compare-and-swap found; absent if it is unknown. */
  readonly seen?: Json;
  readonly outcome: 'ok' | 'fail' | 'info' | 'open';
  readonly fromNs: number;
  readonly toNs: number | null;
};

export type PossibleState = { readonly state: Json; readonly lastChange: OperationView | null };

/** The evidence of porcupine-wasm, with the process, node and time of each operation. */
export type Contradiction = {
  /** The operation whose answer no order explains. */
  readonly operation: OperationView;
  /** The last part of the longest order that explains the earlier operations, with the value after each. */
  readonly order: readonly (OperationView & { readonly state: Json })[];
  readonly orderOmitted: number;
  /** Possible values of the key when the answer came, and the operation that left each; complete if `statesComplete`. */
  readonly states: readonly PossibleState[];
  readonly statesOmitted: number;
  readonly statesComplete: boolean;
  /** Operations that had no known end at that moment; `ordered`: the operation is in `order`. */
  readonly open: readonly (OperationView & { readonly ordered: boolean })[];
  readonly openOmitted: number;
};

/** The part of a history file that its page draws: the first operations, and those that findings name. */
export interface HistoryExcerpt {
  /** In the order in which they were checked. */
  readonly events: readonly ClientEvent[];
  /** Where the user finds each event, and what these numbers count: `line` or `event`. */
  readonly places: readonly number[];
  readonly unit: string;
  /** The number of operations at the start among which none is left out. */
  readonly leadingCount: number;
}

export type Anomaly = {
  /** `unexplained` if no other kind is certain. */
  readonly kind: AnomalyKind | 'unexplained';
  /** The acknowledged write that is missing in the answer. */
  readonly missed: OperationView | null;
  /** The operation that wrote the value, or the part of it, that is wrong: a failed write, or one that took effect twice. */
  readonly wrote: OperationView | null;
  /**
   * The later operation that proves that the missing write was lost, or that it was not. For `value-returned`: the operation that first saw
   * the older write.
   */
  readonly witness: OperationView | null;
  /** For a lost write: the first answer without it, if the contradiction is about another one. The key then had an earlier error too. */
  readonly answer?: OperationView;
  /**
   * The further operations without which the ones above do not contradict each other, in the order of their calls. Absent if they need
   * none. Null if they do, and no few were found.
   */
  readonly further?: readonly OperationView[] | null;
  /** For a value that nobody wrote to its key: the last write of it to another key. */
  readonly elsewhere?: { readonly key: string; readonly write: OperationView };
};

/**
 * Why an operation that was open at the wrong answer does not explain it: it is `impossible` in that state, or `no-help`: it leaves another
 * state, which is wrong too.
 */
export type WhyNot = { readonly invoke: number; readonly next: 'impossible' | 'no-help'; readonly state: Json };

/** The result of `minimize` of porcupine-wasm, with the operations of the run. Its documentation says what the result proves. */
export type SmallestProof = {
  /**
   * No order explains these operations, whatever the other operations of the key saw. `weakened` says that the proof needs less than was
   * recorded of the operation; `complete` is null if it does not need the answer.
   */
  readonly operations: readonly (OperationView & { readonly weakened: 'none' | 'unknown-outcome' | 'widened' })[];
  readonly originalOperations: number;
  /** Information that was removed from all operations, as text: the proof needs only what remains. */
  readonly forgotten: readonly string[];
  /** False if the time ran out: then a smaller proof may exist. */
  readonly complete: boolean;
};
