/** Runs the commands of a program, each in a sandbox: the set-up, the workload on FUSE disks, and the check on a state. */
import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import { freemem } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import {
  type DiskEvent,
  DiskServer,
  type NodeChange,
  RECORDED_BYTES_MAX,
  RECORDED_OPERATIONS_MAX,
  type Watch,
} from '../cluster/fuse/index.ts';
import { removeInside } from '../cluster/local/index.ts';
import { hostBootId, runTool } from '../cluster/namespaces/index.ts';
import { badInput, type FaultlineError, type Ms, orUndefined, withoutColors } from '../core/index.ts';
import { formatCount, formatDuration } from '../report/index.ts';
import { type JobLimit, Secrets } from '../run/index.ts';
import { FOLDER_MODE, folderToVolumeCalls } from './disk-state.ts';
import type { Judgement, Program } from './program.ts';
import { CrashRecord, type Moment, type State } from './record.ts';
import { type Contents, fileSystemOf, type Model } from './replay.ts';
import { type Command, type Crossing, type Exit, Sandbox } from './sandbox.ts';

/** Trials use a tmpfs if their files need at most this share of the free memory. */
const MEMORY_SHARE = 1 / 8;
const OUTPUT_BYTES_MAX = 16 * 1024 * 1024;
/** If the output of a check is longer, only its beginning and its end are kept. */
const KEPT_OUTPUT_BYTES = 64 * 1024;
/** Killing a sandbox kills its first process. The kernel needs this time to kill the others. */
const KILL_SPREADS_MS: Ms = 50;

export interface CheckResult extends Judgement, Pick<Exit, 'hasReadBootId'> {
  /** `exited with code 1`. */
  readonly ending: string;
  readonly output: readonly string[];
  readonly tookMs: Ms;
  /** The results folder of a system's check that did not pass. It exists until the trials are closed. */
  readonly results?: string;
}

export interface CheckOptions {
  /** Default: the boot id of the workload. */
  readonly bootId?: string | undefined;
  readonly limitMs: Ms;
  /** Whether it needs a sandbox that no check has used. */
  readonly isFresh?: boolean;
  /** Puts the check's command into a longer one. */
  readonly wrap?: (command: string) => string;
}

export interface WorkloadOptions extends Pick<CheckOptions, 'wrap'> {
  /** Given if the workload is killed then. */
  readonly moment?: Moment;
  readonly limitMs: Ms;
  /** If the watch holds an operation, the workload is killed there. */
  readonly watch?: Watch;
  /** Given if the check is to run on the same disks, once the watch has met its operation. */
  readonly check?: CheckOptions;
  readonly watchesRenames?: boolean;
}

export interface WorkloadRun extends Pick<Exit, 'hasLeftProcesses'> {
  readonly record: CrashRecord;
  /** Undefined if it has exited with 0; otherwise how it ended, with its last errors. */
  readonly failure: string | undefined;
  /** Whether the watch has met its operation, or the moment has come before the end. */
  readonly isReached: boolean;
  readonly isKilled: boolean;
  /** With `watchesRenames`: see `Sandbox.crossings`. */
  readonly crossings: readonly Crossing[];
  /** Absent if no check has run. */
  readonly checked?: CheckResult;
}

/** Thrown by every trial once the trials are closed. */
export class Interrupted extends Error {}

export class Trials {
  readonly program: Program;
  readonly bootId: string;
  /** Undefined: one trial at a time. */
  jobLimit: JobLimit | undefined;
  /** Whether commands get a PYTHONUNBUFFERED that the user has not set. Python would otherwise print its lines only when it exits. */
  unbuffersPython: boolean;
  readonly #work: string;
  readonly #fileSystem: Model;
  readonly #sandboxes = new Set<Sandbox>();
  readonly #servers = new Set<DiskServer>();
  readonly #idle: { readonly folder: string; readonly sandbox: Sandbox }[] = [];
  readonly #running = new Set<Promise<unknown>>();
  #alone: Promise<unknown> | undefined;
  #contents: Contents;
  /** Contains the folders of the trials. */
  #root: string;
  #folderCount = 0;
  #waitingCount = 0;
  #isClosed = false;

