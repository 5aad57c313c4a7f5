import type { NodeId } from '../core/index.ts';

/**
 * A lock for each node, so that a node has one action at a time, in the order of the calls. An action on several nodes waits until all
 * of them are free, and releases them with `finish`.
 */
interface NodeLocks {
  acquire(nodes: readonly NodeId[], run: (finish: () => void) => void): void;
  /** Whether no action uses the node or waits for it. */
  isFree(node: NodeId): boolean;
}

interface Action {
  readonly nodes: readonly NodeId[];
  run(finish: () => void): void;
}

export function createNodeLocks(): NodeLocks {
  const busy = new Set<NodeId>();
  let waiting: Action[] = [];
  let passing = false;
  let passAgain = false;

  return {
    acquire(nodes, run) {
      waiting.push({ nodes, run });
      pass();
    },
    isFree: (node) => !busy.has(node) && !waiting.some(({ nodes }) => nodes.includes(node)),
  };

  /** An action may finish, or add another one, while this loop runs: then all waiting actions are checked again. */
  function pass(): void {
    passAgain = true;
    if (passing) return;
    passing = true;
    while (passAgain) {
      passAgain = false;
      const claimed = new Set<NodeId>();
      for (const action of [...waiting]) {
        if (action.nodes.every((node) => !busy.has(node) && !claimed.has(node))) grant(action);
        else for (const node of action.nodes) claimed.add(node);
      }
    }
    passing = false;
  }

  function grant(action: Action): void {
    waiting = waiting.filter((other) => other !== action);
    for (const node of action.nodes) busy.add(node);
    action.run(() => {
      for (const node of action.nodes) busy.delete(node);
      pass();
    });
  }
}
