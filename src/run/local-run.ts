import { performance } from 'node:perf_hooks';
import type { AttachedCluster } from '../cluster/attached/index.ts';
import {
  createLocalCluster,
  hasPrivateMounts,
  type KeptCluster,
  type LocalCluster,
  measureCpu,
  type RealCluster,
  readServiceCredentials,
  readVersion,
  type ServiceCredentials,
  shellWithMounts,
  watchCpuWaits,
  watchLag,
} from '../cluster/local/index.ts';
import { namespaceMachines, trafficOf } from '../cluster/namespaces/index.ts';
import {
  type Checker,
  type CheckerResult,
  type CpuUse,
  composeVariableNames,
  defined,
  type Finding,
  type Goal,
  type HistoryEvent,
  isJsonObject,
  isTraced,
  type JsonObject,
  type Link,
  type NodeId,
  nodesWithJobs,
  type Plan,
  possibleFaults,
  type ResolvedSystem,
  type RunVerdict,
  roundMs,
  type Span,
  serviceOf,
  servicesOf,
  toError,
  type Workload,
  worldNamed,
} from '../core/index.ts';
import { DecisionLog } from '../nemesis/index.ts';
import type { PlayedScenario } from '../report/index.ts';
import { findingShape, type MaskedLineListener, type NodeEnvironment, type Secrets } from '../secrets/index.ts';
import { createRun, type RunWriter } from '../store/index.ts';
import { attach, attachedGoals, seesCrashes } from './attached-run.ts';
import type { CallRecorder } from './calls/call-recorder.ts';
import { checkCrashes } from './checks/crash-check.ts';
import { ExhaustionWatch } from './checks/exhaustion.ts';
import { FaultCheck } from './checks/fault-check.ts';
import { isLivenessFinding, starvationOf, wasStarvedDuring } from './checks/starvation.ts';
import { ClientProgram } from './client-program/client-program.ts';
import { Recorder } from './clients/recorder.ts';
import { seesLinks } from './goals/activity.ts';
import { discoveryGoals, processGoals, undeclaredPortGoal } from './goals/cluster-goals.ts';
import { describeUpgrades } from './goals/upgrades.ts';
import type { PhaseProgress, RunPhases } from './phases/drive.ts';
import { brokenResult, type RunPhasesResult } from './phases/phases-result.ts';
import { printWarning, warningLine } from './phases/print-warning.ts';
import type { RunPhasesOptions } from './phases/run-parts.ts';
import { drivePhases } from './phases/run-phases.ts';
import { RunSystem } from './phases/run-system.ts';
import { diskMethodOf } from './plan/power-cuts.ts';
import { readOnlyOperations } from './plan/systems.ts';
import { plannedRestartGoals } from './planned-restarts.ts';
import { secretsOf } from './record/declarations.ts';
import { EndedScenarios } from './record/ended-scenarios.ts';
import { stoppedOnViolation } from './record/load-watch.ts';
import { RunRecord } from './record/run-record.ts';
import type { AskGate } from './record/verdict.ts';
import { skippedPhases } from './skipped-run.ts';

/** A connection to a Unix socket shows only while it is open, so the run looks this often. A look at TCP's table takes much longer. */
const LOOK_GAP_MS = 100;

export interface RunProgress extends PhaseProgress {
  readonly ok: number;
  readonly fail: number;
  readonly info: number;
  readonly findings: number;
  readonly endedScenarios: readonly PlayedScenario[];
}

/** Nodes that keep running after their run. */
export interface HeldNodes {
  /** Where each node serves clients. */
  readonly urls: readonly (readonly [NodeId, string])[];
  /** Set if only a shell that this command opens can see their data folders. */
  readonly shellWithDisks?: string;
}

