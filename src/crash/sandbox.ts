/**
 * Network, PID, IPC and mount namespaces in which one command runs at a time. A shell keeps them, because creating them takes longer than a
 * quick check. A command that leaves a process or a temporary file behind ends its sandbox, so each command finds an empty one.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { readdirSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import { processClock, sandboxFilterCommand } from '../cluster/local/index.ts';
import { toolFailed, toolPath } from '../cluster/namespaces/index.ts';
import { Deadline, type Ms, orUndefined } from '../core/index.ts';
import { quote } from '../report/index.ts';
import { canMakeSystemCalls } from './system-calls.ts';

/** Programs store absolute paths, so every command sees its folder here. This tmpfs is private, so nothing is left behind on the host. */
export const SANDBOX_FOLDER = '/dev/shm/faultline';
export const DATA_FOLDER: string = `${SANDBOX_FOLDER}/data`;
/**
 * It must not contain the data folder: programs empty it, and take less care of the files in it. It is on the same mount, so that a set-up
 * and a check can rename files from it. The scripts name it `$TMPDIR`.
 */
export const TEMPORARY_FOLDER: string = `${SANDBOX_FOLDER}/tmp`;
const BOOT_ID_FILE = '/dev/shm/.boot_id';

/** The processes of a workload and of a check get different ids, so a stale pid file names no process of a check. */
const WORKLOAD_PIDS_FROM = 20_000;
const CHECK_PIDS_FROM = 100;
/** A sandbox whose ids have passed this one runs no further check. */
export const CHECK_PID_MAX = 10_000;
/** With `awaitsBackground`, the processes that a command leaves get this long to end. */
const BACKGROUND_WAIT_MS: Ms = 2000;
const BACKGROUND_POLL_MS: Ms = 20;

export interface SandboxOptions {
  /** Appears as `SANDBOX_FOLDER`. */
  readonly folder: string;
  readonly isWorkload: boolean;
  /** The FUSE disks that record its commands, as paths below the data folder. */
  readonly disks: readonly string[];
  /** Whether commands keep the capabilities that an ordinary user has in the harness's user namespace. */
  readonly isPrivileged: boolean;
  /** Whether commands see their `bootId` instead of the kernel's. */
  readonly setsBootId: boolean;
  readonly unbuffersPython: boolean;
  /** Whether `crossings` is needed. */
  readonly watchesRenames: boolean;
}

export interface Command {
  /** For `sh`. */
  readonly text: string;
  /**
   * Given if the command can stay for the next call of `run`, which then only sends this line to its descriptor 3. It answers each time like
   * `report_exit`, on descriptor 4.
   */
  readonly request?: string | undefined;
  /** Names in the sandbox's folder. */
  readonly input?: string;
  readonly output: string;
  readonly errors?: string;
  readonly bootId: string;
  readonly limitMs: Ms;
  /** Asked when the command has exited with 0: whether the processes that it has left get time to end. */
  readonly awaitsBackground?: () => boolean;
}

/** A rename or link that has failed, because its other path was outside the mount of the disk. */
export interface Crossing {
  /** In the data folder. */
  readonly path: string;
  /** Of the source, if that is a file from outside. */
  readonly size: number | undefined;
}

export interface Exit {
  /** Undefined if the command was killed: by `kill`, or at its limit. */
  readonly code: number | undefined;
  readonly hasReadBootId: boolean;
  /** Whether processes of the command outlived it, and had to be killed. */
  readonly hasLeftProcesses?: boolean;
}

export class Sandbox {
  readonly #folder: string;
  readonly #child: ChildProcess;
  readonly #lines: AsyncIterator<string>;
  readonly #ended: Promise<unknown>;
  readonly #pid: Promise<number>;
  /** The shell, and perhaps the process that reports syncs. */
  readonly #ownProcessCount: number;
  #isKilled = false;
  #hasResident = false;

