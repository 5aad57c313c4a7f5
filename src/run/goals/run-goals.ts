/**
 * The goals that concern a run as a whole. They follow from its history and its faults, so they also apply to runs of earlier releases.
 * Operations after the load phase (probes, final reads) say nothing about the load, and the stops of the majority phase need no traffic.
 */
import {
  type FaultReport,
  type FaultStep,
  faultKindOf,
  type Goal,
  type History,
  isJsonObject,
  type Plan,
  requiredScriptOf,
} from '../../core/index.ts';
import { isAddedTask } from '../../nemesis/index.ts';
import { describeEffectiveFaults, FAULTS_GOAL, formatCount, plural } from '../../report/index.ts';
import { kindOf } from '../kinds/index.ts';
import { goal } from './goal.ts';
import type { LoadCounts } from './load-counts.ts';
import { reachGoals } from './reach.ts';
import { answerGoals } from './script-goals.ts';
import { upgradeGoals } from './upgrades.ts';

/** `unavailable`: service was impossible in theory, so the operations that this prevented are not required. */
export function runGoals(
  plan: Plan,
  faults: readonly FaultReport[],
  counts: LoadCounts,
  unavailable = false,
  history: History = [],
): Goal[] {
  const counted = countedFaults(plan, faults);
  const script = requiredScriptOf(plan);
  const { load, topology } = kindOf(plan);
  const isServed = okCountOf(counts) > 0 && !unavailable;
  return [
    ...activeFaultGoals(faults),
    ...effectGoals(plan, counted),
    ...(script === undefined ? [loadGoal(counts)] : answerGoals(script, faults, history)),
    ...loadSizeGoals(plan, counts),
    ...(isServed && counted.length > 0 ? [serviceGoal(plan, counts)] : []),
    ...(isServed && script === undefined
      ? [...dataGoals(counts), ...load.operationGoals(plan, counts), ...reachGoals(plan, faults, history)]
      : []),
    ...load.historyGoals(plan, faults, history),
    ...topology.faultGoals(plan, faults),
    ...upgradeGoals(faults, counts.lastChangeMs ?? 0),
  ];
}

/** The faults of the load, without the idle ones that were drawn on the chance of an effect, unless no fault had one. */
function countedFaults({ faults: steps, faultsDrawn, aims }: Plan, faults: readonly FaultReport[]): FaultReport[] {
  // A drawn fault may affect a type of message that is never sent meanwhile, or a disk that is damaged already. Maintenance may fail under
  // the fault beside it. A fault that the run has added is repeated until its own goal is met.
  const mayMiss = (step: FaultStep): boolean =>
    'match' in step || faultKindOf(step.kind)?.damagesDisk === true || isAddedTask(step) || aims?.added.includes(step.id) === true;
  const mayBeIdle = new Set(faultsDrawn === true ? steps.filter(mayMiss).map(({ id }) => id) : []);
  const ofLoad = faults.filter(({ ofCore }) => ofCore !== true);
  const hasEffect = ofLoad.some(({ state }) => state !== 'idle');
  return hasEffect ? ofLoad.filter(({ id, state }) => state !== 'idle' || !mayBeIdle.has(id)) : ofLoad;
}

function activeFaultGoals(faults: readonly FaultReport[]): Goal[] {
  if (faults.length === 0) return [];
  const lacks = faults
    .filter(({ state }) => state === 'missing')
    .map(({ id, kind, reason = 'its effect was not seen' }) => `fault ${id} (${kind}) never became active: ${reason}`);
  const text = { what: FAULTS_GOAL, test: 'planned faults', lack: lacks.join('; ') };
  const evidence = describeEffectiveFaults(faults);
  return [goal({ ...text, advice: 'Remove the cause, or the fault' }, lacks.length === 0 && evidence)];
}