export interface LocalRunOptions {
  readonly plan: Plan;
  /** The results folder. */
  readonly root: string;
  readonly system: ResolvedSystem;
  readonly workload: Workload;
  readonly checkers: readonly Checker[];
  /** The one command that repeats the run, given the run's folder. */
  readonly reproduce: (dir: string) => string;
  /** A command that tests the same system in the same way if `--scenario` is added. Default: one that runs the stored plan. */
  readonly scenarioBase?: string | undefined;
  readonly stopOnViolation: boolean;
  /** The suite expects a certain finding, which may come after others. So a finding of the early checks does not end the load. */
  readonly expectsViolation?: boolean | undefined;
  /** Leaves the link `latest` where it is. */
  readonly keepsLatest?: boolean;
  /** Environment variables for every node's process. Their values appear in nothing that the run leaves. */
  readonly environment?: NodeEnvironment;
  /** Keeps the cluster running after the final reads, until the returned promise settles. */
  readonly keepRunning?: (nodes: HeldNodes) => Promise<void>;
  /** Called when the run has been checked. */
  readonly askGate?: AskGate;
  /** For a run before or after a crash of all nodes: its cluster, its phases, and a receiver of its history. */
  readonly kept?: KeptCluster;
  /** One of many short runs: it reads neither the system's version nor its stored logs, and stores no verdict or report if it passes. */
  readonly isBrief?: boolean;
  /** False leaves the traffic of an application unrecorded, so that a benchmark can measure the cost. */
  readonly recordsCalls?: boolean;
  readonly drive?: typeof drivePhases;
  readonly recorded?: (event: HistoryEvent) => void;
  /** The nodes start when the result has been awaited. */
  readonly started?: (dir: string) => unknown;
  /** Added to the note of the verdict. */
  readonly remark?: string;
  /** Set if the power cuts were taken out of the plan. It replaces the advice on how to get them. */
  readonly adviceOnPowerCuts?: string;
  readonly found?: (checker: string, finding: Finding) => void;
  /** Receives functions that show the progress of the run and end it, once there is progress to show. */
  readonly control?: (control: { progress(): RunProgress; interrupt(why: string): void }) => void;
}

/**
 * Runs a plan on real processes and checks it. Once the folder exists, every run ends with a verdict file: if the harness failed, the
 * outcome is `broken`, with the reason. Throws only if the folder cannot be created, or if a file that clients need cannot be read.
 */
export async function runLocally(options: LocalRunOptions): Promise<RunVerdict> {
  const { system, plan } = options;
  const credentials = readServiceCredentials(system, plan.system.config);
  const writer = createRun({ root: options.root, plan: options.plan, startedAt: new Date(), keepsLatest: options.keepsLatest });
  for (const warning of writer.warnings) process.stderr.write(`faultline: ${warning}\n`);
  try {
    await options.started?.(writer.dir);
    return await new LocalRun({ ...options, plan: Object.freeze({ ...plan }) }, credentials, writer).run();
  } finally {
    writer.close();
  }
}

class LocalRun {
  readonly #options: LocalRunOptions;
  readonly #credentials: ServiceCredentials;
  readonly #writer: RunWriter;
  readonly #decisions: DecisionLog;
  readonly #record: RunRecord;
  readonly #secrets: Secrets;
  readonly #system: RunSystem;
  readonly #exhaustion: ExhaustionWatch;
  readonly #clientProgram: ClientProgram;
  readonly #wallStart = performance.now();
  /** One of the two is set once the cluster is open. */
  #local: LocalCluster | undefined;
  #attached: AttachedCluster | undefined;
  #phases: RunPhases | undefined;
  #calls: CallRecorder | undefined;
  #faultCheck: FaultCheck | undefined;
  /** Set while the load runs. */
  #measuringCpu: (() => CpuUse | undefined) | undefined;
  #cpu: CpuUse | undefined;
  readonly #stalls: Span[] = [];
  readonly #cpuWaits: Span[] = [];
  /** Without that of the early checks, which must not change the course of the run. */
  #findings = 0;
  #hasShownFinding = false;
  /** A connection between services that passes no proxy. */
  #bypass: Link | undefined;
  #nextLookMs = 0;
  /** The looks at the nodes' sockets that have not ended yet. */
  readonly #looks = new Map<'tcp' | 'unix', Promise<void>>();
  /** By their `what`. */
  readonly #portGoals = new Map<string, Goal>();
  readonly #masked: MaskedLineListener = (node, number, original) => this.#record.logs.masked(node, number, original);

