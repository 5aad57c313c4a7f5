/**
 * What findings mean: their headlines, their order, their times and causes, and the operations that they cite. Only this module reads the fields of
 * evidence. A new kind of evidence needs its type in `core/evidence.ts`, a file in `kinds/`, a line in `kinds/index.ts` and a view in the report.
 */
export { acceptableFindings, knownEntryFor, openFieldsOf, whatClassHides } from './acceptance.ts';
export { adviceFor } from './advice.ts';
export { describeWhen, nameScenarios, withCircumstances } from './circumstances.ts';
export { describeClientLoss, nodeToBlame } from './consequences.ts';
export { type DeclaredSnapshots, describeBeforeDifference } from './differences.ts';
export { describeFinding, leadAsFinding, nameOfAnomaly, oneOfEachKind, ownAnomalyOf, titleOfFinding } from './headline.ts';
export { collectFailedNodes, describeFailedNode } from './kinds/crash.ts';
export { failureKindOf, findingOperations, otherFieldsOf } from './kinds/index.ts';
export { anomalyKindOf, anomalyNames, describeLoss, wrongAnswerOf } from './kinds/linearizability.ts';
export { type Log, readLogsEvidence } from './kinds/logs.ts';
export { summarySentences } from './kinds/operations.ts';
export { parseConsistencyLevels, transactionsOf } from './kinds/transactions.ts';
export { classOfFinding, distinctFindings, knownReasonOf, markKnown } from './known.ts';
export { describeState, StatusLog } from './node-states.ts';
export { describeViolation, type Outline, outlineFindings, outlineViolation } from './outline.ts';
export { unseenSyncRemarks } from './power-cuts.ts';
export { findingsInOrder, leadingFinding, orderFindings, type ReportedFinding, weightOf } from './rank.ts';
export { withWitnessedResets } from './witnessed-resets.ts';
