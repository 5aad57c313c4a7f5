import {
  crashSignals,
  defined,
  describeExit,
  errorCode,
  explainCrash,
  explainLog,
  FaultlineError,
  type Json,
  type LaunchCommand,
  type Listening,
  type LogExplanation,
  type NodeId,
  type NodeLaunch,
  type Probe,
  probeThrew,
  type ResolvedService,
} from '../../../core/index.ts';
import type { StdioRouter, StdioStreams } from '../../../network/index.ts';
import {
  type ForcedStop,
  type LateStart,
  type NodeDeath,
  type NodeState,
  nodeLost,
  notBack,
  type ProbeFailure,
  type ProcessCrash,
  probeNeverWorked,
  type StartOptions,
} from '../../cluster.ts';
import { parseReadyLine } from '../../index.ts';
import type { ProgramClock } from './clocks.ts';
import { nodeCommandOf } from './command.ts';
import type { FileSystem } from './file-system.ts';
import type { Lacks } from './lacks.ts';
import type { ProgramWorld } from './layout.ts';
import type { Answered } from './module-process.ts';
import type { Network } from './network.ts';
import { outsideSteps } from './scheduler.ts';
import { SimulatedProcess } from './simulated-process.ts';

/** The time until the script begins: the first figure, plus a seeded part of the second. */
const START_US = [20_000, 10_000] as const;
const ASK_AGAIN_US = 20_000;
/** A node that has not ended this long after its stop signal is killed. */
const STOP_MAX_US = 5_000_000;
const LAST_LINES_MAX = 32;
/** The error of a crash is searched in at least this many of the last lines of a boot. */
const BOOT_LINES_KEPT = 1000;
const LINE_CHARS_MAX = 64 * 1024;

export interface ProgramNodeOptions {
  readonly world: ProgramWorld;
  readonly network: Network;
  readonly node: NodeId;
  readonly firstPid: number;
  readonly service: ResolvedService;
  readonly launched: ((launch: NodeLaunch, command: LaunchCommand) => void) | undefined;
  readonly readyTimeoutMs: number;
  readonly disk: FileSystem;
  readonly clock: ProgramClock;
  /** Only for nodes on standard streams. */
  readonly router: StdioRouter | undefined;
  launchOf(boot: number, options: StartOptions): NodeLaunch;
  ask(probe: Probe, done: Answered): void;
  log(atMs: number, line: string): void;
  died(death: NodeDeath): void;
  crashed(crash: ProcessCrash): void;
  forced(stop: ForcedStop): void;
  late(start: LateStart): void;
  failed(error: FaultlineError): void;
}

type Started = (error: Error | undefined, started?: { readonly boot: number }) => void;

/** One node whose boots are simulated Node processes. */
export class ProgramNode {
  readonly disk: FileSystem;
  readonly clock: ProgramClock;
  state: NodeState = 'down';
  process: SimulatedProcess | undefined;
  /** Where the latest boot listens. */
  ports: Required<Listening> | undefined;
  lost: string | undefined;
  readonly #options: ProgramNodeOptions;
  #boot = 0;
  #startedAtMs = 0;
  #wasReady = false;
  /** What the last process that became ready has done without. */
  #lackedWhenReady: Lacks | undefined;
  #started: Started | undefined;
  #stopped: (() => void) | undefined;
  #bootLines: string[] = [];
  /** The last process that has begun to print the report of an uncaught error. */
  #reporting: SimulatedProcess | undefined;
  #lastAnswer = '';
  #lastFailure: ProbeFailure | undefined;
  #streams: StdioStreams | undefined;
  /** The process ran ahead of the world until then, so the next one cannot begin earlier. */
  #freeUs = 0;

  constructor(options: ProgramNodeOptions) {
    this.#options = options;
    this.disk = options.disk;
    this.clock = options.clock;
  }

  get boot(): number {
    return this.#boot;
  }

