/**
 * The data that a report shows about one run, collected once from its plan, verdict, history and trace. Every list and text has a named
 * size limit. The page and all other outputs that draw a run read this data and never the run's folder.
 */
export { collectReport, type ReportSource } from './collect.ts';
export { isWithinAny, NEAR_MS, overlapsAny, spansNear, spansNearFindings } from './near-findings.ts';
export { ROLE_CHANGES_MAX } from './nodes.ts';
export { collectHistory, type DrawnHistory } from './operations.ts';
export { describeRemovedFrom } from './power-cuts.ts';
export type {
  FaultInterval,
  IndexSeries,
  MessageColumns,
  MessageOutcome,
  NodeLine,
  NodeLines,
  NodeTimeline,
  OperationColumns,
  ReportData,
  RoleChange,
  Span,
  TraceLine,
} from './report-data.ts';
export { absent, columnNames, isRefusal, lowerBound, messageColumnNames, messageOutcomeCodes, outcomeCodes } from './report-data.ts';
export { describeTraceFields } from './trace-text.ts';
