/** Builds one report, and sends CPU time and memory to the parent process: `node report-build.mjs OPERATIONS FILE`. */
import { appendFileSync, mkdirSync, openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { collectReport, renderReport } from '../dist/src/report/index.js';
import { openRun } from '../dist/src/store/index.js';
import { reportRun } from './report-run.mjs';

const operations = Number(process.argv[2]);
const file = process.argv[3];
const trace = storeTraces(`${file}.run`);
// The time to generate the history is subtracted.
const generateMs = cpuMsOf(() => {
  for (const _ of reportRun(operations).history);
});
let data;
const collectMs =
  cpuMsOf(() => {
    data = collectReport({ ...reportRun(operations), trace });
  }) - generateMs;
const renderMs = cpuMsOf(() => writeFileSync(file, renderReport(data)));
process.send({ cpuMs: collectMs + renderMs, collectMs, peakBytes: process.resourceUsage().maxRSS * 1024 });

function cpuMsOf(work) {
  const before = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}

/** The report reads the traces from a run's folder. */
function storeTraces(dir) {
  const { plan, trace } = reportRun(operations);
  mkdirSync(join(dir, 'trace'), { recursive: true });
  writeFileSync(join(dir, 'plan.json'), JSON.stringify(plan));
  const files = new Map(plan.system.nodes.map((node) => [node, openSync(join(dir, 'trace', `${node}.jsonl`), 'w')]));
  for (const event of trace) appendFileSync(files.get(event.node), `${JSON.stringify(event)}\n`);
  return openRun(dir, () => plan).traceTexts();
}
