/**
 * The run directory. It is written while the run goes on, so a killed harness loses nothing that was recorded.
 *
 *     <root>/<plan>/<time>-<seed>/  plan.json  history.jsonl  notes.jsonl  observations.jsonl  trace/<node>.jsonl  logs/<node>.log  work/
 *                                   log-times.jsonl  verdict.json  report.html
 *     <root>/latest -> the newest
 *     <root>/<suite>/<time>.campaign.json              the results of all runs of one command
 *     <root>/<suite>/<time>.campaign.html              the page of these runs, if there are several
 *     <root>/<suite>/<time>.failures.json              the failed runs of `sim`, which writes no campaign file unless it is a shard
 *
 * Each run creates a new folder and never changes an earlier one. A folder contains `running.json` while its harness is alive.
 */
export {
  campaignPageOf,
  cleanCampaigns,
  findCampaign,
  findCampaignOrFailures,
  freeCampaignPage,
  hasCampaigns,
  listCampaignPages,
  listCampaignsWithoutPage,
  newestCampaigns,
  readCampaigns,
  replaceCampaign,
  type StoredCampaign,
  startBehind,
  writeCampaign,
  writeCampaignPage,
  writeFailures,
} from './campaigns.ts';
export { createRun, createSearchFolder, pointLatest, type RunWriter } from './create-run.ts';
export { isRunning, parseRunName, runFiles, storedPath, temporaryBeside, writeAll, writeAtomically } from './files.ts';
export { cleanRuns, findRun, listRunFolders, listRuns, type RunFolder, removeRuns, runBeforeSearch } from './list-runs.ts';
export { type LogTime, openRun, parseObservation, type RunReader, readLines, readVerdict, requireHistory } from './open-run.ts';
export { SpilledSequence } from './spilled-sequence.ts';
