/** Tries each fault that is possible here on a running cluster, one after the other and under load, with the proofs that a run uses. */

import { setTimeout as delay } from 'node:timers/promises';
import { FAILOVER_NODES_MIN } from '../../agenda/index.ts';
import type { RealCluster } from '../../cluster/local/index.ts';
import {
  describeExit,
  FaultlineError,
  type FaultReport,
  type FaultStep,
  faultKindOf,
  type HistoryEvent,
  isFaultlinesKind,
  isForScenarios,
  type JsonObject,
  type Ms,
  messageOf,
  type NodeId,
  needsData,
  nodesForClients,
  notesDurable,
  servicePlanOf,
  stateUnder,
  toPromise,
} from '../../core/index.ts';
import { createNemesis, type Nemesis, unmetNeed } from '../../nemesis/index.ts';
import { formatDuration } from '../../report/index.ts';
import { FaultCheck } from '../checks/fault-check.ts';
import type { ClientProgram } from '../client-program/client-program.ts';
import { openThreads } from '../clients/client-thread.ts';
import { Recorder } from '../clients/recorder.ts';
import { kindOf } from '../kinds/index.ts';
import { awaitConvergence, convergenceBound } from '../phases/recovery/convergence.ts';
import { type Expansion, faultSupport } from '../plan/expand.ts';
import { needsPrivateMounts } from '../plan/power-cuts.ts';
import type { NodeReports } from './node-reports.ts';
import type { TriedStep } from './tried-step.ts';
import { PurposeTrial } from './try-purposes.ts';

/**
 * The random faults of Faultline's own faults that are tried. Those that may end a node come last. Faults that destroy data are left out, and so
 * are those of single messages.
 */
const tried: readonly string[] = ['partition-isolate', 'pause', 'kill', 'restart', 'power-cut', 'slow-disk', 'failed-fsync', 'full-disk'];
/** An attached cluster never has the others. */
const triedIfAttached: readonly string[] = ['partition-isolate', 'pause', 'kill'];
/** Long enough for every client to send a request meanwhile. */
const FAULT_MS: Ms = 600;
const POLL_MS: Ms = 100;
const ATTEMPT_TIMEOUT_MS: Ms = 250;
const OPERATIONS_PER_CLIENT_SECOND = 50;

/** What the clients of a trial are made of. */
export type TriedSystem = Expansion & { readonly clientProgram: ClientProgram };

/** The node's own last words. */
export function describeFailure(error: Error): string {
  const failed = error instanceof FaultlineError ? error.failedNode : undefined;
  if (failed === undefined) return error.message;
  const { node, what, lastLines, expected } = failed;
  return [withLastLines(`${node} ${what}`, lastLines), ...(expected === undefined ? [] : [expected])].join('\n');
}

function withLastLines(sentence: string, lastLines: readonly string[]): string {
  return [`${sentence}${lastLines.length === 0 ? '' : '. Its log ends:'}`, ...lastLines.map((line) => `  ${line}`)].join('\n');
}

/** `separateDisks`: whether the cluster was opened with them. It stops after the first fault that fails. */
export async function tryFaults(
  expansion: TriedSystem,
  cluster: RealCluster,
  reports: NodeReports,
  separateDisks: boolean,
  report: (step: TriedStep) => void,
): Promise<void> {
  const { plan, system } = expansion;
  const { nodes, config } = plan.system;
  const support = faultSupport(system, plan.world, config);
  const trial = new FaultTrial(expansion, cluster, reports);
  const ofFaultline = system.attachment === undefined ? tried : triedIfAttached;
  for (const name of [...Object.keys(system.catalog.faults ?? {}), ...ofFaultline].sort(
    (a, b) => Number(endsNodes(a)) - Number(endsNodes(b)),
  )) {
    const randomFault = support.randomFaults.get(name);
    if (randomFault === undefined || randomFault.minNodes > nodes.length) continue;
    const drawn = randomFault.draw(plan.seed, name, nodes, support.leader);
    const { kind } = drawn;
    const { isInstant, needsSeparateDisk } = faultKindOf(kind, system.catalog.faults) ?? {};
    if (needsSeparateDisk === true && !separateDisks && notesDurable(system)) continue;
    const affected = [trial.serving, ...nodes].find((node) => !needsData(kind) || servicePlanOf(plan.system, node)?.isDiskless !== true);
    const target = isFaultlinesKind(kind) ? { target: [affected] } : {};
    const step = { ...drawn, ...target, id: name, when: { atMs: 0 }, forMs: isInstant === true ? 0 : FAULT_MS } as FaultStep;
    const unmet =
      affected === undefined ? 'No service has a volume. Name the folders with its data in `data`.' : unmetNeed(step, support)?.why;
    const why = support.tolerates(kind) ? unmet : `${system.name} does not promise to survive it`;
    // This cluster has plain disks. `tryPowerCut` tries the FUSE disks of a run.
    if (why === undefined && kind === 'power-cut' && needsPrivateMounts({ plan: { ...plan, faults: [step] }, system })) continue;
    const result = why === undefined ? await trial.inject(step) : { what: `${kind} is left out`, works: true, advice: why };
    // A fault cannot be judged without clients.
    if (expansion.clientProgram.failure !== undefined) break;
    report(result);
    if (!result.works || trial.isOver) break;
  }
}

