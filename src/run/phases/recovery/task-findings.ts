/** What it means if a task has failed again after the recovery. */
import { type Finding, type Ms, type NodeId, plural, type RuleExplanation, type Span } from '../../../core/index.ts';
import { formatDuration, formatSeconds } from '../../../report/index.ts';

/** A task that failed at a node each time that it was asked for again. */
export interface FailedTask {
  readonly kind: string;
  readonly node: NodeId;
  readonly error: string;
  readonly attemptCount: number;
  readonly waitedMs: Ms;
  /** From the first failure of the run that no success has followed, until the last one. */
  readonly when: Span;
  /**
   * - `broken`: it has succeeded there before.
   * - `never-done`: it has succeeded nowhere, so the request may be wrong.
   * - `done-elsewhere`: it may be meant for other nodes, like the leader.
   */
  readonly state: 'broken' | 'never-done' | 'done-elsewhere';
}

const about: RuleExplanation = {
  title: "an operator's task failed for good",
  why: 'A node may refuse a task, or fail it during a fault. Once the system has recovered, the task must work again.',
};

/** One for each kind of task. */
export function failedTaskFindings(failed: readonly FailedTask[]): Finding[] {
  const broken = failed.filter(({ state }) => state === 'broken');
  const firsts = broken.filter((each) => broken.find(({ kind }) => kind === each.kind) === each);
  return firsts.map((first) => ({
    rule: 'task-failed',
    title: `${first.kind} kept failing at ${first.node} after the faults`,
    message: `${first.kind} had succeeded before, and has failed since ${formatSeconds(first.when.fromMs)}. ${describeRetries(first)}. If the node only declines it, answer with 409, 429 or 503.`,
    node: first.node,
    when: first.when,
    about,
  }));
}

/** Why it is unknown whether a task works. */
export function doubtAboutTasks(failed: readonly FailedTask[]): string | undefined {
  const task = failed.find(({ state }) => state === 'never-done');
  return task && `${task.kind} has never succeeded, so its request may be wrong. ${describeRetries(task)}`;
}

export function remarksOnTasks(failed: readonly FailedTask[]): string[] {
  return failed
    .filter(({ state }) => state === 'done-elsewhere')
    .map(
      ({ kind, node, error }) =>
        `${kind} kept failing at ${node} (${error}), but may be meant for other nodes. If so, give it a \`target\``,
    );
}

function describeRetries({ node, attemptCount, waitedMs, error }: FailedTask): string {
  const requests = `${plural(attemptCount, 'request')} in ${formatDuration(waitedMs)}`;
  return `After the recovery, ${node} failed all of ${requests}, with writes in between: ${error.replace(/\.$/, '')}`;
}
