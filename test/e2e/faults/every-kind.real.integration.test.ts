/**
 * Every kind of fault has its effect on real processes: the verdict says so, and `fixtures/symptoms-server.mjs` notices it by itself. Faults
 * begin at a line of the server's log, and a run is interrupted once the symptoms are there, so a slow machine only takes longer.
 */
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, assert, expect, it, type TestContext } from 'vitest';
import { reportMissing } from '../../../nodes/test-support/programs.ts';
import { canMountFuse } from '../../../src/cluster/fuse/index.ts';
import { localCapabilities, needsFuseDisk } from '../../../src/cluster/local/index.ts';
import { canUseNamespaces } from '../../../src/cluster/namespaces/index.ts';
import { type CampaignSummary, faultKinds, orUndefined } from '../../../src/core/index.ts';
import { latestRun, makeFolder, runBuilt, startCli, until } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

interface Case {
  /** The fields of the step, besides its kind and its start. */
  readonly step: object;
  /** A later step, without which nobody could notice the fault. */
  readonly revealedBy?: { readonly kind: string };
  readonly shows: readonly string[];
  /** Symptoms of similar kinds, which this one must not have. */
  readonly never?: readonly string[];
}

const logged = (line: string, occurrence = 1) => ({ event: 'log', match: { line }, occurrence, within: '4m' });
const link = { from: 'n2', to: 'n3' };
const node = { target: 'n2' };
const outage = { target: 'n2', for: '100ms' };
const overdue = logged('symptom overdue');
const laterPowerCut = { kind: 'power-cut', ...outage, after: 'f1', on: logged('appended', 20) };

const cases: Readonly<Record<string, Case>> = {
  // With n1 as the bridge, only n2 and n3 are separated.
  partition: { step: { shape: 'bridge', target: 'n1', until: overdue }, shows: ['overdue', 'gap'], never: ['late'] },
  delay: { step: { ...link, latency: '1500ms' }, shows: ['late'], never: ['gap'] },
  drop: { step: { ...link, probability: 0.5 }, shows: ['gap'], never: ['out-of-order', 'bad-checksum'] },
  duplicate: { step: link, shows: ['twice'], never: ['gap'] },
  reorder: { step: { ...link, within: '500ms' }, shows: ['out-of-order'], never: ['twice'] },
  corrupt: { step: link, shows: ['bad-checksum'] },
  hold: { step: { ...link, until: overdue }, shows: ['overdue', 'late'], never: ['gap'] },
  reset: { step: link, shows: ['disconnected'], never: ['restarted'] },
  throttle: { step: { ...link, bytesPerSecond: 50 }, shows: ['late'], never: ['gap'] },
  fragment: { step: link, shows: ['split'], never: ['gap', 'bad-checksum'] },
  blackhole: { step: { ...link, for: '1ms' }, shows: ['overdue'], never: ['disconnected', 'gap'] },
  'pause-load': { step: { target: 'n1' }, shows: ['no-clients'], never: ['overdue'] },
  kill: { step: outage, shows: ['restarted'], never: ['terminated', 'unsynced-data-lost', 'synced-data-lost'] },
  pause: { step: { ...node, until: logged('symptom stopped') }, shows: ['stopped', 'continued'], never: ['restarted'] },
  'power-cut': { step: outage, shows: ['restarted', 'unsynced-data-lost'], never: ['terminated', 'synced-data-lost'] },
  restart: { step: outage, shows: ['terminated', 'restarted'], never: ['unsynced-data-lost', 'synced-data-lost'] },
  clock: { step: { ...node, offset: '24h' }, shows: ['clock-ahead'] },
  'slow-disk': { step: { ...node, latency: '9m' }, shows: ['slow-sync'] },
  'failed-fsync': { step: node, shows: ['fsync-EIO'] },
  'skipped-fsync': { step: node, revealedBy: laterPowerCut, shows: ['restarted', 'synced-data-lost'] },
  'full-disk': { step: node, shows: ['write-ENOSPC'] },
  'bit-rot': { step: outage, shows: ['restarted', 'synced-data-changed'] },
  'truncated-file': { step: outage, shows: ['restarted', 'synced-data-lost'] },
  'disk-loss': { step: node, shows: ['file-gone'], never: ['restarted'] },
};

/** With this seed, damage goes to the file `synced`, and a power cut loses all that is not durable. */
const SEED = 17;
const worlds = ['local', 'namespaces'];
const kinds = Object.keys(faultKinds);
const realKinds = kinds.filter((kind) => faultKinds[kind]?.simulatedOnly === undefined);
const simulatedKinds = kinds.filter((kind) => !realKinds.includes(kind));

