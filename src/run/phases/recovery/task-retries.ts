/**
 * Asks again for each task that has failed during the run. If a recovered node fails it each time, it is broken for good. Writes come
 * between the requests, because many stores fail a compaction or a snapshot if nothing has changed since the last one.
 */
import { disksOf } from '../../../cluster/index.ts';
import { all, brief, Deadline, fromCallback, type Ms, type NodeId, type Task, usualTargetOf, waitMs } from '../../../core/index.ts';
import { type AskedTask, isTaskFailure } from '../../../nemesis/index.ts';
import { perform } from '../../clients/thread-tasks.ts';
import type { RunParts } from '../run-parts.ts';
import type { FailedTask } from './task-findings.ts';
import { ATTEMPTS } from './write-probes.ts';

/** Each later pause is twice as long, until the deadline has passed. */
const FIRST_PAUSE_MS: Ms = 100;
/** A compare-and-swap may fail, so several writes are tried. */
const WRITES_MAX = 8;
const ERROR_CHARS_MAX = 200;

/** All threads must be idle. Returns whether any request was sent. */
export function* retryTasks(run: RunParts): Task<boolean> {
  const tasks = run.nemesis.tasks.failing();
  for (const task of tasks) run.failedTasks.push(...(yield* retry(run, task)));
  return tasks.length > 0;
}

function* retry(run: RunParts, task: AskedTask): Task<FailedTask[]> {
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
function suspectsOf(run: RunParts, task: AskedTask): NodeId[] {
  const targets = targetsOf(run, task);
  const failing = targets.filter((node) => task.nodes.get(node)?.failingSinceMs !== undefined);
  return failing.length === 0 && task.hasFailedLast && isOfRole(task) ? targets : failing;
}

/** A node whose disk was made to fail may be right to give up its tasks. */
function targetsOf({ nemesis, watch, cluster }: RunParts, task: AskedTask): NodeId[] {
  const targets = isOfRole(task) ? nemesis.resolve(usualTargetOf(task.fault)) : [...task.nodes.keys()];
  const isHealthy = (node: NodeId): boolean => cluster.state(node) === 'up' && disksOf(cluster).hasFailed?.(node) !== true;
  return watch.fitNodes().filter((node) => targets.includes(node) && isHealthy(node));
}

function isOfRole({ fault }: AskedTask): boolean {
  return usualTargetOf(fault) !== 'one';
}

/** Returns the failures. A node that has ended meanwhile is reported for that. */
function* askAll({ cluster }: RunParts, { fault }: AskedTask, nodes: readonly NodeId[]): Task<Map<NodeId, Error>> {
  const errors = new Map<NodeId, Error>();
  function* ask(node: NodeId): Task {
    const error = yield* fromCallback<Error | undefined>((done) => cluster.ask(node, fault.begin, done, fault.timeoutMs));
    if (isTaskFailure(error)) errors.set(node, error);
  }
  yield* all(nodes.map(ask));
  return new Map([...errors].filter(([node]) => cluster.state(node) === 'up'));
}

/** Returns false if no write succeeds, although the workload has some. */
function* write({ threads: [thread], probes }: RunParts): Task<boolean> {
  for (let count = 0; thread !== undefined && count < WRITES_MAX; count += 1) {
    const operation = probes.draw(thread);
    if (operation === undefined || (yield* perform(thread, operation, undefined)).type === 'ok') return true;
  }
  return false;
}

function* judge(run: RunParts, task: AskedTask, failed: readonly NodeId[]): Task<(node: NodeId) => FailedTask['state']> {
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
