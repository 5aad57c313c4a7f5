/**
 * Turns stored JSON into today's types (docs/formats.md). What any release has written is checked and migrated here, once, when it is
 * read, so no other module knows an older shape. A figure that was never measured stays absent. This module opens no files.
 */
export { type BaselineEntries, baselineFormat, parseBaseline } from './baseline.ts';
export { parseCampaign } from './campaign.ts';
export { describeNewerFormat } from './newer.ts';
export { isStoredFaultOfModule, migratePlan } from './plan.ts';
export { outcomeOfVerdict, parseVerdict } from './verdict.ts';
