/**
 * Crashes a program at every file operation. One run is recorded on the FUSE disk. The disk model then rebuilds the data folder as a kill
 * or a power cut would leave it at each point, and a check judges each different state. After ALICE (Pillai et al., OSDI 2014).
 */
export { repeatFinding } from './kept-finding.ts';
export { diskOf } from './program.ts';
export { type SearchOptions, searchCrashes } from './search.ts';
export { Interrupted } from './trials.ts';
