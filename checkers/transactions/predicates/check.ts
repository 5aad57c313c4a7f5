/**
 * Decides a level for transactions with predicates. A row that is absent may have several versions that explain it, like that before its
 * insert and that after its delete. The search for an order chooses among them by itself. Where that does not decide, each is tried.
 */

import { mustFitMemory } from 'porcupine-wasm/files';
import { exampleOperationsLimit } from 'porcupine-wasm/internal/reading';
import { type ConsistencyLevel, consistencyLevels } from '../../../src/core/index.ts';
import { Budget, type Limits } from '../budget.ts';
import { conclude, type Inference, type TransactionCheck } from '../check.ts';
import { implies, strongest } from '../levels.ts';
import { keyInWords } from '../words.ts';
import { anomaliesOfRows, withPredicateRule } from './anomalies.ts';
import { asRegisters, type Choices, type OpenSighting, type Translation } from './as-registers.ts';
import type { RowHistory } from './history.ts';
import { Sightings } from './sightings.ts';
import { RowWords } from './words.ts';

/** A sighting, its step and its edges, estimated. */
const BYTES_PER_SIGHTING = 400;
const MEMORY_BYTES = 2 ** 30;
/** Bounds the recursion. */
const CHOICES_MAX = 1000;

interface Checked {
  readonly translation: Translation;
  readonly inference: Inference;
  readonly choices: Choices;
}

export function checkRows(history: RowHistory, level: ConsistencyLevel, limits: Limits): TransactionCheck {
  let sightingCount = 0;
  for (const { steps, outcome } of history.transactions)
    for (const step of steps) sightingCount += step.f === 'rp' && outcome === 'ok' ? history.rowsOf(step.predicate).length : 1;
  if (sightingCount * BYTES_PER_SIGHTING > (limits.memoryBytes ?? MEMORY_BYTES)) return tooLarge(history, level, sightingCount);
  mustFitMemory(sightingCount * BYTES_PER_SIGHTING);
  const sightings = new Sightings(history);
  const search = new Search(history, sightings, level, limits);
  const first = search.check(new Map());
  const decided = search.decide(first);
  const result = decided === undefined ? undecided(first, limits) : concludeFrom(decided, first);
  const isTested = history.transactions.length <= exampleOperationsLimit || hasSeenWrite(sightings);
  if (result.verdict !== 'valid' || isTested) return result;
  return { ...result, verdict: 'unknown', reason: 'no read ever found a row that a transaction had written', notRefuted: [] };
}

class Search {
  readonly #history: RowHistory;
  readonly #sightings: Sightings;
  readonly #level: ConsistencyLevel;
  readonly #budget: Budget;

  constructor(history: RowHistory, sightings: Sightings, level: ConsistencyLevel, limits: Limits) {
    this.#history = history;
    this.#sightings = sightings;
    this.#level = level;
    this.#budget = new Budget(limits);
  }

