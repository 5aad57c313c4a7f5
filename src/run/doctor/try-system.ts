import { cpSync, existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import type { StartOptions } from '../../cluster/index.ts';
import {
  canSetClocks,
  chooseDiskMethod,
  createLocalCluster,
  type LocalCluster,
  readServiceCredentials,
  readVersion,
  realCapabilities,
} from '../../cluster/local/index.ts';
import { allProxied, namespaceMachines } from '../../cluster/namespaces/index.ts';
import {
  type AttemptResult,
  type Completion,
  Deadline,
  type Done,
  defined,
  type FaultlineError,
  finalOperations,
  isTolerated,
  type Json,
  type Link,
  type Ms,
  messageOf,
  type NodeId,
  nodesForClients,
  nodesNeededBy,
  nodesWithJobs,
  type Operation,
  otherKeys,
  type Plan,
  publicEnvOf,
  runsPrograms,
  type ServiceClient,
  serviceOf,
  stdioOf,
  worldNamed,
} from '../../core/index.ts';
import { formatDuration } from '../../report/index.ts';
import { valueAfter } from '../../system/index.ts';
import { mapServices, mistakeIn } from '../../system/resolve.ts';
import { type ClientThread, openThreads } from '../clients/client-thread.ts';
import { Recorder } from '../clients/recorder.ts';
import { clientRulesOf } from '../clients/service-clients.ts';
import { RunSystem } from '../phases/run-system.ts';
import { startNodes } from '../phases/start-nodes.ts';
import { divergedServices } from '../phases/statuses.ts';
import type { Expansion } from '../plan/expand.ts';
import { reservedWords } from '../record/reserved-words.ts';
import { Secrets } from '../record/secrets.ts';
import { describeFailure, type TriedStep, tryFaults } from './try-faults.ts';

/** The trial's disks are chosen for these faults. */
const TRIED_DISK_FAULTS = ['power-cut', 'slow-disk'];

/** Models whose operations `valueAfter` knows. */
const modelsOfValueAfter: readonly unknown[] = ['cas-register', 'kv', 'set'];

/** How long a client tries an operation, and how long nodes may take to exchange something or to agree. */
const WAIT_MAX_MS: Ms = 10_000;
const LOOK_AGAIN_MS: Ms = 100;
const ACTION_DRAWS_MAX = 1000;
const OTHER_LINKS_MS: Ms = 1000;

/**
 * Tries a system on real processes, one step after the other: its nodes start, answer a client, reach each other through their links, agree,
 * come back after a kill, and are struck by each fault. `tried` gets each step at once. Returns whether all of them work; after a failure that the others depend on, it stops.
 * `logFolder`: where the nodes' logs are kept afterwards, in place of those of an earlier trial.
 */
export async function trySystem(expansion: Expansion, tried: (step: TriedStep) => void, logFolder?: string): Promise<boolean> {
  const { plan } = expansion;
  const runSystem = new RunSystem(plan, expansion.system, expansion.workload);
  const runFolder = mkdtempSync(join(tmpdir(), 'faultline-doctor-'));
  const state: { cluster?: LocalCluster; mistake?: FaultlineError | undefined } = {};
  const secrets = new Secrets(
    {},
    new Set([...reservedWords(plan, expansion.system), 'works', 'advice', 'isFinding']),
    publicEnvOf(expansion.system),
  );
  let works = true;
  let lastAdvice = '';
  const report = (step: TriedStep): void => {
    works &&= step.works;
    // One mistake in a description reaches here in several ways.
    if (!step.works && step.advice !== undefined && step.advice !== lastAdvice && lastAdvice.includes(step.advice)) return;
    if (!step.works) lastAdvice = step.advice ?? '';
    // The temporary folder is gone when somebody reads this.
    const advice = logFolder === undefined ? step.advice : step.advice?.replaceAll(join(runFolder, 'logs'), logFolder);
    tried(secrets.maskValue({ ...step, ...defined({ advice }) }));
  };
  const noteMistake = (result: AttemptResult): void => {
    if (!runSystem.isDisturbed && plan.system.from !== undefined) state.mistake ??= mistakeIn(plan.system.from, result);
  };
  try {
    await runSystem.during(async () => {
      const { system } = runSystem;
      const credentials = readServiceCredentials(system, plan.system.config);
      const settings = {
        runId: `doctor-${process.pid}-${Date.now()}`,
        runFolder,
        system,
        credentials,
        nodes: nodesWithJobs(plan.system),
        seed: plan.seed,
        readyTimeoutMsOf: plan.phases.readyTimeoutMsOf,
        forStdio: { config: plan.system.config, workload: plan.workload.name },
      };
      const separateClocks = canSetClocks() === true && runsPrograms(system);
      const world = worldNamed(plan.world);
      const diskMethod = chooseDiskMethod(world, system, realCapabilities(world).separateDisks?.() === true ? TRIED_DISK_FAULTS : []);
      const version = await readVersion(system, plan.system.config);
      if (version !== undefined) report({ what: `the program is ${version}`, works: true });
      const machines = world.privateNamespaces ? namespaceMachines(allProxied) : undefined;
      const more = { machines, separateClocks, diskMethod, isTemporary: true, secrets: secrets.forNodes({}) };
      const cluster = await new Promise<LocalCluster>((resolve, reject) =>
        createLocalCluster({ ...settings, ...more, readyTimeoutMs: plan.phases.readyTimeoutMs }, (error, opened) =>
          opened === undefined ? reject(error) : resolve(opened),
        ),
      );
      state.cluster = cluster;
      // Errors of the client are reported with the operation that caused them.
      const unguarded = mapServices(system, ({ name }) => {
        const clients = expansion.system.services.find((each) => each.name === name)?.clients;
        return clients === undefined ? {} : { clients: withResultsSeen(clients, noteMistake) };
      });
      const trial = new Trial({ ...expansion, system: unguarded, workload: runSystem.workload }, cluster, report);
      const written = await trial.tryWithoutFaults();
      if (state.mistake !== undefined) return;
      runSystem.isDisturbed = true;
      await trial.comeBack(written);
      if (separateClocks) await trial.changeClock(written);
      if (works) await tryFaults({ ...expansion, system, workload: runSystem.workload }, cluster, diskMethod !== 'folder', report);
    });
  } catch (error) {
    if (!(error instanceof Stopped)) report({ what: 'the harness', works: false, advice: messageOf(error) || inspect(error) });
  } finally {
    await new Promise((resolve) => (state.cluster === undefined ? resolve(undefined) : state.cluster.close(resolve)));
    try {
      if (logFolder !== undefined) keepLogs(join(runFolder, 'logs'), logFolder);
    } catch (error) {
      tried({ what: 'the logs could not be kept', works: true, advice: messageOf(error) });
    }
    rmSync(runFolder, { recursive: true, force: true });
  }
  const failure = runSystem.failure ?? state.mistake;
  if (failure !== undefined) report({ what: 'the functions of the module', works: false, advice: failure.message });
  return works;
}

function withResultsSeen(clients: ServiceClient, see: (result: AttemptResult) => void): ServiceClient {
  return {
    ...clients,
    client(context) {
      const client = clients.client(context);
      return {
        attempt: (node, operation, identity, done) =>
          client.attempt(node, operation, identity, (result) => {
            see(result);
            done(result);
          }),
        abandon: () => client.abandon(),
        close: () => client.close(),
      };
    },
  };
}

function keepLogs(from: string, to: string): void {
  rmSync(to, { recursive: true, force: true });
  if (existsSync(from)) cpSync(from, to, { recursive: true });
}

/** What a client has written, and read again. */
interface Written {
  readonly read: Operation;
  readonly value: Json;
}

/** The steps that follow need the one that has failed. */
class Stopped extends Error {}

class Trial {
  readonly #expansion: Expansion;
  readonly #cluster: LocalCluster;
  readonly #report: (step: TriedStep) => void;
  readonly #warnings: string[] = [];
  /** How the attempts of the current operation have failed. */
  readonly #attempts = new Set<string>();
  /** Whether nodes can only dial their peers. Otherwise each is expected to dial the services that it needs. */
  readonly #dialsOnlyPeers: boolean;
  readonly #pairs: readonly Link[];

  constructor(expansion: Expansion, cluster: LocalCluster, report: (step: TriedStep) => void) {
    this.#expansion = expansion;
    this.#cluster = cluster;
    this.#report = report;
    this.#dialsOnlyPeers = expansion.system.services.every(({ layout }) => layout.dialledPorts.every((port) => port === 'peer'));
    const { system } = expansion.plan;
    const dialledBy = (node: NodeId): readonly NodeId[] => (this.#dialsOnlyPeers ? this.#nodes : nodesNeededBy(system, node).flat());
    this.#pairs = this.#nodes.flatMap((from) => dialledBy(from).flatMap((to) => (to === from ? [] : [{ from, to }])));
  }

  /** Without the one-shot scripts that have ended. */
  get #nodes(): readonly NodeId[] {
    return this.#expansion.plan.system.nodes.filter((node) => this.#cluster.lost(node) === undefined);
  }

  async tryWithoutFaults(): Promise<Written | undefined> {
    // A rule that changes nothing noticeable counts what passes over each link.
    for (const link of this.#pairs) this.#cluster.links.apply(nameOf(link), 0, [{ link, rule: { kind: 'delay', latencyMs: 0.001 } }]);
    await this.#start();
    // As in a run, clients wait for the first leader, and begin even if there is none in time.
    const before = (await this.#awaitAgreement()).found;
    const hasActions = this.#expansion.plan.workload.invariants !== undefined;
    const written = hasActions ? await this.#useActions() : await this.#useClient();
    const latest = await this.#useOtherNodes(written);
    await this.#findPeers();
    if (!hasActions) await this.#agree(before);
    return latest;
  }

  async #start(): Promise<void> {
    const from = performance.now();
    const { plan, system } = this.#expansion;
    // The failure of a bootstrap comes when all nodes of its service are up.
    const failed = await this.#call((done) => startNodes(this.#cluster, plan.system, () => this.#options(), done));
    const hasBootstrap = system.services.length === 1 && system.services[0].nodes.bootstrap !== undefined;
    const areUp = this.#nodes.every((node) => this.#cluster.state(node) === 'up');
    const what = this.#nodes.length === 1 ? 'a node starts, listens and answers' : `${this.#nodes.length} nodes start, listen and answer`;
    if (failed !== undefined && !(hasBootstrap && areUp)) this.#stop(what, describeFailure(failed));
    this.#report({ what: `${what} (${formatDuration(performance.now() - from)})`, works: true });
    if (failed !== undefined) this.#stop('the cluster is bootstrapped', describeFailure(failed));
    if (hasBootstrap) this.#report({ what: 'the cluster is bootstrapped', works: true });
  }

  #options(): StartOptions {
    const { args, config } = this.#expansion.plan.system;
    return { args, config };
  }

  /** `mix`: the operations that it draws. */
  #openThread(mix: Readonly<Record<string, number>> = {}): ClientThread {
    const { plan, system, workload } = this.#expansion;
    const patient: Plan = {
      ...plan,
      workload: { ...plan.workload, mix },
      load: { ...plan.load, concurrency: 1, operationTimeoutMs: WAIT_MAX_MS },
    };
    const recorder = new Recorder(this.#cluster.clock, []);
    const [thread] = openThreads({
      ...{ plan: patient, cluster: this.#cluster, system, workload, recorder },
      note: ({ node, error }) => this.#attempts.add(`${node}: ${error}`),
      warn: (text) => void this.#warnings.push(text),
    });
    if (thread === undefined) throw new Error('no client thread was opened');
    return thread;
  }

  /** Tries each operation that changes something. Returns what the first successful one has left. */
  async #useClient(): Promise<Written | undefined> {
    const { plan, workload } = this.#expansion;
    const changes = Object.keys(plan.workload.mix).filter((f) => workload.operations[f]?.readOnly !== true);
    const done: Operation[] = [];
    const failed: string[] = [];
    for (const f of changes) {
      const thread = this.#openThread({ [f]: 1 });
      const change = thread.probeWrite(0, done[0]?.key);
      const present = await this.#valueOf(change?.key);
      const failure = change === undefined ? undefined : await this.#perform(thread, change);
      thread.close();
      const wrong = typeof failure === 'string' ? failure : change === undefined ? undefined : await this.#wrongEffect(change, present);
      if (wrong !== undefined) failed.push(`\`${f}\` ${wrong}`);
      else if (change !== undefined) done.push(change);
    }
    const what = `a client changes something: ${done.map(({ f }) => f).join(', ')}`;
    const none = `The workload ${workload.name} draws no operation that changes something and that the client supports.`;
    const other = `The workload was ${workload.name}; --workload or a suite chooses another.`;
    if (done.length === 0) this.#stop('a client changes something', [...(failed.length === 0 ? [none] : failed), other].join('\n'));
    const names = [...Object.keys(workload.operations).filter((f) => workload.operations[f]?.readOnly === true), ...done.map(({ f }) => f)];
    const advice = `${failed.join('\n')}\nIf your program has no such operation, say so in the module: operations: [${names.map((f) => `'${f}'`).join(', ')}].`;
    this.#report({ what, works: true, ...(failed.length === 0 ? {} : { advice }) });
    const read = this.#readOf(done[0]?.key);
    return read === undefined ? undefined : { read, value: await this.#read(read, 'a client reads it') };
  }

  /** Tries each action of an application, and then each query. */
  async #useActions(): Promise<undefined> {
    const { workload } = this.#expansion;
    const ids: string[] = [];
    const report = async (thread: ClientThread, operation: Operation, what: string): Promise<void> => {
      const answer = await this.#perform(thread, operation);
      this.#report({ what, works: typeof answer !== 'string', ...(typeof answer === 'string' && { advice: `It ${answer}` }) });
    };
    const thread = this.#openThread();
    const untried = new Set(Object.keys(workload.operations).filter((f) => workload.operations[f]?.readOnly !== true));
    for (let draw = 0; untried.size > 0 && draw < ACTION_DRAWS_MAX; draw += 1) {
      const action = thread.probeWrite(draw, undefined);
      if (action === undefined || !untried.delete(action.f)) continue;
      ids.push(...otherKeys(workload, action));
      await report(thread, action, `the action ${action.f} is acknowledged`);
    }
    for (const query of finalOperations(workload, ids))
      await report(thread, query, `the query of "${workload.invariants?.find(({ f }) => f === query.f)?.name}" is answered`);
    try {
      thread.close();
    } catch (error) {
      this.#report({ what: 'the description has no mistake', works: false, advice: messageOf(error) });
    }
  }

  /** The value of a key; undefined if it cannot be read. */
  async #valueOf(key: string | undefined): Promise<Json | undefined> {
    const read = this.#readOf(key);
    if (read === undefined) return undefined;
    const thread = this.#openThread();
    const answer = await this.#perform(thread, read);
    thread.close();
    return typeof answer === 'string' ? undefined : answer.value;
  }

  /** Compares what an operation has done with what it should do. `present`: the value before it. */
  async #wrongEffect(change: Operation, present: Json | undefined): Promise<string | undefined> {
    const value = await this.#valueOf(change.key);
    const { model } = this.#expansion.workload;
    if (present === undefined || value === undefined || !modelsOfValueAfter.includes(model)) return undefined;
    const after = valueAfter(change, present);
    const expected = 'type' in after ? present : after.value;
    if (JSON.stringify(value) === JSON.stringify(expected)) return undefined;
    const [before, sent, should, is] = [present, change.value ?? null, expected, value].map((each) => JSON.stringify(each));
    return `was answered, but the value is wrong then: it was ${before}, the client sent ${sent}, it should be ${should}, and is ${is}.`;
  }

  /** Reads on the first node, or where that node sends the client. */
  async #read(operation: Operation, what: string): Promise<Json> {
    const thread = this.#openThread();
    const answer = await this.#perform(thread, operation);
    thread.close();
    if (typeof answer === 'string') this.#stop(`${what}: ${operation.f}`, `\`${operation.f}\` ${answer}`);
    this.#report({ what: `${what}: ${operation.f}`, works: true });
    return answer.value;
  }

  #readOf(key: string | undefined): Operation | undefined {
    const { workload, plan } = this.#expansion;
    if (key === undefined) return undefined;
    const reads = Object.entries(workload.operations).filter(([, { readOnly }]) => readOnly === true);
    const [f] = reads.find(([name, { value }], i) => value === undefined && (i === 0 || name in plan.workload.mix)) ?? [];
    // A read that takes an argument, like a watch, gets that of a final read.
    return f === undefined ? finalOperations(workload, [key]).find(({ readOnly }) => readOnly) : { f, key, value: null, readOnly: true };
  }

  /** Retries and redirects as in a run. Returns the answer, or why there is none. */
  async #perform(thread: ClientThread, operation: Operation, node?: NodeId): Promise<{ readonly value: Json } | string> {
    this.#warnings.length = 0;
    this.#attempts.clear();
    let completion: Completion;
    try {
      completion = await new Promise<Completion>((resolve) =>
        thread.perform(operation, node, (ended, _node, detail) => {
          const wrong = detail?.violation ?? detail?.assertion;
          if (wrong !== undefined) this.#warnings.push(wrong);
          resolve(ended);
        }),
      );
    } catch (error) {
      const { cause } = error as Error;
      return `made the client throw an error: ${messageOf(cause ?? error)}`;
    }
    if (completion.type === 'ok') return { value: completion.value };
    const { error } = completion;
    // A compare-and-swap that found another value was carried out as well.
    if (error === 'precondition-failed') return { value: null };
    const { meaning = 'an error of the system' } = clientRulesOf(this.#expansion.system).errors[error] ?? {};
    const attempts = this.#attempts.size > 1 ? [`Its attempts ended with ${[...this.#attempts].join(', ')}.`] : [];
    const said = completion.type === 'fail' && typeof completion.seen === 'string' ? [completion.seen] : [];
    return [`failed with the error \`${error}\` (${meaning}).`, ...said, ...attempts, ...new Set(this.#warnings)].join(' ');
  }

  /** Nodes that only forward requests use their links only when a client asks them. Returns what is left of `written` afterwards. */
  async #useOtherNodes(written: Written | undefined): Promise<Written | undefined> {
    if (this.#pairs.length === 0 || this.#pairs.some((link) => this.#isUsed(link))) return written;
    const { plan } = this.#expansion;
    const thread = this.#openThread(plan.workload.mix);
    for (const [i, node] of nodesForClients(plan.system).slice(1).entries())
      for (const operation of [written?.read, thread.probeWrite(ACTION_DRAWS_MAX + i, written?.read.key)])
        if (operation !== undefined) await this.#perform(thread, operation, node);
    const answer = written && (await this.#perform(thread, written.read));
    thread.close();
    return written && typeof answer === 'object' ? { ...written, value: answer.value } : written;
  }

  #isUsed(link: Link): boolean {
    return this.#cluster.links.effect(nameOf(link)).seen > 0;
  }

  /** Whether a partition stops any packet. Only the kernel sees what passes no proxy. */
  async #talkOnOtherPorts(): Promise<boolean> {
    if (!worldNamed(this.#expansion.plan.world).privateNamespaces) return false;
    const { links } = this.#cluster;
    links.apply(
      'all links',
      0,
      this.#pairs.map((link) => ({ link, rule: { kind: 'drop' } })),
    );
    const isStopped = await this.#until(() => links.effect('all links').affected > 0);
    links.remove('all links');
    return isStopped;
  }

  async #findPeers(): Promise<void> {
    // Nodes on standard streams have no other way than their links.
    if (this.#pairs.length === 0 || stdioOf(this.#expansion.system) !== undefined) return;
    const isUsed = (link: Link): boolean => this.#isUsed(link);
    await this.#until(async () => this.#pairs.some(isUsed) || (await this.#cluster.bypasses()).length > 0);
    // In many systems, followers never talk to each other.
    await this.#until(() => this.#pairs.every(isUsed), OTHER_LINKS_MS);
    const what = 'the nodes reach each other through their links, so that network faults strike them';
    const [direct] = await this.#cluster.bypasses();
    if (direct !== undefined) {
      const advice = `${direct.from} has dialled ${direct.to} directly. \`launch\` must tell it other addresses: those in \`peers\` if each node has its own list of the others, or those in \`addresses\` if all nodes announce one address each.`;
      return this.#report({ what, works: false, advice });
    }
    const silent = this.#pairs.filter((link) => !isUsed(link));
    if (silent.length === this.#pairs.length && (await this.#talkOnOtherPorts())) {
      const advice = 'They use only UDP, or ports that `ports` does not declare. So partitions strike them, and no other network faults.';
      return this.#report({ what, works: true, advice });
    }
    if (silent.length === this.#pairs.length) {
      const advice = this.#dialsOnlyPeers
        ? 'Nothing passes between the nodes. If they should replicate, `launch` must give them the addresses in `peers` or in `addresses`.'
        : 'Nothing passes between the services. Give each the address of what it needs, like `{db.url}`, in its `env` or `command`.';
      return this.#report({ what, works: false, advice });
    }
    const unused = silent.map(nameOf).join(', ');
    this.#report({
      what,
      works: true,
      ...(silent.length === 0
        ? {}
        : {
            advice: `Nothing has passed yet from ${unused}.${this.#dialsOnlyPeers ? ' This is normal if only a leader talks to the others.' : ''}`,
          }),
    });
  }

  /** What each node answers to `status`, or why a node does not. */
  async #statuses(): Promise<ReadonlyMap<NodeId, Json> | string> {
    const answers = new Map<NodeId, Json>();
    for (const node of this.#nodes) {
      const failure = await this.#call((done) =>
        this.#cluster.ask(node, serviceOf(this.#expansion.system, node).probes.status, (error, answer = null) => {
          if (error === undefined) answers.set(node, answer);
          done(error);
        }),
      );
      if (failure !== undefined) return failure.message;
    }
    return answers;
  }

  async #awaitAgreement(): Promise<{ readonly works: boolean; readonly found: ReadonlyMap<NodeId, Json> | string }> {
    let found: ReadonlyMap<NodeId, Json> | string = '';
    const works = await this.#until(async () => {
      found = await this.#statuses();
      return typeof found !== 'string' && divergedServices(this.#expansion.system, found).length === 0;
    });
    return { works, found };
  }

  /** `before`: the statuses before the first change. */
  async #agree(before: ReadonlyMap<NodeId, Json> | string): Promise<void> {
    const { works, found } = await this.#awaitAgreement();
    const shown = (statuses: typeof before): string =>
      typeof statuses === 'string' ? statuses : JSON.stringify(Object.fromEntries(statuses)).slice(0, 500);
    const differ = `\`converged\` says that these differ: ${shown(found)}`;
    const constant = `\`status\` is the same as before the first change, ${shown(found)}, so it does not show whether they have the same data. Runs find that only in the answers to clients.`;
    const advice = works ? (shown(found) === shown(before) ? constant : undefined) : typeof found === 'string' ? found : differ;
    this.#report({ what: 'all nodes have the same data', works, ...defined({ advice }) });
  }

  async comeBack(written: Written | undefined): Promise<void> {
    const [node = ''] = this.#nodes;
    const what = `${node} comes back after a kill`;
    const from = performance.now();
    const failed =
      (await this.#call((done) => this.#cluster.kill(node, done))) ??
      (await this.#call((done) => this.#cluster.start(node, this.#options(), done)));
    if (failed !== undefined) this.#stop(what, describeFailure(failed));
    this.#report({ what: `${what} (${formatDuration(performance.now() - from)})`, works: true });
    if (written === undefined) return;
    const value = await this.#read(written.read, 'a client reads again');
    const isLost = JSON.stringify(value) !== JSON.stringify(written.value);
    if (isLost && !isTolerated(this.#expansion.system, 'kill', this.#options().config))
      return this.#report({ what: 'the data has not survived the kill, as `tolerates` says', works: true });
    const { system } = this.#expansion;
    if (isLost && stdioOf(system) !== undefined && system.catalog.defaultFaults?.some((name) => name.startsWith('kill')) === false)
      return this.#report({ what: 'the data has not survived the kill, so test it only with other faults', works: true });
    const inMemory =
      "If it keeps its data only in memory, add this to the module: tolerates: (kind) => !['kill', 'restart', 'power-cut'].includes(kind)";
    const advice = `Before the kill it was ${JSON.stringify(written.value)}, now it is ${JSON.stringify(value)}: a run with kills will report that as a violation. ${inMemory}.`;
    this.#report({ what: 'the data has survived the kill', works: !isLost, ...(isLost ? { advice } : {}) });
  }

  /** Clock faults are rarely needed, so it is no failure if they do not strike the nodes. */
  async changeClock(written: Written | undefined): Promise<void> {
    const [node = ''] = this.#nodes;
    let isDecided = false;
    const changing = this.#call((done) => this.#cluster.skew(node, { offsetMs: 0, driftPpm: 0 }, done)).finally(() => {
      isDecided = true;
    });
    // An idle server may never read its clock. In a run it has load.
    const thread = this.#openThread(this.#expansion.plan.workload.mix);
    let attempt = 0;
    await this.#until(async () => {
      const operation = isDecided ? undefined : (written?.read ?? thread.probeWrite(attempt++, undefined));
      if (operation !== undefined) await this.#perform(thread, operation, node);
      return isDecided;
    });
    thread.close();
    const failed = await changing;
    const what = failed === undefined ? 'clock faults strike the nodes' : 'clock faults are left out';
    this.#report({ what, works: true, ...(failed === undefined ? {} : { advice: failed.message }) });
  }

  #stop(what: string, advice: string): never {
    this.#report({ what, works: false, advice });
    throw new Stopped(advice);
  }

  #call(call: (done: Done) => void): Promise<Error | undefined> {
    return new Promise((resolve) => call((error) => resolve(error)));
  }

  async #until(condition: () => boolean | Promise<boolean>, graceMs = WAIT_MAX_MS): Promise<boolean> {
    const deadline = new Deadline(this.#cluster.clock, { ms: graceMs });
    while (!(await condition())) {
      if (deadline.isExpired()) return false;
      await new Promise((resolve) => setTimeout(resolve, LOOK_AGAIN_MS));
    }
    return true;
  }
}

function nameOf({ from, to }: Link): string {
  return `${from} to ${to}`;
}
