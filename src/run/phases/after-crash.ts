/**
 * The phases of a cluster that starts on the files of a crash: it reads what is left, writes, restarts gracefully, and reads again.
 * Some damage shows only at the second start. The history continues the one from before the crash.
 */

import type { NodeDeath } from '../../cluster/index.ts';
import { processesOf } from '../../cluster/index.ts';
import {
  all,
  type ClientEvent,
  Deadline,
  type Done,
  defined,
  FaultlineError,
  type FaultReport,
  type Finding,
  finalOperations,
  fromCallback,
  fromDone,
  type Ms,
  type NodeId,
  nodesForClients,
  type Operation,
  otherKeys,
  servicesOf,
  type Task,
  TaskScope,
  waitForExpiry,
} from '../../core/index.ts';
import { formatDuration } from '../../report/index.ts';
import { type ClientThread, openThreads } from '../clients/client-thread.ts';
import { perform } from '../clients/thread-tasks.ts';
import { kindOf } from '../kinds/index.ts';
import type { LoadRules } from '../kinds/run-kind.ts';
import { allowsStaleReads } from '../plan/key-level.ts';
import { driveCluster, type RunPhases } from './drive.ts';
import { brokenResult, type RunPhasesResult } from './phases-result.ts';
import { awaitConvergence } from './recovery/convergence.ts';
import { ConvergenceWrites } from './recovery/convergence-writes.ts';
import { readUntilEqual } from './recovery/equal-reads.ts';
import { readEverywhere } from './recovery/final-reads.ts';
import { FIRST_PROBE } from './recovery/write-probes.ts';
import type { RunPhasesOptions } from './run-parts.ts';
import type { drivePhases } from './run-phases.ts';
import { startNodes } from './start-nodes.ts';
import { describeStatuses } from './statuses.ts';

const WRITE_COUNT = 6;
const RETRY_MS: Ms = 20;

/** The rule of a finding that more time might have prevented. */
export const NO_SERVICE_RULE = 'no-service';
/** The code of the error if a bootstrap or a job that the crash has interrupted fails when it is repeated. */
export const NOT_REPEATABLE_CODE = 'bootstrap-not-repeatable';
/** The code of the error if the nodes do not serve after the crash has interrupted a procedure. */
export const UNFINISHED_PROCEDURE_CODE = 'unfinished-procedure';

/** The faults of the recording that were open at the crash. Nobody ends them. */
export interface InterruptedFaults {
  /** The nodes that they had taken out of service, and that may stay out. */
  readonly isolated: readonly NodeId[];
  /** One of them that acts as an operator would, like a failover. The nodes may need its remaining steps. */
  readonly procedure?: string;
}

export interface BeforeCrash {
  readonly kind: 'kill' | 'power-cut';
  readonly events: readonly ClientEvent[];
  readonly isBootstrapped: boolean;
  readonly faults: InterruptedFaults;
}

/** Each step may take the plan's `readyTimeoutMs`. */
export function phasesAfterCrash(before: BeforeCrash): typeof drivePhases {
  return (options, begun, done) => {
    const start = (finish: (result: RunPhasesResult) => void): void => {
      const recovery = new Recovery(options, before, finish);
      begun(controlOf(recovery));
      recovery.start();
    };
    driveCluster(options.cluster, start, done);
  };
}

/** These phases have no load and no faults, so they can only be ended. */
function controlOf(recovery: Recovery): RunPhases {
  return {
    interrupt: (why) => recovery.end(why),
    fail: (error) => recovery.end(error),
    endLoad: () => {},
    lagged: () => {},
    progress: () => ({ phase: 'heal', leftMs: undefined, totalMs: undefined, faults: [], leader: undefined, reportsRoles: false }),
    scenariosEndedBy: () => undefined,
    isUndisturbed: () => false,
  };
}

class Failure {
  readonly finding: Finding;

  constructor(rule: string, title: string, evidence?: Finding['evidence']) {
    this.finding = { rule, title, message: `After the crash, ${title}.`, ...defined({ evidence }) };
  }
}

class Recovery {
  readonly #options: RunPhasesOptions;
  readonly #before: BeforeCrash;
  readonly #done: (result: RunPhasesResult) => void;
  readonly #threads: ClientThread[];
  readonly #convergenceWrites: ConvergenceWrites;
  readonly #deaths: NodeDeath[] = [];
  readonly #limitMs: Ms;
  /** The isolated nodes that have failed to serve. Nothing more is asked of them. */
  readonly #leftOut = new Set<NodeId>();
  #mayLag: false | undefined;
  readonly #rules: LoadRules;
  readonly #scope = new TaskScope();
  #crash: FaultReport;

