/**
 * The gate of a suite: the limits of each entry, expected violations, and the comparison with a stored baseline.
 * The gate evaluates measurements; only checkers decide what a violation is.
 */
export { baselineOf, median, requireReplaceableBaseline, writeBaseline } from './baseline.ts';
export {
  baselineFileOf,
  type CheckedRun,
  checkCampaign,
  Gate,
  type GatedOutcome,
  gatedEntries,
  type NewBaseline,
  updateBaselines,
} from './gate.ts';
export { planHashOf } from './plan-hash.ts';
