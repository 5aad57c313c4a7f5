/**
 * Clients that are all alike soon hang in writes to a partitioned leader, and give up on them before
 * it returns. Nobody then sees what that leader answers. So beside ordinary clients, each node gets:
 *
 * - readers, which never leave it, and always read the key that was written last;
 * - waiters, whose writes stay open until a partition has healed;
 * - writers, which soon turn to the next leader.
 *
 * Waiters and writers use the keys of a `KeyPool`, while ordinary clients compete for a few keys.
 * Readers follow the writes of all of them.
 */
import type { LoadPlan, Ms, Workload, WorkloadPlan } from '../../core/index.ts';

export type ClientRole =
  | { readonly name: 'reader'; readonly retryMs: Ms }
  | { readonly name: 'waiter'; readonly timeoutMs: Ms; readonly slowMs: Ms }
  | { readonly name: 'writer' };

/** The clients of one node, in order. With fewer clients, the first ones remain. */
const rolesAtNode = [undefined, 'reader', 'waiter', 'writer', 'waiter', 'reader', 'writer', undefined] as const;
const CLIENTS_AT_NODE_MIN = 4;
const USUAL_CLIENTS_MAX = 30;
/** After this many refusals, a reader begins a new read, because a later write may have been acknowledged. */
const READ_ATTEMPTS_MAX = 5;

export function clientCountFor(nodeCount: number): number {
  return nodeCount * Math.max(CLIENTS_AT_NODE_MIN, Math.min(rolesAtNode.length, Math.floor(USUAL_CLIENTS_MAX / nodeCount)));
}

/** Undefined for an ordinary client. */
export function assignClientRole(thread: number, nodeCount: number, { roles }: LoadPlan): ClientRole | undefined {
  const name = rolesAtNode[Math.floor(thread / nodeCount) % rolesAtNode.length];
  if (roles === undefined || name === undefined) return undefined;
  if (name === 'reader') return { name, retryMs: roles.readRetryMs };
  if (name === 'writer') return { name };
  return { name, timeoutMs: roles.longTimeoutMs, slowMs: READ_ATTEMPTS_MAX * roles.readRetryMs };
}

/** A waiter believes the answer for which it has waited. Another attempt would hide that a refused write has taken effect. */
export function givesUpAfter(role: ClientRole, attempt: number, tookMs: Ms): boolean {
  if (role.name === 'reader') return attempt >= READ_ATTEMPTS_MAX || tookMs > READ_ATTEMPTS_MAX * role.retryMs;
  return role.name === 'waiter' && tookMs > role.slowMs;
}

/** Roles choose kinds of operations and keys. So the workload must leave both to chance, and its keys must be independent. */
export function canHaveRoles(workload: Workload, plan: WorkloadPlan): boolean {
  const { model, key, next, forRun, remember, operations } = workload;
  const hasSingleKeys = Object.values(operations).every(({ keyless, keys }) => keyless !== true && keys === undefined);
  const choosesItself = (key ?? next ?? forRun ?? remember) !== undefined;
  return model !== undefined && hasSingleKeys && !choosesItself && Object.keys(readsOf(workload, plan)).length > 0;
}

/** The part of the mix that only reads. */
export function readsOf({ operations }: Workload, { mix }: WorkloadPlan): WorkloadPlan['mix'] {
  return Object.fromEntries(Object.entries(mix).filter(([f, weight]) => weight > 0 && operations[f]?.readOnly === true));
}
