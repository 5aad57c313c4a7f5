/**
 * The checks that every run gets, whatever its plan names: whether the nodes served, whether one crashed, whether what they say about
 * themselves is true, and whether anything was tested.
 */

import {
  type About,
  type CheckerResult,
  type ClientEvent,
  type FaultReport,
  type FaultStep,
  faultKindOf,
  type HistoryEvent,
  isClientEvent,
  isJsonObject,
  type Json,
  type Ms,
  type Plan,
  sameJson,
  type Workload,
} from '../../core/index.ts';
import { isAddedTask } from '../../nemesis/index.ts';
import { provesNothing } from '../../report/index.ts';
import { whyNodesUntested } from './node-reach.ts';
import { whyUpgradeUntested } from './upgrades.ts';

/** A checker that belongs to every run, in addition to those of its plan. It cannot be named in a plan or left out of a run. */
export interface BuiltInCheck {
  readonly name: string;
  readonly description: string;
  readonly about: About;
}

export const builtInChecks: readonly BuiltInCheck[] = [
  {
    name: 'vacuity',
    description: 'Enough happened to prove something: every fault was in force, and operations succeeded meanwhile.',
    about: {
      property:
        'Every fault was in force, as its proof shows; at most half of them had no effect, not counting maintenance that a random plan has added beside a fault; enough operations succeeded while faults were in force (`minOkDuringFaults`), and at least one in the safety phase; clients reached every running node during at least half of the faults (`maxUnreachedNodes`); something was changed, also after each upgrade, and somebody saw a value that was written.',
      broken: 'A run that proves nothing is never a pass: the verdict is `unknown`, with the reason, and the run is inconclusive.',
      cannotSee:
        'Whether the faults were the ones that matter. Where service was impossible in theory (too many disks lost for a majority), fewer operations are required.',
      from: "Passes that were none: partitions that cut nothing (Maelstrom), valid results without one successful operation, faults that were reported and never made (both openraft); etcd's robustness tests, which ask for a least rate of requests.",
    },
  },
  {
    name: 'liveness',
    description: 'After the heal, all nodes converge and answer; in the core phase, a majority serves without the other nodes.',
    about: {
      property:
        'After every fault has ended and every stopped node was started again, all nodes become ready, hold the same applied index and state within a bound, and answer reads. In a core phase, a majority without the other nodes elects a leader, commits and answers, twice, and keeps a leader in between.',
      broken:
        'A node that was killed and never becomes ready again, no leader, nodes that stay apart, a node that is up and answers nothing, a majority that does not serve.',
      cannotSee:
        "What happens after the bounds. With real processes, a missed bound is a violation only if three times the bound is missed too; otherwise the run passes, and the report says `slow`. If the harness itself was late, a finding is inconclusive, and so is an exception in a module's `status`. A run without final reads is inconclusive if a node has stopped answering for 10 s without a fault.",
      from: "TigerBeetle's VOPR, which heals a core only and asks it to converge: a livelock under a lasting one-way partition does not show where every fault ends.",
    },
  },
  {
    name: 'crashes',
    description: 'No node ends by itself, or logs a line that its system declares fatal.',
    about: {
      property: "No process of a node ends unless the harness ended it, and no line of a log matches one of the system's `logPatterns`.",
      broken:
        "A crash. The finding has the exit code or signal, the last lines of the node's log, and the last faults that changed its files.",
      cannotSee:
        'A node that found its disk damaged and refused to go on, or that ended after a fault had made a disk call fail, is no crash: that is what it must do. Lines after such faults, and during the stop at the end, are only mentioned, like panics and stack traces that no pattern matches. After a failed disk call, a matching line still counts if it reports a segmentation fault or a runtime error of Go. A process that hangs is seen by `liveness` only.',
      from: "Jepsen's log-file-pattern checkers, which look for panics in the logs.",
    },
  },
  {
    name: 'trace',
    description: 'What nodes say about themselves is true, as far as their messages and files show it.',
    about: {
      property:
        'Each message that a proxy got from a node is in the trace of that node, with the same type and fields. Each record that the trace calls durable is in the file of the node after the run, in the same order.',
      broken:
        'The finding has the two facts that contradict each other. It does not say that the node broke a rule of its protocol, but checkers that read the trace, like `raft-safety`, then prove nothing about this run.',
      cannotSee:
        'Whatever else a node reports, such as its role or what it applied. Messages are compared only between real processes that use the frames of `src/runtime` without TLS; in the simulated world some seeds compare the files of one node. Damaged disks are left out. If nothing could be compared, the run does not have this checker.',
      from: 'Trace validation, as in the work on CCF (NSDI 2025), which checks what a program logs about itself: it is worth as much as the log.',
    },
  },
  {
    name: 'assertions',
    description: 'No node finds one of its own `always` assertions false.',
    about: {
      property: 'Every `always` assertion that a node writes in its trace or its log has a true condition.',
      broken: "The finding has the assertion's name, the node, the place in the trace or log, and the details that the node gave.",
      cannotSee:
        'Assertions in code that never ran: `sometimes` assertions show what a campaign reaches. Logs are read when the run has ended. If no node wrote an `always`, the run does not have this checker.',
      from: "Antithesis's always and sometimes assertions.",
    },
  },
];

