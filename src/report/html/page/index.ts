/** The parts of the report's pages that `faultline serve` uses too. They have their own entry, so that other commands do not load Preact. */
export { namePhase } from '../../words/index.ts';
export { State, stateName } from './campaign/state-sign.tsx';
export { Banner, Chips, Panel } from './parts/frame.tsx';
export { Command } from './parts/tree.tsx';
