/** Many runs: draws their plans (`explore`), runs seeds (`sim`), shrinks failures, searches for planted bugs, gates and merges the results. */

export { findSlowerBugs, searchOnProcesses, summarizeTrials } from './bug-search.ts';
export {
  type CampaignIdentity,
  type CampaignKeeper,
  hashCampaignDefinition,
  keepCampaignPage,
  keepFailures,
  openCampaignRecord,
  rebuildCampaignPage,
  renderCampaignPage,
  selectionOf,
  toldCampaign,
} from './campaign-record.ts';
export { type CampaignResult, type CountedCampaign, campaignOf, describeLeftRuns, ungatedOverview } from './campaign-result.ts';
export { chooseCampaigns, findCampaigns, lineageOf, outstandingRuns } from './choose-campaigns.ts';
export {
  deepSeedOf,
  drawDeepPlan,
  drawLocalPlan,
  drawPlan,
  type ExploreStrategy,
  type Fixed,
  longScenarioOf,
  possibleRandomFaults,
  type SeedShares,
  type SeedStrategies,
  seedSharesOf,
  strategyOfSeed,
  variationOf,
} from './explore/index.ts';
export { withFollowUps } from './follow-up.ts';
export {
  baselineFileOf,
  baselineOf,
  gatedEntries,
  type NewBaseline,
  planHashOf,
  requireReplaceableBaseline,
  updateBaselines,
  writeBaseline,
} from './gate/index.ts';
export { mergeCampaigns } from './merge.ts';
export { listRuns, type PlannedRun, type RunPosition } from './planned-runs.ts';
export { type CampaignObserver, type CampaignOptions, runCampaign } from './run-campaign.ts';
export { schedule } from './schedule.ts';
export { describeSize, type FailureRate, type ShrinkProgress, type ShrunkRun, shrinkRun } from './shrink/index.ts';
export {
  type LeftBehind,
  movePlan,
  ORDERED_SEED_COUNT,
  type RecordedRun,
  replayRun,
  type SimJob,
  type SimPreset,
  searchSeeds,
  simPreset,
  type Trial,
} from './sim/index.ts';
export { tryPowerCut } from './try-power-cut.ts';
