# What this build has removed or changed on purpose. CHANGELOG.md says what to write instead.

# Names of surface.json, by where they were used.
names:
  import porcupine-wasm: &checker [
    checkParsedColumns, checkReadings, checkRecorded, evidenceAt, exampleOperationsLimit, excerpt, fieldNames, fileModels,
    hasSeveralLines, isFields, isMetadata, isStandardName, isSuccessFlag, isUnreadResult, listed, longFileBytes, mayBeTime,
    nilReadsOf, nilReadsWarning, openLimit, operationsOf, orderLimit, parseExactJson, parseFieldMap, plainName, readNamedLines,
    reportsFailure, roleOf, roles, saysEmpty, saysFailure, saysMoreThanSuccess, statesLimit, words
  ]
  import faultline/porcupine-wasm: *checker
  import faultline/system: [checkDefinition, completeSystem, frozen, guardSystem, guardWorkload, isJson, isThenable, shown, withCheckedAnswers]
  faultline replay: [--times]
  faultline merge: [--out]
  faultline bugs run: [--seconds, --trials]
  action inputs: [version]

# Exports of types.mts, and declarations of declarations.mts, that no longer compile, each with the reason. The values that `names` lists
# need no entry.
types:
  Api.CrashOptions: "`jobs: 'max'` is gone"
  Api.Finding: '`topic` is gone'
  Api.RunOptions: "`jobs: 'max'` is gone"
  Api.SimulateOptions: "`jobs: 'max'` is gone"
  ClientFactory: '`ClientContext` has no type parameter'
  DefinedSystem: '`leads` is gone'
  Porcupine.ColumnHistory: '`isIndexed` is gone'
  Porcupine.Model: '`forgetting` is gone'
  Porcupine.ReadingRules: internal
  Porcupine.RecordedCheck: internal
  Porcupine.describe: an explanation needs `failedCas`
  Porcupine.readJsonlColumns: '`isIndexed` is gone'
  Porcupine.readLongFile: '`isIndexed` is gone'
  System.CheckContext: its plan has format 2
  System.ClientContext: '`tell` is gone, and `config` is required'
  System.FaultSpec: the link rules `fragment` and `blackhole` have no `probability` and no `match`
  System.Finding: '`topic` is gone'
  System.FullScenarioView: its plan has format 2
  System.NodeLaunch: the fields that the harness always sets are required
  System.System: '`leads` is gone'
  System.SystemDefinition: '`leads` is gone'
  System.TestCommand: its plan has format 2, and its verdict always has `goals` and `scenarios`
  System.Workload: its checkers get a plan of format 2
  System.defineSystem: '`leads` and `tell` are gone'
