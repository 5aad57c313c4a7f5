/**
 * The phases of a cluster that starts on the files of a crash: it reads what is left, writes, restarts in good order, and reads again.
 * Some damage shows only at the second start. The history continues the one from before the crash.
 */

import type { NodeDeath } from '../../cluster/index.ts';
import { processesOf } from '../../cluster/index.ts';
import {
  type ClientEvent,
  Deadline,
  type Done,
  defined,
  FaultlineError,
  type FaultReport,
  type Finding,
  type Ms,
  type NodeId,
  nodesForClients,
  type Operation,
  otherKeys,
  type Plan,
  servicesOf,
  type Workload,
} from '../../core/index.ts';
import { formatDuration } from '../../report/index.ts';
import { type ClientThread, openThreads } from '../clients/client-thread.ts';
import { allowsStaleReads } from '../plan/key-level.ts';
import { ConvergenceWrites } from './convergence-writes.ts';
import { readUntilEqual } from './equal-reads.ts';
import { type FinalReadsResult, finalRounds, readEverywhere } from './final-reads.ts';
import { awaitConvergence, type Convergence } from './majority-phase.ts';
import { brokenResult, type RunPhasesResult } from './phases-result.ts';
import { FIRST_PROBE } from './recovery.ts';
import type { drivePhases, RunPhasesOptions } from './run-phases.ts';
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
    let result: RunPhasesResult | undefined;
    options.cluster.drive(
      (finish) => {
        const recovery = new Recovery(options, before, (ended) => {
          result ??= ended;
          finish();
        });
        const progress = {
          phase: 'heal',
          leftMs: undefined,
          totalMs: undefined,
          faults: [],
          leader: undefined,
          reportsRoles: false,
        } as const;
        const fail = (error: unknown): void => recovery.end(error);
        begun({
          interrupt: fail,
          fail,
          endLoad: () => {},
          lagged: () => {},
          progress: () => progress,
          scenariosEndedBy: () => undefined,
          isUndisturbed: () => false,
        });
        recovery.run().then(() => recovery.end(), fail);
      },
      (error) => done(result !== undefined && error === undefined ? result : brokenResult(error, 'the run did not come to its end')),
    );
  };
}

