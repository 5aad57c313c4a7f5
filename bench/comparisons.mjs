#!/usr/bin/env zx
/**
 * npm run bench -- comparisons [--seeds 1..20]: algorithms from the lessons beside Raft, in simulation and under the same faults. Counts how often
 * two nodes lead at the same time, and how often two clients hold the same lock. Draws how long participants wait for a dead coordinator, with
 * and without Raft, into docs/lessons/waiting.svg (or `--svg FILE`). Build first (`npm run build`).
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../', import.meta.url));
const seeds = String(argv.seeds ?? '1..20');
/** Two leaders are lasting if they lead for longer than this, as for the checker `leader-election`. */
const LASTING_MS = 5000;

const elections = {
  faults: 'the leader is paused for 3 s, cut off for 8 s, and cut off for 3 s',
  timeLimit: '24s',
  schedule: [
    { kind: 'pause', target: 'leader', at: '2s', for: '3s' },
    { kind: 'partition', shape: 'isolate', target: 'leader', at: '8s', for: '8s' },
    { kind: 'partition', shape: 'isolate', target: 'leader', at: '19s', for: '3s' },
  ],
  systems: { bully: { workload: 'who-leads' }, raft: { workload: 'kv' } },
};
const locks = {
  faults: 'a node is dead for 6 s',
  timeLimit: '12s',
  schedule: [{ kind: 'kill', target: 'one', at: '2s', for: '6s' }],
  systems: { 'ricart-agrawala': { workload: 'single-lock' }, raft: { workload: 'fenced-lock' } },
};

const outagesS = [1, 2, 4, 8];
const commits = {
  timeLimit: '12s',
  systems: Object.fromEntries(
    outagesS.flatMap((seconds) =>
      [false, true].map((replicated) => [
        `${replicated ? 'replicated' : 'alone'}-${seconds}`,
        {
          system: 'two-phase-commit',
          workload: 'transfers',
          rate: 100,
          concurrency: 6,
          config: { replicated },
          nemesis: { schedule: [{ kind: 'kill', target: 'coordinator', at: '2s', for: `${seconds}s` }] },
        },
      ]),
    ),
  ),
};

const folder = mkdtempSync(path.join(tmpdir(), 'faultline-comparisons-'));
try {
  echo(`Elections: ${elections.faults}; seeds ${seeds}`);
  for (const [system, runs] of await runAll('elections', elections)) {
    const overlaps = runs.flatMap((run) => leadersTogether(linesOf(run, 'observations.jsonl')));
    const lasting = overlaps.filter((ms) => ms > LASTING_MS).length;
    const longest = (Math.max(0, ...overlaps) / 1000).toFixed(2);
    const inOneEpoch = runs.reduce((sum, run) => sum + epochsOfTwo(linesOf(run, 'observations.jsonl')), 0);
    echo(
      `  ${system.padEnd(16)} two leaders at the same time: ${overlaps.length - lasting} times transient, ${lasting} times lasting, for ${longest} s at most; epochs with two leaders: ${inOneEpoch}`,
    );
  }
  echo(`\nLocks: ${locks.faults}; seeds ${seeds}`);
  for (const [system, runs] of await runAll('locks', locks)) {
    const counts = runs.map((run) => holders(linesOf(run, 'history.jsonl')));
    const sum = (name) => counts.reduce((total, each) => total + each[name], 0);
    const fenced = system === 'raft' ? `; the resource refuses ${sum('refused')} uses with an old token` : '';
    echo(
      `  ${system.padEnd(16)} ${sum('acquired')} locks acquired, ${sum('during')} of them while the node was dead; a client held a lock that another still had: ${sum('together')} times${fenced}`,
    );
  }
  echo(`\nAtomic commit: the coordinator is dead; seeds ${seeds}`);
  const waits = (await runAll('commits', commits)).map(([name, runs]) => {
    const blocked = runs.map(
      (run) => JSON.parse(readFileSync(path.join(run, 'verdict.json'), 'utf8')).results['atomic-commitment'].counts.blockedMs,
    );
    const [coordinator, seconds] = name.split('-');
    return { coordinator, seconds: Number(seconds), waitedS: blocked.reduce((total, ms) => total + ms, 0) / blocked.length / 1000 };
  });
  for (const { coordinator, seconds, waitedS } of waits)
    echo(`  ${coordinator.padEnd(16)} dead for ${seconds} s: participants wait for ${waitedS.toFixed(1)} s in all (mean)`);
  writeFileSync(path.resolve(root, String(argv.svg ?? 'docs/lessons/waiting.svg')), draw(waits));
} finally {
  rmSync(folder, { recursive: true, force: true });
}

