/** The final reads of a run, which repeats them while nodes differ. */
import type { Model, ParsedEvent } from 'porcupine-wasm';
import { asCandidate, asOperation, type pair } from 'porcupine-wasm/internal/reading';
import { getOrInsert, isJsonObject } from '../../../src/core/index.ts';

export type Call = ReturnType<typeof pair>[number];

export interface FinalPhase {
  /** Its position, or -1 if there is none, or if the run ended while a node could still lag. */
  readonly start: number;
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
  const lastReads = new Map<unknown, Map<unknown, Call>>();
  for (const call of start === -1 ? [] : calls.filter(({ invoke }) => invoke > start)) {
    const { invocation, invoke, complete = invoke } = call;
    const candidate = asCandidate(model, call, asOperation(call));
    if (candidate === undefined) continue;
    if (model.effect?.(candidate.operation)?.kind !== 'read') {
      // The reads before a write stay, because the write may replace a lost one.
      lastReads.delete(invocation.key);
      continue;
    }
    const ofKey = getOrInsert(lastReads, invocation.key, () => new Map());
    const node = events[complete]?.node ?? invocation.process;
    const earlier = ofKey.get(node);
    if (earlier !== undefined) outdated.add(earlier);
    ofKey.set(node, call);
  }
  const awaited = mayLag === false ? [...lastReads.values()].flatMap((ofKey) => [...ofKey.values()]) : [];
  return { start, outdated, awaited: new Set(awaited.map(({ invoke }) => invoke)) };
}
