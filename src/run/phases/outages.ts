/**
 * What a correct service may do about an outage of its dependency: exit on purpose, or back off. Both rules
 * follow from the faults that have happened, so they hold for a written schedule and a shrunk plan too.
 */
import type { NodeDeath } from '../../cluster/index.ts';
import {
  type Clock,
  faultKindOf,
  type HistoryEvent,
  isJsonObject,
  type Link,
  linkEffects,
  type Ms,
  type NodeId,
  nodesNeededBy,
  type Plan,
  restartsNodes,
  type Span,
  servicePlanOf,
  stateUnder,
} from '../../core/index.ts';
import { HANG_ID_PREFIX } from './recovery/known-hangs.ts';

/** An earlier exit is a reaction to the broken connection, which any restart of the dependency would cause. */
const STAYS_AWAY_MS: Ms = 1000;
/** A service that has given up may finish its shutdown this long after the outage. */
const SHUTDOWN_MS: Ms = 1000;
/** The usual bounds of the checks cover the backoff after a shorter outage. */
const LONG_OUTAGE_MS: Ms = 2000;
/** A client that triples its wait after each attempt makes the next one within this many times the outage. */
const BACKOFF_FACTOR = 2;
/** The time for keepalive probes or a timeout to find a silent connection. */
const SILENCE_MS: Ms = 60_000;

export interface Outage {
  readonly id: string;
  readonly kind: string;
  /** The nodes that are down or paused. */
  readonly nodes: readonly NodeId[];
  /** The links that stall. */
  readonly links: readonly Link[];
  readonly fromMs: Ms;
  /** Infinite while it lasts. */
  toMs: Ms;
}

interface OutagesOptions {
  readonly clock: Pick<Clock, 'now'>;
  /** The plan with the faults that the run has added so far. */
  plan(): Pick<Plan, 'faults' | 'system'>;
  readonly rules: { readonly hasDependencies: boolean };
  /** Who was seen to dial whom. */
  links(): readonly Link[];
}

export class Outages {
  readonly #options: OutagesOptions;
  readonly #outages: Outage[] = [];
  #silenceEndMs: Ms = 0;

  constructor(options: OutagesOptions) {
    this.#options = options;
  }

  event({ process, f, value, time }: HistoryEvent): void {
    if (process !== 'nemesis' || !isJsonObject(value)) return;
    const atMs = time / 1e6;
    const begun = this.#outages.find(({ id }) => id === value['id']);
    if (f === 'fault-end' && begun !== undefined) begun.toMs = atMs;
    if (f !== 'fault-begin') return;

    const { faults, system } = this.#options.plan();
    const step = faults.find((each) => each.id === value['id']);
    const id = String(value['id']);
    const kind = step?.kind ?? String(value['kind']);
    // The restart after a known hang is no step of the plan.
    if (step === undefined && !id.startsWith(HANG_ID_PREFIX)) return;
    if (step !== undefined && faultKindOf(step.kind)?.silencesConnections === true) this.#silenceEndMs = atMs + SILENCE_MS;
    if (!this.#options.rules.hasDependencies) return;
    const target = [value['target'] ?? []].flat().map(String);
    const nodes = stateUnder(kind) !== undefined || restartsNodes(kind) ? target : [];
    const mayStall = faultKindOf(kind)?.stallsConnections === true;
    const affected = step === undefined ? [] : linkEffects(step, target, system.nodes);
    const links = affected.filter(({ effect }) => effect === 'cut' || mayStall);
    if (nodes.length + links.length > 0) this.#outages.push({ id, kind, nodes, links, fromMs: atMs, toMs: Number.POSITIVE_INFINITY });
  }

  /** For how much longer a correct caller may not have connected again. The bounds of the checks begin after that. */
  backoffLeftMs(): Ms {
    const { clock, plan } = this.#options;
    const felt = plan().system.nodes.flatMap((node) => this.#feltBy(node));
    const long = felt.filter(({ fromMs, toMs }) => Number.isFinite(toMs) && toMs - fromMs > LONG_OUTAGE_MS);
    const endsMs = long.map(({ fromMs, toMs }) => toMs + BACKOFF_FACTOR * (toMs - fromMs));
    return Math.max(0, Math.ceil(Math.max(this.#silenceEndMs, ...endsMs) - clock.now()));
  }

  /** When the dependencies of this node were last away. Infinite while one is, and 0 if none ever was. */
  lastAwayMs(node: NodeId): Ms {
    return Math.max(0, ...this.#feltBy(node).map(({ toMs }) => toMs));
  }

  /** The outage because of which the node may have exited just now. */
  causeOf({ node, how }: Pick<NodeDeath, 'node' | 'how'>): Outage | undefined {
    if (!how.startsWith('exit code')) return undefined;
    const nowMs = this.#options.clock.now();
    return this.#feltBy(node).findLast((outage) => {
      const { kind, fromMs, toMs } = outage;
      // Its connections stay silent after its end.
      if (faultKindOf(kind)?.silencesConnections === true) return nowMs - fromMs > STAYS_AWAY_MS && nowMs - fromMs < SILENCE_MS;
      if (nowMs > toMs + SHUTDOWN_MS) return false;
      if (this.startDuring(outage, node) !== undefined) return true;
      if (nowMs <= toMs) return nowMs - fromMs > STAYS_AWAY_MS;
      return toMs - fromMs > LONG_OUTAGE_MS;
    });
  }

  /** Whether a process of the node, which lived during this time, never had one of its dependencies. */
  coversLife(node: NodeId, life: Span): boolean {
    return this.#feltBy(node).some(({ fromMs, toMs }) => fromMs <= life.fromMs && life.toMs <= toMs + SHUTDOWN_MS);
  }

  /** When the node was last started, if that was during the outage. Infinite while it is not ready. */
  startDuring({ fromMs, toMs }: Outage, node: NodeId): Ms | undefined {
    const restarts = this.#outages.filter(({ kind, nodes }) => restartsNodes(kind) && nodes.includes(node));
    return restarts.findLast((restart) => restart.fromMs < toMs && restart.toMs > fromMs)?.toMs;
  }

  #feltBy(node: NodeId): Outage[] {
    const needed = this.#dependenciesOf(node);
    if (needed.length === 0) return [];
    const isOnPath = ({ from, to }: Link): boolean => [from, to].every((end) => end === node || needed.includes(end));
    return this.#outages.filter(({ nodes, links }) => nodes.some((each) => needed.includes(each)) || links.some(isOnPath));
  }

  /** The nodes of other services that it needs or dials, directly or through these. */
  #dependenciesOf(node: NodeId): NodeId[] {
    const { system } = this.#options.plan();
    const links = this.#options.links();
    const all = new Set([node]);
    for (const each of all) {
      const dialled = links.filter(({ from }) => from === each).map(({ to }) => to);
      for (const needed of [...nodesNeededBy(system, each).flat(), ...dialled]) all.add(needed);
    }
    const replicas = servicePlanOf(system, node)?.nodes ?? [];
    return [...all].filter((other) => !replicas.includes(other));
  }
}