/** A liveness finding does not count if the harness itself stood still meanwhile: the harness may have been late, not the system. */
export function checkLiveness(liveness: CheckerResult, history: readonly HistoryEvent[]): CheckerResult {
  if (liveness.verdict !== 'invalid') return liveness;
  const begins = (phase: string) =>
    history.findIndex((event) => event.f === 'phase' && isJsonObject(event.value) && event.value['name'] === phase);
  const core = begins('core');
  const lags = history.slice(core >= 0 ? core : begins('heal')).filter((event) => event.process === 'nemesis' && event.f === 'lag');
  if (lags.length === 0) return liveness;
  const reason = `the nodes did not serve or come together in time, but the harness itself stood still ${lags.length} times meanwhile (events of kind lag): give it a quieter machine`;
  return { verdict: 'unknown', reason, findings: [] };
}

/**
 * Checks whether the run tested anything. A run is vacuous if one of these is true:
 * - A fault could not be put in force, or more than half of the faults had no effect.
 * - Too few operations succeeded while faults were in force, or none in the safety phase. Later ones (probes, final reads) say nothing
 *   about the load.
 * - No client reached a running node during most of the faults.
 * - Nothing was changed after an upgrade.
 * - Nothing was changed, or no client saw a change: if each read finds nothing, nearly every order explains it.
 *
 * A vacuous run is `unknown`, never a pass. The stops of the core phase come after the load: they can be missing, but their traffic is not
 * checked. If service was impossible in theory (`unavailable`), the operations that this prevented are not required.
 */
export function checkVacuity(
  plan: Plan,
  faults: readonly FaultReport[],
  { okDuringFaults, okInSafety, okChanges, sights, canSee = true, lastChangeMs = 0 }: Coverage,
  unavailable = false,
  history: readonly HistoryEvent[] = [],
): CheckerResult {
  const reasons: string[] = [];
  const missing = faults.filter((fault) => fault.state === 'missing');
  const ofLoad = faults.filter(({ ofCore }) => ofCore !== true);
  // A drawn fault may strike a type of message that is never sent meanwhile, or a disk that is damaged already.
  // Maintenance that the plan has added may fail under the fault beside it.
  const mayMiss = (step: FaultStep): boolean => 'match' in step || faultKindOf(step.kind)?.damagesDisk === true || isAddedTask(step);
  const mayBeIdle = new Set(plan.faultsDrawn === true ? plan.faults.filter(mayMiss).map(({ id }) => id) : []);
  const isStruck = ofLoad.some(({ state }) => state !== 'idle');
  const scheduled = isStruck ? ofLoad.filter(({ id, state }) => state !== 'idle' || !mayBeIdle.has(id)) : ofLoad;
  const idle = scheduled.filter((fault) => fault.state === 'idle');
  for (const fault of missing)
    reasons.push(`fault ${fault.id} (${fault.kind}) never came into force: ${fault.reason ?? 'its effect was not seen'}`);
  if (idle.length > scheduled.length * (plan.limits.maxIdleFaults ?? 0.5))
    reasons.push(`${idle.length} of ${scheduled.length} faults had no effect`);
  if (okInSafety === 0) reasons.push('not one operation succeeded in the safety phase');
  else if (scheduled.length > 0 && !unavailable && okDuringFaults < plan.limits.minOkDuringFaults)
    reasons.push(
      `only ${okDuringFaults} ${okDuringFaults === 1 ? 'operation' : 'operations'} succeeded while faults were in force, and ${plan.limits.minOkDuringFaults} are asked for`,
    );
  if (okInSafety > 0 && !unavailable) {
    if (okChanges === 0) reasons.push('not one operation that changes something succeeded');
    if (sights === 0 && canSee) reasons.push('no read ever found anything but the initial value');
    const untested = history.length === 0 ? undefined : whyNodesUntested(plan, faults, history);
    if (untested !== undefined) reasons.push(untested);
  }
  const unusedUpgrade = whyUpgradeUntested(faults, lastChangeMs);
  if (unusedUpgrade !== undefined) reasons.push(unusedUpgrade);
  const counts = { faults: faults.length, missing: missing.length, idle: idle.length, okDuringFaults };
  if (reasons.length === 0) return { verdict: 'valid', findings: [], counts };
  return { verdict: 'unknown', reason: `${provesNothing}${reasons.join('; ')}`, findings: [], counts };
}

