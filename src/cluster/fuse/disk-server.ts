import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import {
  FaultlineError,
  type LastingDiskRule,
  type Ms,
  type NodeId,
  type OperationClass,
  orUndefined,
  packageUrl,
} from '../../core/index.ts';
import type { NodeLoss } from '../capabilities.ts';
import type { VolumeCall } from './calls.ts';
import {
  type AnswerMessage,
  type CommandMessage,
  type DiskCommand,
  type DiskEvent,
  type DiskSettings,
  effectsFileIn,
  lackFileIn,
} from './commands.ts';
import type { DiskEffects } from './faulty-disk.ts';
import type { RecordedCall } from './recording.ts';
import type { NodeChange, Watch } from './watches.ts';

/** If the process does not answer within this time, it is killed, so that no node waits for it for ever. */
const ANSWER_MAX_MS: Ms = 60_000;
const LAST_WORDS_MAX = 2000;
/** The flag PF_EXITING in /proc/PID/stat. */
const EXITING = 4;

interface Question {
  resolve(answer: AnswerMessage): void;
  reject(error: Error): void;
  readonly deadline: NodeJS.Timeout;
}

/** The harness's side of the process that serves the disks. Once that process has ended, every promise is rejected with `failure`. */
export class DiskServer {
  readonly #settings: DiskSettings;
  readonly #child: ChildProcess;
  readonly #ended: Promise<void>;
  /** Oldest first. */
  readonly #questions: Question[] = [];
  /** By node: the folder of its backing files. */
  readonly #storages = new Map<NodeId, string>();
  /** By node: how many calls had failed before its latest start. */
  readonly #earlierFailures = new Map<NodeId, number>();
  #lastWords = '';
  #failure: FaultlineError | undefined;
  #isClosed = false;

