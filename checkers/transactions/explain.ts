/** Turns the witness of an anomaly into a finding: transactions with their steps, and one sentence for each dependency. */
import type {
  CaseView,
  ConsistencyLevel,
  DependencyView,
  Finding,
  StepView,
  TransactionsEvidence,
  TransactionView,
} from '../../src/core/index.ts';
import { type Anomaly, anomalyKinds, anomalyRank, forbiddenBy, nameOfAnomaly } from './anomalies.ts';
import { NONE } from './columns.ts';
import { ANY_RW, ANY_WW, type Link, PROCESS, WR } from './graph.ts';
import { outcomes } from './history.ts';
import { implies } from './levels.ts';
import type { Analysis } from './reads.ts';
import type { RegisterOrder } from './register-order.ts';

/** Of a longer transaction, the cited steps are shown, and others up to this number. */
const STEPS_SHOWN = 12;
/** Of a longer cycle, only the beginning is shown. */
const LINKS_SHOWN = 100;
const CASES_SHOWN = 30;
const NAMES_SHOWN = 12;

export interface TransactionFinding extends Finding {
  readonly evidence: TransactionsEvidence;
}

export interface Explaining extends Analysis {
  /** Undefined for lists. */
  readonly registers: RegisterOrder | undefined;
}

/** What a finding lists. */
export interface Proof {
  /** Those of the witness come first. */
  readonly transactions: readonly number[];
  readonly witnessCount: number;
  readonly cited: ReadonlySet<number>;
  /** Steps that the proof needs, although no sentence of the witness names them. */
  readonly premises: readonly number[];
}

export function anomalyFinding(explaining: Explaining, anomaly: Anomaly, level: ConsistencyLevel, whole: Proof): TransactionFinding {
  const { rule, order } = anomaly;
  const kind = anomalyKinds[rule];
  const commonName = order === 'data' ? kind.commonName : (kind.commonNameWithOrder ?? kind.commonName);
  const name = nameOfAnomaly(anomaly);
  const levels = forbiddenBy(anomaly);
  const proof = viewOfProof(explaining, anomaly, whole);
  const evidence: TransactionsEvidence = { type: 'transactions', kind: name, commonName, level, forbiddenBy: levels, ...proof };
  const names = name === commonName.replaceAll(' ', '-') ? commonName : `${name}, ${commonName}`;
  const from = levels.find((each) => implies(level, each));
  const verdict = from === 'read-uncommitted' ? 'No level allows this.' : `The level ${level} forbids this.`;
  const whichever = anomaly.cases === undefined ? '' : ', whatever the order of their writes';
  const hasCycle = anomaly.isCycle === true || anomaly.cases !== undefined;
  const what = hasCycle
    ? `${listed(proof.transactions.slice(0, whole.witnessCount))} form a cycle of dependencies${whichever}.`
    : proof.conclusion;
  const events = proof.transactions.flatMap(({ invoke, complete }) => (complete === null ? [invoke] : [invoke, complete]));
  return {
    rule,
    title: `${kind.title} (${names})`,
    message: `${names}: ${what} ${verdict}`,
    about: { title: kind.title, rank: anomalyRank(anomaly) + 1 },
    events: events.filter((index) => index >= 0),
    evidence,
  };
}

/** The steps that an anomaly cites. */
export function citedSteps({ steps = [], links = [] }: Pick<Anomaly, 'steps' | 'links'>): number[] {
  return [...links.flatMap(({ fromStep, toStep }) => [fromStep, toStep]), ...steps].filter((step) => step !== NONE);
}

/** `isWhole`: no link was left out. */
export function shownPartOf({ steps = [], links = [], cases }: Anomaly): Required<Pick<Anomaly, 'steps' | 'links'>> & {
  readonly cases: Anomaly['cases'];
  readonly isWhole: boolean;
} {
  const isWhole = links.length <= LINKS_SHOWN;
  return { steps: steps.slice(0, 2 * LINKS_SHOWN), links: links.slice(0, LINKS_SHOWN), cases: cases?.slice(0, CASES_SHOWN), isWhole };
}

