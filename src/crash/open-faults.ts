import {
  defined,
  faultKindOf,
  isJsonObject,
  type NemesisEvent,
  type NodeId,
  type SystemFaults,
  type SystemPlan,
  servicesOf,
} from '../core/index.ts';
import type { InterruptedFaults } from '../run/index.ts';

/** Follows a history, to know what a crash would interrupt: the open faults that isolate nodes. */
export class OpenFaults {
  readonly #system: SystemPlan;
  readonly #faults: SystemFaults;
  /** By id. `nodes`: the target, and the nodes that were rebuilt meanwhile. */
  readonly #open = new Map<string, { readonly kind: string; readonly nodes: NodeId[] }>();

  constructor(system: SystemPlan, faults: SystemFaults = {}) {
    this.#system = system;
    this.#faults = faults;
  }

  /** Returns whether the event concerns such a fault. */
  note({ f, value }: Pick<NemesisEvent, 'f' | 'value'>): boolean {
    if (!isJsonObject(value)) return false;
    const { id, target, node } = value;
    const kind = String(value['kind']);
    if (f === 'fault-end') return this.#open.delete(String(id));
    if (f === 'fault-begin' && faultKindOf(kind, this.#faults)?.isolates === true) {
      this.#open.set(String(id), { kind, nodes: Array.isArray(target) ? target.map(String) : [] });
      return true;
    }
    if (f !== 'node-rebuilt') return false;
    for (const { nodes } of this.#open.values()) nodes.push(String(node));
    return this.#open.size > 0;
  }

  interrupted(): InterruptedFaults {
    const open = [...this.#open.values()];
    const affected = new Set(open.flatMap(({ nodes }) => nodes));
    const isolated = servicesOf(this.#system).flatMap(({ nodes }) => {
      const own = nodes.filter((node) => affected.has(node));
      // A service without any node could not be judged.
      return own.length < nodes.length ? own : [];
    });
    return { isolated, ...defined({ procedure: open.find(({ kind }) => this.#isProcedure(kind))?.kind }) };
  }

  /** The other members must serve at every step of a change of members. Other functions that control the cluster promise no such thing. */
  #isProcedure(kind: string): boolean {
    const { begin, purpose } = this.#faults[kind] ?? {};
    return typeof begin === 'object' && 'control' in begin && purpose !== 'membership';
  }
}
