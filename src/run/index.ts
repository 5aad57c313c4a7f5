/**
 * Carries out one run: executes a plan in a world, records and checks what happens, and writes the verdict and its page. Between
 * ready and stop, nothing here uses a promise or any time except the cluster's.
 */

export { surveyTarget } from '../cluster/attached/index.ts';
export { diskLacks } from '../cluster/local/index.ts';
export {
  environmentNamePattern,
  MASKED_CHARS_MIN,
  type NodeEnvironment,
  requireEnvironment,
  resultsShape,
  Secrets,
} from '../secrets/index.ts';
export { buildId, packedFile } from './build-id.ts';
export { writeBundle } from './bundle/write-bundle.ts';
export { AssertionCheck } from './checks/assertion-check.ts';
export { builtInChecks } from './checks/built-in-checks.ts';
export { openCheckers, withRules } from './checks/open-checkers.ts';
export { isLivenessFinding } from './checks/starvation.ts';
export type { TriedStep } from './doctor/tried-step.ts';
export { trySimulation } from './doctor/try-simulation.ts';
export { trySystem } from './doctor/try-system.ts';
export { type HeldNodes, type LocalRunOptions, type RunProgress, runLocally } from './local-run.ts';
export {
  type InterruptedFaults,
  NO_SERVICE_RULE,
  NOT_REPEATABLE_CODE,
  phasesAfterCrash,
  UNFINISHED_PROCEDURE_CODE,
} from './phases/after-crash.ts';
export { printWarning } from './phases/print-warning.ts';
export { attachedSystems, notAttached } from './plan/attached-system.ts';
export { localMajorityPhaseMs, withMajorityPhase } from './plan/draw-majority.ts';
export {
  buildPlan,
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
  resolvePlan,
  resolveSystemAndWorkload,
  type SystemRef,
  systemOf,
} from './plan/expand.ts';
export { atPromisedLevel, demandsTooMuch } from './plan/key-level.ts';
export { withOnlyScenario, withScenarioSequence } from './plan/one-scenario.ts';
export { namesPowerCuts, needsPrivateMounts, withoutPowerCuts } from './plan/power-cuts.ts';
export { inNewTask, prepareWorkers } from './plan/programs.ts';
export {
  builtInSystems,
  checkerNames,
  checkersFor,
  chooseCheckers,
  customCheckers,
  defaultSystemName,
  type OpenedSystems,
  openSystems,
  recordedEpochName,
  requireDeclarations,
  workloadNamed,
  workloadsFor,
} from './plan/systems.ts';
export { rebuildReport, recheckRun, watchRun } from './recheck-run.ts';
export { secretsOf } from './record/declarations.ts';
export { describeCpu, formatShare, formatTime, isBusy, isPartOf, whyPartial } from './record/figures.ts';
export { P99_OPERATIONS_MIN } from './record/latency.ts';
export { stoppedOnViolation } from './record/load-watch.ts';
export { maskedRun } from './record/masked-run.ts';
export { withCurrentNextSteps } from './record/next-steps.ts';
export { buildVerdict, summarize, summarizeAll } from './record/verdict.ts';
export { exportRun, extractClientScript, stepsOf, withStoriesOfRun } from './record/write-report.ts';
export { busyJobsOf, type JobLimit, jobLimitOf, spawnHarness, whyRepeatAlone } from './shared-machine.ts';
export { type SimulatedRun, type SimulatedRunOptions, simulateInterruptibly, simulateRun } from './simulated-run.ts';
export { skippedPhases } from './skipped-run.ts';
export { withTemporary, withTemporaryFolder } from './temporary.ts';
export { catchingUncaught, hasOpenedModules } from './uncaught.ts';
export { deferOptimization } from './v8-flags.ts';