  constructor(settings: DiskSettings, nodeCount: number, happened: (event: DiskEvent) => void = () => {}) {
    this.#settings = settings;
    const program = fileURLToPath(packageUrl('dist/src/cluster/fuse/server-main.js'));
    // In a session of its own, it outlasts Ctrl-C, so that nodes can still stop in order.
    this.#child = spawn(process.execPath, [program], {
      detached: true,
      serialization: 'advanced',
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
      env: { PATH: process.env['PATH'], UV_THREADPOOL_SIZE: `${2 * nodeCount + 1}`, UV_USE_IO_URING: '0' },
    });
    this.#child.stderr?.on('data', (bytes: Buffer) => {
      this.#lastWords = (this.#lastWords + bytes.toString()).slice(-LAST_WORDS_MAX);
    });
    this.#child.on('message', (answer: AnswerMessage | DiskEvent) => {
      if ('event' in answer) return happened(answer);
      const question = this.#questions.shift();
      clearTimeout(question?.deadline);
      question?.resolve(answer);
    });
    this.#ended = new Promise((resolve) => {
      this.#child.on('error', (error) => this.#fail(error.message));
      this.#child.on('close', (code, signal) => {
        this.#fail(this.#lastWords.trim() || `it ended with ${signal ?? `exit code ${code}`}`);
        resolve();
      });
    });
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  /** Set if the process has ended by itself. This is known as early as a node can notice it, and so before Node reports the exit. */
  get failure(): Error | undefined {
    if (this.#isClosed || this.#failure !== undefined) return this.#failure;
    const stat = orUndefined(() => readFileSync(`/proc/${this.pid}/stat`, 'utf8')) ?? '';
    const flags = Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[6] ?? 0);
    return (flags & EXITING) === 0 ? undefined : diskFailed(this.#lastWords.trim() || 'it has ended');
  }

  has(node: NodeId): boolean {
    return this.#storages.has(node);
  }

  /** Mounts a disk on the folder, which is empty but for `content`. `storage`: a new folder for its backing files. The caller unmounts it and removes both. */
  async mount(
    node: NodeId,
    folder: string,
    storage: string,
    content: readonly VolumeCall[] = [],
    fileSystem: DiskSettings['fileSystem'] = this.#settings.fileSystem,
  ): Promise<void> {
    this.#storages.set(node, storage);
    mkdirSync(folder, { recursive: true });
    await this.#ask(node, { type: 'mount', folder, storage, settings: { ...this.#settings, fileSystem }, content });
  }

  /** To be called before each start of a node. Pages that a failed sync has dropped are then gone from the kernel's cache too, unless it is kept. */
  async boot(node: NodeId, { keepsCache = false }: { readonly keepsCache?: boolean } = {}): Promise<void> {
    if (!keepsCache) await this.#ask(node, { type: 'boot' });
    this.#earlierFailures.set(node, this.#effectsOf(node).failureCount);
  }

  /** Undefined removes the fault's rule. */
  async setRule(node: NodeId, fault: string, rule: LastingDiskRule | undefined): Promise<void> {
    await this.#ask(node, { type: 'rule', fault, rule });
  }

  /** The event `reached` tells when the watch meets its operation. Undefined removes the watch, and lets a held operation go on. */
  async setWatch(id: string, watch: Watch | undefined): Promise<void> {
    const [node = ''] = this.#storages.keys();
    await this.#ask(node, { type: 'set-watch', id, watch });
  }

  /** Watches need to know what happens to the node's processes. */
  async change(node: NodeId, change: NodeChange): Promise<void> {
    await this.#ask(node, { type: 'change', change });
  }

  /** The operations that the node has made while it was up. `withStarts`: those of its starts come first, in entries of their own. */
  async classes(node: NodeId, { withStarts = false }: { readonly withStarts?: boolean } = {}): Promise<readonly OperationClass[]> {
    return (await this.#ask(node, { type: 'classes', withStarts })).classes ?? [];
  }

  /** The calls on all disks so far, if the settings have `output`. */
  async record(): Promise<readonly RecordedCall[]> {
    const [node = ''] = this.#storages.keys();
    return (await this.#ask(node, { type: 'record' })).calls ?? [];
  }

  /** Calls `act` while no rule applies to the disk. */
  async withoutRules<Result>(node: NodeId, act: () => Result): Promise<Result> {
    await this.#ask(node, { type: 'exempt', isExempt: true });
    try {
      return act();
    } finally {
      await this.#ask(node, { type: 'exempt', isExempt: false });
    }
  }

  /** Makes everything on the disk durable. */
  async sync(node: NodeId): Promise<void> {
    await this.#ask(node, { type: 'sync' });
  }

  /** A power cut has three steps. After this one, no sync ends. */
  async stall(node: NodeId): Promise<void> {
    await this.#ask(node, { type: 'stall' });
  }

  /** The second step, once the node's processes have got SIGKILL. They cannot end while they wait for a sync. */
  async switchOff(node: NodeId): Promise<void> {
    await this.#ask(node, { type: 'switch-off' });
  }

  /** The third step, once the processes have ended. The disk then works again. */
  async cutPower(node: NodeId): Promise<NodeLoss> {
    const { loss } = await this.#ask(node, { type: 'cut' });
    if (loss === undefined) throw diskFailed('it did not say what a power cut removed');
    return loss;
  }

  /** How many calls the fault has delayed, skipped or made fail. */
  calls(fault: string): number {
    const all = [...this.#storages.keys()].flatMap((node) => this.#effectsOf(node).calls);
    return all.reduce((sum, [name, count]) => sum + (name === fault ? count : 0), 0);
  }

  /** Whether a write has succeeded on a disk that the fault had filled. */
  hasFitted(fault: string): boolean {
    return [...this.#storages.keys()].some((node) => this.#effectsOf(node).fitted.includes(fault));
  }

  /** Whether a fault has made a call fail since the node's start. */
  hasFailed(node: NodeId): boolean {
    return this.#effectsOf(node).failureCount > (this.#earlierFailures.get(node) ?? 0);
  }

  /** The first call that has failed on the node's disk and works on a plain one, as a clause. */
  lackOf(node: NodeId): string | undefined {
    const storage = this.#storages.get(node);
    if (storage === undefined || !existsSync(lackFileIn(storage))) return undefined;
    return readFileSync(lackFileIn(storage), 'utf8') || undefined;
  }

  /** Ends the process. Every call on its disks then fails at once. */
  close(): Promise<void> {
    this.#isClosed = true;
    this.#child.kill('SIGKILL');
    return this.#ended;
  }

  #effectsOf(node: NodeId): DiskEffects {
    const storage = this.#storages.get(node);
    if (storage === undefined || !existsSync(effectsFileIn(storage))) return { calls: [], fitted: [], failureCount: 0 };
    return JSON.parse(readFileSync(effectsFileIn(storage), 'utf8')) as DiskEffects;
  }

  #ask(node: NodeId, command: DiskCommand): Promise<AnswerMessage> {
    if (this.#isClosed || this.#failure !== undefined) return Promise.reject(this.#failure ?? diskFailed('it is closed'));
    return new Promise((resolve, reject) => {
      const deadline = setTimeout(() => this.#fail(`it did not answer within ${ANSWER_MAX_MS} ms`), ANSWER_MAX_MS);
      this.#questions.push({ resolve, reject, deadline });
      // If the message cannot be sent, the process has ended, and `close` reports why.
      this.#child.send({ node, command } satisfies CommandMessage, () => {});
    });
  }

  #fail(why: string): void {
    if (!this.#isClosed) this.#failure ??= diskFailed(why);
    this.#child.kill('SIGKILL');
    for (const { reject, deadline } of this.#questions.splice(0)) {
      clearTimeout(deadline);
      reject(this.#failure ?? diskFailed('it is closed'));
    }
  }
}

function diskFailed(why: string): FaultlineError {
  return new FaultlineError(
    'disk-server-failed',
    `Faultline's process that serves the nodes' disks has failed: ${why}. No fault asked for this, so what followed says nothing about the system.`,
  );
}
