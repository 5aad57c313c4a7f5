/**
 * Carries out one run: executes a plan in a world, records and checks what happens, and writes the verdict and its page. Between
 * ready and stop, nothing here uses a promise or any time except the cluster's.
 */

export { NO_SERVICE_RULE, NOT_REPEATABLE_CODE, phasesAfterCrash } from './after-crash.ts';
export { AssertionCheck } from './assertion-check.ts';
export { buildId, packedFile } from './build-id.ts';
export { builtInChecks } from './built-in-checks.ts';
export { drawStops, localCoreMs, withCore } from './draw-core.ts';
export {
  defaultPhases,
  directedEntry,
  type Expansion,
  expandEntry,
  faultSupport,
  impossibleFaults,
  needsSeparateAddresses,
  nodeNames,
  type Overrides,
  overrideEntry,
  planOf,
  resolvePlan,
  type SystemRef,
  subjectsOf,
  systemOf,
} from './expand.ts';
export { describeCpu, describeStarvation, formatShare, formatTime, isPartOf, isStarved, whyPartial } from './figures.ts';
export { type LocalRunOptions, type RunProgress, runLocally } from './local-run.ts';
export { openCheckers, withRules } from './open-checkers.ts';
export { inNewTask, prepareWorkers, runsPrograms } from './programs.ts';
export { rebuildReport, recheckRun, watchRun } from './recheck-run.ts';
export { printWarning } from './run-phases.ts';
export { environmentNamePattern, MASKED_CHARS_MIN, type NodeEnvironment, requireEnvironment, Secrets } from './secrets.ts';
export { type JobLimit, jobLimitOf, spawnController } from './shared-machine.ts';
export { type SimulatedRun, simulateRun } from './simulated-run.ts';
export {
  builtInSystems,
  checkerNames,
  checkersFor,
  checkersOf,
  chooseCheckers,
  defaultSystemName,
  epochNameOf,
  type OpenedSystems,
  openSystems,
  requireDeclarations,
  workloadNamed,
  workloadsFor,
} from './systems.ts';
export type { TriedStep } from './try-faults.ts';
export { trySimulation } from './try-simulation.ts';
export { trySystem } from './try-system.ts';
export { catchingUncaught, hasOpenedModules } from './uncaught.ts';
export { buildVerdict, summarize, summarizeAll } from './verdict.ts';
export { exportRun, scriptOf, stepsOf } from './write-report.ts';
