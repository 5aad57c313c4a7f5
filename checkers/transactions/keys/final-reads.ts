/** The final reads of a run, which repeats them while nodes differ. */
import type { Model, ParsedEvent } from 'porcupine-wasm';
import { asCandidate, asOperation, type pair } from 'porcupine-wasm/internal/reading';
import { getOrInsert, isJsonObject, type Json, sameJson } from '../../../src/core/index.ts';

export type Call = ReturnType<typeof pair>[number];

interface Read {
  readonly call: Call;
  readonly value: unknown;
}

export interface FinalPhase {
  /** Its position, or -1 if there is none, or if a node could still lag. */
  readonly start: number;
  /** Whether nodes gave different answers, and the run did not wait for them, because it was checked at another level. */
  readonly isUnsettled: boolean;
  /** Reads that were repeated. They must be left out: through the earlier final reads of its session, a stale one would follow the load too. */
  readonly outdated: ReadonlySet<Call>;
  /** The invocations of the last reads, if the run has waited for them to agree. */
  readonly awaited: ReadonlySet<number>;
}

export function finalPhaseOf(model: Model, events: readonly ParsedEvent[], calls: readonly Call[]): FinalPhase {
  const phases = events.flatMap(({ f, value }, position) => (f === 'phase' && isJsonObject(value) ? [{ position, value }] : []));
  const mayLag = phases.at(-1)?.value['mayLag'];
  const start = mayLag === true ? -1 : (phases.findLast(({ value }) => value['name'] === 'final-reads')?.position ?? -1);
  const outdated = new Set<Call>();
  /** By key and node. */
  const lastReads = new Map<unknown, Map<unknown, Read>>();
  /** For each key, and for each time between writes to it. */
  const rounds = new Set<ReadonlyMap<unknown, Read>>();
  for (const call of start === -1 ? [] : calls.filter(({ invoke }) => invoke > start)) {
    const { invocation, invoke, complete = invoke } = call;
    const candidate = asCandidate(model, call, asOperation(call));
    if (candidate === undefined) continue;
    const effect = model.effect?.(candidate.operation);
    if (effect?.kind !== 'read') {
      // The reads before a write stay, because the write may replace a lost one.
      lastReads.delete(invocation.key);
      continue;
    }
    const ofKey = getOrInsert(lastReads, invocation.key, () => new Map());
    const node = events[complete]?.node ?? invocation.process;
    const earlier = ofKey.get(node);
    if (earlier !== undefined) outdated.add(earlier.call);
    ofKey.set(node, { call, value: effect.value });
    rounds.add(ofKey);
  }
  // Where all nodes agree, a run that waits would have made just these reads.
  if (mayLag === undefined && [...rounds].some(differ)) return { start: -1, isUnsettled: true, outdated: new Set(), awaited: new Set() };
  const awaited = mayLag === false ? [...lastReads.values()].flatMap((ofKey) => [...ofKey.values()]) : [];
  return { start, isUnsettled: false, outdated, awaited: new Set(awaited.map(({ call }) => call.invoke)) };
}

function differ(reads: ReadonlyMap<unknown, Read>): boolean {
  const [first, ...others] = reads.values();
  return others.some(({ value }) => !sameJson(value as Json, first?.value as Json));
}
