/** A problem as lines of plain text, for JUnit and annotations. */
import type { Explanation } from '../../core/index.ts';
import { describeFailedScenarios, type LabeledCommand, nextStepCommands } from '../words/index.ts';
import { describeTime, type Problem } from './problems.ts';
import { numberSteps, titleOfHarm } from './stories.ts';

/** Everything between its headline and its commands. */
export function problemLines({ story, related, run, position }: Problem): string[] {
  const { harm, log } = story;
  const time = describeTime(story);
  return [
    ...(time === undefined ? [] : [`when: ${time}`]),
    ...explanationLines(story),
    ...(harm === undefined ? [] : [titleOfHarm(harm, story), ...explanationLines(harm)]),
    ...log,
    ...(position === 0 ? describeFailedScenarios(run) : []),
    ...related.map(({ headline }) => `also found: ${headline}`),
  ];
}

function explanationLines({ steps, text }: Explanation): string[] {
  return [...numberSteps(steps), ...text];
}

/** The commands that narrow a violation down are about the first finding of a run, so a later one has only the one that repeats the run. */
export function problemCommands({ run, position }: Pick<Problem, 'run' | 'position'>): LabeledCommand[] {
  return nextStepCommands(run).slice(0, position === 0 ? undefined : 1);
}
