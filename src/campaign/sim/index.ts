/**
 * Campaigns in the simulation: runs many seeds on all cores and decides one outcome, repeats runs and compares them event by event, and
 * moves plans between the simulation and real processes.
 */

export { runSimCampaign, type SimObserver } from './preset.ts';
export { type LeftBehind, movePlan, type RecordedRun, type Replay, replayRun } from './replay.ts';
export { earliestFinding } from './seed-runner.ts';
export { type FoundBug, type SearchOptions, type SearchResult, searchSeeds, type Trial } from './seed-search.ts';