  check(choices: Choices): Checked {
    const translation = asRegisters(this.#history, this.#sightings, countsMisses(this.#level), choices);
    const words = new RowWords(translation);
    const inference = this.#budget.infer(translation.registers, this.#level, {
      words,
      known: anomaliesOfRows(this.#sightings, translation, words).filter(
        ({ rule }) => rule !== 'predicate-read-miss' || countsMisses(this.#level),
      ),
      ...(countsMisses(this.#level) && { rename: (anomaly) => withPredicateRule(anomaly, translation) }),
      ...(choices.size > 0 && { skipsOtherLevels: true }),
    });
    return { translation, inference, choices };
  }

  /** The check that decides the level, or that has reached a limit. Undefined if the budget has ended among the choices. */
  decide(checked: Checked): Checked | undefined {
    const { translation, inference, choices } = checked;
    const { open } = translation;
    const { decisions, forbidden } = inference;
    const hasOrder = consistencyLevels.some((each) => readsLatest(each) && implies(each, this.#level) && decisions.isProven(each));
    const isProven = hasOrder && open.every(({ isSearched }) => isSearched);
    if (forbidden.length > 0 || open.length === 0 || isProven || decisions.limit !== undefined) return checked;
    const core = new Set(decisions.blocked.get(this.#level));
    if (choices.size === 0 && core.size === 0) {
      // Weak levels allow stale reads, so the oldest versions often explain everything.
      const guessed = this.check(new Map(open.map(({ sighting }) => [sighting, sighting.candidates[0]])));
      if (guessed.inference.forbidden.length === 0) return guessed;
    }
    return this.#tryEach(open.find(({ reader }) => core.has(reader.id)) ?? (open[0] as OpenSighting), choices);
  }

  #tryEach({ reader, sighting }: OpenSighting, choices: Choices): Checked | undefined {
    let refuted: Checked | undefined;
    for (const version of sighting.candidates.filter((each) => each?.writer !== reader)) {
      if (this.#budget.leftMs <= 0 || choices.size >= CHOICES_MAX) return undefined;
      const decided = this.decide(this.check(new Map(choices).set(sighting, version)));
      if (decided === undefined || decided.inference.forbidden.length === 0) return decided;
      refuted ??= decided;
    }
    return refuted;
  }
}

/** Whether the level forbids anti-dependencies of predicates in some cycles. */
function countsMisses(level: ConsistencyLevel): boolean {
  return implies(level, 'consistent-view');
}

/** Only the search for such a level knows the open reads. */
function readsLatest(level: ConsistencyLevel): boolean {
  return implies(level, 'snapshot-isolation') || implies(level, 'repeatable-read');
}

/** What a choice shows holds only for that choice, so only the first check speaks about other levels. */
function concludeFrom(decided: Checked, first: Checked): TransactionCheck {
  const { level, decisions } = first.inference;
  const isExamined = (other: ConsistencyLevel): boolean =>
    (countsMisses(level) || !countsMisses(other)) && ![...decisions.blocked.keys()].some((blocked) => implies(other, blocked));
  const ofFirst = conclude(first.inference, isExamined);
  const notes = countsMisses(level)
    ? ofFirst.notes
    : [...ofFirst.notes, 'Phantoms count only from consistent-view on, and were not looked for.'];
  if (decided === first) return { ...ofFirst, notes };
  const { commitOrder: _, ...result } = conclude(decided.inference);
  if (result.verdict !== 'invalid') return { ...result, allowed: ofFirst.allowed, refuted: ofFirst.refuted, notRefuted: [level], notes };
  const premise = describeChoices(decided.choices);
  const findings = result.findings.map((finding) => {
    const { evidence } = finding;
    return { ...finding, evidence: { ...evidence, forbiddenBy: [level], conclusion: `${evidence.conclusion} ${premise}` } };
  });
  const { notRefuted } = conclude(first.inference, (other) => isExamined(other) && !implies(other, level));
  return { ...result, findings, allowed: [], refuted: [level], notRefuted: strongest(notRefuted), notes: [] };
}

function describeChoices(choices: Choices): string {
  const rows = [...new Set([...choices.keys()].map(({ row }) => keyInWords(row.name)))];
  return `Several versions explain the absence of ${rows.join(', ')}. This shows one choice, and each other one gives an anomaly too.`;
}

function undecided({ inference }: Checked, { acceptUndecided }: Limits): TransactionCheck {
  const { commitOrder: _, ...result } = conclude(inference, () => false);
  const gap = 'no anomaly was found, but the search for the versions of absent rows ended at its budget';
  const open = { ...result, isComplete: false, notes: [`Not proven: ${gap}.`] };
  return acceptUndecided === true
    ? open
    : { ...open, verdict: 'unknown', reason: `${gap}; raise --budget (in a suite, limits.checkerBudget)` };
}

function tooLarge({ transactions }: RowHistory, consistency: ConsistencyLevel, sightingCount: number): TransactionCheck {
  const found = `the reads concern ${sightingCount.toLocaleString('en-US')} rows in all, which need more memory than the limit`;
  return {
    verdict: 'unknown',
    reason: `${found}; use narrower predicates, or raise --memory (in a suite, limits.checkerMemoryMiB)`,
    consistency,
    anomalies: [],
    allowed: [],
    refuted: [],
    notRefuted: [],
    isComplete: false,
    notes: [],
    findings: [],
    counts: { transactions: transactions.length, committed: 0, reads: 0, writes: 0 },
  };
}

/** Below the levels with real time, a store that drops every write breaks no rule. */
function hasSeenWrite(sightings: Sightings): boolean {
  return sightings.all.some(({ candidates, isSpecial }) => !isSpecial && candidates.every((each) => each?.writer.isInit === false));
}
