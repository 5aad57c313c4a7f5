/** A machine has a new boot id after a power cut, and programs use it to tell whether their unsynced files are still whole. */
import { randomUUID } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeId } from '../../core/index.ts';
import { hasPrivateMounts } from './private-mounts.ts';

/** For nodes on the harness's machine. Only a process with private mounts can show them another id than the kernel's. */
export class BootIds {
  readonly #ids = new Map<NodeId, string>();

  renew(node: NodeId): void {
    if (hasPrivateMounts()) this.#ids.set(node, randomUUID());
  }

  /** A file in this folder with the node's id. Undefined while the node has the kernel's. */
  fileOf(node: NodeId, folder: string): string | undefined {
    const id = this.#ids.get(node);
    if (id === undefined) return undefined;
    const file = join(folder, `${id}.boot-id`);
    if (!existsSync(file)) writeFileSync(file, `${id}\n`);
    return file;
  }
}
