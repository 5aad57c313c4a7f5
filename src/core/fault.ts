import type { FaultKind, FaultSpec } from './faults/kinds.ts';
import { type FilePattern, fileCalls } from './file-operation.ts';
import { isJsonObject, type Json, type JsonObject } from './json.ts';
import type { BrokenLink } from './links.ts';
import type { Endpoint, NodeId } from './operation.ts';
import type { Ms } from './time.ts';

/** When a step begins or ends. Times count from the start of the load phase, or from the start of step `after`. */
export type When =
  | { readonly atMs: Ms; readonly after?: string }
  | {
      /** `frame` for a message on a link, `file` (see `filePatternOf`), `log` (see `logTextOf`), or the name of a trace event. */
      readonly event: string;
      /**
       * Fields that must be equal; for a frame `from`, `to` and `type` in addition to its header fields. A value `@f3` matches any node
       * that step f3 resolved to, `!@f3` any other.
       */
      readonly match?: JsonObject;
      /** The n-th match, from 1. */
      readonly occurrence?: number;
      /** Time limit, from the start of the phase or of step `after`. If no match comes in this time, the step is `missing`. */
      readonly withinMs?: Ms;
      /** Only events after the start of this step count. */
      readonly after?: string;
    };

/**
 * The file operations that a trigger waits for. Undefined unless its event is `file`, and its match has a `call`, and besides at most `file`
 * and `node`: nodes may also write trace events of that name.
 */
export function filePatternOf(when: When | undefined): FilePattern | undefined {
  if (when === undefined || !('event' in when) || when.event !== 'file') return undefined;
  const { call: name, file = '*', node = '', ...others } = when.match ?? {};
  if (typeof file !== 'string' || typeof node !== 'string' || Object.keys(others).length > 0) return undefined;
  const call = fileCalls.find((known) => known === name);
  return call === undefined ? (name === 'any' ? { file } : undefined) : { call, file };
}

/** The text that a trigger waits for in a line of a log. Undefined unless its event is `log`, and its match has `line`, and at most `node`. */
export function logTextOf(when: When): string | undefined {
  if (!('event' in when) || when.event !== 'log') return undefined;
  const { line, node: _, ...others } = when.match ?? {};
  return typeof line === 'string' && Object.keys(others).length === 0 ? line : undefined;
}

/** One step of a fault schedule: a fault, for an interval. Without `forMs` and `until` it lasts until the heal phase. */
export type FaultStep = FaultSpec & StepTiming;

export interface StepTiming {
  readonly id: string;
  readonly when: When;
  readonly forMs?: Ms;
  readonly until?: When;
  /** How long a role may take to be resolved, default 5000. */
  readonly resolveWithinMs?: Ms;
  /** Only for a fault of the system that is one request: it is sent about this often until the step ends, or less often if it is slow. */
  readonly everyMs?: Ms;
  /** Only with `everyMs`: a few pairs of requests overlap, and `everyMs` is the rest after the first answer. */
  readonly inPairs?: true;
}

/**
 * `in-force`: the fault was active. `idle`: its rules were set, but no message met them; or a node refused what the fault asked for.
 * `merged`: its target was already down, or in an attached cluster an end of each link that it cuts. `missing`: it never became active.
 */
export type FaultState = 'in-force' | 'idle' | 'merged' | 'missing';

/** The maximum number of faults in a drawn schedule. */
export const drawnFaultsMax = 1000;

/** The result of one step, in verdict.json and in the JSON document. */
export interface FaultReport {
  readonly id: string;
  readonly kind: FaultKind;
  /** The resolved target: node names, or `from -> to` of links; empty if it was never resolved. */
  readonly target: readonly Endpoint[];
  readonly state: FaultState;
  readonly beganAtMs?: Ms;
  readonly endedAtMs?: Ms;
  /**
   * Proves that the fault had an effect: frames cut, the new boot, the state read in /proc. `struckBefore` names a file operation that was
   * held until the fault was active, and `struckAfter` one that had gone on by then, or a line of a log.
   */
  readonly effect?: Json;
  /** Why the fault is `missing`, or which refusal made it `idle`. */
  readonly reason?: string;
  /**
   * A stop or cut of the majority phase, not a step of the schedule. It counts as active whether or not a message meets it, and does not
   * count for coverage.
   */
  readonly ofCore?: true;
  /** The system does not promise to survive this fault. What went wrong in the run is then no violation. */
  readonly isOutside?: true;
  /** The scenario that injected it during the run. Absent for a step that was known before the run, and in runs of earlier releases. */
  readonly scenario?: string;
  /** The graceful restarts that the fault has made. Absent in runs of earlier releases. */
  readonly restarts?: readonly GracefulRestart[];
}