  constructor({ folder, isWorkload, disks, isPrivileged, setsBootId, unbuffersPython, watchesRenames }: SandboxOptions) {
    this.#folder = folder;
    rmSync(join(folder, 'tmp'), { recursive: true, force: true });
    const crossingsFile = watchesRenames ? `${SANDBOX_FOLDER}/crossings` : '';
    const namespaces = ['--net', '--ipc', '--mount', '--pid', '--fork', '--kill-child'];
    const drop = isPrivileged || process.getuid?.() === 0 ? [] : [toolPath('setpriv'), '--inh-caps=-all', '--'];
    const folders = disks.map((disk) => `${DATA_FOLDER}/${disk}`);
    const filter =
      disks.length + drop.length > 0 && canMakeSystemCalls() ? sandboxFilterCommand(folders, drop.length > 0, crossingsFile) : [];
    const firstPid = isWorkload ? WORKLOAD_PIDS_FROM : CHECK_PIDS_FROM;
    const settings = [toolPath('mount'), toolPath('ip'), folder, SANDBOX_FOLDER, setsBootId ? BOOT_ID_FILE : '', `${firstPid}`];
    const shell = ['/bin/sh', '-ec', readScript('sandbox-set-up.sh'), 'sh', ...settings];
    const env = { ...process.env, TMPDIR: TEMPORARY_FOLDER, ...(unbuffersPython && { PYTHONUNBUFFERED: '1' }) };
    const args = ['--pdeathsig=KILL', '--', toolPath('unshare'), ...namespaces, '--', ...shell, ...filter, ...drop];
    const child = spawn(toolPath('setpriv'), args, { detached: true, env });
    let errors = '';
    child.stdin.on('error', () => {});
    child.stdin.write(readScript('sandbox-report.sh'));
    child.stderr.on('data', (text) => {
      errors ||= text;
    });
    this.#child = child;
    this.#ownProcessCount = disks.length > 0 && filter.length > 0 ? 2 : 1;
    this.#ended = new Promise((resolve) => child.on('close', resolve).on('error', resolve));
    this.#lines = createInterface(child.stdout)[Symbol.asyncIterator]();
    this.#pid = this.#lines.next().then(async ({ done, value }) => {
      if (done !== true) return Number(value);
      await this.#ended;
      throw toolFailed('a sandbox', errors);
    });
  }

  get isUsable(): boolean {
    return !this.#isKilled;
  }

  crossings(): Crossing[] {
    const notes = orUndefined(() => readFileSync(join(this.#folder, 'crossings'), 'utf8')) ?? '';
    return [...notes.matchAll(/([^\0]+)\0(\d*)\0/g)].map(([, path = '', size]) => ({
      path: relative(DATA_FOLDER, path),
      size: size === '' ? undefined : Number(size),
    }));
  }

  /** When the promise resolves, no process of the command is left, except a resident one. */
  async run({ text, request, input, output, errors, bootId, limitMs, awaitsBackground }: Command): Promise<Exit> {
    const bootIdFile = `/proc/${await this.#pid}/root${BOOT_ID_FILE}`;
    if (this.#isKilled) return this.#ended.then(() => ({ code: undefined, hasReadBootId: false }));
    writeFileSync(bootIdFile, `${bootId}\n`);
    utimesSync(bootIdFile, 0, 0);
    const path = (name: string): string => `${SANDBOX_FOLDER}/${name}`;
    const streams = `<${input === undefined ? '/dev/null' : path(input)} >>${path(output)} 2>${errors === undefined ? '&1' : path(errors)}`;
    const command = `/bin/sh -c ${quote(text)} ${request === undefined ? '' : '3<&0 4>&1 '}${streams}`;
    const ending = request === undefined ? `report_exit $? ${CHECK_PID_MAX}` : 'echo $? used';
    this.#child.stdin?.write(this.#hasResident ? `${request}\n` : `{ ${command}; ${ending}; }\n`);
    this.#hasResident = request !== undefined;
    const deadline = new Deadline(processClock(), { ms: limitMs }).onExpiry(() => void this.kill());
    const { done, value = '' } = await this.#lines.next();
    deadline.cancel();
    if (done === true && !this.#isKilled) throw toolFailed('a sandbox', 'its shell has ended');
    const [code, used] = done === true ? [] : String(value).split(' ');
    const hasReadBootId = done !== true && (orUndefined(() => statSync(bootIdFile).atimeMs) ?? 0) > 0;
    if (code === '0' && awaitsBackground?.()) await this.#awaitBackground();
    const hasLeftProcesses = used !== undefined && (await this.#hasBackground());
    if (code === undefined || used !== undefined) await this.kill();
    return { code: code === undefined ? undefined : Number(code), hasReadBootId, hasLeftProcesses };
  }

  /** Sends SIGKILL to all processes, by killing the first of the PID namespace. Resolves when they have ended. */
  async kill(): Promise<void> {
    const isFirst = !this.#isKilled;
    this.#isKilled = true;
    const pid = await this.#pid.catch(() => undefined);
    if (isFirst && pid !== undefined && this.#child.exitCode === null) orUndefined(() => process.kill(pid, 'SIGKILL'));
    await this.#ended;
  }

  async #awaitBackground(): Promise<void> {
    for (let waitedMs = 0; waitedMs < BACKGROUND_WAIT_MS; waitedMs += BACKGROUND_POLL_MS) {
      if (!(await this.#hasBackground())) return;
      await delay(BACKGROUND_POLL_MS);
    }
  }

  async #hasBackground(): Promise<boolean> {
    return processCountOf(await this.#pid) > this.#ownProcessCount;
  }
}

/** Counts the processes in the PID namespace of this one, without zombies. */
function processCountOf(pid: number): number {
  const folder = `/proc/${pid}/root/proc`;
  const pids = (orUndefined(() => readdirSync(folder)) ?? []).filter((name) => /^\d+$/.test(name));
  return pids.filter((each) => /^State:\t[^ZX]/m.test(orUndefined(() => readFileSync(`${folder}/${each}/status`, 'latin1')) ?? '')).length;
}

/** The shell gets the text, because the sandbox's mounts may hide the package's files. */
function readScript(name: string): string {
  return readFileSync(new URL(name, import.meta.url), 'utf8');
}
