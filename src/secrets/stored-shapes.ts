/**
 * The shape of each file of a run. For a new field, write `own` only if no system or module can put anything into it. The names of nodes
 * and operations are `own`, because the plan has them.
 */
import {
  type Advice,
  type CallDetail,
  type CallLogLine,
  type CallMessage,
  type CallStories,
  type CallStory,
  type CheckerResult,
  type CitedFault,
  type ClientEvent,
  type CrashEvidence,
  type DependencyView,
  type Disconnect,
  type EvidenceType,
  type Explanation,
  type FailedNode,
  type FaultReport,
  type FinalQuery,
  type Finding,
  type FindingClass,
  type FindingScenario,
  type FindingStory,
  type GateResult,
  type Goal,
  isJsonObject,
  type Json,
  type LanesData,
  type LinearizabilityEvidence,
  type LogsEvidence,
  type NemesisEvent,
  type NodeBeforeDifference,
  type NodeObservation,
  type Observation,
  type OperationsEvidence,
  type OperationView,
  type Plan,
  type QueryAnswer,
  type RunFigures,
  type RunVerdict,
  type ScenarioResult,
  type Span,
  type StuckEvidence,
  type Tally,
  type TransactionsEvidence,
} from '../core/index.ts';
import { type FieldsOf, Named, type Shape } from './shape.ts';

/** For an object that our code writes without a type: its numbers are counts, and the rest may be anything. */
function counted(value: Json): Shape {
  return typeof value === 'number' ? 'word' : 'data';
}

/** A checker's code names the fields of its data. The texts in them may quote the system. */
function measured(value: Json): Shape {
  return isJsonObject(value) ? measurements : counted(value);
}
const measurements = new Named(measured, { kind: 'word', state: 'word', verdict: 'word', key: 'data', value: 'data' });

function optionalJsonField(value: Json, name: string): Json | undefined {
  return isJsonObject(value) ? value[name] : undefined;
}

// Faults

const effect = new Named(counted, { answer: 'data', broken: 'word', loss: 'word', damaged: 'word', boots: 'word', doneAtMs: 'word' });

const fault: FieldsOf<FaultReport> = {
  id: 'own',
  kind: 'own',
  target: 'own',
  state: 'own',
  beganAtMs: 'own',
  endedAtMs: 'own',
  effect: () => effect,
  reason: 'data',
  ofCore: 'own',
  isOutside: 'own',
  scenario: 'word',
  restarts: { node: 'own', fromMs: 'own', toMs: 'own' },
};

// The history

const detail: FieldsOf<CallDetail> = {
  readBackSinceMs: 'own',
  steps: 'data',
  retried: 'own',
  isWritten: 'own',
  redirects: 'data',
  shapes: 'data',
  variants: 'data',
  followsRead: 'own',
  isServerError: 'own',
  violation: 'data',
  assertion: 'data',
};

const clientEvent: FieldsOf<ClientEvent> = {
  index: 'own',
  time: 'own',
  process: 'own',
  type: 'own',
  f: 'word',
  key: 'data',
  value: 'data',
  node: 'data',
  error: 'data',
  seen: 'data',
  detail,
};

const query: FieldsOf<FinalQuery & QueryAnswer> = {
  control: 'word',
  ids: 'own',
  waitedMs: 'own',
  left: 'word',
  progress: 'word',
  count: 'word',
  rows: 'data',
  isUncounted: 'own',
  unfiltered: { count: 'word', ids: 'data' },
  nextPage: 'data',
  isOfDatabase: 'own',
  hasSetUp: 'own',
  doubt: 'data',
};
const queryEvent: Shape = { ...clientEvent, value: query };

const nemesisEvent: FieldsOf<NemesisEvent> = { index: 'own', time: 'own', process: 'own', type: 'own', f: 'own', value: () => faultValue };
const faultValue = new Named(counted, fault);
const phaseEvent: Shape = { ...nemesisEvent, value: new Named('word', { name: 'own' }) };

