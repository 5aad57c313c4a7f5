/** Lets a module undo what its faults have changed in an attached cluster, such as its members. */
import { setTimeout as delay } from 'node:timers/promises';
import { type ClusterAfterRun, type Ms, messageOf, type NodeId, type ServiceNodes } from '../core/index.ts';

/** The nodes may first have to restart and elect a leader. No call begins after this time. */
const CLEAN_UP_MS: Ms = 20_000;
const CALL_MS: Ms = 10_000;
/** How long a function has to say what is left, once its signal is aborted. */
const ANSWER_MS: Ms = 5000;
const CALL_AGAIN_MS: Ms = 250;

type CleanUp = NonNullable<ServiceNodes['cleanUp']>;
type Cluster = Omit<ClusterAfterRun, 'signal'>;

/** Calls `cleanUp` with one node after the other, until a call succeeds. Resolves to what the last call has left, and never rejects. */
export async function cleanUpAfterRun(cleanUp: CleanUp, cluster: Cluster, withinMs: Ms = CLEAN_UP_MS): Promise<string | undefined> {
  const endMs = performance.now() + withinMs;
  for (let count = 0; ; count += 1) {
    try {
      await callOnce(cleanUp, cluster, cluster.nodes[count % cluster.nodes.length] ?? '');
      return undefined;
    } catch (error) {
      if (performance.now() >= endMs) return withoutStack(messageOf(error));
    }
    await delay(CALL_AGAIN_MS);
  }
}

async function callOnce(cleanUp: CleanUp, cluster: Cluster, node: NodeId): Promise<void> {
  const ended = new AbortController();
  const signal = AbortSignal.any([ended.signal, AbortSignal.timeout(CALL_MS)]);
  const giveUp = async (): Promise<never> => {
    await delay(CALL_MS + ANSWER_MS, undefined, { signal: ended.signal });
    throw new Error('`cleanUp` of the module did not end, so changes of its faults may be left');
  };
  try {
    await Promise.race([giveUp(), (async () => cleanUp({ ...cluster, signal }, node))()]);
  } finally {
    ended.abort();
  }
}

/** The error of a user's module names the place where it was thrown. */
function withoutStack(message: string): string {
  return message.replace(/\n +at .*/g, '');
}
