/** The verdict on a history of keys, with its findings. */
import type { Model, ParsedEvent } from 'porcupine-wasm';
import { mustFitMemory } from 'porcupine-wasm/files';
import { exampleOperationsLimit } from 'porcupine-wasm/internal/reading';
import { defined, type Finding, type Verdict } from '../../../src/core/index.ts';
import type { Limits } from '../budget.ts';
import { holds } from './conditions.ts';
import { type Decision, decide, type WeakLevel } from './decide.ts';
import { findingOf, findingOfLastingDifference, keyRules } from './findings.ts';
import { KeyHistory } from './history.ts';

/** The models whose keys hold one value that is read and written. */
export const keyModels: readonly string[] = ['register', 'cas-register', 'kv'];

export const unsettledReason = 'no violation was found, but the final reads differ, and the run has not waited for nodes that lag';

export interface KeyCheck {
  readonly verdict: Verdict;
  /** Only for `unknown`. */
  readonly reason?: string;
  readonly history: KeyHistory;
  readonly decision: Decision;
  /** One finding for each broken rule, the worst first. `lines`: that of each event, if the history is a file. */
  explain(lines?: readonly number[]): { readonly reason: string | undefined; readonly findings: readonly Finding[] };
}

/** The operations, their transactions and the graphs, estimated. */
export const BYTES_PER_EVENT = 700;

/** Throws HistoryError for events that do not fit the model. */
export function checkKeys(model: Model, events: readonly ParsedEvent[], level: WeakLevel, limits: Limits = {}): KeyCheck {
  mustFitMemory(BYTES_PER_EVENT * events.length);
  const history = new KeyHistory(model, events);
  const decision = decide(history, level, limits);
  if (decision.verdict === 'invalid' || findingOfLastingDifference(history, level) !== undefined)
    return { history, decision, verdict: 'invalid', explain: (lines) => explain(history, decision, level, lines) };
  const reason =
    decision.verdict === 'unknown' ? describeLimit(decision, level) : (whyNoWriteTested(history) ?? whyUnsettled(history, level));
  const verdict = reason === undefined ? 'valid' : 'unknown';
  return { history, decision, verdict, ...defined({ reason }), explain: () => ({ reason, findings: [] }) };
}

function explain(history: KeyHistory, decision: Decision, level: WeakLevel, lines?: readonly number[]): ReturnType<KeyCheck['explain']> {
  const examples = decision.verdict === 'invalid' ? decision.examples.toSorted((a, b) => a.happened.size - b.happened.size) : [];
  const all = [...examples.map((part) => findingOf(part, level, lines)), findingOfLastingDifference(history, level, lines)];
  const findings = Object.keys(keyRules).flatMap((rule) => all.find((finding) => finding?.rule === rule) ?? []);
  return { reason: `not ${level}: ${findings.map(({ about }) => about?.anomaly).join(', ')}`, findings };
}

function describeLimit({ limit, hasOpenReads }: Extract<Decision, { verdict: 'unknown' }>, level: WeakLevel): string {
  const [end, flag, key] = limit === 'memory' ? ['memory limit', '--memory', 'checkerMemoryMiB'] : ['budget', '--budget', 'checkerBudget'];
  const found = `no violation was found, but the search for an order that is ${level} ended at its ${end}`;
  const remedy = `raise ${flag} (in a suite, limits.${key})`;
  return hasOpenReads ? `${found}, because some answers fit several writes; write each value once, or ${remedy}` : `${found}; ${remedy}`;
}

/** The history breaks no rule then, but nothing shows whether a node only lags, or has lost a write. */
function whyUnsettled({ isUnsettled }: KeyHistory, level: WeakLevel): string | undefined {
  if (!isUnsettled) return undefined;
  return `${unsettledReason}; run it with --consistency ${level}`;
}

/** These levels allow any delay, so a store that drops every write breaks no rule unless a writer reads. */
function whyNoWriteTested({ operations, model }: KeyHistory): string | undefined {
  if (operations.length <= exampleOperationsLimit) return undefined;
  const hasSeenWrite = operations.some(({ isUnknown, conditions }) => !isUnknown && conditions.some((each) => !holds(each, model.init)));
  return hasSeenWrite ? undefined : 'no read ever found anything but the initial value';
}