  start(options: StartOptions, done: Started): void {
    const { world, network, node, service, disk, clock, firstPid, failed, router } = this.#options;
    const { loop, journal } = world;
    if (this.lost !== undefined) return done(nodeLost(node, this.lost));
    if (this.state !== 'down') return done(new FaultlineError('node-running', `Node ${node} runs already.`));
    this.#boot += 1;
    this.#startedAtMs = loop.nowUs / 1000;
    const number = this.#boot;
    const launch = this.#options.launchOf(number, options);
    const launched = service.nodes.launch(launch);
    this.#options.launched?.(launch, launched);
    for (const [path, text] of Object.entries(launched.files ?? {})) disk.provide(path, text);
    const command = nodeCommandOf(launched, (path) => disk.readText(path));
    if (typeof command === 'string')
      return failed(new FaultlineError('cannot-simulate', `${service.name} cannot be simulated: ${command}.`));
    const unfinished = { 1: '', 2: '' };
    const process = new SimulatedProcess({
      world,
      network,
      node,
      number,
      disk,
      clock,
      command,
      failed,
      pid: firstPid + number,
      title: `node ${node}`,
      dataFolder: launch.dataFolder,
      isPiped: router !== undefined,
      print: (descriptor, text) => {
        const streams = this.#streams;
        if (descriptor === 1 && streams !== undefined) return void loop.after(process.aheadUs, () => streams.output(text));
        const lines = (unfinished[descriptor] + text).split('\n');
        unfinished[descriptor] = (lines.pop() ?? '').slice(0, LINE_CHARS_MAX);
        for (const line of lines) this.#printed(process, line);
      },
      exited: (how) => {
        for (const line of Object.values(unfinished)) if (line !== '') this.#printed(process, line);
        loop.soon(() => this.process === process && this.#exited(how));
      },
    });
    if (this.#lackedWhenReady !== undefined) process.lacked.inherit(this.#lackedWhenReady);
    const { listens } = launched;
    Object.assign(this, { state: 'starting', process, ports: listens && { status: listens.client, ...listens } });
    this.#started = done;
    this.#bootLines = [];
    this.#lastAnswer = 'it has not printed its ready line';
    this.#lastFailure = undefined;
    loop.at(Math.max(loop.nowUs, this.#freeUs) + START_US[0] + Math.round(START_US[1] * process.draws('start')()), () => {
      if (!process.alive) return;
      journal.record(loop.nowUs, 'start', node, number, options.variant ?? '');
      this.#options.log(loop.nowUs / 1000, `--- ${node}, boot ${number}`);
      this.#streams = router && this.#attach(router, process);
      process.start();
      if (listens !== undefined && router === undefined && service.layout.runs !== 'job')
        this.#probe(process, service.probes.ready ?? service.probes.status);
    });
    this.#expectReady(process, this.#options.readyTimeoutMs * (this.#wasReady ? (options.timeoutFactor ?? 1) : 1));
  }

  #attach(router: StdioRouter, process: SimulatedProcess): StdioStreams {
    return router.attach(process.node, process.number, {
      write: (text) => process.input?.write(text),
      unreadChars: () => process.input?.unreadChars ?? 0,
      isPaused: () => this.state === 'paused',
      ready: () => void process.world.loop.soon(() => this.process === process && process.alive && this.#ready()),
    });
  }

  kill(): void {
    const { loop } = this.#options.world;
    this.#record('crash');
    this.#freeUs = loop.nowUs + (this.process?.aheadUs ?? 0);
    this.process?.end();
    this.process = undefined;
    this.#started = undefined;
    this.state = 'down';
    this.disk.crash();
    this.#streams?.exited();
    if (this.#stopped !== undefined) loop.soon(this.#stopped);
    this.#stopped = undefined;
  }

  stop(done: () => void): void {
    const { process } = this;
    if (this.state === 'paused') this.resume();
    this.#record('stop');
    this.#stopped = done;
    process?.signal(this.#stopSignal);
    this.#options.world.loop.after(STOP_MAX_US, () => {
      if (this.process !== process) return;
      this.#options.forced({ node: this.#options.node, signal: this.#stopSignal, graceMs: STOP_MAX_US / 1000 });
      this.kill();
    });
  }

  get #stopSignal(): string {
    return this.#options.service.nodes.stopSignal ?? 'SIGTERM';
  }

  pause(): void {
    this.#record('pause');
    this.state = 'paused';
    this.process?.pause();
  }

  resume(): void {
    this.#record('resume');
    this.state = 'up';
    this.process?.resume();
  }

  wipe(): void {
    this.disk.wipe();
    this.lost = `the disk of ${this.#options.node} is gone`;
  }

  #printed(process: SimulatedProcess, line: string): void {
    this.#options.log((process.world.loop.nowUs + process.aheadUs) / 1000, line);
    // What was logged before an uncaught error did not end the process.
    if (process.hasThrown && this.#reporting !== process) this.#bootLines = [];
    if (process.hasThrown) this.#reporting = process;
    if (this.#bootLines.push(line) > 2 * BOOT_LINES_KEPT) this.#bootLines.splice(0, BOOT_LINES_KEPT);
    const streams = this.#streams;
    if (streams !== undefined) return outsideSteps(() => streams.logged(line));
    if (this.ports !== undefined) return;
    this.ports = parseReadyLine(line);
    if (this.ports !== undefined) process.world.loop.after(process.aheadUs, () => this.#probe(process, this.#options.service.probes.ready));
  }

  #probe(process: SimulatedProcess, probe: Probe | undefined): void {
    const { network, world, ask } = this.#options;
    const answered = (error: Error | undefined, _answer?: Json): void => {
      if (this.process !== process || !process.alive) return;
      const hasPorts = probe !== undefined && this.#options.service.layout.runs !== 'worker';
      const silent = !hasPorts ? undefined : [this.ports?.client, this.ports?.peer].find((port) => !network.isBound(port ?? 0));
      if (error === undefined && silent === undefined) return this.#ready();
      this.#lastAnswer = error?.message ?? `nothing listens on port ${silent}`;
      this.#lastFailure = { reason: this.#lastAnswer, isException: errorCode(error) === probeThrew };
      world.loop.after(ASK_AGAIN_US, () => this.#probe(process, probe));
    };
    if (probe === undefined) answered(undefined);
    else if (process.alive) ask(probe, answered);
  }

  #ready(): void {
    const started = this.#started;
    this.#started = undefined;
    this.state = 'up';
    this.#wasReady = true;
    this.#lackedWhenReady = this.process?.lacked;
    this.#lackedWhenReady?.ready();
    started?.(undefined, { boot: this.#boot });
  }

  #expectReady(process: SimulatedProcess, allowedMs: number): void {
    const { world, node, late } = this.#options;
    const fromMs = world.loop.nowUs / 1000;
    const boot = process.number;
    world.loop.after(allowedMs * 1000, () => {
      const started = this.#started;
      if (boot !== this.#boot || started === undefined) return;
      if (this.#hasLackedSomething()) return;
      this.kill();
      const last = { lastLines: this.#lastLines, lastFailure: this.#lastFailure };
      if (this.#wasReady) late({ node, boot, fromMs, allowedMs, waitedMs: allowedMs, isReady: false, ...last });
      else if (this.#lastFailure?.isException === true) return started(probeNeverWorked(node, this.#lastFailure));
      const what = `was not ready within ${allowedMs} ms of virtual time`;
      const why = this.#streams?.whyNotReady() ?? `The last attempt to ask it: ${this.#lastAnswer}`;
      started(this.#startError(this.#wasReady ? notBack : 'node-not-ready', what, explainLog(this.#lastLines), why));
    });
  }

  #exited(how: string): void {
    const { disk, node, died } = this.#options;
    const started = this.#started;
    const wasAsked = this.#stopped !== undefined;
    if (this.#options.service.layout.runs === 'job' && how === 'exit code 0') {
      this.kill();
      return started?.(undefined);
    }
    if (!wasAsked && this.#hasLackedSomething()) return;
    const { hasFailed, damage } = disk;
    const hasThrown = this.process?.hasThrown === true;
    const isThrown = hasThrown && this.#reporting === this.process;
    this.kill();
    if (wasAsked) return this.#judgeStop(how, hasThrown, isThrown);
    if (started !== undefined && damage !== undefined) this.lost = `${node} found its disk damaged: ${damage}`;
    // If the first start fails, the set-up is wrong. If a later start fails, the node cannot use its own data, and the system has failed.
    const hasDied = this.lost === undefined && (started === undefined || this.#boot > 1);
    const { restart = 'no' } = this.#options.service.nodes;
    const wouldRestart = restart === 'always' || (restart === 'on-failure' && how !== 'exit code 0');
    const message = `${node} ${describeExit(how)}, and \`restart\` cannot be simulated. Use \`faultline run\`, or remove \`restart\`.`;
    const { logPatterns } = this.#options.service.observation;
    const explanation = explainCrash(this.#bootLines, { logPatterns, isThrown });
    if (hasDied)
      died({
        node,
        boot: this.#boot,
        how,
        lastLines: this.#lastLines,
        explanation,
        ...(hasThrown && { uncaught: 'certain' }),
        ...(started && { isStarting: true }),
        ...(wouldRestart && { restartRefusal: new FaultlineError('cannot-simulate', message) }),
        ...(hasFailed ? { diskFailed: true } : {}),
      });
    started?.(
      this.lost === undefined
        ? this.#startError('node-failed-to-start', `${describeExit(how)} while it started`, explanation)
        : nodeLost(node, this.lost),
    );
  }

  #judgeStop(how: string, hasThrown: boolean, isThrown: boolean): void {
    const { node, world, service, crashed } = this.#options;
    const isUncaught = hasThrown && (service.nodes.restart ?? 'no') === 'no';
    if (!isUncaught && !crashSignals.has(how)) return;
    crashed({
      node,
      boot: this.#boot,
      how,
      stopSignal: this.#stopSignal,
      startedAtMs: this.#startedAtMs,
      atMs: world.loop.nowUs / 1000,
      explanation: isThrown ? explainCrash(this.#bootLines, { isThrown }) : { lastLines: [] },
      ...(isUncaught && { uncaught: 'certain' }),
    });
  }

  /** Ends the run if the first start has failed for want of something that the simulation lacks. */
  #hasLackedSomething(): boolean {
    const lack = this.#wasReady ? undefined : this.process?.lacked.causeOfFailedStart();
    if (lack !== undefined)
      this.#options.failed(new FaultlineError(lack.code, [lack.message, ...explainLog(this.#lastLines).lastLines].join('\n')));
    return lack !== undefined;
  }

  get #lastLines(): string[] {
    return this.#bootLines.slice(-LAST_LINES_MAX);
  }

  #startError(code: string, what: string, log: LogExplanation, expected?: string): FaultlineError {
    const { node } = this.#options;
    const message = [`Node ${node} ${what}.`, ...(expected === undefined ? [] : [expected]), ...log.lastLines].join('\n');
    return new FaultlineError(code, message, { failedNode: { node, what, ...log, ...defined({ expected }) } });
  }

  #record(kind: 'crash' | 'stop' | 'pause' | 'resume'): void {
    const { journal, loop } = this.#options.world;
    journal.record(loop.nowUs, kind, this.#options.node, this.#boot);
  }
}
