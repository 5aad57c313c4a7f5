/**
 * `faultline serve` shows a results folder in a browser on this machine: a table of runs with search and trends, one run, two runs side by
 * side, a live view of a run, and a run as one archive. The server only reads files, only inside the folder, and only this machine can
 * reach it. Content from files and clients is always shown as text.
 *
 *     server -> routes -> runs/ (finds and reads runs), live/ (runs in progress), compare-runs, archive-run -> page/
 *
 * The server draws the pages with the report's Preact parts, so they are complete without `page/main.tsx`, the script in the browser.
 */
export { type ResultsServer, serveResults } from './server.ts';
