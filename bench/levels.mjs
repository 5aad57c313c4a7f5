#!/usr/bin/env zx
/**
 * npm run bench -- levels [--seeds 300 --controls 50 --only BUG,BUG]: which planted bugs of the Raft node raft-safety finds at each level.
 *
 * Each bug that breaks a rule of raft-safety gets one simulated run: the first in which a rule is broken. The bug's directed plan is tried
 * first, then the seeds of `faultline sim`. The statuses and storage events of that run are derived from its trace. A lower level might find
 * the bug in another run, so its count is a lower bound.
 * The controls are runs without a bug, which are also checked without each kind of event. Exits with 1 if one of them has a finding.
 * Build first (`npm run build`).
 */
import { tsImport } from 'tsx/esm/api';
import { fullKinds } from '../dist/checkers/raft-safety/declaration.js';
import { raftSafety } from '../dist/checkers/raft-safety/index.js';
import { systems } from '../dist/nodes/index.js';
import { drawPlan } from '../dist/src/campaign/explore/index.js';
import { subjectWithoutPlans } from '../dist/src/cli/options/subject.js';
import { directedEntry, expandEntry, overrideEntry, resolvePlan } from '../dist/src/run/plan/expand.js';
import { simulateRun } from '../dist/src/run/simulated-run.js';

const { statuses, storageTrace, withoutKinds } = await tsImport('../checkers/raft-safety/test-support/lower-levels.ts', import.meta.url);

const POLL_INTERVAL_MS = 200;
const DIRECTED_SEEDS = 10;

const levels = {
  status: (run) => check(run, [], [], statuses(run.trace, POLL_INTERVAL_MS)),
  storage: (run) => check(run, ['storage'], storageTrace(run.trace)),
  'full, undeclared': (run) => check(run, [], run.trace),
  full: (run) => check(run, ['full'], run.trace),
  reference: (run) => check(run, ['reference'], run.trace),
};

const raft = systems.get('raft');
const [entry] = (await subjectWithoutPlans(undefined, { bug: [], nodeArg: [], set: [], env: [] }, 'simulated')).entries;
const only = argv.only?.split(',');
const bugs = raft.variants.filter(
  ({ name, foundBy }) => foundBy.some((by) => by.startsWith('raft-safety')) && (only?.includes(name) ?? true),
);
const totals = Object.keys(levels).map(() => 0);
let reached = 0;

row('bug', 'run', ...Object.keys(levels));
row(...Array.from({ length: totals.length + 2 }, () => '---'));
for (const { name } of bugs) {
  const run = firstFailing(name);
  const broken = Object.values(levels).map((level) => (run === undefined ? [] : level(run)));
  for (const [at, rules] of broken.entries()) if (rules.length > 0) totals[at] += 1;
  if (run !== undefined) reached += 1;
  row(name, run?.name ?? 'not reached', ...broken.map((rules) => rules.join(', ')));
}
row(`${bugs.length} bugs`, `${reached} reached`, ...totals);

const controlCount = Number(argv.controls ?? 50);
let falseAlarms = 0;
for (let seed = 1; seed <= controlCount; seed += 1) {
  const run = simulate(drawPlan(entry, seed, 'swarm'), `seed ${seed}`);
  const kind = fullKinds[seed % fullKinds.length];
  const partial = withoutKinds(run.trace, [kind]);
  const rest = fullKinds.filter((other) => other !== kind);
  const results = [
    ...Object.entries(levels).map(([name, level]) => [name, level(run)]),
    ...[[], rest, ['full']].map((contains) => [`without ${kind}, declared ${contains}`, check(run, contains, partial)]),
  ];
  for (const [name, rules] of results.filter(([, rules]) => rules.length > 0)) {
    falseAlarms += 1;
    echo(`wrong verdict: seed ${seed}, ${name}: ${rules.join(', ')}`);
  }
}
echo(`${controlCount} seeds without a bug: ${falseAlarms} violations`);
process.exitCode = falseAlarms === 0 ? 0 : 1;

function firstFailing(bug) {
  for (const [name, expansion] of plansOf(bug)) {
    const run = simulate(expansion, name);
    if (run.verdict.results['raft-safety'].verdict === 'invalid') return run;
  }
  return undefined;
}

function* plansOf(bug) {
  const withBug = (plain) => overrideEntry(plain, { bugs: [bug], nodeArgs: [] });
  for (let seed = 1; seed <= DIRECTED_SEEDS && raft.plans[bug] !== undefined; seed += 1) {
    const { plan } = expandEntry(withBug(directedEntry('raft', bug, bug)), seed);
    yield [`plan, seed ${seed}`, resolvePlan({ ...plan, world: 'simulated' })];
  }
  for (let seed = 1; seed <= Number(argv.seeds ?? 300); seed += 1) yield [`seed ${seed}`, drawPlan(withBug(entry), seed, 'swarm')];
}

function simulate(expansion, name) {
  const trace = [];
  const { verdict } = simulateRun({
    expansion: { ...expansion, checkers: [raftSafety] },
    reproduce: () => '',
    onTrace: (item) => trace.push(item),
  });
  return { name, plan: expansion.plan, verdict, trace };
}

/** The rules that are broken. */
function check({ plan }, traceContains, trace, observations = []) {
  const session = raftSafety.open({ plan, traced: trace.length > 0, traceContains, found: () => {} });
  for (const item of trace) session.trace(item);
  for (const observation of observations) session.status(observation);
  return [...new Set(session.finish().findings.map(({ rule }) => rule))];
}

function row(...cells) {
  echo(`| ${cells.join(' | ')} |`);
}
