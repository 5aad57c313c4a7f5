/**
 * A step with `everyMs`: a request of the system, like one for a snapshot, that is sent again and again until the step ends. Each node has
 * its own rhythm. A request that fails proves nothing, because other faults are active meanwhile.
 */
import { addTo, drawUnit, type FaultRequest, getOrInsert, type Ms, type NodeId, type ServiceFault, type Timer } from '../core/index.ts';
import type { ActiveFault } from './active-fault.ts';
import { isControl } from './cluster-fault.ts';
import { createServiceFault, type ServiceFaultContext } from './service-fault.ts';

/** The gap after a request is this many times its usual duration, so requests take about a tenth of the time. */
const GAP_PER_COST = 9;
/** The usual duration is the shortest of so many, because a partition or a slow disk prolongs some. */
const DURATIONS_KEPT = 3;

/** How long the requests of each kind have taken, over all steps of a run. */
export class RequestCosts {
  readonly #byKind = new Map<string, { readonly durationsMs: Ms[]; lastEndMs: Ms }>();

  note(kind: string, fromMs: Ms, toMs: Ms): void {
    const known = getOrInsert(this.#byKind, kind, () => ({ durationsMs: [] as Ms[], lastEndMs: toMs }));
    known.lastEndMs = toMs;
    known.durationsMs.push(toMs - fromMs);
    if (known.durationsMs.length > DURATIONS_KEPT) known.durationsMs.shift();
  }

  /** Zero until a request of this kind has succeeded. */
  usualMs(kind: string): Ms {
    return Math.min(...(this.#byKind.get(kind)?.durationsMs ?? [0]));
  }

  gapMs(kind: string): Ms {
    return GAP_PER_COST * this.usualMs(kind);
  }

  /** When a request of any kind has last succeeded. */
  get lastEndMs(): Ms {
    return Math.max(0, ...[...this.#byKind.values()].map(({ lastEndMs }) => lastEndMs));
  }

  /** A step that begins soon after the last one ended must keep the gap too. */
  firstAtMs(kind: string): Ms {
    return (this.#byKind.get(kind)?.lastEndMs ?? 0) + this.gapMs(kind);
  }
}

export interface RepeatedStep {
  readonly id: string;
  readonly kind: string;
  readonly everyMs: Ms;
}

export interface RepeatedFaultContext extends ServiceFaultContext {
  readonly seed: number;
  readonly requestCosts: RequestCosts;
}

/** A fault that restarts, isolates or controls nodes would change what the other faults do. */
export function isRepeatable(fault: ServiceFault): fault is ServiceFault & { readonly begin: FaultRequest } {
  return fault.end === undefined && fault.isolates !== true && !isControl(fault.begin) && !('restartWith' in fault.begin);
}

export function createRepeatedFault(
  { id, kind, everyMs }: RepeatedStep,
  { begin, timeoutMs, target }: ServiceFault & { readonly begin: FaultRequest },
  nodes: readonly NodeId[],
  context: RepeatedFaultContext,
): ActiveFault {
  const { clock, cluster, requestCosts, seed } = context;
  const choosers = target === 'leader' ? [() => context.leader()] : nodes.map((node) => () => node);
  /** When each request was sent that the node has carried out. */
  const doneAtMs = new Map<NodeId, Ms[]>();
  const timers = new Set<Timer>();
  let drawCount = 0;
  let openCount = 0;
  let ended: (() => void) | undefined;

  function sendLater(chooseNode: () => NodeId | undefined, leastMs: Ms): void {
    drawCount += 1;
    const drawnMs = everyMs * (0.5 + drawUnit(seed, 'repeat', id, drawCount));
    const timer = clock.timer(Math.ceil(Math.max(leastMs, drawnMs)), () => {
      timers.delete(timer);
      send(chooseNode);
    });
    timers.add(timer);
  }

  function send(chooseNode: () => NodeId | undefined): void {
    const node = chooseNode();
    if (node === undefined || cluster.state(node) !== 'up') return sendLater(chooseNode, 0);
    const request = createServiceFault({ id, kind }, { begin, timeoutMs }, [node], { ...context, mayFail: () => true });
    const fromMs = clock.now();
    openCount += 1;
    request.begin(() => {
      openCount -= 1;
      const isDone = request.proof().state === 'in-force';
      if (isDone) addTo(doneAtMs, node, Math.round(fromMs));
      if (isDone) requestCosts.note(kind, fromMs, clock.now());
      if (ended === undefined) sendLater(chooseNode, Math.max(requestCosts.gapMs(kind), clock.now() - fromMs));
      else if (openCount === 0) ended();
    });
  }

  return {
    begin(done) {
      for (const chooseNode of choosers) sendLater(chooseNode, requestCosts.firstAtMs(kind) - clock.now());
      done();
    },
    end(done) {
      ended = done;
      for (const timer of timers) clock.cancel(timer);
      if (openCount === 0) done();
    },
    proof() {
      const byNode = Object.fromEntries([...doneAtMs].map(([node, timesMs]) => [node, [...timesMs]]));
      return { state: doneAtMs.size > 0 ? 'in-force' : 'idle', effect: { doneAtMs: byNode } };
    },
  };
}
