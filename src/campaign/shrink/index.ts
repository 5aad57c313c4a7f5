/**
 * Shrinking: from a failing run to the smallest plan that still fails in the same way. `shrinkRun` is the entry point,
 * `shrinkPlan` the search; each `reduce*` function removes one kind of thing from the plan.
 */

export type { FailureRate, ShrinkProgress, ShrunkRun } from './shrink-result.ts';
export { shrinkRun } from './shrink-run.ts';
export { describeSize } from './story.ts';
