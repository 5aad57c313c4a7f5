/**
 * A run that exhausts a resource of the machine, although no fault asked for that, is broken: nodes then crash, stall and leave torn traces
 * through no mistake of theirs. Only findings that were complete before then still count. The same holds
 * if the process that serves the nodes' disks fails.
 */
import { join } from 'node:path';
import type { NodeDeath } from '../../cluster/index.ts';
import {
  diskSpace,
  findFullImage,
  findProcessWithoutDescriptors,
  looksFull,
  probeDescriptors,
  probeDisk,
  type RealCluster,
  readLastLines,
  resourceNamedIn,
  watchKernelLimits,
} from '../../cluster/local/index.ts';
import {
  describeExit,
  explainLog,
  FaultlineError,
  type History,
  type Ms,
  messageOf,
  orUndefined,
  type Plan,
  possibleFaults,
} from '../../core/index.ts';
import { type RunWriter, runFiles } from '../../store/index.ts';
import { type CheckedRun, discount, doubts } from './discount.ts';

const SAMPLE_MS: Ms = 100;

export class ExhaustionWatch {
  readonly #plan: Plan;
  readonly #run: Pick<RunWriter, 'dir' | 'runId'>;
  readonly #work: string;
  readonly #fail: (error: Error) => void;
  readonly #kernelLimit = watchKernelLimits();
  /** Whether a fault fills the disks of nodes on purpose. */
  readonly #fillsDisks: boolean;
  #exhausted: Error | undefined;
  #reason: (typeof doubts)['exhaustion' | 'failedDisks'] = doubts.exhaustion;
  /** The last time at which nothing was known to be exhausted, and the number of crashes until then. */
  #healthyAtMs: Ms = 0;
  #crashCount = 0;
  #monotonicStartMs: Ms = 0;
  /** What would explain it if the nodes did not serve. */
  #suspicion: string | undefined;

  /** `fail` ends the run. */
  constructor(plan: Plan, run: Pick<RunWriter, 'dir' | 'runId'>, fail: (error: Error) => void) {
    this.#plan = plan;
    this.#run = run;
    this.#work = join(run.dir, runFiles.work);
    this.#fail = fail;
    this.#fillsDisks = possibleFaults(plan).some(({ kind }) => kind === 'full-disk');
  }

  get isExhausted(): boolean {
    return this.#exhausted !== undefined;
  }

  watch(cluster: RealCluster): void {
    this.#monotonicStartMs = cluster.monotonicStartMs;
    const sample = (): void => {
      this.#checkDisks(cluster);
      this.#note(probeDescriptors() ?? (looksFull(this.#work) ? probeDisk(this.#work) : undefined));
      if (this.isExhausted) return;
      this.#healthyAtMs = cluster.clock.now();
      cluster.clock.timer(SAMPLE_MS, sample);
    };
    cluster.clock.timer(SAMPLE_MS, sample);
    cluster.observe({
      died: (death) => {
        this.#checkDisks(cluster);
        if (death.diskFailed === true || cluster.lost(death.node) !== undefined) return;
        this.#note(this.#probeDisks() ?? this.#explainDeath(death));
        if (!this.isExhausted) this.#crashCount += 1;
      },
      // Removing the nodes' data will make room again.
      ended: () => {
        this.#checkDisks(cluster);
        this.#note(this.#probeDisks());
      },
    });
  }

  /** To be called after the phases, while the nodes still run. */
  inspectNodes(): void {
    this.#suspicion = this.#kernelLimit() ?? findProcessWithoutDescriptors(this.#run.runId);
  }

  /** To be called once the cluster is closed. Returns the run unchanged if nothing was exhausted. */
  judge({ outcome, results }: CheckedRun, history: History): CheckedRun {
    const { broken } = outcome;
    const failedNode = broken instanceof FaultlineError ? broken.failedNode : undefined;
    if (failedNode !== undefined) this.#note(this.#findIn(failedNode.node, [failedNode.what, ...failedNode.lastLines]));
    else if (broken !== undefined) this.#note(this.#findIn('Faultline', [messageOf(broken.cause ?? broken)]));
    // A node may survive a shortage, so weaker evidence counts only if it has something to explain.
    const isUnserved = failedNode !== undefined || results['liveness']?.verdict === 'invalid' || results['vacuity']?.verdict === 'unknown';
    if (isUnserved && this.#crashCount === 0) this.#note(this.#suspicion ?? this.#searchLogs());
    if (this.#exhausted === undefined) return { outcome, results };
    const times = { fromMs: this.#healthyAtMs, crashCount: this.#crashCount, monotonicStartMs: this.#monotonicStartMs };
    return discount({ outcome, results }, history, { error: this.#exhausted, reason: this.#reason, ...times });
  }

  #note(what: string | undefined): void {
    if (what === undefined || this.isExhausted) return;
    const advice =
      'No fault asked for this. Free the resource or raise its limit (`faultline clean --keep 5` removes old runs), and run again.';
    this.#end(new FaultlineError('resource-exhausted', `${what}\n${advice}`));
  }

  #checkDisks(cluster: RealCluster): void {
    const failure = this.isExhausted ? undefined : cluster.diskFailure?.();
    if (failure === undefined) return;
    this.#reason = doubts.failedDisks;
    this.#end(failure);
  }

  #end(error: Error): void {
    this.#exhausted = error;
    // Other observers first record the death that revealed it.
    setImmediate(this.#fail, error);
  }

  #probeDisks(): string | undefined {
    return probeDisk(this.#work) ?? (this.#fillsDisks ? undefined : findFullImage(this.#work));
  }

  #explainDeath({ node, how, lastLines }: NodeDeath): string | undefined {
    const { why, lastLines: lastWords } = explainLog(lastLines);
    // The kernel may have hit another process, so its counters do not excuse a node that names another error.
    const mayBeKernel = why === undefined || /SIGKILL|exit code 137/.test(how);
    // V8 prints a long native stack after its error, which `explainLog` does not recognise.
    const fatal = lastLines.filter((line) => line.startsWith('FATAL ERROR: '));
    return this.#findIn(node, [`it ${describeExit(how)}`, ...fatal, ...lastWords]) ?? (mayBeKernel ? this.#kernelLimit() : undefined);
  }

  #searchLogs(): string | undefined {
    for (const node of this.#plan.system.nodes) {
      const found = this.#findIn(
        node,
        lastLinesOf(join(this.#run.dir, runFiles.logs, `${node}.log`)),
        this.#fillsDisks ? diskSpace : undefined,
      );
      if (found !== undefined) return found;
    }
    return undefined;
  }

  #findIn(who: string, lines: readonly string[], intended?: string): string | undefined {
    for (const line of lines) {
      const resource = resourceNamedIn(line);
      if (resource !== undefined && resource !== intended) return `${who} ran out of ${resource}: ${line.trim()}`;
    }
    return undefined;
  }
}

/** A node that never started has no log. */
function lastLinesOf(log: string): string[] {
  return orUndefined(() => readLastLines(log, 0)) ?? [];
}
