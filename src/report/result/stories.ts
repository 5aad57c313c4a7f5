/** Tells the findings of a run. */
import { brief, defined, type Explanation, type FindingStory, type RunSummary, type RunVerdict, type Step } from '../../core/index.ts';
import {
  adviceFor,
  describeBeforeDifference,
  describeClientLoss,
  describeFinding,
  describeLoss,
  describeViolation,
  findingsInOrder,
  leadAsFinding,
  nameOfAnomaly,
  nameScenarios,
  nodeToBlame,
  type Outline,
  oneOfEachKind,
  outlineFindings,
  type ReportedFinding,
  transactionsOf,
} from '../../findings/index.ts';
import { capitalize, explainRun, failedNodeLines, stepsOfTransactions, withoutHeadline } from '../words/index.ts';
import { textAfterTitle } from './group-runs.ts';

const CONSEQUENCES_MAX = 20;
const MESSAGE_CHARS_MAX = 20_000;

/** The steps that the page of a run shows for each of its findings, in the order of `findingsInOrder`. */
export type StepsOfFindings = readonly (readonly Step[])[];

/** A story for each finding that stands by itself, the earliest first. A finding without steps is told by its checker's message. */
export function tellFindings(verdict: RunVerdict, steps: StepsOfFindings = []): FindingStory[] {
  const outlines = outlineFindings(verdict.results);
  const stepsByFinding = new Map(findingsInOrder(verdict.results).map(({ finding }, i) => [finding, steps[i] ?? []]));
  const withLog = outlines.find(({ first }) => first.checker === 'crashes') ?? outlines[0];
  return outlines.map((outline): FindingStory => {
    const { first, harm, later } = outline;
    const members = [first, harm ?? [], later].flat();
    const [own, ...others] = oneOfEachKind(members.map(({ finding }) => finding)).flatMap(({ position, repeats }) => {
      const reported = members[position];
      if (reported === undefined) return [];
      const prefix = reported === first ? nameBesideHeadline(outline) : '';
      return { ...explain(reported, stepsByFinding.get(reported.finding) ?? [], prefix), repeats };
    });
    if (own === undefined) throw new RangeError('an outline has a first finding');
    const headline = describeViolation(outline);
    // A broken rule of the nodes does not say whether clients have noticed.
    const effect =
      outlines.length === 1 && harm === undefined && first.finding.trace !== undefined ? describeClientLoss(verdict) : undefined;
    return {
      ...own,
      headline,
      text: effect === undefined ? own.text : [...own.text, effect],
      ...defined({ advice: adviceFor(first.finding), harm: harm === undefined ? undefined : others.shift() }),
      ...defined({ otherNodes: otherCrashedNodes(outline) }),
      consequences: others.slice(0, CONSEQUENCES_MAX),
      log: outline === withLog ? logBelow(headline, verdict) : [],
    };
  });
}

function explain({ checker, finding }: ReportedFinding, ofPage: readonly Step[], prefix: string): Omit<Explanation, 'repeats'> {
  const { rule, invariant, note, when, scenarios } = finding;
  const headline = describeFinding(finding);
  const evidence = transactionsOf(finding);
  const steps = ofPage.length > 0 || evidence === undefined ? ofPage : stepsOfTransactions(evidence);
  // If the headline has the whole message, the text says why the rule matters.
  const below = withoutHeadline(finding.message, headline) || (finding.about?.why ?? '');
  const message = steps.length > 0 ? '' : prefix + describeLoss(finding) + brief(below, MESSAGE_CHARS_MAX);
  return {
    headline,
    of: { checker, rule, ...defined({ invariant, anomaly: nameOfAnomaly(finding) }) },
    ...defined({ when, scenarios }),
    steps,
    text: [message, ...describeBeforeDifference(finding), note ?? ''].filter((paragraph) => paragraph !== ''),
  };
}

function otherCrashedNodes({ first, later }: Outline): string[] | undefined {
  const nodeOf = ({ finding }: ReportedFinding): string[] => (finding.rule === 'node-died' ? [nodeToBlame(finding) ?? []].flat() : []);
  const [own] = nodeOf(first);
  const others = [...new Set(later.flatMap(nodeOf))].filter((node) => node !== own).sort();
  return own === undefined || others.length === 0 ? undefined : others;
}

/** A headline that names the harm has no room for the name of the broken rule, so that begins the message. */
function nameBesideHeadline(outline: Outline): string {
  const { finding } = outline.first;
  const name = describeViolation(outline) === describeFinding(finding) ? undefined : nameOfAnomaly(finding);
  return name === undefined ? '' : `${capitalize(name)}: `;
}

/** The last log lines of the nodes that failed, without what the headline says. */
export function logBelow(headline: string, run: Pick<RunSummary, 'failedNodes'>): string[] {
  return failedNodeLines(run).map((line, i) => (i === 0 ? withoutHeadline(line, headline) : line));
}

/** What the summary of a run says about its outcome, for a run that has no violation, or whose folder was not read. */
export function storyOfSummary(run: RunSummary, title: string): FindingStory {
  const { leading, outcome, explanation } = run;
  const text = outcome === 'violation' ? withoutHeadline(explanation ?? '', title) : textAfterTitle(title, explanation ?? explainRun(run));
  const [lead] = run.findings ?? [];
  const { checker = '', rule = '' } = leading ?? {};
  return {
    headline: title,
    of: { checker, rule, ...defined({ invariant: lead?.invariant, anomaly: lead?.anomaly }) },
    steps: [],
    text: text === '' ? [] : [text],
    repeats: 0,
    ...defined({ when: leading?.when, scenarios: leading?.scenarios, advice: leading && adviceFor(leadAsFinding(leading)) }),
    consequences: [],
    log: failedNodeLines(run),
  };
}

/** The headline of a story's harm, with its scenario if that is another one. */
export function titleOfHarm(harm: Explanation, story: FindingStory): string {
  const names = nameScenarios(harm);
  return names === undefined || names === nameScenarios(story) ? harm.headline : `${harm.headline}, in the scenario ${names}`;
}

/** The steps as numbered lines. */
export function numberSteps(steps: readonly Step[]): string[] {
  let number = 0;
  return steps.map((step) => {
    if (typeof step !== 'string') return step.unnumbered;
    number += 1;
    return `${number}. ${step}`;
  });
}
