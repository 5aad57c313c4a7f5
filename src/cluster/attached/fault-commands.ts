/**
 * Faults that are the user's commands. An exit code proves nothing, so a fault counts only if its `proof` shows it. The guard knows each
 * `end` before its `begin` runs, and runs it if the harness dies or freezes.
 */
import { setTimeout as delay } from 'node:timers/promises';
import {
  type Attachment,
  type Clock,
  type CommandFault,
  commandForNode,
  Deadline,
  FaultlineError,
  formatDuration,
  type Ms,
  type NodeId,
  namesNode,
} from '../../core/index.ts';
import type { CommandProof } from '../index.ts';
import { describeFailure, type Guard, readyBound, runShellCommand, type ShellCommand, type ShellResult } from '../local/index.ts';
import type { AttachedNode } from './attached-node.ts';

const PROVE_AGAIN_MS: Ms = 100;
/** A command may take `within`, but never less than this. */
const COMMAND_MIN_MS: Ms = 30_000;

export interface FaultCommandsOptions {
  readonly attachment: Attachment;
  readonly nodes: ReadonlyMap<NodeId, AttachedNode>;
  readonly guard: Guard;
  readonly clock: Clock;
  /** Aborted when the cluster closes. */
  readonly signal: AbortSignal;
  readonly readyTimeoutMs: Ms;
}

/** The uses of the file's faults that have not ended. */
export class FaultCommands {
  readonly #options: FaultCommandsOptions;
  /** By their commands, so a fault without placeholders has one use for all nodes. */
  readonly #open = new Map<string, CommandUse>();

  constructor(options: FaultCommandsOptions) {
    this.#options = options;
  }

