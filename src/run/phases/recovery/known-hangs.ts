/**
 * A node that hangs ends the faults of a run, because a restart would erase the evidence. If the plan accepts the finding, the evidence is
 * kept and the node is restarted, so that the run can go on to find other bugs. The kind of the run decides which nodes hang.
 */
import {
  type Clock,
  type FaultStep,
  type Finding,
  fromCallback,
  isTolerated,
  type Ms,
  type NodeId,
  type Plan,
  plural,
  possibleFaults,
  type ResolvedSystem,
  serviceOf,
  type Task,
} from '../../../core/index.ts';
import { knownReasonOf } from '../../../findings/index.ts';
import type { Nemesis } from '../../../nemesis/index.ts';
import type { Activity } from '../../goals/activity.ts';
import type { KnownFailure } from '../../record/unable-to-serve.ts';

/** The restarts are faults in the record of the run, but no steps of its plan: a run of that plan makes them anew. */
export const HANG_ID_PREFIX = 'known-hang-';

interface KnownHangsOptions {
  readonly plan: Plan;
  readonly system: ResolvedSystem;
  readonly clock: Clock;
  readonly nemesis: Nemesis;
  readonly activity: Activity;
}

export class KnownHangs {
  /** From the beginning of each hang to the end of its restart. */
  readonly spans: KnownFailure[] = [];
  /** The nodes that have hung, but must not be restarted. */
  readonly leftAlone: Set<NodeId> = new Set();
  readonly #options: KnownHangsOptions;
  /** The ids of the restarts of each node. */
  readonly #restarts = new Map<NodeId, string[]>();

  constructor(options: KnownHangsOptions) {
    this.#options = options;
  }

  /** Whether the plan accepts the findings of `liveness` with this rule about this node. */
  isKnown(rule: string, node: NodeId): boolean {
    const finding: Finding = { rule, message: '', node };
    return knownReasonOf({ checker: 'liveness', finding }, this.#options.plan) !== undefined;
  }

  get isRestarting(): boolean {
    return this.spans.at(-1)?.toMs === Number.POSITIVE_INFINITY;
  }

  wasRestarted(node: NodeId): boolean {
    return this.#restarts.has(node);
  }

  /** Whether no other fault has followed the last restart of the node. */
  wasJustRestarted(node: NodeId): boolean {
    const ids = [...this.#options.activity.faultStarts.keys()];
    const since = ids.slice(ids.findLastIndex((id) => !id.startsWith(HANG_ID_PREFIX)) + 1);
    return this.#restarts.get(node)?.some((id) => since.includes(id)) === true;
  }

  /**
   * Restarts nodes that a check has found hung, one after the other. Returns false at once if there are none, or if the system would not
   * survive it. `sinceMs`: when the hang began.
   */
  *restart(nodes: readonly NodeId[], sinceMs: Ms): Task<boolean> {
    const { clock, nemesis, activity } = this.#options;
    const fragile = nodes.filter((node) => !this.#toleratesRestart(node));
    for (const node of fragile) this.leftAlone.add(node);
    if (nodes.length === 0 || fragile.length > 0) return false;

    const span = { nodes, fromMs: sinceMs, toMs: Number.POSITIVE_INFINITY };
    this.spans.push(span);
    for (const node of nodes) {
      activity.noteKnownHang(node);
      yield* fromCallback((restarted) => nemesis.add(this.#nextStep(node), restarted, 'known-hang'));
    }
    span.toMs = clock.now();
    return true;
  }

  remarks(): string[] {
    const restarted = [...this.#restarts].map(([node, ids]) => {
      const often = ids.length === 1 ? `once (${ids[0]})` : `${plural(ids.length, 'time')} (first by ${ids[0]})`;
      return `${node} was restarted ${often} after a known finding, so that the run could go on`;
    });
    if (this.leftAlone.size === 0) return restarted;
    const why = 'because the system does not promise to survive that (`tolerates`, `durable`)';
    return [...restarted, `a known finding did not lead to a restart of ${[...this.leftAlone].join(', ')}, ${why}`];
  }

  /** A node that does not stop in time is killed. */
  #toleratesRestart(node: NodeId): boolean {
    const { plan, system } = this.#options;
    const own = { services: [serviceOf(system, node)] } as const;
    return ['restart', 'kill'].every((kind) => isTolerated(own, kind, plan.system.config));
  }

  /** A hung process may ignore a request to stop. So it is killed, if the run has kills anyway. */
  #nextStep(node: NodeId): FaultStep {
    const { plan } = this.#options;
    const id = `${HANG_ID_PREFIX}${[...this.#restarts.values()].flat().length + 1}`;
    this.#restarts.set(node, [...(this.#restarts.get(node) ?? []), id]);
    return { id, kind: hasKills(plan) ? 'kill' : 'restart', target: node, when: { atMs: 0 }, forMs: 1 };
  }
}

export function hasKills(plan: Plan): boolean {
  return possibleFaults(plan).some(({ kind }) => kind === 'kill');
}