export function historyShape(invariants: Plan['workload']['invariants'] = []): Shape {
  return (event) => {
    const f = optionalJsonField(event, 'f');
    if (optionalJsonField(event, 'process') === 'nemesis') return f === 'phase' ? phaseEvent : nemesisEvent;
    return invariants.some((invariant) => invariant.f === f) ? queryEvent : clientEvent;
  };
}

// What clients and nodes report

export const noteShape: Shape = {
  invocation: 'own',
  process: 'own',
  attempt: 'own',
  node: 'data',
  error: 'data',
  hint: 'data',
  atMs: 'own',
};

export const logTimeShape: Shape = { node: 'own', fromLine: 'own', toLine: 'own', atMs: 'own' };

const status: FieldsOf<Omit<Observation, 'groups'>> = {
  role: 'data',
  leads: 'own',
  epoch: 'word',
  progress: { stored: 'word', committed: 'word', applied: 'word' },
  state: { index: 'word', hash: 'data' },
  atomic: 'own',
  halted: 'own',
  voters: 'word',
  hasReplica: 'own',
  canLead: 'own',
  installedSnapshots: 'word',
};

export const observationShape: Shape = {
  ...status,
  groups: new Named(status),
  node: 'own',
  boot: 'own',
  atMs: 'own',
  polled: { askedAtMs: 'own', boot: 'own' },
  log: { entries: { index: 'word', term: 'word', digest: 'data' }, committed: 'word', group: 'word' },
} satisfies FieldsOf<NodeObservation>;

/** A node's code chooses the names of its events, of its messages and records, and of their fields. */
function traced(value: Json): Shape {
  return isJsonObject(value) ? tracedRecord : 'data';
}
const tracedRecord = new Named(traced, { kind: 'word', type: 'word', length: 'word', value: 'data', details: 'data' });
const traceEvent = new Named(traced, { ...tracedRecord.fields, node: 'data', boot: 'own', seq: 'own', at: 'own', event: 'word' });

/** A line of JSON from a node. */
export function lineShape(line: Json): Shape {
  const isTraceEvent = typeof optionalJsonField(line, 'event') === 'string' && typeof optionalJsonField(line, 'seq') === 'number';
  return isTraceEvent ? traceEvent : 'data';
}

// Findings

const tally: FieldsOf<Tally> = { count: 'own', lastAtMs: 'own' };
const nodeBeforeDifference: FieldsOf<NodeBeforeDifference> = {
  node: 'own',
  agreedAtMs: 'own',
  requestedSnapshots: tally,
  installedSnapshots: tally,
  snapshotLines: tally,
  restarts: tally,
};

const operation: FieldsOf<OperationView> = {
  invoke: 'own',
  complete: 'own',
  process: 'own',
  node: 'data',
  f: 'word',
  input: 'data',
  output: 'data',
  seen: 'data',
  outcome: 'word',
  fromNs: 'own',
  toNs: 'own',
};

const linearizability: FieldsOf<LinearizabilityEvidence> = {
  type: 'own',
  operation,
  order: { ...operation, state: 'data' },
  orderOmitted: 'own',
  states: { state: 'data', lastChange: operation },
  statesOmitted: 'own',
  statesComplete: 'own',
  open: { ...operation, ordered: 'own' },
  openOmitted: 'own',
  anomaly: {
    kind: 'own',
    missed: operation,
    wrote: operation,
    witness: operation,
    answer: operation,
    further: operation,
    elsewhere: { key: 'data', write: operation },
  },
  whyNot: { invoke: 'own', next: 'own', state: 'data' },
  smallest: { operations: { ...operation, weakened: 'own' }, originalOperations: 'own', forgotten: 'data', complete: 'own' },
};

