/**
 * The result of a run or a campaign as data: its findings with their steps, its scenarios with their outcomes, and its figures. The
 * terminal, the pages, Markdown, annotations and JUnit only render it.
 */
export { hasFailed, type PlayedScenario, playedScenarios, type ScenarioOutcome } from './scenarios.ts';
