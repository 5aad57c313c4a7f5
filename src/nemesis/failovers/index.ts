/**
 * The scenarios of a cluster that replaces its leader. A fault that heals before the next one begins
 * leaves all logs equal when an election comes, so these overlap their faults, and time them by what
 * the nodes report. They use only whole connections and processes, and know no message.
 */
export { FailoverRounds, failoverScenarios } from './rounds.ts';
