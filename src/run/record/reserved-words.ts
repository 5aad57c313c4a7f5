import { exitCodes, isJsonObject, type Json, operationErrors, type Plan, type ResolvedSystem } from '../../core/index.ts';
import { checkersFor, epochNameOf } from '../plan/systems.ts';

/**
 * Words that our stored files consist of: names of fields, and values from short fixed lists. A variable may have such a value by chance
 * (`LOG_LEVEL=info`). Masking it would make a history unreadable, and remove the outcome from a verdict.
 */
const storedWords: readonly string[] = [
  'index time process type value name monotonicMs key node error seen fromMs toMs',
  'invoke ok fail info nemesis phase fault-begin fault-end lag node-died set-up safety core heal convergence final-reads stop',
  'get put append cas delete read write',
  'id kind target state effect exited wiped boots damaged refused offset affected connectionsRefused connectionsReset loss',
  'struckBefore struckAfter broken connections requestsOpen repliesLost hasData unchanged heldClients pause-load fragment blackhole restart restarted stalls',
  'lostBytes torn files isBack isReordered hasZeros filesOmitted undone undoneOmitted in-force idle merged missing beganAtMs endedAtMs up down paused lost',
  'invocation attempt hint atMs',
  'boot seq at event send receive persist file length records from to why count session sequence hash entries other history fault names reply',
  'observations role leads epoch progress stored committed applied polled atomic groups group log notEvaluated nextLevel hasFailovers scenarioFaults hasRemedy isShared isPerRun roles readRetryMs longTimeoutMs statusIntervalMs',
  'format plan build startedAt durationMs wallMs dir seed outcome digest checkers ops faults reproduce results reason code note figures expected',
  'plan headline explanation vacuous verdict valid invalid unknown findings counts data',
  'detail steps retried isWritten redirects isUncounted hasSetUp assertion control doubt rows ids waitedMs left',
  'controls before-load before-faults after-faults isShown silentLinks lastRequestAtMs unfiltered nextPage isOfDatabase',
  'shapes variants followsRead swarmKinds scenario',
  'scenarios onlyScenario only isRequired isChecked failoverServices description spans didNotRecover readBackSinceMs readBacksAtMs',
  'tested not-triggered no-time not-selected unavailable',
  'goals required lack advice test place operation recovery load changes workers kills pauses partitions restarts delays duplicates reordering',
  'liveness crashes crash linearizability vacuity starvation loadEndMs duringLoad afterLoad',
  'ofCheckers okCount duringFaults answered asked p99Ms recovery longestMs cutShort rules operations',
  'rule message events trace evidence operation complete input output fromNs toNs order orderOmitted states statesOmitted statesComplete open',
  'openOmitted lastChange anomaly missed wrote witness smallest whyNot next stuck concurrent keys keysOmitted afterMs',
  'invalidKeys unknownKeys configurations okDuringFaults converged',
  'disk-loss kill violation partition fromIndex ordered missed-write weakened originalOperations forgotten unexplained stale-read',
  'total phases errors precondition-failed okInAll latency p50Ms p95Ms maxMs okPerSecond availability longestGap lengthMs lagMs',
  'recoveryMs isTruncated evaluated blindSpots title about why fix rank explains isConsequence isLiveness harm topic split',
  'blindSpotCount duplicate clock skewed offsetMs driftPpm reset timeout logs violations coreAfterMs coreAgainMs drop no-leader',
  'not-leader bit-rot power-cut lost-write recovered delay misdirected-write slow-disk failed-fsync full-disk failed delayed hold pause stopped reorder',
  'log-pattern failedNodes what lastLines logFile noReport systemVersion actions images restarts reference user nodes',
  'checker invariant service knownReason mayHide unmatched undecided expectsOther missedLimits limit entry measured allowed measuredValue allowedValue',
  'assertions always sometimes condition details assertion-failed',
  'replace false-send false-persist sentAs traced newest recordCount',
  'applied-twice corrupt answer out-of-nowhere from-the-future failed-write-seen value-returned',
].flatMap((line) => line.split(' '));

/**
 * Words that are never masked: those above, those of checkers and of the system's errors, and every word of the plan. A plan is stored
 * unchanged, so nothing in it is a secret.
 */
export function reservedWords(plan: Plan, system?: ResolvedSystem): ReadonlySet<string> {
  const ofCheckers = [...checkersFor(system).values()].flatMap(({ name, rules = {}, words: own = [] }) => [
    name,
    ...Object.keys(rules),
    ...own,
  ]);
  const words = new Set([
    ...storedWords,
    ...ofCheckers,
    ...Object.keys(exitCodes),
    ...Object.keys(operationErrors),
    ...(system?.services ?? []).flatMap(({ clients }) => Object.keys(clients.errors ?? {})),
  ]);
  const epochName = epochNameOf(plan);
  for (const word of [epochName, `${epochName}Before`, `${epochName}After`]) words.add(word);
  gather(plan as unknown as Json, words);
  return words;
}

function gather(value: Json, words: Set<string>): void {
  if (typeof value === 'string') words.add(value);
  else if (Array.isArray(value)) for (const item of value) gather(item as Json, words);
  else if (isJsonObject(value))
    for (const [name, item] of Object.entries(value)) {
      words.add(name);
      gather(item, words);
    }
}
