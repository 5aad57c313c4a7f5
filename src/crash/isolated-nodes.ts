import {
  faultKindOf,
  isJsonObject,
  type NemesisEvent,
  type NodeId,
  type SystemFaults,
  type SystemPlan,
  servicesOf,
} from '../core/index.ts';

/** Follows a history, to know which nodes the open faults have taken out of service: their targets, and the nodes that they rebuild. */
export class IsolatedNodes {
  readonly #system: SystemPlan;
  readonly #faults: SystemFaults | undefined;
  readonly #byFault = new Map<string, NodeId[]>();

  constructor(system: SystemPlan, faults: SystemFaults | undefined) {
    this.#system = system;
    this.#faults = faults;
  }

  /** Returns whether the event concerns a fault that isolates. */
  note({ f, value }: Pick<NemesisEvent, 'f' | 'value'>): boolean {
    if (!isJsonObject(value)) return false;
    const id = String(value['id']);
    if (f === 'fault-end') return this.#byFault.delete(id);
    if (f === 'fault-begin' && faultKindOf(String(value['kind']), this.#faults)?.isolates === true) {
      this.#byFault.set(id, Array.isArray(value['target']) ? value['target'].map(String) : []);
      return true;
    }
    if (f !== 'node-rebuilt') return false;
    for (const nodes of this.#byFault.values()) nodes.push(String(value['node']));
    return this.#byFault.size > 0;
  }

  /** A service without any node could not be judged, so it keeps all of them. */
  nodes(): NodeId[] {
    const isolated = new Set([...this.#byFault.values()].flat());
    return servicesOf(this.#system).flatMap(({ nodes }) => {
      const own = nodes.filter((node) => isolated.has(node));
      return own.length < nodes.length ? own : [];
    });
  }
}
