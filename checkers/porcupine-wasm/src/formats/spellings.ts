/**
 * The spellings that the readers know. This table is closed: a new entry would change the verdict of files that are read without it today.
 * Users declare any other name with `--field`, `--operation`, `--skip-field` or `--empty-error`.
 */

export const roles = [
  'process',
  'type',
  'f',
  'key',
  'value',
  'input',
  'output',
  'time',
  'call',
  'return',
  'index',
  'node',
  'error',
  'seen',
  'final',
] as const;
export type Role = (typeof roles)[number];

type Table<Name extends string> = Readonly<Record<Name, RegExp>>;

const timeUnit = '(?:time|timestamp|ts|at)?(?:[mun]?s)?';

/** Names of fields are matched in lower case, without blanks and punctuation. */
export const roleNames: Table<Role> = {
  process: /^(?:(?:process|proc|client|thread|worker)(?:id)?|pid)$/,
  type: /^(?:type|event|eventtype|kind|status|outcome)$/,
  f: /^(?:f|fn|func|function|op|operation|method|action|cmd|command)$/,
  key: /^(?:key|k|register)$/,
  value: /^(?:value|val|v)$/,
  input: /^(?:input|arg|argument)$/,
  output: /^(?:output|result|response|answer|out|res|got|ret|returnvalue)$/,
  time: /^(?:time|timestamp|ts|t|at|when|datetime|wall|walltime|nanos|millis)(?:[mun]?s)?$/,
  call: new RegExp(`^(?:call|called|start|started|begin|invoke|invoked)${timeUnit}$`),
  return: new RegExp(`^(?:return|returned|end|ended|finish|finished|complete|completed)${timeUnit}$`),
  index: /^index$/,
  node: /^node$/,
  error: /^(?:error|err)$/,
  seen: /^seen$/,
  final: /^(?:is)?final(?:read)?$/,
};

/** Fields without a role. */
export const fieldNames: Table<'metadata' | 'time' | 'result' | 'success' | 'failure' | 'error' | 'reason' | 'revision'> = {
  /** These say how an operation was carried out, and are neither its key nor its value. */
  metadata: /^(?:attempts?|retries|host|server|replica|level|note|comment|(?:is)?final(?:read)?|(?:latency|duration|elapsed)(?:[mun]?s)?)$/,
  /** These may hold a timestamp, but also a duration or a logical clock. */
  time: /time|stamp|^date|wall|mono|nanos|micros|millis|unix|^clock|^now|^epoch.|^[mun]s$|edat$/,
  /** The flag that a conditional operation returns. */
  result: /^(?:ok|success|succeeded|swapped|applied|acquired)$/,
  success: /^(?:is)?(?:ok|success(?:ful)?|succeeded|committed)$/,
  failure: /^(?:is)?(?:failed|aborted|rolledback|timedout|timeout)$/,
  error: /^(?:err(?:or)?(?:s|no|msg|message|code|text|type)?|exception|exc|failure)$/,
  /** Why an operation of the type `fail` failed, if it has no `error`. */
  reason: /err|exc|reason|cause|message|msg|code/,
  revision: /^(?:mod)?rev(?:ision)?$/,
};

/** `error` and `failed` are missing on purpose: they do not say whether the operation may have taken effect. */
export const typeNames: Readonly<Record<string, readonly string[]>> = {
  invoke: ['invocation'],
  ok: ['success'],
  fail: [],
  info: ['unknown', 'timeout', 'open', 'pending'],
};

/** Words in flags, results and errors. */
export const words: Table<'true' | 'false' | 'success' | 'failure' | 'unknown' | 'denial' | 'noError' | 'empty' | 'filler' | 'missing'> = {
  true: /^(?:true|t|yes|y|1)$/i,
  false: /^(?:false|no|0)$/i,
  success: /^(?:ok|success)$/i,
  failure: /^(?:fail|err|time[ d_-]*out)/i,
  unknown: /^(?:unknown|info)/i,
  denial: /^(?:reject|refus|den[yi]|abort|conflict|mismatch|false$)/i,
  /** Matched against JSON. */
  noError: /^(?:"(?:ok|none|nil|<nil>|null)"|\[\]|\{\})$/i,
  /** Matched against the words of an error, without the `filler` words. A pool or a reply may be empty too, so the subject matters. */
  empty: /^(?:queue )?(?:empty|exhausted)$|\b(?:queue|deque) (?:\S+ )?empty$|\bempty (?:queue|deque)$/,
  filler: /^(?:err|error|exception|is|was|)$/,
  /** Never overrides the type of a record, because a leader may be "not found" too. */
  missing: /not.?found|no.?(?:such.?)?(?:key|rows?\b|documents?\b)|not.?exist|^404$|\bnonode|keyerror|enoent|redis: nil|cache.?miss/i,
};
