/**
 * The goals of a shrunk script. Its few operations have shown a bug, so no further data is asked of
 * them. But a run says nothing about that bug unless it has sent them all, and has got the answers.
 */
import {
  type FaultReport,
  type Goal,
  type History,
  isJsonObject,
  type OperationRecord,
  pairOperations,
  type ScriptedOperation,
} from '../../core/index.ts';
import { plural } from '../../report/index.ts';
import { goal } from './goal.ts';
import { rejections } from './load-counts.ts';

export function sentGoal(scriptLength: number, unsentCount: number): Goal {
  const text = {
    what: 'every operation of the script is sent',
    test: 'the whole script',
    lack: `the load ended before ${unsentCount} of the script's ${plural(scriptLength, 'operation')}`,
    advice: 'Let each fault that holds back the clients end',
  };
  return goal(text, unsentCount === 0 && plural(scriptLength, 'operation'));
}

/** A fix often refuses what the bug has answered during a fault. So such operations are only listed as not tested. */
export function answerGoals(script: readonly ScriptedOperation[], faults: readonly FaultReport[], history: History): Goal[] {
  const operations = operationsOfLoad(history);
  if (operations.length === 0) return [];
  const writes = new Set(script.filter(({ readOnly }) => !readOnly).map(({ f }) => f));
  const unanswered = operations.filter((operation) => !isAnswered(operation, writes));
  const unexcused = unanswered.filter((operation) => !faults.some((fault) => overlaps(operation, fault)));
  const isRequired = unexcused.length > 0;
  const named = isRequired ? unexcused : unanswered;
  const errors = new Set(named.map(({ invocation, completion }) => `${invocation.f}: ${completion?.error ?? 'no answer'}`));
  const when = isRequired ? 'while no fault was active' : 'during a fault';
  const text = {
    what: 'every operation of the script is answered',
    test: 'answers to the whole script',
    lack: `${plural(named.length, 'operation')} of the script failed ${when} (${[...errors].join(', ')})`,
    required: isRequired,
    advice: "See the nodes' logs, or raise the timeouts in the plan's `load`",
  };
  return [goal(text, unanswered.length === 0 && plural(operations.length, 'operation'))];
}

function operationsOfLoad(history: History): OperationRecord[] {
  const phases = history.filter(({ process, f }) => process === 'nemesis' && f === 'phase');
  const loadStart = phases.find(({ value }) => isJsonObject(value) && value['name'] === 'safety');
  if (loadStart === undefined) return [];
  const endIndex = phases.find(({ index }) => index > loadStart.index)?.index ?? Number.POSITIVE_INFINITY;
  return pairOperations(history).filter(({ invocation }) => invocation.index > loadStart.index && invocation.index < endIndex);
}

/** A write whose precondition fails is answered. A read that fails has shown nothing. */
function isAnswered({ completion }: OperationRecord, writes: ReadonlySet<string>): boolean {
  if (completion?.type !== 'fail') return completion?.type === 'ok';
  return writes.has(completion.f) && !rejections.includes(completion.error ?? '');
}

function overlaps({ invocation, completion }: OperationRecord, { beganAtMs, endedAtMs }: FaultReport): boolean {
  if (beganAtMs === undefined) return false;
  const beginsBeforeEnd = endedAtMs === undefined || invocation.time / 1e6 <= endedAtMs;
  return beginsBeforeEnd && (completion === undefined || completion.time / 1e6 >= beganAtMs);
}
