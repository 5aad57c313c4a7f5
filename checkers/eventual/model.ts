/** What all models of this folder have in common: their rules, the proofs of violations, and how a verdict follows from those. */
import { OutOfMemory } from 'porcupine-wasm/files';
import {
  type About,
  type CheckerResult,
  type CheckerRule,
  type CitedOperationView,
  defined,
  type Finding,
  type JsonObject,
  type Ms,
  type OperationsEvidence,
  type QueuePromises,
  withinBound,
} from '../../src/core/index.ts';
import type { Limits, ModelOption, Vocabulary } from '../recorded/index.ts';
import { Budget, OutOfTime } from './budget.ts';
import { HistoryError, NEVER, type Operation, type OperationLog } from './operations.ts';
import { counted, shown } from './values.ts';

export interface Model<Rule extends string = string> {
  readonly name: string;
  readonly description: string;
  readonly about: About;
  /** The worst first. */
  readonly rules: Readonly<Record<Rule, ModelRule>>;
  readonly vocabulary: Vocabulary & { readonly operations: readonly string[] };
  /** The names of the fields in its answers. See `Checker`. */
  readonly words?: readonly string[];
  /** What each object starts with, unless it starts empty. */
  readonly init?: number;
  /** Whether Jepsen's pairs `[key value]` can be told from the model's own values. */
  readonly detectsPairs: boolean;
  /** Whether the values of its operations name their keys. */
  readonly keysInValues?: boolean;
  /** Whether it releases the operations of a key before it takes the next, so that a run need not keep them in memory. */
  readonly isCheckedByKey?: boolean;
  /** The options for files that apply to it. Default: `nil`. */
  readonly uses?: readonly ModelOption[];
  /** Throws HistoryError and OutOfTime. */
  check(log: OperationLog, violations: Violations<Rule>, promises: Promises): Conclusion<Rule>;
}

interface ModelRule extends CheckerRule {
  readonly title: string;
  /** More time might have changed the final read that shows it, but nothing suggests that. */
  readonly restsOnSettle?: true;
}

export interface Promises extends QueuePromises {
  /** The time that the nodes had before the final reads. A history file does not tell. */
  readonly settleMs?: Ms | undefined;
  /** Further errors with which a failed dequeue says that the queue is empty. */
  readonly emptyErrors?: readonly string[];
}

export interface Conclusion<Rule extends string> {
  /** How often each rule was evaluated. */
  readonly evaluated: Readonly<Record<Rule, number>>;
  /** Why a history without violations is not valid. */
  readonly doubt: string | undefined;
  /** Jepsen's counts and lists, and the measurements that a gate can limit. */
  readonly data: JsonObject;
  readonly figures?: Readonly<Record<string, number>>;
  /** The data as sentences. */
  readonly summary: readonly string[];
}

/** The few operations that show a violation. */
export interface Proof {
  readonly key: string | undefined;
  /** Each with what it did. The first is the one whose answer is wrong. */
  readonly operations: readonly Citation[];
  readonly conclusion: string;
  readonly lacks?: OperationsEvidence['lacks'];
}

export type Citation = readonly [operation: Operation, text: string];

/** A proof that counts operations lists this many of them at most. */
export const COUNTED_MAX = 12;

/** A citation of an operation that may not exist. */
export function citing(operation: Operation | undefined, text: (operation: Operation) => string): Citation[] {
  return operation === undefined ? [] : [[operation, text(operation)]];
}

/** Counts the violations of each rule, and keeps the proof of the first. */
export class Violations<Rule extends string> {
  private readonly found = new Map<Rule, { count: number; readonly proof: Proof }>();

  add(rule: Rule, prove: () => Proof): void {
    const known = this.found.get(rule);
    if (known === undefined) this.found.set(rule, { count: 1, proof: prove() });
    else known.count += 1;
  }

  of(rule: Rule): { readonly count: number; readonly proof: Proof } | undefined {
    return this.found.get(rule);
  }

  count(rule: Rule): number {
    return this.found.get(rule)?.count ?? 0;
  }
}

/** A doubt about one key, with its name. */
export function aboutKey(key: string | undefined, doubt: string | undefined): string | undefined {
  return key === undefined || doubt === undefined ? doubt : `key ${shown(key)}: ${doubt}`;
}

