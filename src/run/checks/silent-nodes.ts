/**
 * In a run without final reads, nothing asks the nodes at the end whether they still serve. The load shows it instead: a node whose last
 * requests all timed out, although no fault was active, may hang.
 */
import {
  type CheckerResult,
  type ClientEvent,
  type FaultReport,
  type History,
  type Ms,
  type NodeId,
  type Plan,
  pairOperations,
} from '../../core/index.ts';
import { formatSeconds } from '../../report/index.ts';

/** A node must have been silent for this long without a fault, or for half of a shorter run. */
const SILENCE_MS: Ms = 10_000;
const TIMEOUTS_MIN = 2;

interface Silence {
  /** Whether the node answered before. One that never does may be meant to leave all requests to a leader. */
  readonly hasAnswered: boolean;
  readonly timeouts: { readonly invocation: ClientEvent; readonly completion: ClientEvent }[];
}

/** The result of `liveness`, which is unknown instead of valid if a node has stopped answering. */
export function withSilentNodes(
  liveness: CheckerResult,
  { phases, load }: Plan,
  faults: readonly FaultReport[],
  history: History,
): CheckerResult {
  if (liveness.verdict !== 'valid' || phases.finalReadsMs > 0 || load.script !== undefined) return liveness;
  const silences = new Map<NodeId, Silence>();
  for (const { invocation, completion } of pairOperations(history)) {
    if (completion?.node === undefined) continue;
    const silence = silences.get(completion.node) ?? { hasAnswered: false, timeouts: [] };
    if (completion.error === 'timeout') silence.timeouts.push({ invocation, completion });
    silences.set(completion.node, completion.error === 'timeout' ? silence : { hasAnswered: true, timeouts: [] });
  }
  const sentences = [...silences].flatMap(([node, { hasAnswered, timeouts }]) => {
    const fromMs = (timeouts[0]?.invocation.time ?? 0) / 1e6;
    const toMs = (timeouts.at(-1)?.completion.time ?? 0) / 1e6;
    const isLong = calmMs(fromMs, toMs, faults) >= Math.min(SILENCE_MS, phases.safetyMs / 2);
    if (!hasAnswered || timeouts.length < TIMEOUTS_MIN || !isLong) return [];
    return [`${node} answered none of its last ${timeouts.length} requests, from ${formatSeconds(fromMs)} to ${formatSeconds(toMs)}`];
  });
  if (sentences.length === 0) return liveness;
  return { verdict: 'unknown', reason: `${sentences.join('; ')}, even while no fault was active: it may hang`, findings: [] };
}

/** The time within this span during which no fault was active. */
function calmMs(fromMs: Ms, toMs: Ms, faults: readonly FaultReport[]): Ms {
  let calm = 0;
  let atMs = fromMs;
  for (const { beganAtMs, endedAtMs = toMs } of faults.toSorted((a, b) => (a.beganAtMs ?? 0) - (b.beganAtMs ?? 0))) {
    if (beganAtMs === undefined) continue;
    calm += Math.max(0, Math.min(beganAtMs, toMs) - atMs);
    atMs = Math.max(atMs, endedAtMs);
  }
  return calm + Math.max(0, toMs - atMs);
}