  /** `work`: a temporary folder, which the caller removes. */
  constructor(program: Program, work: string, fileSystem: Model, bootId: string = randomUUID()) {
    this.program = program;
    this.bootId = bootId;
    this.unbuffersPython = !program.isSystem && !process.env['PYTHONUNBUFFERED'];
    this.#work = work;
    this.#fileSystem = fileSystem;
    this.#root = work;
    this.#contents = new Map(program.disks.map((disk) => [disk, []]));
  }

  /** Whether a further trial would begin at once. */
  get hasRoom(): boolean {
    this.jobLimit?.observe(this.#running.size, this.#running.size);
    return this.#alone === undefined && this.#running.size + this.#waitingCount < (this.jobLimit?.now ?? 1);
  }

  /** Calls `act` within the limit of jobs, and while no call of `alone` runs. */
  async together<Result>(act: () => Promise<Result>): Promise<Result> {
    this.#waitingCount += 1;
    while (this.#alone !== undefined || this.#running.size >= (this.jobLimit?.now ?? 1))
      await (this.#alone ?? Promise.race(this.#running).catch(() => {}));
    this.#waitingCount -= 1;
    const running = act().finally(() => this.#running.delete(running));
    this.#running.add(running);
    return running;
  }

  /** Calls `act` when all other trials have ended, and lets none begin meanwhile. */
  async alone<Result>(act: () => Promise<Result>): Promise<Result> {
    while (this.#alone !== undefined) await this.#alone;
    const result = Promise.allSettled(this.#running).then(act);
    this.#alone = Promise.allSettled([result]).then(() => {
      this.#alone = undefined;
    });
    return result;
  }

  /** Moves later trials to a tmpfs, where syncs take no time, if their bytes need little of the memory and `O_DIRECT` works there. */
  preferMemory(byteCount: number): void {
    if (byteCount > MEMORY_SHARE * Math.min(freemem(), process.constrainedMemory() || Number.POSITIVE_INFINITY)) return;
    const folder = join(this.#work, 'memory');
    fs.mkdirSync(folder);
    orUndefined(() => {
      runTool('mount', ['-t', 'tmpfs', '-o', 'mode=755', 'tmpfs', folder]);
      fs.closeSync(fs.openSync(join(folder, 'probe'), fs.constants.O_CREAT | fs.constants.O_DIRECT));
      this.#root = folder;
    });
  }

  async setUp(limitMs: Ms): Promise<void> {
    const { setUp: text } = this.program;
    if (text === undefined) return;
    const folder = this.#newFolder();
    const { code } = await this.#runOnce(folder, { text, output: 'errors', bootId: this.bootId, limitMs });
    if (code !== 0)
      throw badInput('set-up-failed', `--set-up: expected exit code 0, but the command ${describeCommandFailure(folder, code, limitMs)}`);
    this.#contents = new Map([['.', folderToVolumeCalls(join(folder, 'data'))]]);
  }

  async runWorkload({ limitMs, watch, moment, check, watchesRenames, wrap = String }: WorkloadOptions): Promise<WorkloadRun> {
    const { disks, workload } = this.program;
    const folder = this.#newFolder();
    const outputFile = join(folder, 'lines');
    fs.writeFileSync(outputFile, '');
    const events = new Set<DiskEvent['event']>();
    let sandbox: Sandbox | undefined;
    let killed: Promise<unknown> | undefined;
    const tellDisks = (change: NodeChange): Promise<unknown> => Promise.all(disks.map((disk) => server.change(disk, change)));
    // The clients of a system never rest, and its timeouts assume a quick disk.
    const settings = { seed: 0, output: outputFile, awaitsQuiescence: !this.program.isSystem };
    const server: DiskServer = new DiskServer(settings, disks.length, ({ event }) => {
      events.add(event);
      if (event === 'output-lost') return;
      if (event === 'reached' && watch?.effect !== 'hold') return;
      void sandbox?.kill();
      killed = Promise.allSettled([delay(KILL_SPREADS_MS).then(() => tellDisks('killed'))]);
    });
    this.#servers.add(server);
    try {
      for (const [i, [disk, content]] of [...this.#contents].entries())
        await server.mount(disk, join(folder, 'data', disk), join(folder, `disk-${i}`), content, fileSystemOf(this.#fileSystem, disk));
      if (watch !== undefined) {
        await server.setWatch('crash', watch);
        await tellDisks('up');
      }
      sandbox = this.#open(folder, true, disks, watchesRenames);
      const startMs = Date.now();
      // Without a line, nothing shows that the work is done when the workload exits.
      const awaitsBackground = (): boolean => !events.has('reached') && fs.statSync(outputFile).size === 0;
      const command = { text: wrap(workload), output: 'lines', errors: 'errors', bootId: this.bootId, limitMs, awaitsBackground };
      const [{ code, hasLeftProcesses = false }] = await Promise.all([
        this.#runOnce(folder, command, sandbox),
        moment && killAt(moment, outputFile, sandbox),
      ]);
      if (moment !== undefined && code === undefined) events.add('reached');
      await killed;
      const calls = await server.record();
      if (events.has('overflow') || fs.statSync(outputFile).size > OUTPUT_BYTES_MAX) throw tooLong();
      // A write that a kill interrupts can look like an overwrite.
      if (events.has('output-lost') && code !== undefined) throw overwrittenLines();
      const output = fs.readFileSync(outputFile);
      const record = new CrashRecord(this.#contents, calls, output, this.program.marksIn(output), startMs);
      const failure = code === 0 ? undefined : describeCommandFailure(folder, code, limitMs);
      const run = {
        record,
        failure,
        hasLeftProcesses,
        isReached: events.has('reached'),
        isKilled: code === undefined,
        crossings: sandbox.crossings(),
      };
      if (check === undefined || !run.isReached) return run;
      await tellDisks('ended');
      fs.writeFileSync(outputFile, output.subarray(0, output.lastIndexOf('\n') + 1));
      sandbox = this.#open(folder, false);
      const checked = await this.#check(folder, sandbox, check);
      if (server.failure !== undefined) throw server.failure;
      return { ...run, checked };
    } catch (error) {
      throw this.#isClosed ? new Interrupted() : error;
    } finally {
      await server.close();
      await this.#close(sandbox);
      this.#servers.delete(server);
      removeInside(this.#work, folder);
    }
  }

  async check(state: Omit<State, 'key'>, options: CheckOptions): Promise<CheckResult> {
    if (this.#isClosed) throw new Interrupted();
    const { folder, sandbox: idle } = (options.isFresh ? undefined : this.#idle.pop()) ?? { folder: this.#newFolder() };
    const sandbox = idle ?? this.#open(folder, false);
    const data = join(folder, 'data');
    fs.rmSync(data, { recursive: true, force: true });
    state.writeTo(data);
    fs.writeFileSync(join(folder, 'lines'), state.lines);
    const result = await this.#check(folder, sandbox, options);
    if (sandbox.isUsable) this.#idle.push({ folder, sandbox });
    else {
      await this.#close(sandbox);
      fs.rmSync(folder, { recursive: true, force: true });
    }
    return result;
  }

  /** Ends every process. Trials that still run throw `Interrupted`. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...[...this.#sandboxes].map((sandbox) => sandbox.kill()), ...[...this.#servers].map((server) => server.close())]);
  }

  async #check(folder: string, sandbox: Sandbox, { bootId = this.bootId, limitMs, wrap = String }: CheckOptions): Promise<CheckResult> {
    const outputFile = join(folder, 'output');
    const results = join(folder, 'results');
    fs.writeFileSync(outputFile, '');
    if (this.program.isSystem) fs.rmSync(results, { recursive: true, force: true });
    const startMs = performance.now();
    const command = this.program.check(limitMs, bootId === this.bootId ? 'kill' : 'power-cut');
    const { code, hasReadBootId } = await sandbox.run({ ...command, text: wrap(command.text), input: 'lines', output: 'output', bootId });
    if (this.#isClosed) throw new Interrupted();
    const output = code === 0 ? [] : readOutput(outputFile);
    const ending = describeCommandExit(code, command.limitMs);
    const result = { ...this.program.judge(code, output), ending, output, hasReadBootId, tookMs: performance.now() - startMs };
    if (code === 0 || !fs.existsSync(results)) return result;
    const kept = join(this.#root, randomUUID());
    fs.renameSync(results, kept);
    return { ...result, results: kept };
  }

  async #runOnce(folder: string, command: Command, sandbox = this.#open(folder, true)): Promise<Exit> {
    const exit = await sandbox.run(command);
    await this.#close(sandbox);
    if (this.#isClosed) throw new Interrupted();
    return exit;
  }

  #newFolder(): string {
    if (this.#isClosed) throw new Interrupted();
    this.#folderCount += 1;
    const folder = join(this.#root, `${this.#folderCount}`);
    // Root may run nodes as another user.
    for (const path of [folder, join(folder, 'data'), ...this.program.disks.map((disk) => join(folder, 'data', disk))]) {
      fs.mkdirSync(path, { recursive: true });
      fs.chmodSync(path, FOLDER_MODE);
    }
    return folder;
  }

  #open(folder: string, isWorkload: boolean, disks: readonly string[] = [], watchesRenames = false): Sandbox {
    if (this.#isClosed) throw new Interrupted();
    const setsBootId = this.bootId !== hostBootId();
    const sandbox = new Sandbox({
      folder,
      isWorkload,
      disks,
      isPrivileged: this.program.isPrivileged,
      setsBootId,
      watchesRenames,
      unbuffersPython: this.unbuffersPython,
    });
    this.#sandboxes.add(sandbox);
    return sandbox;
  }

  async #close(sandbox: Sandbox | undefined): Promise<void> {
    await sandbox?.kill();
    if (sandbox !== undefined) this.#sandboxes.delete(sandbox);
  }
}

async function killAt({ printed, delayMs }: Moment, outputFile: string, sandbox: Sandbox): Promise<void> {
  while (sandbox.isUsable && fs.statSync(outputFile).size < printed) await delay(1);
  const endMs = performance.now() + delayMs;
  while (sandbox.isUsable && performance.now() < endMs) await delay(1);
  await sandbox.kill();
}

function overwrittenLines(): FaultlineError {
  const advice = 'Standard output is a file here: write `>>/dev/stdout` or `tee -a /dev/stdout`';
  return badInput('workload-failed', `--run: expected the workload to append its lines, but it has overwritten them. ${advice}`);
}

const SHOWN_LINES_MAX = 12;

/** The lines of a command's output for a message: the first and the last ones. */
export function excerptOutput(lines: readonly string[]): string[] {
  const half = SHOWN_LINES_MAX / 2;
  return lines.length <= SHOWN_LINES_MAX + 1
    ? [...lines]
    : [...lines.slice(0, half), `(${formatCount(lines.length - SHOWN_LINES_MAX)} lines left out)`, ...lines.slice(-half)];
}

function describeCommandExit(code: number | undefined, limitMs: Ms): string {
  return code === undefined ? `did not end within ${formatDuration(limitMs)}` : `exited with code ${code}`;
}

function describeCommandFailure(folder: string, code: number | undefined, limitMs: Ms): string {
  const errors = readOutput(join(folder, 'errors'));
  return [
    describeCommandExit(code, limitMs),
    ...excerptOutput(errors.length > 0 ? errors : readOutput(join(folder, 'lines')).slice(-3)),
  ].join('\n  ');
}

function readOutput(file: string): string[] {
  const size = fs.statSync(file, { throwIfNoEntry: false })?.size ?? 0;
  if (size === 0) return [];
  const bytes = Buffer.alloc(Math.min(size, KEPT_OUTPUT_BYTES));
  const half = Math.floor(bytes.length / 2);
  const fd = fs.openSync(file, 'r');
  fs.readSync(fd, bytes, 0, half, 0);
  fs.readSync(fd, bytes, half, bytes.length - half, size - bytes.length + half);
  fs.closeSync(fd);
  return new Secrets({})
    .maskLog(withoutColors(bytes.toString()))
    .split(/\r?\n/)
    .filter((line) => line.trim() !== '');
}

function tooLong(): FaultlineError {
  const limits = `${formatCount(RECORDED_OPERATIONS_MAX)} file operations, ${RECORDED_BYTES_MAX / 2 ** 20} MiB of writes and ${OUTPUT_BYTES_MAX / 2 ** 20} MiB of output`;
  return badInput('record-too-long', `expected a workload of at most ${limits}, got more. Shorten it, or prepare its data with --set-up`);
}
