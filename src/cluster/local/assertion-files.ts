/**
 * Tells Antithesis's SDKs where to write their assertions, and moves these to the nodes' logs, where all assertions are read. Most SDKs
 * truncate their file when they start, so each start and each command gets a new one. A child process may still truncate its parent's file, so
 * each file is also read whenever it changes. The files are on no node's disk, which could lose them.
 */
import { appendFileSync, chownSync, type FSWatcher, mkdirSync, readdirSync, readFileSync, statSync, watch } from 'node:fs';
import { join } from 'node:path';
import { FaultlineError, getOrInsert, messageOf, type NodeId, orUndefined, parseJson } from '../../core/index.ts';
import type { NodeUser } from './node-user.ts';

/** An SDK writes each result of an assertion once, so its file is small. A larger one is read only at the end. */
const FOLLOWED_BYTES_MAX = 1024 * 1024;
const ofStart = /^start-\d+\.jsonl$/;

export class AssertionFiles {
  readonly #parent: string;
  readonly #userOf: (node: NodeId) => NodeUser | undefined;
  readonly #folders = new Map<NodeId, string>();
  readonly #watchers: (FSWatcher | undefined)[] = [];
  /** The complete records that each file has had at some time. */
  readonly #seen = new Map<string, Set<string>>();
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
      const changed = (_: string, name: string | null): void =>
        void (ofStart.test(name ?? '') && orUndefined(() => this.#read(join(folder, name ?? ''))));
      this.#watchers.push(orUndefined(() => watch(folder, { persistent: false }, changed).on('error', () => {})));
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
    for (const watcher of this.#watchers) watcher?.close();
    try {
      for (const [node, folder] of this.#folders)
        for (const name of readdirSync(folder).filter((each) => each === 'sdk.jsonl' || ofStart.test(each))) {
          const last = readAssertionLines(join(folder, name));
          const kept = new Set(last);
          const overwritten = [...(this.#seen.get(join(folder, name)) ?? [])].filter((line) => !kept.has(line));
          appendFileSync(logOf(node), [`--- ${node}, assertions in ${name} ---`, ...overwritten, ...last].join('\n'));
        }
      return undefined;
    } catch (error) {
      return new FaultlineError('assertions-unread', `Expected to read the assertions of the nodes; got: ${messageOf(error)}`);
    }
  }

  #read(file: string): void {
    if (statSync(file).size > FOLLOWED_BYTES_MAX) return;
    const seen = getOrInsert(this.#seen, file, () => new Set<string>());
    for (const line of readAssertionLines(file)) if (parseJson(line) !== undefined) seen.add(line);
  }
}

/** A process that goes on writing after another has truncated the file leaves a hole of zeros. */
function readAssertionLines(file: string): string[] {
  return readFileSync(file, 'utf8').split(/[\n\0]+/);
}
