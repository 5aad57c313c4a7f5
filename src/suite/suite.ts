import type {
  ConsistencyLevel,
  Expectation,
  FaultKind,
  FaultStep,
  FindingClassField,
  GateLimits,
  gateKeys,
  JsonObject,
  KeyLevel,
  KnownFinding,
  LimitsPlan,
  LoadPlan,
  limitKeys,
  loadKeys,
  MatrixPlace,
  Ms,
  NodeId,
  PhasesPlan,
  phaseKeys,
  ScenarioSelection,
  SuiteKey,
  SuiteKeys,
  SystemPlan,
  WorkloadPlan,
  WorldName,
} from '../core/index.ts';

/** A suite file after reading: its entries in order, with `matrix` expanded. */
export interface Suite {
  readonly file: string;
  readonly name: string;
  readonly description?: string;
  readonly entries: readonly SuiteEntry[];
  readonly plans?: SuitePlans;
  /** Each begins with its place. */
  readonly warnings?: readonly string[];
}

/** The stored plans of a suite, and what the top of its file requires of them. */
export interface SuitePlans extends Pick<SuiteEntry, 'gate' | 'known'> {
  /** Relative to the working folder, or absolute. */
  readonly files: readonly string[];
}

/**
 * One kind of run, with the fields of a plan except those that a seed decides. Absent fields get the defaults of the system, of the
 * workload and of `run`.
 */
export interface SuiteEntry {
  /** The plan's name, and so the name of its folder. */
  readonly name: string;
  readonly description?: string;
  readonly system: EntrySystem;
  readonly workload: EntryWorkload;
  /** Default: the level that the system promises. */
  readonly consistency?: ConsistencyLevel | KeyLevel;
  readonly load: Partial<LoadPlan>;
  readonly phases: Partial<PhasesPlan>;
  readonly nemesis: SuiteNemesis;
  readonly traces?: 'retain-on-failure';
  /** Default: the checkers of the workload and the system. */
  readonly checkers?: readonly string[];
  readonly limits: Partial<LimitsPlan>;
  /** Default: one random seed. */
  readonly seeds?: readonly number[];
  /** Number of runs of each seed, at least 1. */
  readonly repeat: number;
  /** The violation that must be found. */
  readonly expect?: Expectation;
  /** Further limits besides "no violation". */
  readonly gate?: GateLimits;
  readonly known?: readonly KnownFinding[];
  /** The entry's position in the `matrix` that created it. */
  readonly place?: MatrixPlace;
  /** Required settings that the file leaves out: they have a default value, and the simulated world may draw another one. */
  readonly open?: readonly OpenKey[];
  /** Names of scenarios, or `all`. Before anything runs, the entry is replaced by one for each. */
  readonly scenarios?: readonly string[];
  /** After that replacement: the zero-based index of the suite's entry that this one comes from. */
  readonly sourceIndex?: number;
  /** Absent: the world of the campaign. */
  readonly world?: WorldName;
}

/** `pace`: the interval and the duration are the defaults of `--nemesis`, which follow `timing` but are not drawn. */
export type OpenKey = 'pace' | 'nodes' | 'interval' | 'duration' | 'concurrency' | 'rate' | 'timeLimit' | 'faults' | 'minOkDuringFaults';

/** `config` has only the settings of the suite; the system's own settings are the defaults. */
export type EntrySystem = SystemPlan;
export type EntryWorkload = Pick<WorkloadPlan, 'name'> & Partial<WorkloadPlan>;

export type SuiteNemesis =
  | { readonly kind: 'none' }
  /** The faults are drawn from the seed. */
  | {
      readonly kind: 'random';
      readonly randomFaults: readonly string[];
      readonly intervalMs: Ms;
      readonly durationMs: Ms;
      /** A cluster gets the scenarios of failovers and of an outage of all nodes, as far as its promises go. Services get those for applications. */
      readonly hasScenarios?: true;
      /** One run of a search has all scenarios in turn. */
      readonly hasAllScenarios?: true;
      /** `--nemesis` has replaced the faults and scenarios of the suite. */
      readonly isFromOption?: true;
      /** The entry runs this scenario alone. */
      readonly only?: ScenarioSelection;
    }
  | { readonly kind: 'schedule'; readonly steps: readonly FaultStep[] };

/** The names that a suite may use. */
export interface KnownNames {
  readonly systems: readonly string[];
  readonly workloads: readonly string[];
  readonly checkers: readonly string[];
  /** The names that `nemesis.faults` may contain. */
  readonly faultKinds: readonly string[];
  /** The kinds of faults that the systems define. Default: none. */
  readonly systemFaults?: readonly string[];
  /** Those of them that make a node lie. Default: none. */
  readonly lies?: readonly string[];
  bugs(system: string): readonly string[];
  /** Targets of faults besides the roles that every system has. Default: none. */
  roles?(system: string): readonly string[];
  /** The scenarios of the system with this name or path. Undefined: their names are not checked. */
  scenarios?(system: string): readonly string[] | undefined;
  /** The results of loading the modules that `system` names, by `from`. If absent, a suite cannot name modules. */
  readonly modules?: ReadonlyMap<string, KnownModule>;
  /** The nodes of an attached cluster. They replace those of every entry. */
  readonly nodes?: readonly string[];
  /** Absent: the names in `known` are not checked. */
  readonly findingNames?: FindingNames;
}

/** The possible values of a field in an entry of `known` that names this checker, anomalies in lower case. Undefined: any. */
export type FindingNames = (field: FindingClassField, checker: string | undefined) => readonly string[] | undefined;