/** From the request to stop until the node was started again. The node may still serve for a part of that time. */
export interface GracefulRestart {
  readonly node: NodeId;
  readonly fromMs: Ms;
  readonly toMs: Ms;
}

/** A node that a fault disabled permanently, and why. */
export interface TakenNode {
  readonly node: NodeId;
  readonly why: string;
}

/**
 * Reads from the fault's effect which nodes are disabled permanently: nodes whose disk it removed, and nodes that found their disk damaged
 * and refuse to start. The end of the fault does not bring them back.
 */
export function takenForGood(effect: Json | undefined): TakenNode[] {
  if (!isJsonObject(effect)) return [];
  return [
    ...namesIn(effect['lost']).map((node) => ({ node, why: 'its disk is gone' })),
    ...namesIn(effect['refused']).map((node) => ({ node, why: 'its disk is damaged' })),
  ];
}

/** `before rename a to b on n1`, if a file operation or a line of a log has triggered the fault. */
export function momentOfInjection(effect: Json | undefined): string | undefined {
  const { struckBefore, struckAfter } = isJsonObject(effect) ? effect : ({} as JsonObject);
  if (typeof struckBefore === 'string') return `before ${struckBefore}`;
  return typeof struckAfter === 'string' ? `after ${struckAfter}` : undefined;
}

/** `write wal/3.log, 512 bytes at 4096 on n1`, if a slow disk has held that one operation. */
export function heldOperationOf(effect: Json | undefined): string | undefined {
  const held = isJsonObject(effect) ? effect['heldOperation'] : undefined;
  return typeof held === 'string' ? held : undefined;
}

/** A request of a step with `inPairs` that got no answer, although the cluster was healthy and idle from `calmFromMs` on. */
export type UnansweredTask = { readonly node: NodeId; readonly fromMs: Ms; readonly calmFromMs: Ms; readonly toMs: Ms };

export function unansweredTasksOf(effect: Json | undefined): UnansweredTask[] {
  const unanswered = isJsonObject(effect) ? effect['unanswered'] : undefined;
  return Array.isArray(unanswered) ? (unanswered as UnansweredTask[]) : [];
}

/** The connections that a reset has broken. Empty for other faults, in a world without connections, and for runs of earlier releases. */
export function brokenLinksOf(effect: Json | undefined): BrokenLink[] {
  const broken = isJsonObject(effect) ? effect['broken'] : undefined;
  return Array.isArray(broken) ? broken.filter(isBrokenLink) : [];
}

function isBrokenLink(value: Json): value is BrokenLink {
  if (!isJsonObject(value)) return false;
  const { from, to, connections, requestsOpen, repliesLost } = value;
  return [from, to].every((end) => typeof end === 'string') && [connections, requestsOpen, repliesLost].every(Number.isInteger);
}

/** The nodes that had written to their disk under load when a power cut affected it. Undefined if that was not observed. */
export function nodesWithDataOf(effect: Json | undefined): NodeId[] | undefined {
  return observedNodes(effect, 'hasData');
}

/** The nodes that provably run the same program after a `restart` with `binary` as before. Undefined if that was not observed. */
export function unchangedNodesOf(effect: Json | undefined): NodeId[] | undefined {
  return observedNodes(effect, 'unchanged');
}

function observedNodes(effect: Json | undefined, field: string): NodeId[] | undefined {
  return isJsonObject(effect) && Array.isArray(effect[field]) ? namesIn(effect[field]) : undefined;
}

function namesIn(value: Json | undefined): NodeId[] {
  return Array.isArray(value) ? value.filter((name: Json) => typeof name === 'string') : [];
}