/** The run folders of each system. */
async function runAll(name, { systems, schedule, timeLimit }) {
  const defaults = { nodes: 3, core: 0, timeLimit, ...(schedule === undefined ? {} : { nemesis: { schedule } }), seeds };
  const entries = Object.entries(systems).map(([system, more]) => ({ name: system, system, ...more }));
  const suite = path.join(folder, `${name}.yaml`);
  writeFileSync(suite, JSON.stringify({ name, defaults, entries }));
  const program = path.join(root, 'dist/src/cli/main.js');
  // Two leaders or two holders are what is counted here, so no outcome is an error.
  await $({ nothrow: true })`node ${program} run --world simulated ${suite} --results ${folder}`.quiet();
  return entries.map((entry) => {
    const runs = path.join(folder, `${name}-${entry.name}`);
    const dirs = readdirSync(runs, { withFileTypes: true }).filter((each) => each.isDirectory());
    return [entry.name, dirs.map((each) => path.join(runs, each.name))];
  });
}

function linesOf(run, file) {
  const lines = readFileSync(path.join(run, file), 'utf8').split('\n');
  return lines.filter((line) => line !== '').map((line) => JSON.parse(line));
}

/** For how long two nodes took themselves for the leader, in ms: one number for each time that it happened. */
function leadersTogether(observations) {
  const leading = new Set();
  const durations = [];
  let since;
  for (const { node, atMs, role, leads } of observations) {
    if (role === undefined) continue;
    if (leads === true) leading.add(node);
    else leading.delete(node);
    if (leading.size > 1) since ??= atMs;
    else if (since !== undefined) {
      durations.push(atMs - since);
      since = undefined;
    }
  }
  return durations;
}

function epochsOfTwo(observations) {
  const leaders = new Map();
  for (const { node, epoch, leads } of observations) if (leads === true) leaders.set(epoch, (leaders.get(epoch) ?? new Set()).add(node));
  return [...leaders.values()].filter((nodes) => nodes.size > 1).length;
}

/**
 * A client holds a lock from the answer to its `acquire` until it calls `release`. It uses what the lock protects just before the release, with
 * its token. The resource refuses a token that is lower than one before.
 */
function holders(history) {
  const held = new Map();
  const highest = new Map();
  const counts = { acquired: 0, during: 0, together: 0, refused: 0 };
  for (const { time, process, type, f, key, value } of history) {
    const own = `${key} ${process}`;
    if (type === 'ok' && f === 'acquire') {
      counts.acquired += 1;
      if (time > 2.5e9 && time < 8e9) counts.during += 1;
      if ([...held.keys()].some((other) => other.startsWith(`${key} `) && other !== own)) counts.together += 1;
      held.set(own, value);
    } else if (type === 'invoke' && f === 'release' && held.has(own)) {
      const token = held.get(own);
      if (typeof token === 'number') {
        if (token < (highest.get(key) ?? 0)) counts.refused += 1;
        else highest.set(key, token);
      }
      held.delete(own);
    }
  }
  return counts;
}

/** A chart with one line for a coordinator alone, and one for a replicated one. */
function draw(waits) {
  const width = 560;
  const height = 300;
  const left = 60;
  const bottom = 50;
  const mostS = Math.max(...waits.map(({ waitedS }) => waitedS), 1);
  const x = (seconds) => left + (seconds / 8) * (width - left - 30);
  const y = (waitedS) => height - bottom - (waitedS / mostS) * (height - bottom - 30);
  const lines = [
    ['alone', '#c2410c'],
    ['replicated', '#15803d'],
  ].map(([coordinator, color], i) => {
    const own = waits.filter((each) => each.coordinator === coordinator);
    const points = own.map(({ seconds, waitedS }) => `${x(seconds).toFixed(1)},${y(waitedS).toFixed(1)}`).join(' ');
    return `<polyline points="${points}" fill="none" stroke="${color}" stroke-width="2"/>
<text x="${left + 20}" y="${40 + 20 * i}" fill="${color}">${coordinator === 'alone' ? 'one coordinator' : 'replicated with Raft'}</text>`;
  });
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" font-family="sans-serif" font-size="13" fill="#444">
<title>How long participants wait for a coordinator that is dead</title>
<rect width="${width}" height="${height}" fill="#fff"/>
<path d="M${left} 20V${height - bottom}H${width - 20}" fill="none" stroke="#999"/>
${outagesS.map((seconds) => `<text x="${x(seconds)}" y="${height - bottom + 18}" text-anchor="middle">${seconds}</text>`).join('\n')}
${[0, Math.round(mostS / 2), Math.floor(mostS)].map((waitedS) => `<text x="${left - 8}" y="${y(waitedS) + 4}" text-anchor="end">${waitedS}</text>`).join('\n')}
${lines.join('\n')}
<text x="${width / 2}" y="${height - 10}" text-anchor="middle">s for which the coordinator is dead</text>
<text transform="translate(18 ${height / 2}) rotate(-90)" text-anchor="middle">s of waiting, all participants</text>
</svg>
`;
}