/** A user's own system and the names that it adds, or the problem why it could not be loaded. */
export type KnownModule =
  | ({ readonly name: string; readonly bugs: readonly string[] } & Partial<Pick<KnownNames, 'workloads' | 'checkers'>> & {
        readonly roles?: readonly string[];
        /** The next two only for a system with services. */
        readonly nodes?: readonly NodeId[];
        readonly defaultWorkload?: string;
      })
  | { readonly code: string; readonly message: string };

export function moduleOf({ from }: Pick<SystemPlan, 'from'>, known: KnownNames): Extract<KnownModule, { name: string }> | undefined {
  const module = from === undefined ? undefined : known.modules?.get(from);
  return module !== undefined && 'name' in module ? module : undefined;
}

/** The names that may be used with this system: the built-in ones, and those that its module adds. */
export function knownBeside(system: Pick<SystemPlan, 'from'>, known: KnownNames): KnownNames {
  const module = moduleOf(system, known);
  if (module === undefined) return known;
  const { workloads = [], checkers = [], roles = [] } = module;
  return {
    ...known,
    workloads: [...known.workloads, ...workloads],
    checkers: [...known.checkers, ...checkers],
    roles: () => roles,
  };
}

/** The content of a suite file: entries, or the keys of its only entry at the top. Durations are `30s`; bare numbers are seconds. */
export interface SuiteFile extends FileEntry {
  readonly name: string;
  /**
   * Default values for each key of every entry. The limits of `gate` are merged one by one: the entry's first, then those of `defaults`,
   * then those at the top.
   */
  readonly defaults?: FileEntry;
  readonly entries?: readonly FileEntry[];
  readonly plans?: string | readonly string[];
}

export interface FileEntry extends FileKnobs {
  readonly name?: string;
  readonly description?: string;
  /** Selects nothing. */
  readonly edition?: 1 | 2;
  /** At the top, it applies to every entry that names none. Never `attached`, to which only `--attach` leads. */
  readonly world?: WorldName;
  /** Lists of values for keys: one entry is created for each combination. */
  readonly matrix?: { readonly [K in keyof FileKnobs]: readonly Exclude<FileKnobs[K], undefined>[] };
  readonly seeds?: number | string | readonly (number | string)[];
  readonly repeat?: number;
  readonly expect?: FileExpectation;
  readonly gate?: FileGate;
  /** The lists of the entry, of `defaults` and at the top all apply. */
  readonly known?: readonly KnownFinding[];
}

/** `violation`, or `{ violation: linearizability }` for a violation that certain checkers must find. */
export type FileExpectation = 'violation' | { readonly violation: string | readonly string[] };

/** `95%` or 0.95. */
export type Share = number | string;

export interface FileGate extends WrittenKeys<typeof gateKeys> {
  readonly figures?: NonNullable<GateLimits['figures']>;
  readonly coverage?: { readonly rules?: number; readonly faultsInForce?: Share; readonly sometimes?: 'all' | readonly string[] };
  readonly baseline?: string | FileBaseline;
}

/** A baseline file, and the allowed ratios to its values. */
export interface FileBaseline {
  readonly file: string;
  readonly latency?: number;
  readonly p99?: number;
  readonly recovery?: number;
  readonly downtime?: number;
  readonly ok?: number;
  readonly availabilityDuringFaults?: number;
}

/** The keys that a matrix may vary. */
export interface FileKnobs extends WrittenKeys<typeof loadKeys>, WrittenKeys<typeof phaseKeys> {
  readonly system?: string;
  readonly nodes?: number | readonly string[];
  readonly config?: JsonObject;
  readonly args?: readonly string[];
  readonly bug?: string | readonly string[];
  readonly workload?: string | FileWorkload;
  readonly consistency?: ConsistencyLevel | KeyLevel;
  readonly nemesis?: 'none' | FileNemesis;
  readonly traces?: 'on' | 'retain-on-failure';
  readonly checkers?: readonly string[];
  readonly limits?: WrittenKeys<typeof limitKeys>;
}

export type Duration = number | string;

interface FileWorkload {
  readonly name: string;
  readonly keys?: number;
  readonly operationsPerRotation?: number;
  readonly mix?: Readonly<Record<string, number>>;
}

/** The keys of one of the tables in `src/core/suite-keys.ts`, as a suite has them. */
export type WrittenKeys<Keys extends SuiteKeys> = { readonly [Key in keyof Keys]?: WrittenValue<Keys[Key]> };

export type WrittenValue<Key extends SuiteKey> = Key['holds'] extends 'share' | `duration${string}` ? number | string : number;

/** Either `schedule`, a list of steps, or one or both of `scenarios` and `faults`, from which a schedule is drawn. */
export interface FileNemesis {
  readonly scenarios?: boolean | string | readonly string[];
  readonly faults?: readonly string[];
  readonly interval?: Duration;
  readonly duration?: Duration;
  readonly schedule?: readonly FileStep[];
}

/** A step of a schedule. It begins `at` a time or `on` an event, counted from step `after` if that is given. */
export type FileStep = FileTiming & FileFault;

export interface FileTiming {
  readonly id?: string;
  readonly at?: Duration;
  readonly on?: FileEvent;
  readonly after?: string;
  readonly for?: Duration;
  readonly until?: FileUntil;
  readonly resolveWithin?: Duration;
}

interface FileEvent {
  readonly event: string;
  readonly match?: JsonObject;
  readonly occurrence?: number;
  readonly within?: Duration;
}

/** Either `at` or `event`. */
export interface FileUntil extends Partial<FileEvent> {
  readonly at?: Duration;
  readonly after?: string;
}

/** A kind of fault and its fields: those of a plan, but durations have units. */
export interface FileFault {
  readonly kind: FaultKind;
  readonly [field: string]: unknown;
}
