/** `faultline maelstrom test`: Maelstrom's options and defaults, as a plan. */
import { readFileSync } from 'node:fs';
import { badInput, messageOf, type NodeId, type TestCommand, type TestContext, type TestPlan, unroll } from '../../../src/core/index.ts';
import { alternatingFaults } from './nemesis.ts';
import { buildLaunchCommand } from './program.ts';
import { latencyDistributions } from './settings.ts';
import { writeStoreFiles } from './store.ts';
import { topologyNames } from './topologies.ts';
import { workloadNames } from './wire.ts';
import { workloadDefaults } from './workload-settings.ts';
import { KEY_COUNT } from './workloads.ts';

const NODES_MAX = 99;
const CLIENTS_MAX = 1000;
const RATE_MAX = 100_000;
const SECONDS_MAX = 86_400;
const LATENCY_MAX_MS = 60_000;
const KEYS_MAX = 10_000;
const STEPS_MAX = 1000;
/** Maelstrom has no limit. No run writes this often. */
const WRITES_MAX = 10 ** 9;
/** The share of the operations of `kafka` that send a message. */
const SEND_SHARE = 0.4;
const INIT_TIMEOUT_MS = 10_000;
/** All nodes start at once, so on a small machine a large cluster needs longer. */
const START_MS = 2000;
const REQUEST_TIMEOUT_MS = 5000;
const FINAL_READS_MS = 10_000;

const withFinalReads = ['broadcast', 'g-set', 'g-counter', 'pn-counter', 'kafka'];

/** Options that Maelstrom inherits from Jepsen. They concern remote machines and Jepsen's own log. */
const withoutEffect = [
  '--username <name>',
  '--password <text>',
  '--ssh-private-key <file>',
  '--strict-host-key-checking',
  '--no-ssh',
  '--leave-db-running',
  '--logging-json',
];

export const test: TestCommand = {
  description: 'test a program with the options of `maelstrom test`',
  options: {
    '--bin <file>': { description: 'the program of a node; required' },
    '-w, --workload <name>': { description: workloadNames.join(', '), default: 'lin-kv' },
    '--node-count <n>': { description: 'number of nodes, named from n0; without it there are five, from n1' },
    '-n, --node <name>': { description: 'the name of a node; repeatable', repeatable: true },
    '--nodes <names>': { description: 'names of nodes, separated by commas' },
    '--nodes-file <file>': { description: 'names of nodes, one on each line' },
    '--concurrency <n>': { description: 'number of clients; 2n means two for each node', default: '1n' },
    '--rate <n>': { description: 'requests per second of all clients together; 0: none', default: '5' },
    '--time-limit <seconds>': { description: 'duration of load and faults', default: '60' },
    '--latency <ms>': { description: 'mean latency of messages between nodes, and to services', default: '0' },
    '--latency-dist <name>': { description: latencyDistributions.join(', '), default: 'constant' },
    '--nemesis <faults>': {
      description:
        'faults, separated by commas: partition, kill, pause, partition-one-way, drop, duplicate, reorder, delay; drop:TYPE affects only messages of one type',
    },
    '--nemesis-interval <seconds>': { description: 'mean duration of a fault, and of the time until the next', default: '10' },
    '--availability <share>': { description: 'share of the requests that must succeed: 0 to 1, or total' },
    '--consistency-models <levels>': { description: 'what transactions are checked against', default: 'strict-serializable' },
    '--topology <name>': { description: `neighbours in broadcast: ${topologyNames.join(', ')}`, default: workloadDefaults.topology },
    '--key-count <n>': { description: 'keys in use at one time', default: String(KEY_COUNT) },
    '--max-txn-length <n>': { description: 'most steps of a transaction', default: String(workloadDefaults.maxTxnLength) },
    '--max-writes-per-key <n>': {
      description: 'writes to a key of transactions or kafka, before the next key',
      default: String(workloadDefaults.maxWritesPerKey),
    },
    '--log-stderr': { description: 'print what nodes write to standard error' },
    '--log-net-send': { description: 'print each message when it is sent' },
    '--log-net-recv': { description: 'print each message when it is delivered' },
    ...Object.fromEntries(withoutEffect.map((flags) => [flags, {}])),
  },
  results: 'store',
  plan,
  recorded: writeStoreFiles,
  lastLines: { pass: 'Everything looks good!', violation: 'Analysis invalid!' },
};

