import type { NodeId } from '../core/index.ts';

/** Runs one action at a time on each node, in the order of the calls. An action on several nodes waits until all of them are free. */
interface Turns {
  take(nodes: readonly NodeId[], run: (finish: () => void) => void): void;
  /** Whether no action uses the node or waits for it. */
  free(node: NodeId): boolean;
}

interface Turn {
  readonly nodes: readonly NodeId[];
  run(finish: () => void): void;
}

export function createTurns(): Turns {
  const busy = new Set<NodeId>();
  let waiting: Turn[] = [];
  let passing = false;
  let passAgain = false;

  return {
    take(nodes, run) {
      waiting.push({ nodes, run });
      pass();
    },
    free: (node) => !busy.has(node) && !waiting.some(({ nodes }) => nodes.includes(node)),
  };

  /** An action may finish, or add another one, while this loop runs: then all waiting actions are checked again. */
  function pass(): void {
    passAgain = true;
    if (passing) return;
    passing = true;
    while (passAgain) {
      passAgain = false;
      const claimed = new Set<NodeId>();
      for (const turn of [...waiting]) {
        if (turn.nodes.every((node) => !busy.has(node) && !claimed.has(node))) give(turn);
        else for (const node of turn.nodes) claimed.add(node);
      }
    }
    passing = false;
  }

  function give(turn: Turn): void {
    waiting = waiting.filter((other) => other !== turn);
    for (const node of turn.nodes) busy.add(node);
    turn.run(() => {
      for (const node of turn.nodes) busy.delete(node);
      pass();
    });
  }
}
