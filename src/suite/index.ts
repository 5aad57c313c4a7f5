/**
 * Reads what users write. Suite files (YAML) become entries, which `run` expands with a seed into plans; the text of a `plan.json` becomes
 * a `Plan`. The known names of systems, workloads, checkers, faults and bugs are passed in as data. Each mistake is reported with file,
 * line and column, the expected and the actual value, and the name that was probably meant.
 */

export { addKnownEntries } from './add-known.ts';
export { attachJsonSchema, readAttachFile } from './attach-file.ts';
export { reservedNames } from './check-steps.ts';
export { isPlanFile, nestingProblem, readInputFile, readInputText } from './input-file.ts';
export { problemsOf } from './issues.ts';
export { parseKnownList, readKnownFindings } from './known-findings.ts';
export { loadSuite, modulesOfSuite, parseSuite, suiteFaultError, suiteWorldError, systemsOfSuite } from './load-suite.ts';
export { parseFault, parsePlan, planFaultError } from './parse-plan.ts';
export { findPlanFiles, namesPlans } from './plan-files.ts';
export { localPlan, portablePlan, workingFolderMark } from './portable-plan.ts';
export {
  combineProblems,
  type FaultProblem,
  type Path,
  type PlacedProblem,
  type Problem,
  placeProblems,
  readDocument,
  SUITE_DEPTH_MAX,
  show,
  throwProblems,
  warnOnce,
  type YamlDialect,
} from './problems.ts';
export { findSuite, isShippedSuite, listShippedSuites, shippedSuite } from './shipped-suites.ts';
export type { FindingNames, KnownModule, KnownNames, OpenKey, Suite, SuiteEntry, SuiteNemesis, SuitePlans } from './suite.ts';
export { suiteJsonSchema } from './suite-schema.ts';
export { isLikePath, isModulePath, moduleFrom } from './system-module.ts';
export {
  countSeeds,
  describeUnknownScenario,
  durationPattern,
  expectedDuration,
  maxRepeat,
  maxSeedCount,
  misspeltSettings,
  parseDuration,
  parseSeedRanges,
  parseSeeds,
  type SeedRange,
} from './values.ts';