  /** `end` rejects if the fault may still be active. */
  async begin(kind: string, node: NodeId): Promise<CommandProof & { end(): Promise<void> }> {
    const { attachment } = this.#options;
    const fault = attachment.faults[kind];
    if (fault === undefined) throw new TypeError(`Expected ${attachment.file} to have the fault ${kind}.`);
    const key = `${kind} ${commandForNode(fault.begin, attachment, node)}`;
    if (this.#open.has(key)) return { state: 'merged', end: async () => {} };
    const use = new CommandUse(kind, fault, node, this.#options);
    this.#open.set(key, use);
    const end = async (): Promise<void> => {
      await use.end();
      this.#open.delete(key);
    };
    return { ...(await use.begin()), end };
  }

  activeOn(node: NodeId): string | undefined {
    return [...this.#open.values()].find(({ affected }) => affected.some(({ name }) => name === node))?.kind;
  }

  /** Runs each `end` that is still owed. To be called after the signal was aborted. */
  async close(): Promise<void> {
    const results = await Promise.allSettled([...this.#open.values()].map((use) => use.undo()));
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }
}

class CommandUse {
  readonly kind: string;
  readonly #fault: CommandFault;
  readonly #node: NodeId;
  readonly #options: FaultCommandsOptions;
  readonly affected: readonly AttachedNode[];
  #releases: (() => void)[] = [];
  /** Set from before `begin` runs. */
  #beginning: Promise<ShellResult> | undefined;
  #undoing: Promise<void> | undefined;
  #releaseGuard: (() => void) | undefined;
  #isProven = false;

  constructor(kind: string, fault: CommandFault, node: NodeId, options: FaultCommandsOptions) {
    this.kind = kind;
    this.#fault = fault;
    this.#node = node;
    this.#options = options;
    this.affected = [...options.nodes.values()].filter(({ name }) => name === node || !namesNode(fault.begin));
  }

  async begin(): Promise<CommandProof> {
    const { begin, end, proof, withinMs } = this.#fault;
    const before = proof && (await this.#run(proof.command));
    if (before !== undefined && proof?.shows === 'succeeds' && before.failure === undefined)
      return { state: 'idle', reason: 'its `proof` succeeded before it began, so it was not injected' };
    if (before !== undefined && proof?.shows === 'changes' && before.failure !== undefined)
      return { state: 'idle', reason: `it was not injected, because its \`proof\` ${describeFailure(before)}` };

    this.#options.signal.throwIfAborted();
    this.#releases = this.affected.map((node) => node.allowNewProcess());
    if (end !== undefined) this.#releaseGuard = this.#options.guard.undoLater(`\`end\` of ${this.#title}`, this.#commandOf(end));
    this.#beginning = this.#run(begin);
    const begun = await this.#beginning;
    if (begun.failure !== undefined) return { state: 'missing', reason: `\`begin\` ${describeFailure(begun)}` };
    if (proof === undefined) return { state: 'unproven' };

    const isShown = ({ failure, output }: ShellResult): boolean =>
      failure === undefined && (proof.shows === 'succeeds' || output.trim() !== before?.output.trim());
    const last = await this.#proveUntil(proof.command, isShown);
    this.#isProven = isShown(last);
    if (this.#isProven) return { state: 'in-force' };
    const got = last.failure === undefined ? 'printed the same as before' : describeFailure(last);
    return { state: 'missing', reason: `\`begin\` ran, but after ${formatDuration(withinMs)} (\`within\`) its \`proof\` still ${got}` };
  }

  /** Whether the nodes answer afterwards is for the checks of liveness to judge. */
  async end(): Promise<void> {
    const { proof, withinMs } = this.#fault;
    if (this.#beginning === undefined) return;
    await this.undo();
    if (this.#isProven && proof?.shows === 'succeeds') {
      const last = await this.#proveUntil(proof.command, ({ failure }) => failure !== undefined);
      const advice = 'Correct its `end`, or raise `within`. For a change that lasts, use `proof: { changes: COMMAND }`';
      if (last.failure === undefined) throw this.#notEnded(`after ${formatDuration(withinMs)}, its \`proof\` still succeeds. ${advice}`);
    }
    const bound = readyBound(Math.max(this.#options.readyTimeoutMs, withinMs));
    await Promise.all(this.affected.filter(({ state }) => state === 'up').map((node) => node.awaitAnswer(bound)));
    for (const release of this.#releases) release();
  }

  /** Runs `end` once. Closing the cluster does not interrupt it. */
  undo(): Promise<void> {
    this.#undoing ??= this.#runEnd();
    return this.#undoing;
  }

  async #runEnd(): Promise<void> {
    const { end } = this.#fault;
    if (end === undefined || this.#beginning === undefined) return;
    await this.#beginning;
    const result = await runShellCommand(this.#commandOf(end), this.#options.guard);
    this.#releaseGuard?.();
    if (result.failure !== undefined) throw this.#notEnded(`\`end\` ${describeFailure(result)}`);
  }

  /** Resolves to the last result. */
  async #proveUntil(text: string, isFinal: (result: ShellResult) => boolean): Promise<ShellResult> {
    const { clock, signal } = this.#options;
    const deadline = new Deadline(clock, { ms: this.#fault.withinMs });
    for (;;) {
      const result = await this.#run(text);
      if (isFinal(result) || deadline.isExpired()) return result;
      await delay(PROVE_AGAIN_MS, undefined, { signal });
    }
  }

  #run(text: string): Promise<ShellResult> {
    return runShellCommand(this.#commandOf(text), this.#options.guard, this.#options.signal);
  }

  #commandOf(text: string): ShellCommand {
    const { attachment } = this.#options;
    const timeoutMs = Math.max(COMMAND_MIN_MS, this.#fault.withinMs);
    return { text: commandForNode(text, attachment, this.#node), cwd: attachment.folder, timeoutMs };
  }

  #notEnded(why: string): FaultlineError {
    const message = `${this.#options.attachment.file}: ${this.#title} may still be active, so look at the cluster: ${why}.`;
    return new FaultlineError('command-not-undone', message);
  }

  get #title(): string {
    return `the fault ${this.kind}${namesNode(this.#fault.begin) ? ` of ${this.#node}` : ''}`;
  }
}
