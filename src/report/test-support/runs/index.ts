/** Made-up runs for tests of the report: five nodes, ten clients, five faults, and what the real checkers find in them. */

export { hostileText, makeCampaign, manyRuns } from './make-campaign.ts';
export { makeLongRun } from './make-long-run.ts';
export { makeRun, observationsOf, type TestRun } from './make-run.ts';
export { ofScenario, scenarioRuns, unavailable } from './make-scenarios.ts';
