/**
 * A crash at a random time rarely falls between two given file operations. So this scenario first notes the classes of operation that a
 * task causes, its points, and then repeats the task with a fault at one point. `point-tasks.ts` has the tasks.
 */
import type {
  FilePoint,
  FullScenario,
  FullScenarioContext,
  FullScenarioView,
  InjectedFault,
  ScenarioPoints,
  ScenarioSteps,
} from '../../system/index.ts';
import type { FaultShape } from '../registration.ts';
import { faultsWithIds } from '../situation.ts';
import { interfere, type PointTask, startOf, stop, type TaskRun, tasksOf } from './point-tasks.ts';

/** A longer stall could make a correct node give up on its disk. */
const HOLD_MAX_MS = 15_000;
/** A task may go on in the background after it has been answered. */
const AFTERMATH_MS = 300;
/** Before a crash, the node's other threads get this long to tell the cluster what the held one has not yet stored. */
const BEFORE_CRASH_MS = 100;
const BRIEF_HOLD_MS = 100;
const DOWN_MS = 20;
const OCCURRENCE_MAX = 8;

type PointFault = 'kill' | 'power-cut' | 'hold';

interface Trial {
  readonly point: FilePoint;
  readonly fault: PointFault;
  /** All trials of a lower rank come first, in every task. */
  readonly rank: number;
  /** The second task of this hold is a compaction that has begun before. A further one could outlast it, or repair a node that hangs. */
  readonly meetsCompaction?: true;
}

export const filePoints: FullScenario<PointTask> = {
  name: 'file-points',
  description:
    'A node is killed, loses power or is held at each class of file operation in a task, like an election, a start or a snapshot. Shows files that disagree after a crash, and races with a thread that waits for its disk.',
  situation: 'a fault meets a file operation of the task',
  uses: ['kill'],
  usesAnyFault: true,
  places(view) {
    if (whyUnavailable(view) === undefined) return tasksOf(view);
    // A default run does not name it then, because most systems that lack it cannot have it.
    return view.isAlone ? view.services.map(startOf) : [];
  },
  unavailable: (_task, view) => whyUnavailable(view),
  *run(task, context) {
    const { view, points } = context;
    if (points === undefined) return yield* context.giveUp('the nodes have no FUSE disks', 'Run this scenario by itself');
    const isFirst = !points.byPlace.has(task.name);
    const trial = isFirst ? undefined : nextTrial(task, points, view);
    if (!isFirst && trial === undefined) return 'no point was left to try';
    if (isFirst) points.byPlace.set(task.name, []);
    trial?.point.tried.push(nameOfTrial(trial));

    const run = yield* task.prepare(context, trial?.meetsCompaction === true);
    const before = yield* points.operationsOf(run.node);
    const hold = trial === undefined ? undefined : yield* holdAt(trial, run, context);
    const isHeld = (): boolean => hold !== undefined && faultsWithIds([hold.id], view)[0]?.report.state === 'in-force';
    yield* run.begin();
    yield* context.waitFor(() => isHeld() || run.isOver(), run.withinMs);
    yield* context.waitFor(isHeld, AFTERMATH_MS);

    if (trial === undefined || hold === undefined || !isHeld()) {
      const known = points.byPlace.get(task.name) ?? [];
      addPoints(known, before, yield* points.operationsOf(run.node));
      if (hold !== undefined) yield* context.heal(hold);
      yield* run.finish();
      if (known.length === 0) return `${run.node} changed no file during the task`;
      return trial === undefined ? 'there was time only to note the points' : 'the awaited file operations did not come again';
    }
    trial.point.isReached = true;
    if (trial.fault !== 'hold') yield* crash(trial.fault, run, context);
    else if (trial.meetsCompaction) yield* context.sleep(BRIEF_HOLD_MS);
    else yield* interfere(task, run, context);
    yield* context.heal(hold);
    yield* run.finish();
    return true;
  },
};

export function faultsOfPoints({ ownFaults, mayStopAll, canCutPower }: FaultShape): string[] {
  const tasks = ownFaults.filter(({ purpose, mayOverlap, isLie }) => (purpose !== undefined || mayOverlap === true) && !isLie);
  return [...tasks.map(({ name }) => name), ...(mayStopAll && canCutPower ? ['power-cut-all'] : [])];
}

function whyUnavailable(view: FullScenarioView): string | undefined {
  if (view.isDurable === undefined) return 'If writes are on disk before they are acknowledged, declare `durable: true`';
  if (!view.isDurable) return 'The system does not declare that it keeps its writes if all nodes stop';
  if (!view.tolerates('slow-disk')) return 'If the system survives it, let `tolerates` allow `slow-disk`';
  return view.whyNoFileWatches?.();
}