const end: FieldsOf<DependencyView['from']> = { transaction: 'own', step: 'own' };
const dependency: FieldsOf<DependencyView> = { kind: 'own', from: end, to: end, sentence: 'data' };
const cited = { invoke: 'own', complete: 'own', line: 'own', process: 'own', node: 'data', outcome: 'own' } as const;

const transactions: FieldsOf<TransactionsEvidence> = {
  type: 'own',
  kind: 'word',
  commonName: 'word',
  level: 'own',
  forbiddenBy: 'own',
  transactions: {
    ...cited,
    name: 'word',
    steps: { f: 'word', key: 'data', value: 'data', text: 'data', isCited: 'own' },
    stepsOmitted: 'own',
  },
  edges: dependency,
  isCycle: 'own',
  cases: { label: 'word', assumption: 'data', earlier: end, later: end, edges: dependency },
  conclusion: 'data',
  areOperations: 'own',
};

const citedFault: FieldsOf<CitedFault> = { id: 'word', text: 'data' };

const operations: FieldsOf<OperationsEvidence> = {
  type: 'own',
  kind: 'word',
  count: 'word',
  operations: { ...cited, f: 'word', text: 'data', isWrong: 'own', faults: { during: citedFault, later: citedFault } },
  lacks: 'own',
  conclusion: 'data',
};

const failedNode: FieldsOf<FailedNode> = {
  node: 'own',
  what: 'data',
  why: 'data',
  logged: 'data',
  lastLines: 'data',
  goesOn: 'own',
  logFile: 'word',
  expected: 'data',
};
const crash: FieldsOf<CrashEvidence & FailedNode> = { ...failedNode, type: 'own', event: 'own', dependents: 'own', isTolerated: 'own' };
const stuck: FieldsOf<StuckEvidence> = { type: 'own', waitedFor: 'own', states: 'data' };
const logs: FieldsOf<LogsEvidence> = {
  type: 'own',
  index: 'word',
  logs: new Named(new Named(counted, { lastIndex: 'word', entries: new Named(counted, { index: 'word' }) })),
};

const rows: Shape = { id: 'data', effects: 'word' };

/** A checker may add fields to a kind of evidence, or give evidence of no kind. */
const evidenceByType: Readonly<Record<EvidenceType, Shape>> = {
  linearizability: new Named('data', linearizability),
  transactions: new Named('data', transactions),
  // The rows are those of a query, or our count for each id.
  operations: new Named('data', { ...operations, rows }),
  crash: new Named('data', crash),
  liveness: new Named('data', stuck),
  logs: new Named(measured, logs),
};
const otherEvidence = new Named('data', { kind: 'word', logs: logs.logs, rows });

function evidence(value: Json): Shape {
  const type = optionalJsonField(value, 'type');
  if (typeof type === 'string' && Object.hasOwn(evidenceByType, type)) return evidenceByType[type as EvidenceType];
  // The first releases stored no type.
  return optionalJsonField(value, 'statesComplete') === undefined ? otherEvidence : evidenceByType.linearizability;
}

const advice: FieldsOf<Advice> = { cause: 'data', fix: 'data' };

const span: FieldsOf<Span> = { fromMs: 'own', toMs: 'own' };
const findingScenario: FieldsOf<FindingScenario> = { name: 'word', description: 'data', place: 'data', laterCount: 'own' };