/** Actions go on where those before the crash ended. An id that was sent again would look like a duplicate, or hide a lost write. */
function continuing(workload: Workload, plan: Plan, events: readonly ClientEvent[]): Workload {
  const ofRun = workload.invariants === undefined ? undefined : workload.forRun?.(plan);
  if (ofRun === undefined) return workload;
  const sent = new Map<number, Operation>();
  for (const { type, process, f, value } of events) {
    if (type === 'invoke') sent.set(process, { f, value, readOnly: ofRun.operations[f]?.readOnly === true });
    const operation = sent.get(process);
    if (operation !== undefined) ofRun.remember?.(undefined, operation, type === 'ok' ? { type, value } : { type: 'info', error: 'reset' });
  }
  return { ...workload, forRun: () => ofRun };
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
  #crash: FaultReport;
  #isOver = false;

  constructor(options: RunPhasesOptions, before: BeforeCrash, done: (result: RunPhasesResult) => void) {
    const { plan, cluster, recorder, workload } = options;
    this.#options = options;
    this.#before = before;
    this.#done = done;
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
    this.#threads = openThreads({ ...options, workload: continuing(workload, plan, before.events), firstProcess });
    let attempt = FIRST_PROBE;
    const drawWrite = (thread: ClientThread): Operation | undefined => thread.probeWrite(attempt++, undefined);
    this.#convergenceWrites = new ConvergenceWrites({ ...options, clock: cluster.clock, threads: this.#threads, drawWrite });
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

  async run(): Promise<void> {
    const { plan, cluster, recorder, clientProgram } = this.#options;
    await this.#start(this.#before.isBootstrapped, 'first');
    if (clientProgram !== undefined) await promised((done) => clientProgram.whenReady(done));
    this.#crash = { ...this.#crash, endedAtMs: cluster.clock.now() };
    recorder.nemesis('fault-end', { id: this.#crash.id, state: 'in-force' });
    if (plan.workload.invariants === undefined) await this.#orWithoutIsolated(() => this.#read());
    await this.#orWithoutIsolated(() => this.#write());
    recorder.nemesis('phase', { name: 'heal' });
    // A service stops before those that it needs.
    for (const { nodes } of servicesOf(plan.system).toReversed())
      await Promise.all(this.#inService(nodes).map((node) => promised((done) => processesOf(cluster).stop(node, done))));
    await this.#start(true, 'second');
    await this.#sleep(plan.phases.settleMs ?? 0);
    recorder.nemesis('phase', { name: 'final-reads' });
    await this.#orWithoutIsolated(() => this.#read());
  }

  end(error?: unknown): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#options.recorder.nemesis('phase', { name: 'stop' });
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
  async #orWithoutIsolated(step: () => Promise<void>): Promise<void> {
    const isolated = this.#inService(this.#before.faults.isolated);
    try {
      await step();
    } catch (error) {
      if (!(error instanceof Failure) || isolated.length === 0) throw error;
      for (const node of isolated) this.#leaveOut(node);
      await step();
    }
  }

  async #start(isBootstrapped: boolean, which: 'first' | 'second'): Promise<void> {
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
    await promised((done) => startNodes(starter, plan.system, optionsOf, done)).catch((error: unknown) => {
      const failed = error instanceof FaultlineError ? error.failedNode : undefined;
      if (failed === undefined) throw error;
      const { node, what, lastLines, why, logged } = failed;
      const [rule, title] = what.startsWith('was not ready') ? [NO_SERVICE_RULE, 'hung'] : ['no-restart', 'failed'];
      throw new Failure(rule, `the ${which} start ${title}`, { type: 'crash', node, what, lastLines, ...defined({ why, logged }) });
    });
    await this.#orWithoutIsolated(() => this.#converge(which));
  }

  async #converge(which: 'first' | 'second'): Promise<void> {
    const { plan, cluster, system } = this.#options;
    const whenApart = this.#convergenceWrites.forCheck(() => this.#isOver);
    const waiting = { cluster, system, asked: () => this.#inService(plan.system.nodes), bound: { ms: this.#limitMs }, whenApart };
    const result = await new Promise<Convergence>((resolve) => awaitConvergence(waiting, resolve));
    if (result.state === 'apart')
      throw this.#noService(`the nodes did not converge after their ${which} start`, `: ${describeStatuses(result.bodies).join('; ')}`);
  }

  async #read(): Promise<void> {
    const { plan, cluster, workload, recorder } = this.#options;
    const threads = this.#threads;
    const nodes = this.#inService(plan.system.nodes);
    const { rounds, boundMs } = finalRounds(plan, workload, recorder.keys);
    const again = threads[0]?.continuation.bind(threads[0]);
    const patience = { bound: { ms: plan.phases.convergenceMs }, mayAgree: () => !this.#isOver };
    for (const operations of rounds.filter(({ length }) => length > 0)) {
      const reads = { threads, nodes, operations, again, clock: cluster.clock, boundMs, mayRecover: () => !this.#isOver };
      const { undone, answers, bypassed } = await new Promise<FinalReadsResult>((resolve) =>
        allowsStaleReads(plan.checkers) ? readUntilEqual(reads, patience, resolve) : readEverywhere(reads, resolve),
      );
      const isAnswered = bypassed.length > 0 || [...answers.values()].some(({ okCount }) => okCount > 0);
      const error =
        [...answers.values()].flatMap(({ unanswered }) => unanswered).find((each) => each !== 'not-leader') ??
        (undone > 0 ? 'timeout' : undefined) ??
        (isAnswered || !operations.some(({ readOnly }) => readOnly) ? undefined : 'not-leader');
      if (error !== undefined) throw this.#noService('reads were not answered', ` (${error})`);
    }
  }

  async #write(): Promise<void> {
    const nodes = this.#inService(nodesForClients(this.#options.plan.system));
    let attempt = 0;
    let okCount = 0;
    await this.#until('writes did not succeed', async () => {
      const thread = this.#threads[attempt % this.#threads.length];
      const operation = thread?.probeWrite(attempt, undefined);
      attempt += 1;
      if (thread === undefined || operation === undefined) return true;
      const error = await new Promise<string | undefined>((resolve) =>
        thread.perform(operation, nodes[attempt % nodes.length], (completion) =>
          resolve(completion.type === 'ok' ? undefined : completion.error),
        ),
      );
      if (error === undefined) okCount += 1;
      return okCount >= WRITE_COUNT || (error ?? 'too slow');
    });
  }

  /** `attempt` gives true, or its error. */
  async #until(what: string, attempt: () => Promise<true | string>): Promise<void> {
    const { clock } = this.#options.cluster;
    const deadline = new Deadline(clock, { ms: this.#limitMs });
    for (let result = await attempt(); result !== true; result = await attempt()) {
      if (deadline.isExpired()) throw this.#noService(what, ` (${result})`);
      await this.#sleep(RETRY_MS);
    }
  }

  #noService(what: string, detail = ''): Failure {
    return new Failure(NO_SERVICE_RULE, `${what} within ${formatDuration(this.#limitMs)}${detail}`);
  }

  /** Never ends once the run is over. */
  #sleep(ms: Ms): Promise<void> {
    return new Promise((resolve) => new Deadline(this.#options.cluster.clock, { ms }).onExpiry(resolve));
  }
}

function promised(act: (done: Done) => void): Promise<void> {
  return new Promise((resolve, reject) => act((error) => (error === undefined ? resolve() : reject(error))));
}
