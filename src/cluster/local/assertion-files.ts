/**
 * Tells Antithesis's SDKs where to write their assertions, and moves these to the nodes' logs, where all assertions are read. Most SDKs
 * truncate their file when they start, so each start and each command gets a new one. The files are on no node's disk, which could lose them.
 */
import { appendFileSync, chownSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { FaultlineError, getOrInsert, messageOf, type NodeId } from '../../core/index.ts';
import type { NodeUser } from './node-user.ts';

export class AssertionFiles {
  readonly #parent: string;
  readonly #userOf: (node: NodeId) => NodeUser | undefined;
  readonly #folders = new Map<NodeId, string>();
  #count = 0;

  constructor(parent: string, userOf: (node: NodeId) => NodeUser | undefined) {
    this.#parent = parent;
    this.#userOf = userOf;
  }

  folderOf(node: NodeId): string {
    return getOrInsert(this.#folders, node, () => {
      const folder = join(this.#parent, `${node}.assertions`);
      const user = this.#userOf(node);
      mkdirSync(folder, { recursive: true });
      if (user !== undefined) chownSync(folder, user.uid, user.gid);
      return folder;
    });
  }

  /** For one process. A program without an SDK appends to sdk.jsonl in the folder. */
  variables(node: NodeId): Record<string, string> {
    this.#count += 1;
    const folder = this.folderOf(node);
    return { ANTITHESIS_OUTPUT_DIR: folder, ANTITHESIS_SDK_LOCAL_OUTPUT: join(folder, `start-${this.#count}.jsonl`) };
  }

  /** To be called when all processes have ended. Returns an error if assertions may be lost. */
  moveToLogs(logOf: (node: NodeId) => string): Error | undefined {
    try {
      for (const [node, folder] of this.#folders)
        for (const name of readdirSync(folder).filter((each) => /^(?:sdk|start-\d+)\.jsonl$/.test(each))) {
          appendFileSync(logOf(node), `--- ${node}, assertions in ${name} ---\n`);
          appendFileSync(logOf(node), readFileSync(join(folder, name)));
        }
      return undefined;
    } catch (error) {
      return new FaultlineError('assertions-unread', `Expected to read the assertions of the nodes; got: ${messageOf(error)}`);
    }
  }
}
