/** What went wrong in a campaign, each thing once: a finding that stands by itself, or the reason why runs have no result. */
import { type DistinctFinding, type Explanation, type FindingStory, keyOfClass, type RunSummary } from '../../core/index.ts';
import { describeWhen, nameScenarios } from '../../findings/index.ts';
import { type CampaignDocument, describeRepeats, failedNodeLines, nameRun, plural, readable } from '../words/index.ts';
import { groupRuns, type RunGroup } from './group-runs.ts';
import { storyOfSummary } from './stories.ts';

/** To tell a run's findings, its whole folder is read. */
export const RUNS_TOLD_MAX = 10;

export interface Problem extends RunGroup {
  /** As it happened in `run`. */
  readonly story: FindingStory;
  /** `nightly seed 7, and the same in 2 more runs`. */
  readonly seenIn: string;
  /** The other kinds of findings in these runs, which may be its consequences. */
  readonly related: readonly Related[];
}

export interface Related {
  readonly headline: string;
  /** The number of the problem's listed runs that have it. */
  readonly runCount: number;
  /** Absent unless `run` has it. */
  readonly explanation?: Explanation;
}

/** The worst first. Expected violations are problems only for the page, which shows all runs. */
export function problemsOf(document: Pick<CampaignDocument, 'summary' | 'beyond'>): Problem[] {
  const repeatOf = describeRepeats(document.summary.runs);
  return groupRuns(document).map((group) => {
    const { run, count, position } = group;
    const story = run.stories?.[position] ?? untoldStory(group);
    const more = count === 1 ? '' : `, and the same in ${plural(count - 1, 'more run')}`;
    return { ...group, story, seenIn: `${nameRun(run)}${repeatOf(run)}${more}`, related: relatedTo(story, group.findings) };
  });
}

/** The problems that fail the campaign. If it passes, runs of a control that found nothing are only counted. */
export function failingProblems(document: Pick<CampaignDocument, 'summary' | 'beyond'>): Problem[] {
  return document.summary.outcome === 'pass' ? [] : problemsOf(document).filter(({ state }) => state !== 'expected');
}

/** The summary of a run explains only its first finding. */
function untoldStory({ run, position, title, findings }: RunGroup): FindingStory {
  const lead = findings[0]?.[0];
  if (position === 0 || lead === undefined) return storyOfSummary(run, title);
  const { headline, checker } = lead;
  const log = checker === 'crashes' ? failedNodeLines(run) : [];
  return { headline, of: withoutService(lead), steps: [], text: [], repeats: 0, consequences: [], log };
}

/** `classes`: for each class of findings, its first one in each run. */
export function relatedTo(story: FindingStory, classes: readonly (readonly DistinctFinding[])[]): Related[] {
  const left = [...classes];
  /** The same kind may be found in another service too. That class stays. */
  const takeRunCount = ({ of }: Explanation): number => {
    const position = left.findIndex(([finding]) => finding !== undefined && keyOfClass(withoutService(finding)) === keyOfClass(of));
    return position === -1 ? 1 : left.splice(position, 1).flat().length;
  };
  for (const told of [story, story.harm ?? []].flat()) takeRunCount(told);
  const ofStory = story.consequences.map((each) => ({ headline: each.headline, runCount: takeRunCount(each), explanation: each }));
  return [...ofStory, ...left.map((same) => ({ headline: same[0]?.headline ?? '', runCount: same.length }))];
}

function withoutService({ checker, rule, invariant, anomaly }: DistinctFinding): Explanation['of'] {
  return { checker, rule, ...(invariant !== undefined && { invariant }), ...(anomaly !== undefined && { anomaly }) };
}

/** `at 5.58 s, in the scenario deposed-leader; n2, n3 crashed too`. Undefined for a finding without a date. */
export function describeTime(story: FindingStory): string | undefined {
  const time = describeWhen(story);
  if (time === undefined) return undefined;
  const names = nameScenarios(story);
  const others = story.otherNodes === undefined ? '' : `; ${readable(story.otherNodes.join(', '))} crashed too`;
  return `${time}${names === undefined ? '' : `, in the scenario ${names}`}${others}`;
}

/** Adds `stories` to the runs that show the campaign's findings. `tell` reads them from the folder of a run, if it can. */
export function withStories<Document extends Pick<CampaignDocument, 'summary' | 'beyond'>>(
  document: Document,
  tell: (run: RunSummary) => RunSummary,
): Document {
  const examples = groupRuns(document).flatMap(({ run }) => (run.outcome === 'violation' ? [run] : []));
  const toTell = new Set([...new Set(examples)].slice(0, RUNS_TOLD_MAX));
  if (toTell.size === 0) return document;
  const runs = document.summary.runs.map((run) => (toTell.has(run) ? tell(run) : run));
  return { ...document, summary: { ...document.summary, runs } };
}
