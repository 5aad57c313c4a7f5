/**
 * The report as one self-contained HTML file. `page/` runs in the browser and is bundled into a template by build.mjs; `render` inserts the
 * data of a run or a campaign into the template.
 */

export { renderBugs, renderCampaign, renderCrashSearch, renderHistories, renderReport } from './render.ts';