export const findingShape: Shape = {
  rule: 'word',
  message: 'data',
  title: 'data',
  node: 'data',
  about: {
    anomaly: 'word',
    title: 'data',
    why: 'data',
    advice,
    rank: 'own',
    explains: 'own',
    isConsequence: 'own',
    isLiveness: 'own',
    mayHide: 'data',
  },
  harm: 'own',
  key: 'data',
  invariant: 'data',
  knownReason: 'data',
  differing: 'data',
  beforeDifference: { agreedIndex: 'word', nodes: nodeBeforeDifference },
  events: 'own',
  trace: { node: 'data', boot: 'own', seq: 'own', at: 'own' },
  when: span,
  scenarios: findingScenario,
  states: {
    moment: 'own',
    atMs: 'own',
    node: 'data',
    committedAtCall: 'own',
    nodes: {
      node: 'data',
      role: 'data',
      leads: 'own',
      epoch: 'own',
      committed: 'own',
      polledAfterMs: 'own',
      otherPoll: { role: 'data', leads: 'own', epoch: 'own', committed: 'own', polledAfterMs: 'own' },
    },
  },
  cause: { clause: 'data', faults: 'word' },
  note: 'data',
  evidence,
} satisfies FieldsOf<Finding>;

// The verdict

const lanes: FieldsOf<LanesData> = {
  type: 'own',
  title: 'data',
  caption: 'data',
  lanes: { name: 'data', spans: { fromMs: 'own', toMs: 'own', label: 'data' } },
};

const result: Shape = {
  verdict: 'own',
  reason: 'data',
  reasons: 'data',
  findings: findingShape,
  undecided: 'data',
  counts: 'word',
  figures: 'word',
  rules: 'word',
  notEvaluated: new Named('data'),
  nextLevel: 'data',
  data: (value) => (optionalJsonField(value, 'type') === 'lanes' ? lanes : measured),
} satisfies Record<keyof CheckerResult, Shape>;

/** The results of checkers, by their names. */
export const resultsShape: Shape = new Named(result);

const goal: FieldsOf<Goal> = {
  id: 'word',
  scenario: 'word',
  what: 'data',
  required: 'own',
  evidence: 'data',
  lack: 'data',
  advice: 'data',
  hasRemedy: 'own',
  isShared: 'own',
  isForOtherSeeds: 'own',
  isPerRun: 'own',
  test: 'word',
  place: 'word',
};

const scenario: FieldsOf<ScenarioResult> = {
  scenario: 'word',
  description: 'data',
  place: 'word',
  placeName: 'word',
  state: 'own',
  detail: 'data',
  advice: 'data',
  spans: { fromMs: 'own', toMs: 'own' },
  situation: { what: 'data', isSeen: 'own', lack: 'data' },
  points: { seen: 'own', reached: 'own', tried: 'data' },
  didNotRecover: 'own',
  hasFailedWait: 'own',
};

const figures: FieldsOf<RunFigures> = {
  okCount: 'own',
  varied: { hasOtherLoad: 'own', lateCopiesMs: 'own' },
  duringFaults: { answered: 'own', asked: 'own', p99Ms: 'own', p99AtLeastMs: 'own' },
  okPerSecond: 'own',
  p50Ms: 'own',
  p99Ms: 'own',
  p99AtLeastMs: 'own',
  settledCount: 'own',
  overallP99Ms: 'own',
  latencyMs: 'own',
  recovery: {
    longestMs: 'own',
    count: 'own',
    cutShort: { longestMs: 'own', count: 'own' },
    isBesideLatency: 'own',
    besideKnown: { wholeMs: 'own', othersMs: 'own' },
  },
  downtime: {
    ms: 'own',
    fromMs: 'own',
    toMs: 'own',
    isCutShort: 'own',
    scenario: 'word',
    place: 'word',
    fault: { id: 'word', kind: 'word' },
    excused: { withoutMajorityMs: 'own', withoutServiceMs: 'own', knownMs: 'own' },
  },
  scenarios: { scenario: 'word', place: 'word', downtimeMs: 'own', recoveryMs: 'own', cutShort: 'own' },
  unsentCount: 'own',
  rules: 'word',
  lag: { ms: 'own', operations: 'own' },
  cpu: { others: 'own', waiting: 'own' },
  ofCheckers: 'word',
};

const limit: FieldsOf<GateResult> = {
  limit: 'own',
  figure: 'own',
  entry: 'own',
  state: 'own',
  measured: 'data',
  allowed: 'data',
  measuredValue: 'word',
  allowedValue: 'own',
  note: 'data',
  renew: 'data',
};

