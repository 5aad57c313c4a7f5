/**
 * Decides a level for all keys together. Sequential consistency is serializability with the order of each process, for transactions of one
 * operation. Where a value has several possible sources, this is a depth-first search over them, which goes back to the choice that a
 * violation depends on.
 */
import { check } from 'porcupine-wasm';
import type { ConsistencyLevel } from '../../../src/core/index.ts';
import { Budget, type Limits } from '../budget.ts';
import { type Inference, proofFor } from '../check.ts';
import { reduce } from '../reduce.ts';
import type { Limit } from '../search/index.ts';
import { asTransactions, type Translation } from './as-transactions.ts';
import type { KeyHistory, KeyOperation, Observation, Source } from './history.ts';
import { type Choices, ReadsFrom } from './reads-from.ts';
import { stepsBack } from './steps-back.ts';
import { KeyWords } from './words.ts';

export type WeakLevel = 'causal' | 'sequential';

export type Decision =
  | { readonly verdict: 'valid' }
  | { readonly verdict: 'unknown'; readonly limit: Limit; readonly hasOpenReads: boolean }
  | Refuted;

interface Refuted {
  readonly verdict: 'invalid';
  /** Parts of the history that violate the level. One with `choices` does so for these, and the search has refuted the others too. */
  readonly examples: readonly ReadsFrom[];
  /** The operations that the whole search has needed. */
  readonly needed: ReadonlySet<KeyOperation>;
  /** The choices above it that it depends on. */
  readonly dependsOn: ReadonlySet<Observation>;
}

const transactionLevels: Readonly<Record<WeakLevel, ConsistencyLevel>> = { causal: 'causal', sequential: 'strong-session-serializable' };

/** A stronger level proves the promised one without any choice, so it gets this share of the budget first. */
const SHARE_OF_STRONGER = 1 / 4;
/** Converts a time budget to work, for results that must not depend on time. */
const CONFIGURATIONS_PER_MS = 1000;
/** For each check of a small part. It is counted in steps. */
const PART_MS = 100;
/** An example is made smaller until its checks have had this many operations in all. */
const REDUCTION_OPERATIONS_MAX = 200_000;
/** Bounds the recursion. */
const CHOICES_MAX = 1000;

export function decide(history: KeyHistory, level: WeakLevel, limits: Limits): Decision {
  const budget = new Budget(limits);
  const first = new ReadsFrom(history, new Map());
  const hasOpenReads = first.open.length > 0;
  if (hasOpenReads && first.unexplained === undefined) {
    if (isLinearizable(history, budget)) return { verdict: 'valid' };
    const stronger = level === 'causal' ? checkWithin(budget, first, 'sequential', SHARE_OF_STRONGER) : undefined;
    if (stronger?.inference.decisions.isProven(transactionLevels.sequential) === true) return { verdict: 'valid' };
  }
  const decision = explore(first, new Map(), level, budget);
  if (decision.verdict !== 'invalid') return decision.verdict === 'valid' ? decision : { ...decision, hasOpenReads };
  const examples = [...decision.examples, ...plainExamples(history, level)];
  return { ...decision, examples: examples.map((example) => smallest(example, level)) };
}

function plainExamples(history: KeyHistory, level: WeakLevel): ReadsFrom[] {
  const certain = new ReadsFrom(history, new Map());
  const parts = stepsBack(certain).map((operations) => new ReadsFrom(history, new Map(), certain.withWitnesses(operations)));
  return parts.filter((part) => violates(part, level));
}

function isLinearizable({ model, events }: KeyHistory, budget: Budget): boolean {
  const { isDeterministic, memoryBytes } = budget.limits;
  const timeMs = budget.leftMs * SHARE_OF_STRONGER;
  const bound = isDeterministic ? { timeMs: Number.POSITIVE_INFINITY, configurations: timeMs * CONFIGURATIONS_PER_MS } : { timeMs };
  return check(model, events, { ...bound, ...(memoryBytes !== undefined && { memoryBytes }) }).verdict === 'valid';
}