function endsNodes(name: string): boolean {
  return faultKindOf(name)?.failsDiskCalls === true;
}

function runToEnd(step: FaultStep, nemesis: Nemesis): Promise<FaultReport> {
  return new Promise((resolve) => {
    const running = nemesis.add(step, () => setImmediate(() => resolve(running.report())));
  });
}

class FaultTrial {
  /** The cluster has not recovered from a fault, so no other can be tried. */
  isOver = false;
  /** The node that has last carried out a write. Only a node that serves can show that a fault has missed it. */
  serving: NodeId;
  readonly #expansion: TriedSystem;
  readonly #cluster: RealCluster;
  readonly #recorder: Recorder;
  readonly #faultCheck: FaultCheck;
  readonly #reports: NodeReports;
  /** The settings with which nodes start since they were emptied. */
  readonly #rebuiltWith = new Map<NodeId, JsonObject | undefined>();
  #nemesis: Nemesis | undefined;
  /** How a node has last failed to start during the current fault. */
  #failedStart: string | undefined;

  constructor(expansion: TriedSystem, cluster: RealCluster, reports: NodeReports) {
    const { plan, workload } = expansion;
    const concurrency = 2 * plan.system.nodes.length;
    const times = { attemptTimeoutMs: ATTEMPT_TIMEOUT_MS, operationTimeoutMs: ATTEMPT_TIMEOUT_MS };
    const load = { ...plan.load, ...times, concurrency, ratePerSecond: concurrency * OPERATIONS_PER_CLIENT_SECOND };
    this.#expansion = { ...expansion, plan: { ...plan, load } };
    this.#cluster = cluster;
    this.#faultCheck = new FaultCheck(cluster, concurrency, () => {});
    this.serving = nodesForClients(plan.system)[0] ?? '';
    const noteServing = (event: HistoryEvent): void => {
      if (event.type === 'ok' && workload.operations[event.f]?.readOnly !== true) this.serving = event.node ?? this.serving;
    };
    this.#recorder = new Recorder(cluster.clock, [(event) => this.#faultCheck.event(event), noteServing]);
    this.#reports = reports;
    cluster.observe({
      died: (death) => {
        if (this.#nemesis?.acceptsExit(death) === true) return;
        const { node, diskFailed, isStarting, how, explanation } = death;
        const { lastLines } = explanation ?? death;
        if (isStarting === true) this.#failedStart = withLastLines(`${node} ${describeExit(how)} while it started again`, lastLines);
        this.#nemesis?.died(node, diskFailed);
      },
      late: ({ node, isReady, waitedMs, lastLines, lastFailure }) => {
        if (isReady || lastFailure?.isException === true) return;
        this.#failedStart = withLastLines(`${node} was started again, and was not ready within ${formatDuration(waitedMs)}`, lastLines);
      },
    });
  }

  async inject(step: FaultStep): Promise<TriedStep> {
    const { kind } = step;
    let fault: FaultReport;
    this.#failedStart = undefined;
    try {
      await this.#settle();
      const ofPurpose = await this.#tryPurpose(kind);
      if (ofPurpose !== undefined) return this.#notBack(kind) ?? ofPurpose;
      fault = await this.#underLoad(kind, (nemesis) => runToEnd(step, nemesis));
    } catch (error) {
      this.isOver = true;
      const { failure } = this.#faultCheck;
      // A system may be unable to restart after its disk has failed. That is for a run to judge.
      if (failure === undefined && endsNodes(kind)) return { what: `${kind} affects the nodes`, works: true, advice: messageOf(error) };
      const failed = { what: `${kind} affects the nodes, and they recover`, works: false, advice: messageOf(failure ?? error) };
      return (failure === undefined ? this.#notBack(kind) : undefined) ?? failed;
    }
    const { state, reason } = fault;
    const { failure } = this.#faultCheck;
    // A supervisor may start an attached node again at once.
    const isSilent = this.#expansion.system.attachment === undefined ? stateUnder(kind) !== undefined : stateUnder(kind) === 'paused';
    const what = `${kind} affects the nodes${isSilent ? ': none answers meanwhile' : ''}`;
    if (failure !== undefined) return { what, works: false, advice: failure.message };
    const notBack = endsNodes(kind) ? undefined : this.#notBack(kind);
    if (notBack !== undefined) return notBack;
    if (state === 'in-force') return { what, works: true };
    if (state === 'missing') return { what, works: false, advice: reason ?? 'Its effect was not seen.' };
    return {
      what: `${kind} can begin and end`,
      works: true,
      advice: `It had no effect this time${reason === undefined ? '' : `: ${reason}`}.`,
    };
  }

  /**
   * If Faultline starts the nodes, the same command has brought one back after a kill, so the module is not the reason. Nothing shows that of
   * an attach file.
   */
  #notBack(kind: string): TriedStep | undefined {
    if (this.#failedStart === undefined) return undefined;
    this.isOver = true;
    const { attachment } = this.#expansion.system;
    if (attachment !== undefined) {
      const advice = `${this.#failedStart}\nCheck that the node starts again, and then has the address that ${attachment.file} gives it.`;
      return { what: `a node comes back after ${kind}`, works: false, advice };
    }
    const cause = kind === 'power-cut' ? ' It may need a file, or a name in a folder, that it has not synced (fsync).' : '';
    const advice = `${this.#failedStart}\nThis is a finding about the program, and no mistake in its module.${cause}`;
    return { what: `a node does not come back after ${kind}`, works: true, isFinding: true, advice };
  }

  /** Waits until the nodes agree, and finds out which one leads. */
  async #settle(): Promise<void> {
    const { plan, system } = this.#expansion;
    const cluster = this.#cluster;
    const nodes = plan.system.nodes.filter((node) => cluster.lost(node) === undefined);
    await toPromise(awaitConvergence({ cluster, system, asked: () => nodes, bound: convergenceBound(plan) }));
    await this.#reports.readStatuses(nodes);
  }

  /** Undefined if no scenario would use the fault on this cluster. */
  async #tryPurpose(kind: string): Promise<TriedStep | undefined> {
    const { plan, system } = this.#expansion;
    const fault = system.catalog.faults?.[kind];
    const isCluster = plan.system.services === undefined && plan.system.nodes.length >= FAILOVER_NODES_MIN;
    if (fault === undefined || !isForScenarios(fault) || fault.purpose === 'leadership' || !isCluster) return undefined;
    return await this.#underLoad(kind, (nemesis) => {
      const trial = new PurposeTrial(nemesis, plan);
      return fault.purpose === 'snapshot' ? trial.snapshot(kind, fault) : trial.membership(kind);
    });
  }

  /** The clients first get time to connect: a server that a kill has missed can be reached only by a connection that is already open. */
  async #underLoad<Result>(kind: string, act: (nemesis: Nemesis) => Promise<Result>): Promise<Result> {
    const { plan, system } = this.#expansion;
    const threads = openThreads({
      ...this.#expansion,
      cluster: this.#cluster,
      recorder: this.#recorder,
      rules: kindOf(plan).load,
      note: () => {},
    });
    let isPolling = isForScenarios(system.catalog.faults?.[kind]);
    const polls = plan.system.nodes.map(async (node) => {
      while (isPolling) await Promise.all([this.#reports.readStatuses([node]), delay(POLL_MS)]);
    });
    for (const thread of threads) thread.start();
    try {
      await delay(FAULT_MS / 2);
      return await new Promise<Result>((resolve, reject) => {
        const nemesis = this.#openNemesis(kind, reject);
        const heal = (result: Result): void => nemesis.endAll((error) => (error === undefined ? resolve(result) : reject(error)));
        act(nemesis).then(heal).catch(reject);
      });
    } finally {
      isPolling = false;
      await Promise.all([...polls, ...threads.map((thread) => new Promise<void>((idle) => thread.stop(idle)))]);
      for (const thread of threads) thread.close();
    }
  }

  #openNemesis(kind: string, failed: (error: Error) => void): Nemesis {
    const { plan, system } = this.#expansion;
    const { args, config } = plan.system;
    const { faults = {} } = system.catalog;
    const nemesis = createNemesis({
      plan: { ...plan, faults: [] },
      cluster: this.#cluster,
      faults,
      startOptions: (node) => ({ args, config: { ...config, ...this.#rebuiltWith.get(node) } }),
      record: (event, value) => {
        if (event === 'node-rebuilt') this.#rebuiltWith.set(Object(value).node, faults[kind]?.rebuildWith);
      },
      failed,
    });
    this.#nemesis = nemesis;
    this.#reports.passTo(nemesis);
    nemesis.begin([]);
    return nemesis;
  }
}