function plan(context: TestContext): TestPlan {
  const { args, seed, warn } = context;
  warnOfIgnored(context);
  const options = new Options(context.options);
  const binary = options.text('bin');
  // A program that cannot run is refused before anything starts.
  buildLaunchCommand(binary, args, '');
  const workload = options.choice('workload', workloadNames);
  const nodes = parseNodeOptions(options);
  const latencyMs = options.whole('latency', 0, LATENCY_MAX_MS);
  const timeLimitMs = options.milliseconds('time-limit');
  const ratePerSecond = options.number('rate', 0, RATE_MAX);
  const concurrency = concurrencyOf(options, nodes.length);
  const maxWritesPerKey = Math.min(WRITES_MAX, options.whole('max-writes-per-key', 1, Number.MAX_VALUE, 'a whole number from 1'));
  // A client of lin-kv gives up sooner, so that it is not idle for most of a partition.
  const timeoutMs = workload === 'lin-kv' ? Math.max(10 * latencyMs, 1000) : REQUEST_TIMEOUT_MS;
  const names = [...new Set(options.list('nemesis'))].filter((name) => name !== 'none');
  return {
    name: workload,
    nodes,
    args,
    config: {
      binary,
      latencyMs,
      latencyDistribution: options.choice('latency-dist', latencyDistributions),
      logStderr: options.has('log-stderr'),
      logNetSend: options.has('log-net-send'),
      logNetRecv: options.has('log-net-recv'),
      topology: options.choice('topology', topologyNames),
      maxTxnLength: options.whole('max-txn-length', 1, STEPS_MAX),
      maxWritesPerKey,
      minOkFraction: availabilityOf(options),
    },
    workload: parseWorkloadOptions(workload, options, context, maxWritesPerKey / concurrency),
    load: {
      concurrency,
      ratePerSecond,
      // For Faultline, the rate 0 means no limit.
      ...(ratePerSecond === 0 ? { script: [] } : {}),
      attemptTimeoutMs: timeoutMs,
      operationTimeoutMs: timeoutMs,
    },
    phases: {
      readyTimeoutMs: Math.max(INIT_TIMEOUT_MS, START_MS * nodes.length),
      safetyMs: timeLimitMs,
      finalReadsMs: withFinalReads.includes(workload) ? FINAL_READS_MS : 0,
    },
    faults: unroll(
      alternatingFaults.run({
        names,
        seed,
        nodes,
        intervalMs: options.milliseconds('nemesis-interval'),
        timeLimitMs,
        warn,
      }),
    ),
    // Nodes need not serve during faults unless --availability says so, and need not send each other anything.
    limits: { minOkDuringFaults: 0, maxIdleFaults: names.some((name) => name.includes(':')) ? 0.99 : 1 },
  };
}

function parseWorkloadOptions(name: string, options: Options, context: TestContext, writesPerKeyAndClient: number): TestPlan['workload'] {
  const consistency = context.strongestLevel(options.list('consistency-models'), '--consistency-models');
  const keyCount = options.whole('key-count', 1, KEYS_MAX);
  if (name.startsWith('txn-')) return { name, keyCount, consistency };
  if (name === 'kafka') return { name, keyCount, operationsPerRotation: Math.ceil((writesPerKeyAndClient * keyCount) / SEND_SHARE) };
  return name === 'lin-kv' ? { name, keyCount } : { name };
}

/** Web pages and word processors turn two hyphens into a dash, which makes an option an argument of the program. */
function warnOfIgnored({ options, args, warn }: TestContext): void {
  for (const arg of args) {
    const [, name] = /^[\u2010-\u2015\u2212][-\u2010-\u2015\u2212]?([a-z].*)$/s.exec(arg) ?? [];
    if (name === undefined) continue;
    const option = `${name.length === 1 ? '-' : '--'}${name}`;
    warn(`"${arg}" begins with an en dash or the like, so it is no option and is passed to the program. Type it with hyphens: ${option}`);
  }
  for (const [flag = ''] of withoutEffect.map((flags) => flags.split(' '))) if (flag.slice(2) in options) warn(`${flag} has no effect`);
}