/** Undefined if the task has no trial left, or another task has one of a lower rank. */
function nextTrial(task: PointTask, { byPlace }: ScenarioPoints, view: FullScenarioView): Trial | undefined {
  const trialsOf = (each: PointTask): Trial[] => openTrials(each, byPlace, view);
  const lowestRank = Math.min(...tasksOf(view).flatMap((each) => trialsOf(each).map(({ rank }) => rank)));
  const due = trialsOf(task).filter(({ rank }) => rank === lowestRank);
  const position = ({ point, fault }: Trial): number =>
    view.random.integer(0, 1_000_000, 'point', task.name, point.call, point.file, fault);
  return due.toSorted((a, b) => position(a) - position(b))[0];
}

/**
 * Two files disagree most when one is written and the other is not, so the first operation on each file comes first. A kill loses nothing
 * that was written, so before a sync a power cut shows more. Before any other operation, a kill is more certain to keep the earlier ones.
 */
function openTrials(task: PointTask, byPlace: ScenarioPoints['byPlace'], view: FullScenarioView): Trial[] {
  const { name, mayHold, canMeetCompaction, isUnderLoad } = task;
  const points = byPlace.get(name) ?? [];
  const { aims } = view.plan;
  const earlier = aims?.kind === 'sequence' ? aims.triedPoints?.[name] : undefined;
  const tried = [...(earlier ?? []), ...points.flatMap((point) => point.tried)];
  const ofOtherTasks = [...byPlace].flatMap(([other, ofOther]) => (other === name ? [] : ofOther));
  const isOwn = (point: FilePoint): boolean => !ofOtherTasks.some(({ file }) => file === point.file);
  const firstOwnPoint = points.find(isOwn) ?? points[0];
  return points.flatMap((point) => {
    const isSync = point.call === 'fsync' || point.call === 'fdatasync';
    const inOrder: PointFault[] = isSync ? ['power-cut', 'hold', 'kill'] : ['kill', 'hold', 'power-cut'];
    const possible = inOrder.filter((fault) => (fault === 'hold' ? mayHold : view.allows(fault)));
    const isFirstOnFile = points.find(({ file }) => file === point.file) === point;
    const mayBeOfLoad = isUnderLoad === true && !isOwn(point);
    const leastRank = isFirstOnFile && !mayBeOfLoad ? 0 : 1;
    const trials = possible.map((fault, index): Trial => ({ point, fault, rank: leastRank + index }));
    if (canMeetCompaction && point === firstOwnPoint) trials.push({ point, fault: 'hold', rank: -1, meetsCompaction: true });
    return trials.filter((trial) => !tried.includes(nameOfTrial(trial)));
  });
}

function nameOfTrial({ point, fault, meetsCompaction }: Trial): string {
  return `${fault} at ${point.call} ${point.file}${meetsCompaction ? ' during a compaction' : ''}`;
}

/** The first fault at a point waits for its first operation, and later ones for a drawn one. */
function holdAt({ point }: Trial, { node }: TaskRun, context: FullScenarioContext): ScenarioSteps<InjectedFault> {
  const { view } = context;
  const { call, file, count, isReached } = point;
  const occurrence = isReached ? view.random.integer(1, Math.min(count, OCCURRENCE_MAX), 'occurrence', view.steps().length) : 1;
  const fault = { kind: 'slow-disk', target: [node], latencyMs: HOLD_MAX_MS, call, file, occurrence };
  return context.inject(fault, { mayBeIdle: true });
}

function* crash(kind: 'kill' | 'power-cut', run: TaskRun, context: FullScenarioContext): ScenarioSteps {
  yield* context.sleep(BEFORE_CRASH_MS);
  yield* run.beforeCrash();
  yield* stop(kind, run.node, DOWN_MS, context);
  yield* context.readBack();
}

type Operations = readonly Pick<FilePoint, 'call' | 'file' | 'count'>[];

/** Adds the classes that have occurred between the two counts, and that the task has not shown before. */
function addPoints(points: FilePoint[], before: Operations, after: Operations): void {
  for (const { call, file } of after) {
    const isSame = (other: Operations[number]): boolean => other.call === call && other.file === file;
    const countIn = (operations: Operations): number => operations.filter(isSame).reduce((sum, each) => sum + each.count, 0);
    const count = countIn(after) - countIn(before);
    const syncsAllFiles = call === 'sync' || call === 'syncfs';
    if (count > 0 && !syncsAllFiles && !points.some(isSame)) points.push({ call, file, count, tried: [], isReached: false });
  }
}
