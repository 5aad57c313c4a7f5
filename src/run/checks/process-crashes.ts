/**
 * Judges the ends of processes that are no death of their node: a crash during an orderly stop, a crash below a supervisor, and a stop
 * that took a kill. The run goes on after each, so they are judged when it has ended.
 */
import type { ClusterObserver, ForcedStop, ProcessCrash } from '../../cluster/index.ts';
import {
  type CrashEvidence,
  defined,
  describeExit,
  type FailedNode,
  type Finding,
  formatDuration,
  getOrInsert,
  type History,
  type NodeId,
  type Span,
} from '../../core/index.ts';
import { describeFailedNode } from '../../findings/index.ts';
import { formatSeconds } from '../../report/index.ts';
import type { RunPhasesResult } from '../phases/phases-result.ts';
import { excuseOfError, lastStopMs, withoutNumbers } from './log-check.ts';

/** A supervisor may start a server that crashes at once, again and again. */
const CRASHES_OF_NODE_MAX = 100;

interface JudgedCrashes {
  readonly findings: Finding[];
  /** The nodes with the errors that the findings quote. */
  readonly failed: FailedNode[];
  readonly remarks: string[];
  /** A sentence about an end that may have been a crash. */
  readonly unclearExit: string | undefined;
}

export class ProcessCrashes {
  readonly #crashes = new Map<NodeId, ProcessCrash[]>();
  readonly #forcedStops: ForcedStop[] = [];

  observer(): ClusterObserver {
    return {
      crashed: (crash) => {
        const ofNode = getOrInsert(this.#crashes, crash.node, () => []);
        if (ofNode.length < CRASHES_OF_NODE_MAX) ofNode.push(crash);
      },
      forced: (stop) => void this.#forcedStops.push(stop),
    };
  }

  /** Equal crashes of a node are one finding. */
  conclude(outcome: RunPhasesResult, history: History): JudgedCrashes {
    const counted = new Map<string, ProcessCrash[]>();
    const excused = new Map<NodeId, string>();
    let unclearExit: string | undefined;
    const all = [...this.#crashes.values()].flat().sort((a, b) => a.atMs - b.atMs);
    for (const crash of all.filter((each) => isOfItsOwn(each, outcome, history))) {
      const described = describeFailedNode(failedNodeOf(crash));
      const excuse = excuseOf(crash, outcome, history);
      if (excuse !== undefined) getOrInsert(excused, crash.node, () => `${described}, which is no violation ${excuse}`);
      else if (crash.uncaught === 'possible') unclearExit ??= described;
      else getOrInsert(counted, keyOf(crash), () => []).push(crash);
    }
    const firsts = [...counted.values()].flatMap(([first, ...later]) => (first === undefined ? [] : [{ first, laterCount: later.length }]));
    return {
      findings: firsts.map(({ first, laterCount }) => findingOf(first, laterCount, history)),
      failed: firsts.map(({ first }) => failedNodeOf(first)),
      remarks: [...excused.values(), ...describeForcedStops(this.#forcedStops)],
      unclearExit,
    };
  }
}

/** A wrapper may follow its server into death. A broken run stops its nodes in any state, and perhaps on disks that have failed. */
function isOfItsOwn({ node, boot, atMs, explanation }: ProcessCrash, { deaths, broken }: RunPhasesResult, history: History): boolean {
  if (broken !== undefined && atMs >= (lastStopMs(history) ?? 0)) return false;
  const { why } = explanation;
  return why === undefined || !deaths.some((death) => death.node === node && death.boot === boot && death.explanation?.why === why);
}

function excuseOf(crash: ProcessCrash, { faults, lackedDependency }: RunPhasesResult, history: History): string | undefined {
  const { node, how, explanation, uncaught, startedAtMs, atMs } = crash;
  const life: Span = { fromMs: startedAtMs, toMs: atMs };
  if (uncaught !== undefined && lackedDependency?.(node, life) === true) return 'for a process that has started without its dependency';
  return excuseOfError({ node, atMs, text: explanation.why ?? how ?? '' }, { faults, history });
}

function keyOf({ node, how, stopSignal, explanation }: ProcessCrash): string {
  return [node, stopSignal, withoutNumbers(explanation.why ?? how ?? '')].join(' ');
}

function failedNodeOf({ node, how, stopSignal, atMs, explanation, logFile }: ProcessCrash): FailedNode {
  const ended = how === undefined ? 'lost a process' : describeExit(how);
  const what = stopSignal === undefined ? `${ended} at ${formatSeconds(atMs)}` : `${ended} while it stopped`;
  return { node, what, ...explanation, ...(how === undefined && { goesOn: true }), ...defined({ logFile }) };
}

function findingOf(crash: ProcessCrash, laterCount: number, history: History): Finding {
  const { atMs } = crash;
  // Nothing that clients saw can follow from the last stop, so it has no place in the history.
  const isLast = atMs >= (lastStopMs(history) ?? Number.POSITIVE_INFINITY);
  const event = isLast ? undefined : history.findLast(({ time }) => time / 1e6 <= atMs)?.index;
  const { rule, circumstance } = classify(crash, isLast);
  const again = laterCount === 0 ? [] : [`It crashed in the same way ${laterCount === 1 ? 'once more' : `${laterCount} more times`}.`];
  return {
    rule,
    about: { title: 'a node crashed' },
    message: [circumstance, ...again].join(' '),
    evidence: { type: 'crash', ...failedNodeOf(crash), ...defined({ event }) } satisfies CrashEvidence,
    when: { fromMs: atMs, toMs: atMs },
  };
}

function classify({ node, how, stopSignal }: ProcessCrash, isLast: boolean): { readonly rule: string; readonly circumstance: string } {
  if (stopSignal !== undefined) {
    const asked = `${node} had got ${stopSignal} ${isLast ? 'at the end of the run' : 'for a restart'}.`;
    return {
      rule: 'died-in-stop',
      circumstance: `${asked} It may then exit with any status, but not by the signal of a crash, nor of an uncaught error.`,
    };
  }
  if (how !== undefined) return { rule: 'node-died', circumstance: `The clients had just left, and nothing had stopped ${node} yet.` };
  const seen = `A process below the command of ${node} has ended, and the log has its runtime's report of a fatal error.`;
  const advice = 'If a supervisor may restart it after any error, give the service `restart: on-failure`.';
  return { rule: 'process-died', circumstance: `${seen} ${advice}` };
}

function describeForcedStops(stops: readonly ForcedStop[]): string[] {
  const nodesByWait = new Map<string, Set<NodeId>>();
  for (const { node, signal, graceMs } of stops) {
    getOrInsert(nodesByWait, `${formatDuration(graceMs)} after ${signal}`, () => new Set()).add(node);
  }
  return [...nodesByWait].map(([wait, nodes]) => `${[...nodes].sort().join(', ')} did not stop within ${wait}, and had to be killed`);
}
