/** The schedule of `--nemesis`: as in Maelstrom, one fault at a time, and as much time without faults as with them. */
import {
  badInput,
  drawnFaultsMax,
  drawOrder,
  drawUnit,
  type FaultSpec,
  faultKindOf,
  inject,
  type Ms,
  type NodeId,
  type RandomFault,
  randomFaults,
  type Schedule,
  type Script,
  sleep,
} from '../../../src/core/index.ts';

export interface NemesisRequest {
  /** The items of `--nemesis`: `partition`, any name of `faultline list faults`, or `drop:TYPE` for one type of messages. */
  readonly names: readonly string[];
  readonly seed: number;
  readonly nodes: readonly NodeId[];
  /** The mean time from the start of a fault to its end, and from there to the next one. */
  readonly intervalMs: Ms;
  readonly timeLimitMs: Ms;
  warn(message: string): void;
}

/** Unlike in Maelstrom, every named fault comes at least once, however short the run is. */
export const alternatingFaults: Schedule<NemesisRequest> = {
  name: 'alternating-faults',
  description:
    'Injects one fault at a time, with as much time without faults as with them. A run of ' +
    '`faultline maelstrom test` has this with `--nemesis`.',
  *run(request: NemesisRequest): Script {
    const { seed, nodes, timeLimitMs } = request;
    const chosen = request.names.flatMap((name) => randomFaultNamed(name, request) ?? []);
    if (chosen.length === 0) return;
    // A time is at most 1.5 times its mean, so the first round ends while there is still load.
    const meanMs = Math.min(request.intervalMs, timeLimitMs / (3 * chosen.length));
    const drawMs = (what: string, id: string): Ms => Math.ceil(meanMs * (0.5 + drawUnit(seed, what, id)));
    let nowMs: Ms = Math.ceil(drawMs('start', '') / 2);
    let count = 0;
    yield* sleep(nowMs);
    for (let round = 0; ; round += 1) {
      for (const randomFault of drawOrder(chosen, seed, 'round', round)) {
        // A fault that begins just before the end might not take effect.
        if (nowMs + meanMs / 4 > timeLimitMs || count === drawnFaultsMax) return;
        count += 1;
        const id = `f${count}`;
        const forMs = Math.min(drawMs('duration', id), timeLimitMs - nowMs);
        const drawn = randomFault.draw(seed, id, nodes, false);
        const isFirstPartition = round === 0 && randomFault === partition;
        const spec = isFirstPartition ? withoutRing(drawn, seed, id, nodes) : drawn;
        yield* inject(spec, { id, forMs });
        const untilNextMs = forMs + drawMs('rest', id);
        yield* sleep(untilNextMs);
        nowMs += untilNextMs;
      }
    }
  },
};

/** Maelstrom's partitions: one node, a minority of at most a third, the largest minority, and overlapping majorities. */
const partition: RandomFault = {
  description: "one of Maelstrom's partitions",
  minNodes: 2,
  weight: 'hard',
  draw(seed, id, nodes) {
    const sizes = [1, Math.max(1, Math.floor((nodes.length - 1) / 3)), Math.floor(nodes.length / 2)];
    const size = sizes[Math.floor(drawUnit(seed, 'shape', id) * (nodes.length < 3 ? sizes.length : sizes.length + 1))];
    if (size === undefined) return { kind: 'partition', shape: 'ring' };
    return { kind: 'partition', shape: 'halves', target: drawOrder(nodes, seed, 'side', id).slice(0, size) };
  },
};

/** In a ring, every message still has a path through other nodes. So the first partition of a run is never one. */
function withoutRing(spec: FaultSpec, seed: number, id: string, nodes: readonly NodeId[]): FaultSpec {
  if (spec.kind !== 'partition' || spec.shape !== 'ring') return spec;
  return { kind: 'partition', shape: 'halves', target: drawOrder(nodes, seed, 'side', id).slice(0, Math.floor(nodes.length / 2)) };
}

/** Undefined if the cluster is too small for the fault. */
function randomFaultNamed(text: string, { nodes, warn }: NemesisRequest): RandomFault | undefined {
  const [, name = '', type] = /^([^:]*)(?::(.+))?$/s.exec(text) ?? [];
  const randomFault = name === 'partition' ? partition : randomFaults.get(name);
  if (randomFault === undefined) {
    const known = 'partition, kill, pause, partition-one-way, drop, duplicate, reorder, delay, or another of `faultline list faults`';
    throw badInput('unknown-fault', `--nemesis: expected ${known}; got "${text}"`);
  }
  if (nodes.length < randomFault.minNodes) {
    warn(`--nemesis ${name} needs at least ${randomFault.minNodes} nodes, so it is left out`);
    return undefined;
  }
  return type === undefined ? randomFault : { ...randomFault, draw: (...key) => ofType(randomFault.draw(...key), type, text) };
}

function ofType(spec: FaultSpec, type: string, text: string): FaultSpec {
  if (faultKindOf(spec.kind)?.fields['match'] !== undefined) return { ...spec, match: { type } } as FaultSpec;
  throw badInput(
    'unknown-fault',
    `--nemesis: expected a type of messages only after drop, duplicate, reorder, delay or hold; got "${text}"`,
  );
}