function parseNodeOptions(options: Options): NodeId[] {
  if (options.has('node-count')) return Array.from({ length: options.whole('node-count', 1, NODES_MAX) }, (_, i) => `n${i}`);
  const names = [
    ...(options.has('nodes-file') ? namesIn(options.text('nodes-file')) : []),
    ...options.list('nodes'),
    ...options.list('node'),
  ];
  if (names.length === 0) return ['n1', 'n2', 'n3', 'n4', 'n5'];
  if (names.length > NODES_MAX) throw badInput('bad-option', `--nodes: expected at most ${NODES_MAX} names, got ${names.length}`);
  // A number keeps a name apart from those of services and of the targets of faults.
  const odd = names.find((name, i) => !/^[abd-zA-Z][A-Za-z0-9-]{0,30}\d$/.test(name) || names.indexOf(name) < i);
  if (odd === undefined) return names;
  const expected = 'different names like n1, which end in a digit and do not begin with c, as those of clients do';
  throw badInput(
    'bad-option',
    `--nodes: expected ${expected}; got ${JSON.stringify(odd.slice(0, 40))}. For a number of nodes, use --node-count`,
  );
}

function namesIn(file: string): string[] {
  let names: string[];
  try {
    names = readFileSync(file, 'utf8').match(/\S+/g) ?? [];
  } catch (error) {
    throw badInput('bad-option', `--nodes-file: expected a file that can be read: ${messageOf(error)}`);
  }
  if (names.length === 0) throw badInput('bad-option', `--nodes-file: expected names of nodes in ${file}, got none`);
  return names;
}

function concurrencyOf(options: Options, nodeCount: number): number {
  const [, digits, perNode] = /^(\d+)(n?)$/.exec(options.text('concurrency')) ?? [];
  const clients = Number(digits) * (perNode === 'n' ? nodeCount : 1);
  return clients >= 1 && clients <= CLIENTS_MAX
    ? clients
    : options.refuse('concurrency', `1 to ${CLIENTS_MAX} clients, like 10, or 2n for two for each node`);
}

function availabilityOf(options: Options): number {
  if (!options.has('availability')) return 0;
  return options.text('availability') === 'total' ? 1 : options.number('availability', 0, 1, 'total, or a number from 0 to 1');
}

/** Reads the values of options. Each method throws bad input that names the option. */
class Options {
  readonly #values: TestContext['options'];

  constructor(values: TestContext['options']) {
    this.#values = values;
  }

  has(name: string): boolean {
    return this.#values[name] !== undefined;
  }

  text(name: string): string {
    const text = this.#values[name];
    if (text === undefined || text === '') throw badInput('bad-option', `--${name}: expected this option with a value, got nothing`);
    return text;
  }

  list(name: string): string[] {
    return (this.#values[name] ?? '').split(',').flatMap((item) => item.trim() || []);
  }

  choice(name: string, choices: readonly string[]): string {
    const text = this.text(name);
    return choices.includes(text) ? text : this.refuse(name, `one of ${choices.join(', ')}`);
  }

  number(name: string, from: number, to: number, expected = `a number from ${from} to ${to}`): number {
    const text = this.text(name);
    const value = /^(\d+\.?\d*|\.\d+)(e-?\d+)?$/i.test(text) ? Number(text) : Number.NaN;
    return value >= from && value <= to ? value : this.refuse(name, expected);
  }

  whole(name: string, from: number, to: number, expected = `a whole number from ${from} to ${to}`): number {
    const value = this.number(name, from, to, expected);
    return Number.isInteger(value) ? value : this.refuse(name, expected);
  }

  /** Of an option in seconds. */
  milliseconds(name: string): number {
    return Math.round(this.number(name, 0.01, SECONDS_MAX, `seconds without a unit, from 0.01 to ${SECONDS_MAX}`) * 1000);
  }

  refuse(name: string, expected: string): never {
    throw badInput('bad-option', `--${name}: expected ${expected}, got "${this.#values[name]}"`);
  }
}
