import { isJsonObject } from './json.ts';
import type { HistoryEvent, NodeId } from './operation.ts';

/** When faults have deleted the data of nodes. The history says so before the next boot of such a node reports anything. */
export class Rebuilds {
  readonly #all: { readonly node: NodeId; readonly lastBoot: number }[] = [];

  note({ process, f, value }: HistoryEvent): void {
    if (process !== 'nemesis' || f !== 'node-rebuilt' || !isJsonObject(value)) return;
    this.#all.push({ node: String(value['node']), lastBoot: Number(value['boot']) });
  }

  /** Whether the later boot of the node began without what the earlier one had stored. */
  liesBetween(node: NodeId, earlierBoot: number, laterBoot: number): boolean {
    return this.#all.some((rebuild) => rebuild.node === node && earlierBoot <= rebuild.lastBoot && rebuild.lastBoot < laterBoot);
  }
}