  constructor(options: RunPhasesOptions, before: BeforeCrash, done: (result: RunPhasesResult) => void) {
    const { plan, cluster, recorder, workload } = options;
    this.#options = options;
    this.#before = before;
    this.#done = done;
    const rules = kindOf(plan).load;
    this.#rules = rules;
    this.#limitMs = plan.phases.readyTimeoutMs;
    for (const name of ['set-up', 'safety'])
      recorder.repeat({ index: 0, time: 0, process: 'nemesis', type: 'info', f: 'phase', value: { name } });
    const open = new Map<number, ClientEvent>();
    for (const event of before.events) {
      const isInvocation = event.type === 'invoke';
      recorder.repeat(event, isInvocation ? otherKeys(workload, { ...event, readOnly: false }) : []);
      if (isInvocation) open.set(event.process, event);
      else open.delete(event.process);
    }
    const crash = { id: 'crash', kind: before.kind, target: plan.system.nodes };
    this.#crash = { ...crash, state: 'in-force', beganAtMs: cluster.clock.now() };
    recorder.nemesis('fault-begin', crash);
    for (const event of open.values()) recorder.repeat({ ...event, time: 0, type: 'info', error: 'reset' });
    const { concurrency } = plan.load;
    const lastProcess = before.events.reduce((max, { process }) => Math.max(max, process), 0);
    const firstProcess = concurrency * (Math.floor(lastProcess / concurrency) + 1);
    this.#threads = openThreads({ ...options, workload: rules.continueWorkload(workload, plan, before.events), rules, firstProcess });
    let attempt = FIRST_PROBE;
    const drawWrite = (thread: ClientThread): Operation | undefined => thread.probeWrite(attempt++, undefined);
    this.#convergenceWrites = new ConvergenceWrites({ ...options, clock: cluster.clock, threads: this.#threads, rules, drawWrite });
    cluster.observe({
      failed: (error) => this.end(error),
      finished: (node) => {
        if (this.#leaveOut(node)) return;
        this.end(new FaultlineError('node-finished', `${node} ended with exit code 0. If it runs once, give its service \`job: true\`.`));
      },
      died: (death) => {
        if (this.#leaveOut(death.node)) return;
        this.#deaths.push(death);
        recorder.nemesis('node-died', { node: death.node, boot: death.boot, how: death.how });
        this.end();
      },
    });
  }

  start(): void {
    this.#scope.run(
      this.#recover(),
      () => this.end(),
      (error) => this.end(error),
    );
  }

  *#recover(): Task {
    const { plan, cluster, recorder, clientProgram } = this.#options;
    yield* this.#startNodes(this.#before.isBootstrapped, 'first');
    if (clientProgram !== undefined) yield* fromCallback((ready) => clientProgram.whenReady(ready));
    this.#crash = { ...this.#crash, endedAtMs: cluster.clock.now() };
    recorder.nemesis('fault-end', { id: this.#crash.id, state: 'in-force' });
    if (this.#rules.readsFirstAfterCrash) yield* this.#orWithoutIsolated(() => this.#read());
    yield* this.#orWithoutIsolated(() => this.#write());
    recorder.nemesis('phase', { name: 'heal' });
    // A service stops before those that it needs.
    for (const { nodes } of servicesOf(plan.system).toReversed()) {
      yield* all(this.#inService(nodes).map((node) => fromDone((done) => processesOf(cluster).stop(node, done))));
    }
    yield* this.#startNodes(true, 'second');
    yield* this.#sleep(plan.phases.settleMs ?? 0);
    recorder.nemesis('phase', { name: 'final-reads' });
    yield* this.#orWithoutIsolated(() => this.#read());
    if (allowsStaleReads(plan.checkers)) this.#mayLag = false;
  }

  end(error?: unknown): void {
    if (this.#scope.isCancelled) return;
    this.#scope.cancel();
    this.#options.recorder.nemesis('phase', { name: 'stop', ...defined({ mayLag: this.#mayLag }) });
    for (const thread of this.#threads) thread.close();
    if (error !== undefined && !(error instanceof Failure))
      return this.#done({ ...brokenResult(error, 'the trial failed'), deaths: this.#deaths });
    const { procedure } = this.#before.faults;
    if (procedure !== undefined && error?.finding.rule === NO_SERVICE_RULE) {
      const why = `the crash interrupted the fault ${procedure}, and without its remaining steps ${error.finding.title}`;
      return this.#done(brokenResult(new FaultlineError(UNFINISHED_PROCEDURE_CODE, why), 'the trial failed'));
    }
    const findings = error === undefined ? [] : [error.finding];
    this.#done({
      faults: [this.#crash],
      liveness: { verdict: error === undefined ? 'valid' : 'invalid', findings },
      deaths: this.#deaths,
      remarks: [],
    });
  }

  /** Returns whether the node may be out of service. */
  #leaveOut(node: NodeId): boolean {
    const isIsolated = this.#before.faults.isolated.includes(node);
    if (isIsolated) this.#leftOut.add(node);
    return isIsolated;
  }

  #inService(nodes: readonly NodeId[]): NodeId[] {
    return nodes.filter((node) => !this.#leftOut.has(node));
  }

  /** All nodes get the first try, because the fault may have had no effect yet, and the others may still need its target. */
  *#orWithoutIsolated(step: () => Task): Task {
    const isolated = this.#inService(this.#before.faults.isolated);
    try {
      yield* step();
    } catch (error) {
      if (!(error instanceof Failure) || isolated.length === 0) throw error;
      for (const node of isolated) this.#leaveOut(node);
      yield* step();
    }
  }

  *#startNodes(isBootstrapped: boolean, which: 'first' | 'second'): Task {
    const { plan, cluster } = this.#options;
    const { nodes, args, config, variants } = plan.system;
    const repeated =
      (done: Done): Done =>
      (error) =>
        done(error && new FaultlineError(NOT_REPEATABLE_CODE, `an interrupted bootstrap fails when it is repeated: ${error.message}`));
    const unlessIsolated =
      (node: NodeId, done: Done): Done =>
      (error) =>
        done(error instanceof FaultlineError && error.failedNode !== undefined && this.#leaveOut(node) ? undefined : error);
    const starter: Parameters<typeof startNodes>[0] = {
      start: (node, options, done) => {
        if (this.#leftOut.has(node)) done(undefined);
        else if (nodes.includes(node)) cluster.start(node, options, unlessIsolated(node, done));
        else if (isBootstrapped) done(undefined);
        else cluster.start(node, options, repeated(done));
      },
      bootstrap: (node, settings, done) => (isBootstrapped ? done() : cluster.bootstrap?.(node, settings, repeated(done))),
    };
    const optionsOf = (node: NodeId) => ({ args, config, ...defined({ variant: variants[node] }) });
    try {
      yield* startNodes(starter, plan.system, optionsOf);
    } catch (error) {
      const failed = error instanceof FaultlineError ? error.failedNode : undefined;
      if (failed === undefined) throw error;
      const { node, what, lastLines, why, logged } = failed;
      const [rule, title] = what.startsWith('was not ready') ? [NO_SERVICE_RULE, 'hung'] : ['no-restart', 'failed'];
      throw new Failure(rule, `the ${which} start ${title}`, { type: 'crash', node, what, lastLines, ...defined({ why, logged }) });
    }
    yield* this.#orWithoutIsolated(() => this.#converge(which));
  }

  *#converge(which: 'first' | 'second'): Task {
    const { plan, cluster, system } = this.#options;
    const whenApart = this.#convergenceWrites.forCheck();
    const waiting = { cluster, system, asked: () => this.#inService(plan.system.nodes), bound: { ms: this.#limitMs }, whenApart };
    const result = yield* awaitConvergence(waiting);
    if (result.state === 'apart')
      throw this.#noService(`the nodes did not converge after their ${which} start`, `: ${describeStatuses(result.bodies).join('; ')}`);
  }

  *#read(): Task {
    const { plan, cluster, workload, recorder } = this.#options;
    const threads = this.#threads;
    const nodes = this.#inService(plan.system.nodes);
    const { rounds, boundMs } = this.#rules.finalRounds(plan, finalOperations(workload, recorder.keys));
    const again = threads[0]?.continuation.bind(threads[0]);
    const bound = { ms: plan.phases.convergenceMs };
    for (const operations of rounds.filter(({ length }) => length > 0)) {
      const reads = { threads, nodes, operations, again, clock: cluster.clock, boundMs };
      const { undone, answers, bypassed } = yield* allowsStaleReads(plan.checkers)
        ? readUntilEqual(reads, { bound })
        : readEverywhere(reads);
      const isAnswered = bypassed.length > 0 || [...answers.values()].some(({ okCount }) => okCount > 0);
      const error =
        [...answers.values()].flatMap(({ unanswered }) => unanswered).find((each) => each !== 'not-leader') ??
        (undone > 0 ? 'timeout' : undefined) ??
        (isAnswered || !operations.some(({ readOnly }) => readOnly) ? undefined : 'not-leader');
      if (error !== undefined) throw this.#noService('reads were not answered', ` (${error})`);
    }
  }

  *#write(): Task {
    const { plan, cluster } = this.#options;
    const nodes = this.#inService(nodesForClients(plan.system));
    const deadline = new Deadline(cluster.clock, { ms: this.#limitMs });
    let okCount = 0;
    for (let attempt = 0; ; attempt += 1) {
      const thread = this.#threads[attempt % this.#threads.length];
      const operation = thread?.probeWrite(attempt, undefined);
      if (thread === undefined || operation === undefined) return;
      const completion = yield* perform(thread, operation, nodes[(attempt + 1) % nodes.length]);
      if (completion.type === 'ok') okCount += 1;
      if (okCount >= WRITE_COUNT) return;
      if (deadline.isExpired())
        throw this.#noService('writes did not succeed', ` (${completion.type === 'ok' ? 'too slow' : completion.error})`);
      yield* this.#sleep(RETRY_MS);
    }
  }

  #noService(what: string, detail = ''): Failure {
    return new Failure(NO_SERVICE_RULE, `${what} within ${formatDuration(this.#limitMs)}${detail}`);
  }

  #sleep(ms: Ms): Task {
    return waitForExpiry(new Deadline(this.#options.cluster.clock, { ms }));
  }
}
