#!/usr/bin/env zx
/**
 * npm run bench -- detectors [--seeds 1..3 --minutes 2 --svg docs/lessons/detectors.svg]: runs the failure detectors with several settings
 * under the same faults, in simulation. Prints how soon they notice crashes and how often they are wrong, and draws it.
 * Build first (`npm run build`).
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../', import.meta.url));
const seeds = String(argv.seeds ?? '1..3');
const NODES = 5;
const MINUTES = Number(argv.minutes ?? 2);

/** The three detectors, each with the setting that makes it patient or hasty. */
const detectors = [
  { detector: 'fixed-timeout', color: '#c2410c', setting: 'timeoutMs', values: [200, 300, 500, 1000, 2000] },
  { detector: 'phi-accrual', color: '#1d4ed8', setting: 'threshold', values: [1, 2, 4, 8, 16], timeoutMs: 5000 },
  { detector: 'swim', color: '#15803d', setting: 'timeoutMs', values: [110, 200, 400, 800, 1600] },
];

const folder = mkdtempSync(path.join(tmpdir(), 'faultline-detectors-'));
try {
  const rows = detectors.flatMap(({ values, ...rest }) => values.map((value) => ({ ...rest, value, name: `${rest.detector}-${value}` })));
  const suite = path.join(folder, 'detectors.yaml');
  writeFileSync(suite, JSON.stringify({ name: 'detectors', defaults: defaults(), entries: rows.map(entryOf) }));
  const program = path.join(root, 'dist/src/cli/main.js');
  await $({ nothrow: true })`node ${program} run --world simulated ${suite} --results ${folder}`.quiet();
  const measured = rows.map((row) => ({ ...row, ...measure(row.name) }));
  for (const { detector, setting, value, noticedMs, mistakes } of measured)
    echo(
      `${detector.padEnd(14)} ${`${setting} ${value}`.padEnd(15)} notices a crash in ${noticedMs} ms (median), ${mistakes.toFixed(1)} mistakes per node and minute`,
    );
  const file = path.resolve(root, String(argv.svg ?? 'docs/lessons/detectors.svg'));
  writeFileSync(file, draw(measured));
  echo(`\ndrawn into ${path.relative(process.cwd(), file)}`);
} finally {
  rmSync(folder, { recursive: true, force: true });
}

function defaults() {
  const nemesis = { faults: ['kill', 'pause', 'delay', 'drop'], interval: '6s', duration: '4s' };
  return { system: 'failure-detector', workload: 'who-is-dead', nodes: NODES, rate: 5, timeLimit: `${MINUTES}m`, core: 0, nemesis, seeds };
}

function entryOf({ name, detector, setting, value, timeoutMs }) {
  return { name, config: { detector, intervalMs: 100, ...(timeoutMs === undefined ? {} : { timeoutMs }), [setting]: value } };
}

/** The averages of all runs of an entry. */
function measure(name) {
  const runs = path.join(folder, `detectors-${name}`);
  const counts = readdirSync(runs, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map((entry) => JSON.parse(readFileSync(path.join(runs, entry.name, 'verdict.json'), 'utf8')).results['failure-detection'].counts);
  const average = (of) => counts.reduce((sum, each) => sum + of(each), 0) / counts.length;
  return {
    noticedMs: Math.round(average(({ noticedMedianMs }) => noticedMedianMs)),
    mistakes: average(({ mistakes }) => mistakes) / NODES / MINUTES,
  };
}

/** A chart with one line for each detector. Both axes are logarithmic. */
function draw(rows) {
  const width = 720;
  const height = 420;
  const left = 70;
  const top = 30;
  const bottom = 60;
  const x = scale(100, 3000, left, width - 20);
  const y = scale(0.1, 300, height - bottom, top);
  const at = ({ noticedMs, mistakes }) => [x(noticedMs), y(mistakes)].map((value) => value.toFixed(1)).join(',');
  const lines = detectors.flatMap(({ detector, color }, i) => {
    const own = rows.filter((row) => row.detector === detector).sort((a, b) => a.noticedMs - b.noticedMs);
    return [
      `<polyline points="${own.map(at).join(' ')}" fill="none" stroke="${color}" stroke-width="2"/>`,
      ...own.map(
        (row) => `<circle cx="${at(row).replace(',', '" cy="')}" r="4" fill="${color}"><title>${row.setting} ${row.value}</title></circle>`,
      ),
      `<text x="${width - 170}" y="${top + 20 + 20 * i}" fill="${color}">${detector}</text>`,
    ];
  });
  const ticks = [
    ...[100, 300, 1000, 3000].map((ms) => `<text x="${x(ms)}" y="${height - bottom + 20}" text-anchor="middle">${ms}</text>`),
    ...[0.1, 1, 10, 100].map((count) => `<text x="${left - 10}" y="${y(count) + 4}" text-anchor="end">${count}</text>`),
  ];
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" font-family="sans-serif" font-size="13" fill="#444">
<title>How soon failure detectors notice a crash, against the number of their mistakes</title>
<rect width="${width}" height="${height}" fill="#fff"/>
<path d="M${left} ${top}V${height - bottom}H${width - 20}" fill="none" stroke="#999"/>
${[...ticks, ...lines].join('\n')}
<text x="${width / 2}" y="${height - 15}" text-anchor="middle">ms until a crash is noticed (median)</text>
<text transform="translate(18 ${height / 2}) rotate(-90)" text-anchor="middle">mistakes per node and minute</text>
</svg>
`;
}

function scale(least, most, from, to) {
  return (value) => from + ((to - from) * Math.log(Math.max(value, least) / least)) / Math.log(most / least);
}