it.for(realKinds)('%s is active, and the server notices it', async (kind, { skip }) => {
  const testCase = cases[kind];
  assert(testCase !== undefined, `add ${kind} to the cases of this file`);
  const { step, revealedBy, shows, never = [] } = testCase;
  const needsDisk = kind === 'power-cut' || needsFuseDisk(kind);
  skipUnless(needsDisk ? [canUseNamespaces(), canMountFuse()] : [localCapabilities().can(kind)], skip);
  if (kind === 'blackhole') skipUnless([canUseNamespaces()], skip);
  const first = { kind, on: logged('appended', 5), ...step };
  const schedule = revealedBy === undefined ? [first] : [first, revealedBy];

  const world = needsDisk || kind === 'blackhole' ? 'namespaces' : 'local';
  const hasShownAll = (log: string) => shows.every((symptom) => symptomsIn(log).includes(symptom));
  const { symptoms, faults } = await runUntil(world, { schedule }, hasShownAll, kind === 'fragment' ? 'stream' : 'system');
  expect(faults).toMatchObject(schedule.map((each) => ({ kind: each.kind, state: 'in-force' })));
  expect(symptoms.filter((symptom) => never.includes(symptom))).toEqual([]);
});

it.for(worlds)('the server notices nothing without faults in the world %s', async (world, { skip }) => {
  if (world === 'namespaces') skipUnless([canUseNamespaces()], skip);
  const result = await runUntil(world, 'none', (log) => log.split('appended').length > 200 || symptomsIn(log).length > 0);
  expect(result).toEqual({ symptoms: [], faults: [] });
});

it.for(simulatedKinds)('%s is refused on real processes', async (kind) => {
  const { cwd, args } = prepare('local', { schedule: [{ kind, ...node, at: '1s' }] });
  const { code, stdout } = await runBuilt(cwd, ...args);
  const { error } = JSON.parse(stdout) as CampaignSummary;
  expect(code).toBe(254);
  expect(error?.message).toContain(faultKinds[kind]?.simulatedOnly);
});

function skipUnless(capabilities: readonly (true | string)[], skip: TestContext['skip']): void {
  const missing = capabilities.find((capability) => capability !== true);
  if (missing === undefined) return;
  reportMissing(`a capability of the machine (${missing})`);
  skip();
}

/** Fails unless the logs meet the condition. The symptoms are those before the interruption, since stopping the nodes causes some too. */
async function runUntil(world: string, nemesis: object | 'none', isEnough: (log: string) => boolean, module = 'system') {
  const { cwd, args } = prepare(world, nemesis, module);
  const { child, ended } = startCli(cwd, args);
  // The assertions below explain a timeout better.
  await until('the symptoms', () => child.exitCode !== null || isEnough(readLogs(cwd))).catch(() => undefined);
  const log = readLogs(cwd);
  child.kill('SIGINT');
  const { stdout, stderr } = await ended;
  const { runs } = JSON.parse(stdout) as CampaignSummary;
  const symptoms = symptomsIn(log);
  const details = `symptoms: ${symptoms.join(', ')}\n${stderr}${stdout}`;
  expect(isEnough(log), details).toBe(true);
  // An interrupted run cannot pass, but it could be broken or have a violation.
  expect(runs[0]?.outcome, details).toBe('inconclusive');
  return { symptoms, faults: runs[0]?.faults };
}

function prepare(world: string, nemesis: object | 'none', module = 'system'): { cwd: string; args: string[] } {
  const cwd = mkdtempSync(join(folder.path, 'run '));
  const suite = {
    name: 'symptoms',
    system: join(import.meta.dirname, 'fixtures', `symptoms-${module}.mjs`),
    nodes: 3,
    config: { copyFolder: cwd },
    workload: 'register',
    // The only client stays on n1.
    concurrency: 1,
    rate: 20,
    timeLimit: '9m',
    readyTimeout: '2m',
    attemptTimeout: '1m',
    operationTimeout: '1m',
    stopTimeout: '1m',
    seeds: SEED,
    nemesis,
  };
  writeFileSync(join(cwd, 'suite.yaml'), JSON.stringify(suite));
  return { cwd, args: ['run', 'suite.yaml', '--world', world, '--reporter', 'json'] };
}

function readLogs(cwd: string): string {
  const files = ['n1', 'n2', 'n3'].map((name) => join(latestRun(cwd), 'logs', `${name}.log`));
  return files.map((file) => orUndefined(() => readFileSync(file, 'utf8')) ?? '').join('\n');
}

function symptomsIn(log: string): string[] {
  return log.match(/(?<=symptom )\S+/g) ?? [];
}
