/** A problem of a campaign, for its page. */
import { defined, type RunSummary } from '../../core/index.ts';
import { describeWhen, nameScenarios, ownAnomalyOf } from '../../findings/index.ts';
import type { Problem } from '../result/index.ts';
import { brief, formatCount, nextStepCommands, plural } from '../words/index.ts';
import type { FindingGroup, RunRow } from './page-data.ts';

const EXAMPLE_CHARS_MAX = 4000;
const TEXT_CHARS_MAX = 600;
const STEPS_MAX = 20;
const LATER_KINDS_MAX = 20;

export function describeGroup(problem: Problem, rowOf: (run: RunSummary) => RunRow): FindingGroup {
  const { state, title, run, runs, count, story } = problem;
  const { leading, stories } = run;
  const isUntoldAnswer =
    stories === undefined && problem.position === 0 && leading !== undefined && ownAnomalyOf(leading).kind !== undefined;
  const text = brief(story.text.join('\n'), EXAMPLE_CHARS_MAX);
  return {
    state,
    title,
    ...defined({ when: describeWhen(story) }),
    scenarios: (story.scenarios ?? []).map((scenario) => ({
      name: nameScenarios({ scenarios: [scenario] }) ?? '',
      description: brief(scenario.description ?? '', TEXT_CHARS_MAX),
    })),
    example: isUntoldAnswer ? '' : text,
    ...(isUntoldAnswer && { checkerMessage: text }),
    steps: (story.steps.length > 0 ? story.steps : (story.harm?.steps ?? [])).slice(0, STEPS_MAX),
    log: story.log.join('\n'),
    later: describeLater(problem),
    commands: nextStepCommands(run),
    count,
    first: rowOf(run),
    entries: [...new Set([...runs.keys()].map(({ plan }) => plan ?? ''))],
  };
}

function describeLater({ related, runs, count }: Problem): string[] {
  return related.slice(0, LATER_KINDS_MAX).map(({ headline, runCount }) => {
    const shown = brief(headline, TEXT_CHARS_MAX);
    if (count === 1) return shown;
    const least = runs.size < count ? 'at least ' : '';
    return `${shown} (this kind in ${least}${formatCount(runCount)} of these ${plural(count, 'run')})`;
  });
}