const findingClass: FieldsOf<FindingClass> = { checker: 'word', rule: 'word', invariant: 'data', anomaly: 'word', service: 'word' };

const explanation: FieldsOf<Explanation> = {
  headline: 'data',
  of: findingClass,
  steps: 'data',
  text: 'data',
  repeats: 'own',
  when: span,
  scenarios: findingScenario,
};
const findingStory: FieldsOf<FindingStory> = {
  ...explanation,
  harm: explanation,
  consequences: explanation,
  otherNodes: 'own',
  log: 'data',
  advice,
};

/** Only the summary of a search for crash points has `crash`, and that search takes no secrets. */
export const verdictShape: Shape = {
  format: 'own',
  plan: 'own',
  build: 'own',
  dir: 'own',
  reproduce: 'own',
  nextSteps: { scenario: 'own', shrink: 'own', dir: 'own' },
  seed: 'own',
  startedAt: 'own',
  durationMs: 'own',
  wallMs: 'own',
  outcome: 'own',
  code: 'word',
  reason: 'data',
  headline: 'data',
  explanation: 'data',
  note: 'data',
  digest: 'own',
  systemVersion: 'word',
  images: { reference: 'data', digest: 'word', user: 'data', nodes: 'own' },
  restarts: 'word',
  checkers: new Named({ verdict: 'own', reason: 'data', reasons: 'data' }),
  results: resultsShape,
  leading: {
    checker: 'word',
    rule: 'word',
    kind: 'word',
    anomaly: 'word',
    borrowed: 'own',
    title: 'data',
    rank: 'own',
    advice,
    when: span,
    scenarios: findingScenario,
  },
  findings: {
    ...findingClass,
    headline: 'data',
    knownReason: 'data',
    mayHide: 'data',
    mayFollowCrash: 'own',
    group: 'own',
    scenarios: 'word',
  },
  stories: findingStory,
  unmatched: { ...findingClass, reason: 'data' },
  failedNodes: failedNode,
  ops: { ok: 'own', fail: 'own', info: 'own' },
  faults: fault,
  goals: goal,
  scenarios: scenario,
  onlyScenario: { name: 'own', isRequired: 'own' },
  figures,
  sometimes: 'data',
  starvation: { loadEndMs: 'own', duringLoad: 'data', afterLoad: 'data' },
  loadEnd: { event: 'own', reason: 'own' },
  interruption: { event: 'own', reason: 'own' },
  discarded: 'own',
  missedLimits: limit,
  expected: 'own',
  expectsOther: 'own',
  noReport: 'own',
  vacuous: 'own',
} satisfies FieldsOf<Omit<RunVerdict, 'crash'>>;

// Stories

const callEvent: FieldsOf<Omit<CallMessage, 'type'> & Omit<Disconnect, 'type'> & { type: string }> = {
  type: 'own',
  atMs: 'own',
  from: 'own',
  to: 'own',
  role: 'own',
  text: 'data',
  delivery: { sentBytes: 'own', deliveredBytes: 'own', atMs: 'own' },
  isUnanswered: 'own',
  fault: 'own',
};

const story: Record<keyof CallStory, Shape> = {
  invoke: 'own',
  id: 'own',
  events: callEvent,
  messagesOmitted: 'own',
  logLines: { node: 'own', line: 'own', atMs: 'own', text: 'data' } satisfies FieldsOf<CallLogLine>,
  logLinesOmitted: 'own',
};

export const storiesShape: Shape = {
  format: 'own',
  stories: story,
  omitted: 'own',
  opaqueLinks: { from: 'own', to: 'own', reason: 'own' },
  isUnproxied: 'own',
  stopped: { atMs: 'own', reason: 'data' },
} satisfies Record<keyof CallStories, Shape>;
