/** Terminal output of a run: a progress line while it is running, and a short verdict at its end. */
export { formatRuns, formatScenarioRuns } from './campaign.ts';
export { crashProgressLine, formatCrashSearch } from './crash-search.ts';
export {
  colorsWanted,
  findingLines,
  formatReplay,
  labeled,
  type ProgressState,
  progressLine,
  runsProgressLine,
  type SimProgress,
  simProgressLine,
  stepLines,
  type TerminalOptions,
} from './progress.ts';
export { playedScenarioLines, scenarioLineFormat } from './scenarios.ts';
export { type CampaignReport, formatCampaign, type OtherViolation, type VacuousSeed } from './sim-verdict.ts';
export { formatRunDetails, formatRunLine, formatVerdict } from './verdict.ts';
export { wrapText } from './wrap.ts';
