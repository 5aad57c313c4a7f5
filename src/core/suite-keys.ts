/**
 * The keys of a suite that hold one number, each with the field of a plan or of a gate that it sets. The schemas of suites and plans, their
 * types, the defaults and the manual are derived from these tables. A new key needs a row here, and the code that reads its field.
 */

export interface SuiteKey {
  readonly field: string;
  /** The field has milliseconds for a duration, bytes for `MiB`, and a number up to 1 for a share, which may also be written as `95%`. */
  readonly holds:
    | 'count'
    | 'count or zero'
    | 'number'
    | 'fraction'
    | 'share'
    | 'MiB'
    | 'duration'
    | 'duration above 0'
    | 'duration with unit';
  readonly max?: number;
  /** The default, in milliseconds for a duration. With one, every plan has the field. A system or its faults may choose another value. */
  readonly otherwise?: number;
  /** For editors and the manual. */
  readonly about: string;
}

export type SuiteKeys = Readonly<Record<string, SuiteKey>>;

/** The fields that these keys set. */
export type FieldsOfKeys<Keys extends SuiteKeys> = {
  readonly [Key in keyof Keys as Keys[Key] extends { otherwise: number } ? Keys[Key]['field'] : never]: number;
} & {
  readonly [Key in keyof Keys as Keys[Key] extends { otherwise: number } ? never : Keys[Key]['field']]?: number;
};

/** Keys of an entry, for the `load` of a plan. */
export const loadKeys = {
  concurrency: { field: 'concurrency', holds: 'count', max: 1000, otherwise: 10, about: 'Client threads' },
  rate: {
    field: 'ratePerSecond',
    holds: 'number',
    otherwise: 200,
    about: 'Operations per second of all clients together; 0: each client sends the next one as soon as it has an answer',
  },
  attemptTimeout: {
    field: 'attemptTimeoutMs',
    holds: 'duration above 0',
    otherwise: 1000,
    about: 'Time limit for one attempt of an operation',
  },
  operationTimeout: {
    field: 'operationTimeoutMs',
    holds: 'duration above 0',
    otherwise: 3000,
    about: 'Time limit for an operation with all its attempts',
  },
} as const;

/** Keys of an entry, for the `phases` of a plan. */
export const phaseKeys = {
  readyTimeout: { field: 'readyTimeoutMs', holds: 'duration', otherwise: 20_000, about: 'Time limit for the start of a node' },
  timeLimit: {
    field: 'safetyMs',
    holds: 'duration above 0',
    otherwise: 20_000,
    about: 'Planned duration of the load and the faults (the load phase); open goals can extend it',
  },
  core: {
    field: 'coreMs',
    holds: 'duration',
    otherwise: 0,
    about: 'Time limit of the majority phase; there is none with 0 or with `actions`',
  },
  convergence: {
    field: 'convergenceMs',
    holds: 'duration',
    otherwise: 10_000,
    about: 'Time limit after the heal until all nodes have the same data',
  },
  settle: {
    field: 'settleMs',
    holds: 'duration',
    about: 'Time without load or faults before the final reads; default: that of the workload, or none',
  },
  finalReads: {
    field: 'finalReadsMs',
    holds: 'duration',
    otherwise: 15_000,
    about: 'How long the reads of every key on every node may make no progress; failed reads are tried again until then. 0: no final reads',
  },
  stopTimeout: {
    field: 'stopMs',
    holds: 'duration',
    otherwise: 5000,
    about: 'How long a node may take to stop gracefully before it is killed',
  },
} as const;

/** The keys in `limits`. */
export const limitKeys = {
  minOkDuringFaults: {
    field: 'minOkDuringFaults',
    holds: 'count or zero',
    otherwise: 50,
    about: 'The goal for the number of operations that succeed during faults; generated plans may ask for fewer',
  },
  maxIdleFaults: { field: 'maxIdleFaults', holds: 'fraction', about: 'The share of the faults that may have no effect; default 0.5' },
  minOk: {
    field: 'minOk',
    holds: 'count',
    about: 'The load goes on for up to another minute, until this many operations have succeeded',
  },
  maxUnreachedNodes: {
    field: 'maxUnreachedNodes',
    holds: 'count or zero',
    about: 'How many running nodes may get no request during most faults; default 0, and no limit if `minOkDuringFaults` is 0',
  },
  checkerBudget: {
    field: 'checkerBudgetMs',
    holds: 'duration',
    otherwise: 30_000,
    about: 'Time for checking linearizability or transactions; the simulation turns it into a number of steps',
  },
  checkerMemoryMiB: {
    field: 'checkerMemoryBytes',
    holds: 'MiB',
    otherwise: 1024,
    about: 'Memory limit for these checks, and for some checkers of traces, such as raft-safety',
  },
  memoryMiB: {
    field: 'memoryBytes',
    holds: 'MiB',
    about: 'The load ends early when Faultline uses this much memory; default: when the memory is nearly used up',
  },
  diskMiB: {
    field: 'diskBytes',
    holds: 'MiB',
    about: 'The load ends early when the run has recorded this much; default: when the disk is nearly full',
  },
  harnessLag: {
    field: 'harnessLagMs',
    holds: 'duration',
    otherwise: 250,
    about: 'A longer delay of the harness itself is shown in the report',
  },
} as const;

/** The keys in `gate` that limit a figure of each run. */
export const gateKeys = {
  availabilityDuringFaults: {
    field: 'availabilityDuringFaults',
    holds: 'share',
    about: 'Minimum share of the operations during faults that are answered',
  },
  p99: { field: 'p99Ms', holds: 'duration with unit', about: '99th latency percentile of ok operations outside faults and recoveries' },
  p99DuringFaults: {
    field: 'p99DuringFaultsMs',
    holds: 'duration with unit',
    about: 'The same during faults and recoveries; some operations wait until the fault ends',
  },
  recovery: {
    field: 'recoveryMs',
    holds: 'duration with unit',
    about: 'Maximum time from the end of a period with faults to the next successful write',
  },
  downtime: {
    field: 'downtimeMs',
    holds: 'duration with unit',
    about: 'Maximum time in which writes wait or fail, and none succeeds or is declined',
  },
  minOk: { field: 'minOk', holds: 'count', about: 'Minimum number of operations of the load that end ok' },
} as const;

export function defaultFields<Keys extends SuiteKeys>(keys: Keys): FieldsOfKeys<Keys> {
  const fields: Record<string, number> = {};
  for (const key of Object.values(keys)) {
    if (key.otherwise !== undefined) fields[key.field] = toFieldUnit(key, key.otherwise);
  }
  return fields as FieldsOfKeys<Keys>;
}

export function toFieldUnit({ holds }: SuiteKey, value: number): number {
  return holds === 'MiB' ? value * 2 ** 20 : value;
}
