/**
 * npm run bench -- search: the CPU time until `faultline sim --bug NAME --bail` ends, for each planted bug of `raft`. The commands run one
 * at a time with their default jobs, so the machine must be idle. The exit code is 1 if a command is broken. Figures do not change it.
 *
 *   --first-seed 100001
 *   --ranges 3               ranges of seeds, each 100,000 after the one before
 *   --only NAME,NAME         default: all bugs that every build has
 *   --seconds 60             a search that takes longer has missed its bug
 *   --against BUILD          compares the CPU time, over the searches in which that build finds its bug
 *   --misses-against BUILD   that build repeats each search that this one has missed
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { execaNode } from 'execa';
import { type Build, choose, chooseBuilds, countOf, finish, keepRun, printTable } from './builds.ts';
import { listBugs } from './detection-commands.ts';
import { interrupted } from './interrupts.mjs';

const SEEDS_PER_RANGE = 100_000;
/** No search gets this far. */
const SEEDS_PER_SEARCH = 10_000;
const TICKS_PER_SECOND = 100;

interface Search {
  readonly outcome: 'found' | 'missed' | 'broken';
  readonly cpuSeconds: number;
}

interface Row {
  readonly bug: string;
  readonly firstSeed: number;
  readonly own: Search;
  readonly other?: Search | undefined;
  readonly ofMisses?: Search | undefined;
}

const { values: options } = parseArgs({
  options: {
    'first-seed': { type: 'string', default: '100001' },
    ranges: { type: 'string', default: '3' },
    only: { type: 'string' },
    seconds: { type: 'string', default: '60' },
    against: { type: 'string' },
    'misses-against': { type: 'string' },
  },
});

const [build, other] = chooseBuilds(options.against, undefined) as [Build, Build?];
const [, rival] = chooseBuilds(options['misses-against'], undefined);
const limitMs = countOf('seconds', options.seconds) * 1000;
const firstSeeds = Array.from(
  { length: countOf('ranges', options.ranges) },
  (_, range) => countOf('first-seed', options['first-seed']) + range * SEEDS_PER_RANGE,
);
const bugsOfBuilds = await Promise.all([build, other ?? build, rival ?? build].map(listBugs));
const commonBugs = bugsOfBuilds.reduce((common, names) => common.filter((name) => names.includes(name)));
const bugs = choose('only', options.only, commonBugs);
const folder = mkdtempSync(join(tmpdir(), 'faultline-bench-search-'));

const rows: Row[] = [];
for (const firstSeed of firstSeeds) {
  for (const bug of bugs) {
    const own = await search(build, bug, firstSeed);
    const ofOther = other === undefined ? undefined : await search(other, bug, firstSeed);
    const ofMisses = rival === undefined || own.outcome === 'found' ? undefined : await search(rival, bug, firstSeed);
    if (interrupted()) break;
    rows.push({ bug, firstSeed, own, other: ofOther, ofMisses });
    console.error(`${bug} from seed ${firstSeed}: ${[own, ofOther, ofMisses].map(describe).join(' | ')}`);
  }
}
printResults();
finish(
  folder,
  rows.every((row) => [row.own, row.other, row.ofMisses].every((each) => each?.outcome !== 'broken')),
);

async function search({ program }: Build, bug: string, firstSeed: number): Promise<Search> {
  if (interrupted()) return { outcome: 'missed', cpuSeconds: 0 };
  const results = mkdtempSync(join(folder, `${bug}-`));
  const args = ['sim', '--bug', bug, '--bail', '--seeds', `${firstSeed}..${firstSeed + SEEDS_PER_SEARCH - 1}`, '--results', results];
  const beforeSeconds = cpuSecondsOfChildren();
  const { exitCode, timedOut, all } = await execaNode(program, args, {
    nodeOptions: [],
    ipc: false,
    all: true,
    reject: false,
    timeout: limitMs,
    killSignal: 'SIGKILL',
  });
  const cpuSeconds = cpuSecondsOfChildren() - beforeSeconds;
  if (timedOut || exitCode === 1 || interrupted()) {
    rmSync(results, { recursive: true });
    return { outcome: exitCode === 1 ? 'found' : 'missed', cpuSeconds };
  }
  keepRun(results, all);
  return { outcome: 'broken', cpuSeconds };
}

/** User and system time of all children that have ended, with their threads. */
function cpuSecondsOfChildren(): number {
  const stat = readFileSync('/proc/self/stat', 'utf8');
  const fieldsAfterName = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fieldsAfterName[13]) + Number(fieldsAfterName[14])) / TICKS_PER_SECOND;
}

function describe(result: Search | undefined): string {
  return result === undefined ? '-' : `${result.outcome} after ${result.cpuSeconds.toFixed(2)} s`;
}

function printResults(): void {
  const cellsOf = (name: string, some: readonly Row[]): string[] => {
    const found = some.filter(({ own }) => own.outcome === 'found');
    const compared = some.filter((row) => row.other?.outcome === 'found');
    const ratios = compared.map((row) => row.own.cpuSeconds / (row.other?.cpuSeconds ?? Number.NaN));
    const seconds = found.map(({ own }) => own.cpuSeconds);
    return [name, `${found.length} of ${some.length}`, geometricMean(seconds), other ? `${compared.length}` : '-', geometricMean(ratios)];
  };
  const ofRanges = firstSeeds.map((first) => {
    const ofRange = rows.filter(({ firstSeed }) => firstSeed === first);
    return cellsOf(`from ${first}`, ofRange);
  });
  printTable(['seeds', 'found', 'CPU seconds', 'found by the other build', 'ratio of CPU time'], [...ofRanges, cellsOf('all', rows)]);
  console.log(
    '\nTimes and ratios are geometric means. A search that only the other build has finished counts with its time until the limit.',
  );
  const lost = rows.filter(({ ofMisses }) => ofMisses?.outcome === 'found').map(({ bug, firstSeed }) => `${bug} from ${firstSeed}`);
  if (rival !== undefined) console.log(`Missed, but found by ${rival.checkout}: ${lost.join(', ') || 'none'}`);
}

function geometricMean(values: readonly number[]): string {
  if (values.length === 0) return '-';
  return Math.exp(values.reduce((sum, value) => sum + Math.log(value), 0) / values.length).toFixed(2);
}
