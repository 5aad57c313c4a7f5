/**
 * The result of a run or a campaign as data: its findings with their steps, and its scenarios with their outcomes. The terminal, the
 * pages, Markdown, annotations and JUnit only render it.
 */
export { resultKey, shortenToTitle, textAfterTitle } from './group-runs.ts';
export { problemCommands, problemLines } from './plain-text.ts';
export { describeTime, failingProblems, type Problem, problemsOf, type Related, relatedTo, withStories } from './problems.ts';
export { hasFailed, type PlayedScenario, playedScenarios, type ScenarioOutcome, statesOfScenarios } from './scenarios.ts';
export { logBelow, numberSteps, type StepsOfFindings, storyOfSummary, tellFindings, titleOfHarm } from './stories.ts';
