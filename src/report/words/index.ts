/** Texts that all outputs share: the sentence for each outcome, formatted numbers and times, and text made safe to display. */

export { brief, capitalize, readable, readableJson } from '../../core/index.ts';
export * from './bugs.ts';
export * from './campaign.ts';
export * from './crash-search.ts';
export * from './downtime.ts';
export * from './faults.ts';
export * from './next-steps.ts';
export * from './outcome.ts';
export * from './overview.ts';
export * from './readable.ts';
export * from './rules.ts';
export * from './scenarios.ts';
export * from './search.ts';
export * from './sometimes.ts';
export * from './stored-command.ts';
export * from './target.ts';
export * from './transactions.ts';
