/**
 * Checks sets, counters, queues, logs and generated ids of systems that promise less than linearizability: answers may be stale, but
 * nothing is lost, repeated or invented. docs/guides/eventual.md describes the operations and the rules.
 */

export { eventualCheckers } from './checkers.ts';
export { type CheckedOperations, eventualChecker, eventualModels } from './recorded.ts';
