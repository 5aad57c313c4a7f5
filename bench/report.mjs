#!/usr/bin/env zx
/**
 * npm run bench -- report [--operations 10000,100000,1000000 --times 5 --only-build]: the cost of a report, for runs of three sizes.
 *   1. CPU time and peak memory to build it, in a separate process
 *   2. the size of the file
 *   3. the time until headless Chromium without a GPU has drawn the page, and the time of a zoom: medians, each in a new tab
 * Nothing is asserted. Build first (`npm run build`).
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { statSync } from 'node:fs';
import { openings } from './report-openings.mjs';

const sizes = String(argv.operations ?? '10000,100000,1000000')
  .split(',')
  .map(Number);
const times = Number(argv.times ?? 5);
const cpus = os.cpus();
echo(`${cpus.length} cores, ${cpus[0]?.model ?? 'unknown'}, Node ${process.version}`);
const folder = await fs.mkdtemp(path.join(os.tmpdir(), 'faultline-bench-report-'));
try {
  for (const operations of sizes) {
    const file = path.join(folder, `${operations}.html`);
    const { cpuMs, collectMs, peakBytes } = await build(operations, file);
    const opened = argv['only-build'] ? undefined : await openings(file, times);
    const size = (statSync(file).size / 1e6).toFixed(2);
    echo(
      `${operations.toLocaleString('en')} operations: ${size} MB, built in ${seconds(cpuMs)} of CPU (${seconds(collectMs)} to read the events), peak memory ${Math.round(peakBytes / 1e6)} MB` +
        (opened === undefined
          ? ''
          : `; page drawn after ${seconds(opened.readyMs)} (${seconds(opened.readyCpuMs)} of CPU), zoom in ${Math.round(opened.zoomMs)} ms, zoom out ${Math.round(opened.zoomOutMs)} ms`),
    );
  }
} finally {
  await fs.remove(folder);
}

/** Runs in a separate process, to measure its memory. */
async function build(operations, file) {
  const child = fork(new URL('./report-build.mjs', import.meta.url), [String(operations), file]);
  const [[figures], [code]] = await Promise.all([once(child, 'message'), once(child, 'exit')]);
  if (code !== 0) throw new Error(`building the report of ${operations} operations ended with ${code}`);
  return figures;
}

function seconds(ms) {
  return `${(ms / 1000).toFixed(2)} s`;
}