function viewOfProof(
  explaining: Explaining,
  anomaly: Anomaly,
  { transactions: all, witnessCount, cited: citedAnywhere, premises }: Proof,
): Pick<TransactionsEvidence, 'transactions' | 'edges' | 'cases' | 'isCycle' | 'conclusion'> {
  const { history, words } = explaining;
  const { links, cases } = shownPartOf(anomaly);
  const witness = all.slice(0, witnessCount);
  if (cases !== undefined) witness.sort((a, b) => a - b);
  const transactions = [...witness, ...all.slice(witnessCount).sort((a, b) => a - b)];
  const clauses = premises.slice(0, NAMES_SHOWN).map((step) => words.clause(step));
  const also =
    clauses.length === 0
      ? ''
      : `This rests on further steps: ${clauses.join('; ')}${premises.length > clauses.length ? '; and others' : ''}. `;
  const cited = new Set([...citedAnywhere].map((step) => words.leadOf(step)));
  const shown = transactions.map((transaction) => leadsOf(explaining, transaction).filter((step, i) => i < STEPS_SHOWN || cited.has(step)));
  const endOf = (transaction: number, step: number): DependencyView['from'] => {
    const position = transactions.indexOf(transaction);
    return { transaction: position, step: step === NONE ? null : (shown[position]?.indexOf(words.leadOf(step)) ?? null) };
  };
  const edgeOf = (link: Link): DependencyView => ({
    kind: dependencyKind(link),
    from: endOf(link.from, link.fromStep),
    to: endOf(link.to, link.toStep),
    sentence: link.sentence ?? explainDependency(explaining, link),
  });
  const views = transactions.map((transaction, i) => viewTransaction(explaining, transaction, shown[i] ?? [], cited));
  if (cases !== undefined) {
    const writeOf = (step: number): DependencyView['from'] => endOf(history.steps.transaction.get(step), step);
    const omitted = (anomaly.cases?.length ?? 0) - cases.length;
    return {
      transactions: views,
      edges: [],
      cases: cases.map(
        ({ label, assumption, earlier, later, links: cycle }): CaseView => ({
          label,
          assumption,
          earlier: writeOf(earlier),
          later: writeOf(later),
          edges: cycle.map(edgeOf),
        }),
      ),
      isCycle: false,
      conclusion: `${also}${omitted > 0 ? `${omitted} more cases are not shown. ` : ''}Every order of these writes gives a cycle that the level forbids.`,
    };
  }
  const first = words.transaction(transactions[0] ?? 0);
  const omitted = (anomaly.links?.length ?? 0) - links.length;
  const rest = omitted > 0 ? `${omitted} more dependencies are not shown. ` : '';
  return {
    transactions: views,
    edges: links.map(edgeOf),
    isCycle: anomaly.isCycle === true && rest === '',
    conclusion:
      also + rest + (anomaly.conclusion ?? `Each of these transactions must come before the next, so ${first} would come before itself.`),
  };
}

function leadsOf({ history, words }: Pick<Analysis, 'history' | 'words'>, transaction: number): number[] {
  return history.stepsOf(transaction).filter((step) => words.leadOf(step) === step);
}

function viewTransaction(
  { history, words }: Analysis,
  transaction: number,
  shown: readonly number[],
  cited: ReadonlySet<number>,
): TransactionView {
  const { events, transactions } = history;
  const invocation = transactions.invocation.get(transaction);
  const completion = transactions.completion.get(transaction);
  const line = events.line.get(completion === NONE ? invocation : completion);
  const stepsOmitted = leadsOf({ history, words }, transaction).length - shown.length;
  return {
    name: words.transaction(transaction),
    invoke: events.index[invocation] ?? invocation,
    complete: completion === NONE ? null : (events.index[completion] ?? completion),
    ...(line === NONE ? {} : { line }),
    process: history.processes[transactions.client.get(transaction)] ?? 0,
    outcome: outcomes[transactions.outcome.get(transaction)] ?? 'open',
    steps: shown.map((step): StepView => {
      const [f, key, value] = words.asJson(step);
      return { f, key, value, text: words.step(step), isCited: cited.has(step) };
    }),
    ...(stepsOmitted === 0 ? {} : { stepsOmitted }),
  };
}

function dependencyKind({ kind }: Link): DependencyView['kind'] {
  if ((kind & ANY_WW) !== 0) return 'ww';
  if ((kind & ANY_RW) !== 0) return 'rw';
  return kind === WR ? 'wr' : kind === PROCESS ? 'process' : 'realtime';
}

function explainDependency({ history, words, registers }: Explaining, link: Link): string {
  const { from, to, fromStep, toStep } = link;
  const kind = dependencyKind(link);
  switch (kind) {
    case 'ww': {
      const version = history.elements.version.get(history.steps.element.get(toStep));
      if (version === NONE)
        return `${words.clause(fromStep)}, and ${words.write(toStep)} came later: reads show the first without the second.`;
      return `${words.clause(fromStep)}, and ${words.write(toStep)} comes after it in the list.`;
    }
    case 'wr':
      return `${words.clause(toStep)}, and so saw ${words.write(fromStep)}.`;
    case 'rw': {
      const reason = registers?.reasonFor(fromStep, toStep);
      return `${words.clause(fromStep)}, and so missed ${words.write(toStep)}${reason === undefined ? '' : `, which is newer: ${reason.clause}`}.`;
    }
    case 'process':
      return `Process ${history.processes[history.transactions.client.get(from)]} ran ${words.transaction(from)} before ${words.transaction(to)}.`;
    case 'realtime':
      return `${words.transaction(from)} completed before ${words.transaction(to)} began.`;
    default:
      return kind satisfies never;
  }
}

function listed(transactions: readonly TransactionView[]): string {
  const names = transactions.map(({ name }) => name);
  if (names.length > NAMES_SHOWN) return `${names.slice(0, NAMES_SHOWN).join(', ')} and others`;
  return `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}
