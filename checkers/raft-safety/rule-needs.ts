/** Which events each rule needs. */

import { type Declaration, type EventKind, logKinds } from './declaration.ts';
import type { RuleName } from './rule-names.ts';

interface Needs {
  /** A finding of the rule may rest on the absence of these events, unless it is a contradiction. */
  readonly reliesOn: readonly EventKind[];
  /** The events of a full trace with which the rule is evaluated, and those that must be declared for that. */
  readonly full: string;
  readonly declared?: readonly EventKind[];
  /** The same at the lower levels; absent if the rule cannot be evaluated there. */
  readonly storage?: string;
  readonly status?: string;
}

export const ruleNeeds: Readonly<Record<RuleName, Needs>> = {
  'election-safety': {
    reliesOn: ['send', 'members'],
    full: '`role` or `lead` of a leader',
    storage: '`store-term` with `votedFor`, or `role`',
    status: 'a status with `leads` and `epoch`',
  },
  'leader-append-only': { reliesOn: [...logKinds, 'role'], full: '`append` of a leader' },
  'log-matching': {
    reliesOn: [...logKinds, 'store-snapshot'],
    full: '`append`',
    storage: '`store-entries`',
    status: '`readLog`',
  },
  'leader-completeness': { reliesOn: logKinds, full: '`lead` and `commit`' },
  'state-machine-safety': {
    reliesOn: [],
    full: '`apply`',
    storage: '`state-apply` with `term`, `digest` or `stateHash`',
    status: 'a status with `state`, or `readLog`',
  },
  'commit-legality': { reliesOn: [...logKinds, 'persist', 'send', 'members', 'commit'], full: '`commit`', declared: logKinds },
  'vote-durability': { reliesOn: ['boot', 'persist'], full: '`send` of a vote-reply, or `lead`', declared: ['boot', 'persist'] },
  'append-durability': { reliesOn: [...logKinds, 'persist'], full: '`send` of an append-reply', declared: [...logKinds, 'persist'] },
  recovery: {
    reliesOn: logKinds,
    full: '`boot` after a restart',
    storage: '`store-open` after a restart',
    status: 'a status with `epoch` after a restart',
  },
  monotonic: { reliesOn: [], full: '`term`', storage: '`store-term`', status: 'a status with `epoch`' },
  truncation: { reliesOn: logKinds, full: '`truncate`', storage: '`store-delete` or `store-entries` that removes the end of a log' },
  'apply-after-commit': { reliesOn: [...logKinds, 'commit', 'apply'], full: '`apply`', declared: ['boot', 'commit', 'install'] },
  'exactly-once': { reliesOn: [], full: '`apply` with `session` and `sequence`' },
  'read-unconfirmed': { reliesOn: [...logKinds, 'lead', 'send', 'members'], full: '`read`' },
  'leader-lease': { reliesOn: ['boot', 'role'], full: '`lease` and then `lead`, in simulation', declared: ['boot', 'role', 'lease'] },
  membership: { reliesOn: [...logKinds, 'commit'], full: '`members`' },
};

export type Level = 'status' | 'storage' | 'full';

/** How a system gets from a level to the next one. */
export const nextLevels: Readonly<Partial<Record<Level, string>>> = {
  status: 'let the nodes write storage events, which show lost votes and entries',
  storage: 'let the nodes write a full trace, which shows wrong commits and unconfirmed reads',
};

/** What would let the rule be evaluated, at the level that the system is at or the nearest one above. */
export function whatEnables(rule: RuleName, level: Level, declaration: Declaration): string {
  const { status, storage, full, declared = [] } = ruleNeeds[rule];
  if (level === 'status' && status !== undefined) return status;
  if (level !== 'full' && storage !== undefined) return storage;
  if (level !== 'full') return `a full trace with ${full}`;
  const missing = declared.filter((kind) => !declaration.has(kind));
  return missing.length === 0 ? full : `${full}, with ${missing.map((kind) => `\`${kind}\``).join(', ')} declared`;
}
