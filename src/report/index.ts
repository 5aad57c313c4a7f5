/**
 * Reports the outcome of runs: as an HTML page, in the terminal, and for other tools. Reporters read only their arguments (plan, verdict,
 * history, trace) and know neither the run's folder nor the code that created it.
 */
export { formatBugs, renderBugsMarkdown } from './bugs.ts';
export { type CampaignPage, collectCampaign, FaultCounts, RunList } from './campaign/index.ts';
export {
  collectHistory,
  collectReport,
  describeRemovedFrom,
  type MessageColumns,
  type MessageOutcome,
  messageOutcomeCodes,
  type ReportData,
  type ReportSource,
} from './data/index.ts';
export { type ExportFormat, type ExportSource, type ExportWindow, exportFormats } from './export/index.ts';
export { type BundleVersions, renderIssue } from './export/issue-text.ts';
export { renderAnnotations, stepSummary } from './github.ts';
export { renderBugs, renderCampaign, renderCrashSearch, renderHistories, renderReport } from './html/index.ts';
export { renderJunit } from './junit.ts';
export { renderMarkdown } from './markdown.ts';
export { type PlayedScenario, playedScenarios, tellFindings, withStories } from './result/index.ts';
export { stepsOfFindings } from './story/story.ts';
export {
  type CampaignReport,
  crashProgressLine,
  findingLines,
  formatCampaign,
  formatCrashSearch,
  formatReplay,
  formatRunDetails,
  formatRunLine,
  formatRuns,
  formatScenarioRuns,
  formatVerdict,
  labeled,
  type OtherViolation,
  type ProgressState,
  playedScenarioLines,
  progressLine,
  runsProgressLine,
  type SimProgress,
  scenarioLineFormat,
  simProgressLine,
  stepLines,
  type TerminalOptions,
  type VacuousSeed,
  wrapText,
} from './terminal/index.ts';
export {
  brief,
  type CampaignDocument,
  causeOfFailure,
  checkerFigures,
  countRuns,
  crashKindNames,
  describeAffected,
  describeCampaign,
  describeEffectiveFaults,
  describeGate,
  describeLimit,
  describeOccasion,
  describeOps,
  describeRules,
  describeStarvation,
  describeTarget,
  describeUnsent,
  evaluatedRules,
  explainFailure,
  explainOutcome,
  explainRun,
  FAULTS_GOAL,
  type FaultTally,
  failedNodeLines,
  firstLine,
  formatCount,
  formatDuration,
  formatFigure,
  formatMs,
  formatSeconds,
  groupBy,
  levelLines,
  nameAssertions,
  nameSearch,
  oneLine,
  plural,
  provesNothing,
  quote,
  type RunsBeyond,
  readable,
  readableJson,
  type SearchTerm,
  searchTerms,
  summarizeCrashSearch,
  summaryLines,
  titleOfChecker,
  worstRun,
} from './words/index.ts';