  constructor(options: LocalRunOptions, credentials: ServiceCredentials, writer: RunWriter) {
    const { plan, workload, system, checkers } = options;
    this.#options = options;
    this.#credentials = credentials;
    this.#system = new RunSystem(plan, system, workload);
    this.#writer = writer;
    this.#exhaustion = new ExhaustionWatch(plan, writer, (error) => this.#phases?.fail(error));
    this.#secrets = secretsOf(plan, system, { ...options.environment, ...tokensOf(credentials) });
    this.#clientProgram = new ClientProgram({
      plan,
      system,
      runId: writer.runId,
      runFolder: writer.dir,
      secrets: this.#secrets,
      environment: options.environment,
      failed: (error) => this.#system.fail(error),
    });
    this.#decisions = new DecisionLog(plan);
    this.#record = new RunRecord({
      decisions: this.#decisions,
      workload: this.#system.workload,
      plan,
      checkers,
      writer,
      traced: isTraced(system),
      system: this.#system.system,
      secrets: this.#secrets,
      found: (checker, finding) => this.#found(checker, finding),
      writeFailed: (error) => this.#phases?.fail(error),
    });
  }

  run(): Promise<RunVerdict> {
    return this.#runToVerdict().finally(() => this.#record.close());
  }

  async #runToVerdict(): Promise<RunVerdict> {
    const skipped = skippedPhases(this.#options);
    return skipped === undefined ? await this.#runCluster() : this.#concludeSkipped(skipped);
  }

  #concludeSkipped(outcome: RunPhasesResult): RunVerdict {
    const { reproduce, askGate, remark } = this.#options;
    return this.#record.conclude({
      outcome: { ...outcome, remarks: [remark ?? [], outcome.remarks].flat() },
      results: this.#record.results(outcome),
      durationMs: Math.round(performance.now() - this.#wallStart),
      reproduce: reproduce(this.#writer.dir),
      askGate,
    });
  }

  async #runCluster(): Promise<RunVerdict> {
    let cluster: RealCluster | undefined;
    let result: RunPhasesResult;
    let systemVersion: string | undefined;
    try {
      if (this.#options.isBrief !== true) systemVersion = await this.#readVersion();
      cluster = await this.#openCluster();
      const opened = cluster;
      result = await this.#system.during(() => this.#phasesIn(opened));
    } catch (error) {
      result = brokenResult(error, 'the cluster never ran');
    }
    const starvation = starvationOf({
      load: result.load,
      endMs: cluster?.clock.now() ?? 0,
      stalls: this.#stalls,
      cpuWaits: this.#cpuWaits,
    });
    this.#exhaustion.inspectNodes();
    const logError = await this.#clientProgram.close();
    await Promise.all(this.#looks.values());
    const escapesFaults = this.#clientProgram.isUsed && this.#traffic().proxiesClients;
    const ofProcesses = [...this.#goalsOfWorld(), ...(escapesFaults ? discoveryGoals(this.#system.system) : [])];
    const closeError = cluster === undefined ? undefined : await closed(cluster);
    const leftovers = this.#attached?.leftovers() ?? [];
    // The notes of a verdict may be cut, and a campaign prints none, but these commands must reach the user whole.
    for (const leftover of leftovers) process.stderr.write(warningLine(this.#secrets.mask(leftover)));
    // A host may have been lost for some time before that was noticed.
    const loss = this.#attached?.loss();
    if (loss !== undefined) result = { ...brokenResult(loss, 'a host was lost'), faults: result.faults };
    this.#secrets.maskLogs(this.#writer.dir);
    this.#record.assertions.logs(this.#writer.dir, nodesWithJobs(this.#options.plan.system));
    const logTimeOf = (node: NodeId, line: number) => cluster?.logTimeOf(node, line);
    this.#record.logs.read(this.#writer.dir, nodesWithJobs(this.#options.plan.system), logTimeOf);
    const outcome = this.#system.withFailure({ ...result, goals: [...(result.goals ?? []), ...ofProcesses, ...this.#portGoals.values()] });
    const { history } = this.#record;
    const { remark } = this.#options;
    const results = this.#withoutBlindChecks(this.#record.results(outcome));
    const upgrades = await describeUpgrades(outcome.faults, (binary) => this.#readVersion({ binary }));
    const checked = {
      outcome: {
        ...outcome,
        remarks: [
          leftovers,
          remark ?? [],
          upgrades,
          outcome.remarks,
          this.#clientProgram.remarks,
          cluster?.remarks() ?? [],
          variablesRemark(this.#options.plan),
        ].flat(),
        ...defined({ broken: outcome.broken ?? closeError ?? logError }),
      },
      results,
    };
    return this.#record.conclude({
      ...this.#exhaustion.judge(this.#faultCheck?.judge(checked, history) ?? checked, history),
      durationMs: Math.round(performance.now() - this.#wallStart),
      reproduce: this.#options.reproduce(this.#writer.dir),
      scenarioBase: this.#options.scenarioBase,
      askGate: this.#options.askGate,
      logTimeOf,
      isBrief: this.#options.isBrief,
      ...defined({ cpu: this.#cpu, starvation, systemVersion, images: this.#local?.images(), restarts: this.#local?.restarts() }),
    });
  }

  #readVersion(settings: JsonObject = {}): Promise<string | undefined> {
    const { plan, environment } = this.#options;
    return readVersion(this.#system.system, { ...plan.system.config, ...settings }, environment);
  }

  #goalsOfWorld(): Goal[] {
    const { plan, system } = this.#options;
    if (system.attachment !== undefined)
      return [...plannedRestartGoals(system, this.#attached), ...attachedGoals(plan, system, system.attachment, this.#attached)];
    return this.#local === undefined ? [] : processGoals(this.#local, this.#bypass);
  }

  /** A pass must not list a check that could not fail. */
  #withoutBlindChecks(results: Record<string, CheckerResult>): Record<string, CheckerResult> {
    const { crashes, ...others } = results;
    const { system } = this.#options;
    const isBlind = system.attachment !== undefined && (this.#attached === undefined || !seesCrashes(system, this.#attached));
    return isBlind && crashes?.verdict === 'valid' ? others : results;
  }

  #phasesIn(cluster: RealCluster): Promise<RunPhasesResult> {
    const { plan, keepRunning, control, drive = drivePhases, recorded } = this.#options;
    const { system, workload } = this.#system;
    const record = this.#record;
    const faultCheck = new FaultCheck(cluster, plan.load.concurrency, (error) => this.#phases?.fail(error));
    this.#faultCheck = faultCheck;
    const endsOnViolation = this.#options.stopOnViolation && this.#options.expectsViolation !== true;
    const loadWatch = record.watchLoad({
      found: this.#options.found && ((checker, finding) => this.#show(checker, finding)),
      endsOnViolation,
      endLoad: (end) => this.#phases?.endLoad(end),
    });
    const recorder = new Recorder(cluster.clock, [
      (event) => faultCheck.event(event),
      (event) => record.event(event),
      (event) => loadWatch.event(event),
      (event) => recorded?.(event),
      (event) => this.#measureLoad(event),
      (event) => this.#local && this.#findBypass(this.#local, event),
    ]);
    this.#exhaustion.watch(cluster);
    this.#recordCalls(cluster);
    cluster.observe(record.observer());
    if (this.#options.isBrief !== true) cluster.observe({ ended: (_, dataFolder) => this.#readLogs(cluster, dataFolder) });
    const options: RunPhasesOptions = {
      plan,
      cluster,
      system,
      workload,
      recorder,
      monotonicStartMs: cluster.monotonicStartMs,
      observed: (observation) => record.observation(observation),
      note: (note) => record.note(note),
      warn: (message) => printWarning(this.#secrets.mask(message)),
      hide: (secret) => this.#secrets.hide(secret),
      recordCall: this.#calls?.client.bind(this.#calls),
      clientProgram: this.#clientProgram,
      counts: record.counts,
      decisions: this.#decisions,
      adviceOnPowerCuts: this.#options.adviceOnPowerCuts,
      violationFound: () => this.#findings > 0,
      wasStarved: (span) => wasStarvedDuring(span, { stalls: this.#stalls, cpuWaits: this.#cpuWaits }),
      endsOnViolation,
      crashed: (crash) => {
        for (const finding of checkCrashes([crash], [], record.history).findings) this.#show('crashes', finding);
      },
      acceptsFailure: record.acceptsFailure.bind(record),
      stoppedLists: record.stoppedLists.bind(record),
      hold: (release) => {
        if (keepRunning === undefined || this.#local === undefined) release();
        else keepRunning(describeHeld(this.#local)).then(release, release);
      },
    };
    const begun = (phases: RunPhases): void => {
      watchLag(cluster.clock, plan.limits.harnessLagMs, (lag) => {
        this.#stalls.push(lag);
        phases.lagged(lag);
      });
      // A crash search confirms a timeout itself, by a second trial with a longer limit.
      if (this.#options.kept === undefined) watchCpuWaits(cluster.clock, (span) => this.#cpuWaits.push(span));
      this.#phases = phases;
      this.#system.endsWith(phases);
      const scenarios = new EndedScenarios({
        history: record.history,
        isReadOnly: readOnlyOperations(plan, this.#options.workload),
        mask: (text) => this.#secrets.mask(text),
        scenariosEndedBy: (untilMs, except) => phases.scenariosEndedBy(untilMs, except),
      });
      const progress = (): RunProgress => {
        const findings = this.#findings || Number(this.#hasShownFinding);
        return { ...phases.progress(), ...recorder.tally, findings, endedScenarios: scenarios.list(findings > 0) };
      };
      control?.({ progress, interrupt: (why) => phases.interrupt(why) });
    };
    return new Promise((resolve) => drive(options, begun, resolve));
  }

  /** The calls of a crash search are spread over several runs, so none of those could tell a whole story. */
  #recordCalls(cluster: RealCluster): void {
    const { plan, kept, recordsCalls } = this.#options;
    if (recordsCalls === false || kept !== undefined) return;
    this.#calls = this.#record.recordCalls(cluster);
    if (plan.system.nodes.length > 1 && worldNamed(plan.world).privateNamespaces && !this.#traffic().proxiesPeers)
      this.#calls?.unproxied('all');
  }

  #traffic(): ReturnType<typeof trafficOf> {
    const { plan } = this.#options;
    return trafficOf({ ...plan, faults: possibleFaults(plan) }, this.#system.system);
  }

  /** Records the logs in the files of the stopped nodes. */
  #readLogs({ nodes, clock }: RealCluster, dataFolderOf?: (node: NodeId) => string | undefined): void {
    for (const node of nodes) {
      const dataFolder = dataFolderOf?.(node);
      const logs = dataFolder === undefined ? undefined : serviceOf(this.#system.system, node).observation.readLog?.({ node, dataFolder });
      for (const log of [logs ?? []].flat()) this.#record.observation({ node, atMs: roundMs(clock.now()), log });
    }
  }

  /** Measures from the beginning of the load phase, when the load begins, to the beginning of the next phase. */
  #measureLoad({ process: by, f, value }: HistoryEvent): void {
    if (by !== 'nemesis' || f !== 'phase') return;
    this.#cpu ??= this.#measuringCpu?.();
    if (isJsonObject(value) && value['name'] === 'safety') this.#measuringCpu = measureCpu();
  }

  /** If nodes are dialled at several ports, faults may be proven on some connections while others, to a discovered address, escape them. */
  #findBypass(cluster: LocalCluster, { process: by, f, time }: HistoryEvent): void {
    const isNewPhase = by === 'nemesis' && f === 'phase';
    if (!isNewPhase && time / 1e6 < this.#nextLookMs) return;
    this.#nextLookMs = time / 1e6 + LOOK_GAP_MS;
    // Phases often begin in the same instant, and one look serves them all.
    const protocol = isNewPhase ? 'tcp' : 'unix';
    if (this.#looks.has(protocol)) return;
    const look = this.#lookAtSockets(cluster, protocol)
      .catch((error: unknown) => this.#phases?.fail(toError(error)))
      .finally(() => this.#looks.delete(protocol));
    this.#looks.set(protocol, look);
  }

  async #lookAtSockets(cluster: LocalCluster, protocol: 'tcp' | 'unix'): Promise<void> {
    const hasSeveralPorts = this.#options.system.services.some(({ layout }) => layout.dialledPorts.length > 1);
    if (protocol === 'tcp' && hasSeveralPorts) this.#bypass ??= (await cluster.bypasses())[0];
    if (this.#bypass !== undefined) this.#calls?.unproxied([this.#bypass]);
    const { plan } = this.#options;
    if (plan.hasGoals !== true || !seesLinks(plan)) return;
    const links = await cluster.undeclaredLinks(protocol);
    this.#calls?.unproxied(links);
    for (const goal of links.map((link) => undeclaredPortGoal(plan, link))) this.#portGoals.set(goal.what, goal);
  }

  #found(checker: string, finding: Finding): void {
    // Whether the run was starved is known only at its end.
    if (this.#isInDoubt() || isLivenessFinding(checker, finding)) return;
    this.#findings += 1;
    this.#show(checker, finding);
    if (this.#options.stopOnViolation) this.#phases?.interrupt(stoppedOnViolation);
  }

  #show(checker: string, finding: Finding): void {
    if (this.#isInDoubt()) return;
    this.#hasShownFinding = true;
    this.#options.found?.(checker, this.#secrets.maskValue(finding, findingShape));
  }

  /** Whether a finding may now be the harness's fault. */
  #isInDoubt(): boolean {
    return this.#exhaustion.isExhausted || this.#faultCheck?.failure !== undefined;
  }

  async #openCluster(): Promise<RealCluster> {
    const { system } = this.#system;
    if (system.attachment === undefined) {
      this.#local = await this.#openLocalCluster();
      return this.#local;
    }
    const { runId, dir: runFolder } = this.#writer;
    const settings = { plan: this.#options.plan, system, runId, runFolder, credentials: this.#credentials, secrets: this.#secrets };
    this.#attached = await attach(system.attachment, { ...settings, masked: this.#masked });
    return this.#attached;
  }

  #openLocalCluster(): Promise<LocalCluster> {
    const { plan } = this.#options;
    const system = this.#system.system;
    const world = worldNamed(plan.world);
    const faults = possibleFaults(plan);
    const kinds = faults.map(({ kind }) => kind);
    const ofMachines = { mayLosePower: kinds.includes('power-cut') };
    const settings = {
      runId: this.#writer.runId,
      runFolder: this.#writer.dir,
      traceFolder: this.#writer.traceFolder,
      system,
      nodes: nodesWithJobs(plan.system),
      seed: plan.seed,
      kept: this.#options.kept,
      readyTimeoutMs: plan.phases.readyTimeoutMs,
      readyTimeoutMsOf: plan.phases.readyTimeoutMsOf,
      stopTimeoutMs: plan.phases.stopMs,
      credentials: this.#credentials,
      forStdio: { config: plan.system.config, workload: plan.workload.name },
      machines: world.privateNamespaces ? namespaceMachines(this.#traffic(), ofMachines) : undefined,
      separateClocks: kinds.includes('clock'),
      diskMethod: diskMethodOf({ plan, system }),
      secrets: this.#secrets.forNodes(this.#options.environment ?? {}, this.#masked),
    };
    return new Promise((resolve, reject) => {
      createLocalCluster(settings, (error, cluster) =>
        cluster === undefined ? reject(error ?? new Error('no cluster')) : resolve(cluster),
      );
    });
  }
}

/** The tokens, by the names that replace them in what a run stores. */
function tokensOf(credentials: ServiceCredentials): NodeEnvironment {
  const nameOf = (service: string): string => (credentials.size === 1 ? 'client token' : `client token of ${service}`);
  return Object.fromEntries([...credentials].flatMap(([service, { token }]) => (token === undefined ? [] : [[nameOf(service), token]])));
}

function describeHeld(cluster: LocalCluster): HeldNodes {
  const urlOf = (node: NodeId): string => `${cluster.schemeOf(node)}://${cluster.hosts?.[node]}:${cluster.ports(node)?.client ?? 'down'}`;
  return { urls: cluster.nodes.map((node) => [node, urlOf(node)]), ...(hasPrivateMounts() && { shellWithDisks: shellWithMounts() }) };
}

function variablesRemark({ system }: Plan): string[] {
  const names = composeVariableNames(servicesOf(system));
  return names.length === 0 ? [] : [`the Compose file took ${names.join(', ')} from the environment`];
}

function closed(cluster: RealCluster): Promise<Error | undefined> {
  return new Promise((resolve) => cluster.close(resolve));
}
