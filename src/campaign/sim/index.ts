/**
 * Campaigns in the simulation: sets the options of `sim`, searches seeds for planted bugs, repeats runs and compares them event by event,
 * and moves plans between the simulation and real processes.
 */

export { ORDERED_SEED_COUNT } from './cheap-first.ts';
export { type SimPreset, simPreset } from './preset.ts';
export { type LeftBehind, movePlan, type RecordedRun, replayRun } from './replay.ts';
export { earliestFinding, type SimJob } from './seed-runner.ts';
export { type FoundBug, type SearchOptions, type SearchResult, searchSeeds, type Trial } from './seed-search.ts';
