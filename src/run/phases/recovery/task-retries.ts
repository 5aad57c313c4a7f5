/**
 * Asks again for each task that has failed during the run. If a recovered node fails it each time, it is broken for good. Writes come
 * between the requests, because many stores fail a compaction or a snapshot if nothing has changed since the last one.
 */
import { disksOf } from '../../../cluster/index.ts';
import {
  all,
  brief,
  Deadline,
  type Finding,
  fromCallback,
  type Ms,
  type NodeId,
  plural,
  type RuleExplanation,
  type Span,
  type Task,
  usualTargetOf,
  waitMs,
} from '../../../core/index.ts';
import { type AskedTask, isTaskFailure } from '../../../nemesis/index.ts';
import { formatDuration, formatSeconds } from '../../../report/index.ts';
import { perform } from '../../clients/thread-tasks.ts';
import type { Run } from '../run.ts';
import { ATTEMPTS } from './write-probes.ts';

/** Each later pause is twice as long, until the deadline has passed. */
const FIRST_PAUSE_MS: Ms = 100;
/** A compare-and-swap may fail, so several writes are tried. */
const WRITES_MAX = 8;
const ERROR_CHARS_MAX = 200;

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

/** All threads must be idle. Returns whether any request was sent. */
export function* retryTasks(run: Run): Task<boolean> {
  const tasks = run.nemesis.tasks.failing();
  for (const task of tasks) run.failedTasks.push(...(yield* retry(run, task)));
  return tasks.length > 0;
}

function* retry(run: Run, task: AskedTask): Task<FailedTask[]> {
  const { plan, clock, outages } = run;
  const deadline = new Deadline(clock, { ms: plan.phases.convergenceMs, extraMs: outages.backoffLeftMs() });
  const suspects = suspectsOf(run, task);
  let errors = yield* askAll(run, task, suspects);
  let attemptCount = 1;
  for (; errors.size > 0 && (attemptCount < ATTEMPTS || !deadline.isExpired()); attemptCount += 1) {
    // If the system takes no writes, the task is the lesser problem.
    if (!(yield* write(run))) return [];
    yield* waitMs(clock, Math.min(FIRST_PAUSE_MS * 2 ** attemptCount, Math.max(FIRST_PAUSE_MS, deadline.limitMs - deadline.elapsedMs())));
    const targets = targetsOf(run, task);
    errors = yield* askAll(
      run,
      task,
      [...errors.keys()].filter((node) => targets.includes(node)),
    );
  }
  if (errors.size === 0) return [];
  const waitedMs = deadline.elapsedMs();
  const stateOf = yield* judge(run, task, [...errors.keys()]);
  const failingSinceMs = [...task.nodes.values()].flatMap((record) => record.failingSinceMs ?? []);
  return [...errors].map(([node, { message, cause }]) => {
    const when = { fromMs: task.nodes.get(node)?.failingSinceMs ?? Math.max(...failingSinceMs), toMs: clock.now() };
    const error = brief(typeof cause === 'string' ? cause : message, ERROR_CHARS_MAX);
    return { kind: task.kind, node, error, attemptCount, waitedMs, when, state: stateOf(node) };
  });
}

/** The nodes at which it has failed last. If the task belongs to a role that has moved on since, the nodes that have this role now. */
function suspectsOf(run: Run, task: AskedTask): NodeId[] {
  const targets = targetsOf(run, task);
  const failing = targets.filter((node) => task.nodes.get(node)?.failingSinceMs !== undefined);
  return failing.length === 0 && task.hasFailedLast && isOfRole(task) ? targets : failing;
}

/** A node whose disk was made to fail may be right to give up its tasks. */
function targetsOf({ nemesis, watch, cluster }: Run, task: AskedTask): NodeId[] {
  const targets = isOfRole(task) ? nemesis.resolve(usualTargetOf(task.fault)) : [...task.nodes.keys()];
  const isHealthy = (node: NodeId): boolean => cluster.state(node) === 'up' && disksOf(cluster).hasFailed?.(node) !== true;
  return watch.fitNodes().filter((node) => targets.includes(node) && isHealthy(node));
}

function isOfRole({ fault }: AskedTask): boolean {
  return usualTargetOf(fault) !== 'one';
}

/** Returns the failures. A node that has ended meanwhile is reported for that. */
function* askAll({ cluster }: Run, { fault }: AskedTask, nodes: readonly NodeId[]): Task<Map<NodeId, Error>> {
  const errors = new Map<NodeId, Error>();
  function* ask(node: NodeId): Task {
    const error = yield* fromCallback<Error | undefined>((done) => cluster.ask(node, fault.begin, done, fault.timeoutMs));
    if (isTaskFailure(error)) errors.set(node, error);
  }
  yield* all(nodes.map(ask));
  return new Map([...errors].filter(([node]) => cluster.state(node) === 'up'));
}

/** Returns false if no write succeeds, although the workload has some. */
function* write({ threads: [thread], probes }: Run): Task<boolean> {
  for (let count = 0; thread !== undefined && count < WRITES_MAX; count += 1) {
    const operation = probes.draw(thread);
    if (operation === undefined || (yield* perform(thread, operation, undefined)).type === 'ok') return true;
  }
  return false;
}

function* judge(run: Run, task: AskedTask, failed: readonly NodeId[]): Task<(node: NodeId) => FailedTask['state']> {
  const hasDone = (node: NodeId): boolean => (task.nodes.get(node)?.doneCount ?? 0) > 0;
  if (![...task.nodes.keys()].some(hasDone)) return () => 'never-done';
  if (isOfRole(task)) return () => 'broken';
  // A store may answer with any error if it is asked at a node that does not lead. Then just one node carries the task out.
  const others = targetsOf(run, task).filter((node) => !failed.includes(node));
  const errors = yield* askAll(run, task, others);
  const [worker, ...further] = others.filter((node) => !errors.has(node));
  const mayNeedLeader = worker !== undefined && further.length === 0 && (run.nemesis.leader()?.node ?? worker) === worker;
  return (node) => (hasDone(node) && !mayNeedLeader ? 'broken' : 'done-elsewhere');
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