/** Counts of a run's operations that show whether anything was tested. */
interface Coverage {
  readonly okDuringFaults: number;
  readonly okInSafety: number;
  /** Operations that may change something and succeeded, in all phases. */
  readonly okChanges: number;
  /** When the last of these began. */
  readonly lastChangeMs?: Ms;
  /** Operations, in all phases, that showed their client a value which some client had written. */
  readonly sights: number;
  /**
   * Whether any operation of the workload returns a value. A lock has none: its refused acquires and releases show whether it is held.
   * Default: true.
   */
  readonly canSee?: boolean;
}

/**
 * Counts operations that began in the safety phase and succeeded, and those of them that began while at least one fault was in force. Also
 * counts changes, and values that clients saw, over the whole run.
 */
export class FaultCoverage implements Coverage {
  readonly #isReadOnly: (f: string, value: Json) => boolean;
  readonly #inForce = new Set<string>();
  readonly #ofSafety = new Set<number>();
  readonly #duringFault = new Set<number>();
  /** The invocation of each open operation, by process. A completion may have the answer in place of the argument. */
  readonly #invocations = new Map<number, ClientEvent>();
  #safetyOver = false;
  readonly #operations: Workload['operations'] | undefined;
  readonly canSee: boolean;
  okDuringFaults = 0;
  okInSafety = 0;
  okChanges = 0;
  lastChangeMs = 0;
  sights = 0;

  /** `operations`: those of the workload. Absent: only read-only operations return a value. */
  constructor(isReadOnly: (f: string, value: Json) => boolean, operations?: Workload['operations']) {
    this.#isReadOnly = isReadOnly;
    this.#operations = operations;
    this.canSee =
      operations === undefined || Object.values(operations).some(({ readOnly, answers }) => readOnly === true || answers === true);
  }

  history(event: HistoryEvent): void {
    if (!isClientEvent(event)) {
      const { id = '', name } = isJsonObject(event.value) ? event.value : {};
      if (event.f === 'phase') this.#safetyOver = name !== 'set-up' && name !== 'safety';
      if (event.f === 'fault-begin') this.#inForce.add(String(id));
      if (event.f === 'fault-end') this.#inForce.delete(String(id));
      return;
    }
    if (event.type === 'invoke') {
      this.#invocations.set(event.process, event);
      if (this.#safetyOver) this.#ofSafety.delete(event.process);
      else this.#ofSafety.add(event.process);
      if (this.#inForce.size > 0 && !this.#safetyOver) this.#duringFault.add(event.process);
      else this.#duringFault.delete(event.process);
      return;
    }
    const { value: argument = null, time = 0 } = this.#invocations.get(event.process) ?? {};
    this.#invocations.delete(event.process);
    if (this.#shows(event, argument)) this.sights += 1;
    // If no operation returns a value, a refusal that names what was in the way counts as an answer.
    if (event.type !== 'ok' && (this.canSee || event.seen === undefined)) return;
    if (!this.#isReadOnly(event.f, argument)) {
      this.okChanges += 1;
      this.lastChangeMs = Math.max(this.lastChangeMs, time / 1e6);
    }
    if (this.#ofSafety.has(event.process)) this.okInSafety += 1;
    if (this.#duringFault.has(event.process)) this.okDuringFaults += 1;
  }

  /**
   * Whether the client saw a written value. Keys begin with nothing. A successful compare-and-swap found the value that it expected; other
   * changes may return what they removed.
   */
  #shows({ type, f, value, seen = null }: ClientEvent, argument: Json): boolean {
    if (type === 'fail') return isTransaction(seen) ? hasWrittenValue(seen) : seen !== null;
    if (type !== 'ok') return false;
    const kind = this.#operations?.[f];
    if (kind?.observed !== undefined) return kind.observed(argument, value).length > 0;
    if (this.#isReadOnly(f, argument)) return hasWrittenValue(value);
    if (f === 'cas') return Array.isArray(value) && value[0] !== null;
    return kind?.answers === true && hasWrittenValue(value);
  }
}

/** The answer of a transaction repeats its writes, and its reads may return them. Neither shows that the system keeps anything. */
function hasWrittenValue(answer: Json): boolean {
  if (!isTransaction(answer)) return !isNothing(answer);
  const isOwn = (key: Json, value: Json): boolean => answer.some((own) => own[0] !== 'r' && own[1] === key && sameJson(own[2], value));
  return answer.some(
    ([kind, key, read]) => kind === 'r' && !isOwn(key, read) && [read].flat().some((value) => !isNothing(value) && !isOwn(key, value)),
  );
}

/** A transaction in Jepsen's notation. */
function isTransaction(value: Json): value is readonly (readonly [kind: string, key: Json, value: Json])[] {
  const isAccess = (access: Json): boolean => Array.isArray(access) && access.length === 3 && ['r', 'w', 'append'].includes(access[0]);
  return Array.isArray(value) && value.length > 0 && value.every(isAccess);
}

/** Whether this is the initial value of a counter, a set or a key. */
function isNothing(value: Json): boolean {
  return value === null || value === 0 || (Array.isArray(value) && value.length === 0);
}
