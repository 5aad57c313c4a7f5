/** Tells a group of runs by its first one, in the sentences of that run's own page. */
import { type DistinctFinding, defined, isKnown, keyOfClass, type RunSummary } from '../../core/index.ts';
import { describeWhen, nameScenarios, ownAnomalyOf } from '../../findings/index.ts';
import { brief, explainRun, failedNodeLines, formatCount, groupBy, nextStepCommands, plural, type Step } from '../words/index.ts';
import { type RunGroup, textAfterTitle } from './group-runs.ts';
import type { FindingGroup, RunRow } from './page-data.ts';

const EXAMPLE_CHARS_MAX = 4000;
const TEXT_CHARS_MAX = 600;
const STEPS_MAX = 20;
const LATER_KINDS_MAX = 20;

/** The numbered steps of a run's first finding, and of its harm. Each list may be empty. */
export interface ToldSteps {
  readonly first: readonly Step[];
  readonly harm: readonly Step[];
}

export const noSteps: ToldSteps = { first: [], harm: [] };

export function describeGroup(group: RunGroup, rowOf: (run: RunSummary) => RunRow, steps: ToldSteps): FindingGroup {
  const { state, title, runs, count } = group;
  const [first] = runs;
  if (first === undefined) throw new RangeError('a group has at least one run');
  const { leading } = first;
  const explanation = (leading === undefined && count > 1 ? undefined : first.explanation) ?? explainRun(first);
  const hasOwnSteps = steps.first.length > 0;
  const isWrongAnswer = leading !== undefined && ownAnomalyOf(leading).kind !== undefined;
  const text = textAfterTitle(title, brief(explanation, EXAMPLE_CHARS_MAX));
  return {
    state,
    title,
    ...defined({ when: leading && describeWhen(defined({ when: leading.when })) }),
    scenarios: (leading?.scenarios ?? []).map((scenario) => ({
      name: nameScenarios({ scenarios: [scenario] }) ?? '',
      description: brief(scenario.description ?? '', TEXT_CHARS_MAX),
    })),
    example: hasOwnSteps || isWrongAnswer ? '' : text,
    ...(isWrongAnswer && !hasOwnSteps && { checkerMessage: text }),
    steps: (hasOwnSteps ? steps.first : steps.harm).slice(0, STEPS_MAX),
    log: failedNodeLines(first).join('\n'),
    later: describeLater(group),
    commands: nextStepCommands(first),
    count,
    first: rowOf(first),
    entries: [...new Set(runs.map(({ plan }) => plan ?? ''))],
  };
}

/** The classes of findings that the group shows. */
export function classesOf(group: RunGroup): string[] {
  const leading = group.runs.flatMap((run) => failingFindings(run).slice(0, 1));
  return [...leading.map(keyOfClass), ...laterKinds(group).keys()];
}

function describeLater(group: RunGroup): string[] {
  const { runs, count } = group;
  return [...laterKinds(group).values()].map((same) => {
    const headline = brief(same[0]?.headline ?? '', TEXT_CHARS_MAX);
    if (count === 1) return headline;
    const least = runs.length < count ? 'at least ' : '';
    return `${headline} (this kind in ${least}${formatCount(same.length)} of these ${plural(count, 'run')})`;
  });
}

/** Without dates, as in runs of earlier releases, no finding is known to be later than another. */
function laterKinds({ runs }: RunGroup): Map<string, DistinctFinding[]> {
  const later = runs.flatMap((run) => (run.leading?.when === undefined ? [] : failingFindings(run).slice(1)));
  return new Map([...groupBy(later, keyOfClass)].slice(0, LATER_KINDS_MAX));
}

function failingFindings({ findings = [] }: RunSummary): DistinctFinding[] {
  return findings.filter((finding) => !isKnown(finding));
}
