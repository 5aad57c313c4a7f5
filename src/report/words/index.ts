/** Texts that all outputs share: the sentence for each outcome, formatted numbers and times, and text made safe to display. */

export { brief, capitalize, readable, readableJson } from '../../core/index.ts';
export { describeSearch, describeSearchFurther, describeSearchTime, describeSeeds, nameSearch } from './bugs.ts';
export {
  bugNotFound,
  type CampaignCoverage,
  type CampaignDocument,
  compareToLimit,
  countRuns,
  describeCampaign,
  describeGate,
  describeLimit,
  describeRepeats,
  explainBriefly,
  explainRun,
  type FaultTally,
  failedLimits,
  groupBy,
  nameLimit,
  nameRun,
  outcomeTitle,
  type RunState,
  type RunsBeyond,
  runStates,
  type StateCounts,
  stateOfRun,
  sumOfCounts,
  weightOfRun,
  worstRun,
} from './campaign.ts';
export {
  checkerFigures,
  describeDuration,
  describeFigures,
  describeLoad,
  describeOps,
  evaluatedRules,
  explainOutcome,
  formatCount,
  formatDuration,
  formatFigure,
  formatMs,
  formatNumber,
  formatSeconds,
  type OutcomeText,
  onlyMeasures,
  plural,
  provesNothing,
  reasonOf,
  scheduledFaults,
  spaced,
  titleOfChecker,
} from './outcome.ts';
export {
  causeOfFailure,
  explainFailure,
  type FailureCause,
  failedNodeLines,
  firstLine,
  firstSentences,
  oneLine,
  openingOfFailure,
  quote,
} from './readable.ts';
export { countRules, describeRules } from './rules.ts';
export { type SearchTerm, searchTerms } from './search.ts';
export { describeSometimes, nameAssertions } from './sometimes.ts';
export { describeStruck, describeTarget } from './target.ts';
export {
  describeCase,
  describeOmitted,
  describeOrigin,
  describeOutcome,
  levelLines,
  type Step,
  stepsOfTransactions,
  summaryLines,
} from './transactions.ts';