/** The search for a serial order finds the sources of open reads by itself. The check of causality needs them, so it gets guesses. */
function explore(readsFrom: ReadsFrom, choices: Choices, level: WeakLevel, budget: Budget): Decision {
  if (level === 'causal') readsFrom.guess();
  const { unexplained, history } = readsFrom;
  const checked = unexplained === undefined ? checkWithin(budget, readsFrom, level) : undefined;
  const examples = examplesOf(readsFrom, checked, level);
  const [best] = examples.toSorted((a, b) => a.choices.size - b.choices.size);
  if (best !== undefined) {
    const guessed = [...best.choices.keys()].find((observation) => !choices.has(observation));
    if (guessed !== undefined) return branch(guessed, best.choices.get(guessed));
    const shown = best.choices.size === 0 ? examples.filter((each) => each.choices.size === 0) : [best];
    return { verdict: 'invalid', examples: shown, needed: new Set(best.happened.keys()), dependsOn: new Set(best.choices.keys()) };
  }
  const { limit, blocked } = checked?.inference.decisions ?? {};
  if (limit !== undefined) return { verdict: 'unknown', limit, hasOpenReads: false };
  const core = new Set(blocked?.get(transactionLevels[level])?.map((transaction) => checked?.translation.operations[transaction]));
  const blocking = readsFrom.open.find(({ observation }) => core.has(observation.reader));
  return blocking === undefined ? { verdict: 'valid' } : branch(blocking.observation, undefined);

  function branch(observation: Observation, guess: Source | undefined): Decision {
    const sources = likelyFirst(observation, history.sourcesOf(observation), guess);
    const needed = new Set(readsFrom.withWitnesses([observation.reader]));
    const first = new ReadsFrom(history, choices, [...needed]);
    const dependsOn = new Set(sources.length === 0 ? first.choices.keys() : []);
    let example: ReadsFrom | undefined;
    for (const source of sources) {
      if (budget.leftMs <= 0 || choices.size >= CHOICES_MAX) return { verdict: 'unknown', limit: 'steps', hasOpenReads: true };
      const next = new Map(choices).set(observation, source);
      const decision = explore(new ReadsFrom(history, next), next, level, budget);
      if (decision.verdict !== 'invalid' || !decision.dependsOn.has(observation)) return decision;
      for (const each of decision.dependsOn) if (each !== observation) dependsOn.add(each);
      for (const each of decision.needed) needed.add(each);
      const [found] = decision.examples;
      if (found !== undefined && found.happened.size < (example?.happened.size ?? Number.POSITIVE_INFINITY)) example = found;
    }
    return { verdict: 'invalid', examples: [example ?? first], needed, dependsOn };
  }
}

/** Without a guess, the search for an order has failed with the plain sources, so the others come first. Then the nearest in time. */
function likelyFirst({ reader }: Observation, sources: readonly Source[], guess: Source | undefined): Source[] {
  const isPlain = ({ write, needs }: Source): boolean => needs === undefined && !(write?.isUnknown && write.conditions.length > 0);
  const rankOf = (source: Source): number => Number(guess === undefined ? isPlain(source) : source.write === guess.write);
  const near = (guess === undefined ? reader : guess.write)?.id ?? -1;
  const distanceOf = ({ write }: Source): number => Math.abs((write?.id ?? -1) - near);
  return sources.toSorted((a, b) => rankOf(a) - rankOf(b) || distanceOf(a) - distanceOf(b));
}

export interface Checked {
  readonly translation: Translation;
  readonly inference: Inference;
}

/** A small part for each anomaly. If that is not invalid by itself, the whole history stands in for it. */
function examplesOf(readsFrom: ReadsFrom, checked: Checked | undefined, level: WeakLevel): ReadsFrom[] {
  const { history, choices, unexplained } = readsFrom;
  const partWith = (operations: readonly KeyOperation[]): ReadsFrom => {
    const part = new ReadsFrom(history, choices, readsFrom.withWitnesses(operations));
    return violates(part, level) ? part : readsFrom;
  };
  if (checked === undefined) return unexplained === undefined ? [] : [partWith([unexplained.observation.reader])];
  const { inference, translation } = checked;
  return inference.forbidden.map((anomaly) =>
    partWith(proofFor(inference, anomaly).transactions.flatMap((transaction) => translation.operations[transaction] ?? [])),
  );
}

function smallest(example: ReadsFrom, level: WeakLevel): ReadsFrom {
  const { history, choices, happened } = example;
  const operations = [...happened.keys()].sort((a, b) => a.id - b.id);
  let work = 0;
  const remains = (part: readonly KeyOperation[]): boolean => {
    work += part.length;
    return violates(new ReadsFrom(history, choices, part), level);
  };
  const kept = reduce(operations, remains, () => work > REDUCTION_OPERATIONS_MAX);
  return kept.length === operations.length ? example : new ReadsFrom(history, choices, kept);
}

function violates(part: ReadsFrom, level: WeakLevel): boolean {
  return part.unexplained !== undefined || checkPart(part, level).inference.forbidden.length > 0;
}

export function checkPart(part: ReadsFrom, level: WeakLevel): Checked {
  return checkWithin(new Budget({ budgetMs: PART_MS + part.happened.size, isDeterministic: true }), part, level);
}

function checkWithin(budget: Budget, readsFrom: ReadsFrom, level: WeakLevel, share = 1): Checked {
  const translation = asTransactions(readsFrom);
  const manner = { skipsOtherLevels: true, words: new KeyWords(translation) } as const;
  return { translation, inference: budget.infer(translation.transactions, transactionLevels[level], manner, share) };
}
