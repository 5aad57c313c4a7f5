/**
 * The data of a campaign's page, which `html` renders. Runs with the same result are grouped, coverage is summed, and runs that are missing
 * are listed.
 */
export { collectCampaign } from './collect.ts';
export { FaultCounts } from './coverage.ts';
export type { CampaignPage } from './page-data.ts';
export { RunList } from './run-list.ts';