function effectGoals({ limits: { maxIdleFaults = 0.5 } }: Plan, counted: readonly FaultReport[]): Goal[] {
  if (counted.length === 0) return [];
  const idleCount = counted.filter(({ state }) => state === 'idle').length;
  const unproven = [
    ...new Set(counted.filter(({ effect }) => isJsonObject(effect) && effect['isUnproven'] === true).map(({ kind }) => kind)),
  ];
  const whyUncut = counted.find(({ kind, state, reason }) => kind === 'partition' && state === 'idle' && reason !== undefined)?.reason;
  const text = {
    what: 'enough faults have an effect',
    test: 'effects of faults',
    lack: `${idleCount} of ${counted.length} faults had no effect`,
    advice: 'Aim at links and disks that are in use, or raise limits.maxIdleFaults',
    ...(whyUncut !== undefined && {
      lack: `${idleCount} of ${counted.length} faults had no effect: ${whyUncut}`,
      advice: "Let the nodes dial the addresses of each other's hosts",
    }),
    ...(unproven.length > 0 && {
      lack: `${idleCount} of ${counted.length} faults showed no effect; ${unproven.join(', ')} ran, effect not checked`,
      advice: 'Give each fault of the attach file a `proof`',
    }),
  };
  return [goal(text, idleCount <= counted.length * maxIdleFaults && `${counted.length - idleCount} of ${counted.length}`)];
}

function okCountOf({ okInLoad, okInSetUp = 0 }: LoadCounts): number {
  return okInLoad + okInSetUp;
}

function loadGoal(counts: LoadCounts): Goal {
  const okCount = okCountOf(counts);
  const text = {
    what: 'operations of the load succeed',
    test: 'load',
    lack: 'not one operation succeeded in the load phase',
    advice: 'Let `faultline doctor` try the client',
  };
  return goal(text, okCount > 0 && plural(okCount, 'operation'));
}

/** If no operation has succeeded, `loadGoal` says so. */
function loadSizeGoals({ limits: { minOk } }: Plan, counts: LoadCounts): Goal[] {
  const { okInLoad } = counts;
  if (minOk === undefined || okCountOf(counts) === 0) return [];
  const succeeded = plural(okInLoad, 'operation');
  const text = {
    what: 'enough operations of the load succeed',
    test: 'size of the load',
    lack: `only ${succeeded} of the load succeeded, and limits.minOk asks for ${formatCount(minOk)}`,
    advice: 'Raise the rate or the time limit, or lower limits.minOk',
  };
  return [goal(text, okInLoad >= minOk && succeeded)];
}

function serviceGoal({ limits: { minOkDuringFaults } }: Plan, { okDuringFaults, rejectedDuringFaults = 0 }: LoadCounts): Goal {
  const succeeded = plural(okDuringFaults, 'operation');
  const isRefusing = okDuringFaults === 0 && rejectedDuringFaults > 0;
  const rejected = isRefusing ? `; ${formatCount(rejectedDuringFaults)} were turned down` : '';
  const remedy = isRefusing ? 'If the first calls have used up a stock, enlarge it' : 'Raise the rate or the time limit';
  const text = {
    what: 'enough operations succeed while faults are active',
    test: 'load during faults',
    lack: `only ${succeeded} succeeded while faults were active, and ${minOkDuringFaults} are asked for${rejected}`,
    advice: `${remedy}, or lower limits.minOkDuringFaults`,
  };
  return goal(text, okDuringFaults >= minOkDuringFaults && succeeded);
}

/** If each read finds nothing, nearly every order explains it. */
function dataGoals({ okChanges, sights, canSee = true }: LoadCounts): Goal[] {
  const changes = {
    what: 'an operation that changes something succeeds',
    test: 'changes',
    lack: 'not one operation that changes something succeeded',
    advice: 'Give the workload writes that the client supports',
  };
  const reads = {
    what: 'a client sees a value that was written',
    test: 'reads of written values',
    lack: 'no read ever found anything but the initial value',
    advice: 'Let the client return the value that it has read',
  };
  return [
    goal(changes, okChanges > 0 && plural(okChanges, 'operation')),
    ...(canSee ? [goal(reads, sights > 0 && plural(sights, 'operation'))] : []),
  ];
}