export function checkLog(
  model: Model,
  log: OperationLog,
  promises: Promises = {},
  limits: Limits = {},
): CheckerResult & { readonly data: JsonObject } {
  refuseUnknownOperations(log, model.vocabulary.operations);
  const violations = new Violations<string>();
  const { evaluated, doubt, data, figures, summary } = checkWithin(limits, log, () => model.check(log, violations, promises));
  const findings = Object.entries(model.rules).flatMap(([rule, { holds: _, restsOnSettle, ...about }]): Finding[] => {
    const found = violations.of(rule);
    if (found === undefined) return [];
    let { title } = about;
    let { conclusion } = found.proof;
    const isInFinalRead = found.proof.operations.some(([{ finalAt }]) => finalAt !== undefined);
    if (promises.settleMs !== undefined && isInFinalRead) {
      const within = withinBound({ setting: 'settle', ms: promises.settleMs });
      if (about.isLiveness) title += ` ${within}`;
      if (restsOnSettle) conclusion += ` The nodes did not repair that ${within}.`;
    }
    return [{ rule, title, about, ...explain(log, rule, { ...found.proof, conclusion }, found.count) }];
  });
  const numbers = Object.entries(data).filter((entry): entry is [string, number] => typeof entry[1] === 'number');
  const counts = { ...Object.fromEntries(numbers), ...evaluated };
  const broken = findings.map(({ rule }) => `${rule} (${counted(violations.count(rule), 'case')})`);
  const reason = findings.length > 0 ? `violated: ${broken.join(', ')}` : doubt;
  const verdict = findings.length > 0 ? 'invalid' : doubt === undefined ? 'valid' : 'unknown';
  const undecided = findings.length > 0 ? doubt : undefined;
  return { verdict, ...defined({ reason, figures, undecided }), findings, counts, data: { ...data, summary } };
}

function refuseUnknownOperations(log: OperationLog, known: readonly string[]): void {
  if ([...log.names].every((f) => known.includes(f))) return;
  for (const [, operations] of log.byKey())
    for (const { f, invoke } of operations)
      if (!known.includes(f))
        throw new HistoryError('unknown-operation', `expected an operation out of ${known.join(', ')}, got ${shown(f)}`, invoke);
}

/** The tables of a model, estimated. */
const BYTES_PER_OPERATION = 100;

/** The violations that were found until a limit was reached stand. */
function checkWithin({ budgetMs, memoryBytes }: Limits, log: OperationLog, check: () => Conclusion<string>): Conclusion<string> {
  const stopped = (doubt: string): Conclusion<string> => ({ evaluated: {}, doubt, data: {}, summary: [] });
  const neededBytes = log.count * BYTES_PER_OPERATION;
  if (memoryBytes !== undefined && neededBytes > memoryBytes)
    return stopped(`the check of ${counted(log.count, 'operation')} needs about ${Math.ceil(neededBytes / 2 ** 20)} MiB; raise --memory`);
  log.budget = new Budget(budgetMs);
  try {
    return check();
  } catch (error) {
    if (error instanceof OutOfTime) return stopped('the time budget ran out; raise --budget');
    if (error instanceof OutOfMemory) return stopped('the check needs more memory than the limit; raise --memory');
    throw error;
  }
}

function explain(log: OperationLog, rule: string, proof: Proof, count: number): Pick<Finding, 'message' | 'key' | 'events' | 'evidence'> {
  const distinct = proof.operations.filter(([operation], i) => proof.operations.findIndex(([other]) => other === operation) === i);
  const views = distinct.map((citation, i) => viewCitedOperation(log, citation, i === 0));
  const operations = views.toSorted((a, b) => a.invoke - b.invoke);
  const conclusion = `${proof.conclusion}${count === 1 ? '' : ` This is one of ${count.toLocaleString('en')} such cases.`}`;
  const steps = operations.map(({ process, invoke, text }) => `process ${process} at index ${invoke}: ${text}`);
  const keys = log.keys();
  return {
    message: `${conclusion} The operations: ${steps.join('; ')}.`,
    // The only key of a history tells a reader nothing.
    ...(keys.length === 1 && keys[0] === proof.key ? {} : defined({ key: proof.key })),
    // The timeline of the report shows the finding at its last event, which is to be the wrong answer.
    events: views.map(({ invoke, complete }) => complete ?? invoke).reverse(),
    evidence: {
      type: 'operations',
      kind: rule,
      count,
      operations,
      conclusion,
      ...defined({ lacks: proof.lacks }),
    } satisfies OperationsEvidence,
  };
}

function viewCitedOperation(log: OperationLog, [operation, text]: Citation, isWrong: boolean): CitedOperationView {
  const { invoke, complete, process, node, f, outcome } = operation;
  return {
    invoke: log.indexAt(invoke),
    complete: complete === NEVER ? null : log.indexAt(complete),
    ...defined({ line: log.lineAt(complete === NEVER ? invoke : complete), node }),
    process,
    f,
    outcome,
    text: operation.finalAt === undefined ? text : `final ${text}`,
    isWrong,
  };
}
