/** The anomalies that registers cannot show, and the names of those that depend on a predicate. */
import type { Anomaly, Rule } from '../anomalies.ts';
import { NONE } from '../columns.ts';
import { isAntiDependency } from '../cycles.ts';
import { citedSteps } from '../explain.ts';
import { keyInWords, plain, type Words } from '../words.ts';
import type { Translation } from './as-registers.ts';
import type { Row, RowTransaction, Version } from './history.ts';
import { matches } from './predicate.ts';
import type { RegisterStep } from './register-steps.ts';
import { initialOf, isCandidate, knownOrderOf, type Sighting, type Sightings } from './sightings.ts';

interface Seen {
  readonly reader: RowTransaction;
  readonly origin: number;
  readonly sighting: Sighting;
}

/** One example of each. */
export function anomaliesOfRows(sightings: Sightings, { registers, steps }: Translation, words: Words): Anomaly[] {
  const { mismatch, miss, lost } = findExamples(sightings);
  const leadOf = (transaction: RowTransaction, origin: number): number =>
    registers.stepsOf(transaction.id).find((step) => steps.at(step).origin === origin && steps.at(step).role === 'lead') ?? NONE;
  const writeOf = (version: Version | undefined): number =>
    version
      ? leadOf(
          version.writer,
          version.writer.steps.findIndex((step) => 'version' in step && step.version === version),
        )
      : NONE;
  const anomaly = (rule: Rule, { reader, origin, sighting: { row, value } }: Seen, write: number, why: string): Anomaly => {
    const read = leadOf(reader, origin);
    const key = keyInWords(row.name);
    const outcome = reader.steps[origin]?.f === 'r' ? '' : value === null ? ` without ${key}` : ` with ${key} = ${plain(value)}`;
    const conclusion = `${words.clause(read)}${outcome}, ${why}.`;
    return { rule, order: 'data', presumesCommit: false, steps: write === NONE ? [read] : [write, read], conclusion };
  };
  const found = mismatch === undefined ? [] : [anomaly('predicate-mismatch', mismatch, NONE, 'which does not match')];
  if (miss !== undefined) {
    const write = writeOf(initialOf(miss.sighting.row));
    found.push(anomaly('predicate-read-miss', miss, write, `although ${words.clause(write)} and every version of that row matches`));
  }
  if (lost !== undefined) {
    const write = writeOf(knownOrderOf(lost.sighting.row)?.at(-1));
    found.push(anomaly('acknowledged-write-lost', lost, write, `in the final reads, although ${words.clause(write)} and committed`));
  }
  return found;
}

/** A write is lost only if no final read shows it. */
function findExamples(sightings: Sightings): Partial<Record<'mismatch' | 'miss' | 'lost', Seen | undefined>> {
  const examples: Partial<Record<'mismatch' | 'miss', Seen>> = {};
  const lacking = new Map<Row, Seen>();
  const kept = new Set<Row>();
  for (const reader of sightings.readers) {
    for (const [origin, step] of reader.steps.entries()) {
      for (const sighting of sightings.of(reader, origin)) {
        const { row, value, candidates } = sighting;
        if (step.f === 'rp' && value !== null && !matches(step.predicate, value)) examples.mismatch ??= { reader, origin, sighting };
        if (step.f === 'rp' && value === null && candidates.length === 0) examples.miss ??= { reader, origin, sighting };
        const latest = reader.finalFrom === undefined ? undefined : knownOrderOf(row)?.at(-1);
        if (latest?.writer.outcome !== 'ok' || (latest.writer.complete ?? 0) >= (reader.finalFrom ?? 0)) continue;
        if (isCandidate(sighting, latest)) kept.add(row);
        else lacking.set(row, { reader, origin, sighting });
      }
    }
  }
  return { ...examples, lost: [...lacking].find(([row]) => !kept.has(row))?.[1] };
}

const ruleWithPredicate: Readonly<Partial<Record<Rule, Rule>>> = {
  'lost-update': 'g-single',
  'g-single-item': 'g-single',
  'non-repeatable-read': 'g-single',
  'non-monotonic-read': 'g-single',
  'fractured-read': 'g-single',
  'causality-violation': 'g-single',
  'write-conflict': 'g-single',
  'g-nonadjacent-item': 'g-nonadjacent',
  'g2-item': 'g2',
};

/** From consistent view on, a level forbids both rules or neither. So the name changes no verdict that counts missed writes. */
export function withPredicateRule(anomaly: Anomaly, { registers, steps }: Translation): Anomaly {
  const { links = [], cases = [], support = [] } = anomaly;
  const misses = [...links, ...cases.flatMap((each) => each.links)].filter(isAntiDependency).map(({ fromStep }) => fromStep);
  const reads = misses.length > 0 ? misses : [...citedSteps(anomaly), ...support.flatMap((each) => registers.stepsOf(each))];
  const rule = reads.some((read) => isPredicateRead(steps.at(read))) ? ruleWithPredicate[anomaly.rule] : undefined;
  return rule === undefined ? anomaly : { ...anomaly, rule };
}

function isPredicateRead(step: RegisterStep): boolean {
  return step.role === 'row' && step.transaction.steps[step.origin]?.f === 'rp';
}
