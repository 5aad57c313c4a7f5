/**
 * Decides the levels that depend on an order of writes which reads do not show. That is NP-complete (Papadimitriou 1979; Biswas and Enea
 * 2019), so the search has limits, and a level that reaches them stays undecided.
 */
export { Decisions, isSearched, type SearchLimits } from './decisions.ts';
export type { Limit } from './effort.ts';
