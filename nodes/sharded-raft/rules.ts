import { type PlantedBug, withBug } from '../../src/runtime/index.ts';

/** The decisions of a move. Each planted bug replaces one of them. */
export interface Rules {
  /** Does a group serve a range that it has lost, for as long as it has its copy? */
  readonly servesUntilDeleted: boolean;
  /** Is ownership checked when a write is applied? A configuration may enter the log between proposal and apply. */
  readonly checksOwnerAtApply: boolean;
  /** Do the clients' sessions move with the keys? */
  readonly movesSessions: boolean;
  /** Is a chunk stored although its move is complete? */
  readonly storesLateChunks: boolean;
  /** Is the last chunk acknowledged only when it is committed? */
  readonly acknowledgesAfterCommit: boolean;
  /** The configuration that a group enters next, if the controller has a newer one. */
  nextConfiguration(current: number, newest: number): number;
}

const correctRules: Rules = {
  servesUntilDeleted: false,
  checksOwnerAtApply: true,
  movesSessions: true,
  storesLateChunks: false,
  acknowledgesAfterCommit: true,
  nextConfiguration: (current) => current + 1,
};

const oneOwner = 'A range has at most one serving owner.';
const durable = 'Acknowledged writes survive a move.';
const source = 'a mistake that any protocol for moving shards must avoid';

export const plantedBugs: readonly PlantedBug<Rules>[] = [
  {
    name: 'old-owner-keeps-serving',
    description: 'A group serves a range that it has given away, until it has deleted its copy.',
    breaks: oneOwner,
    needs: 'a client with an old map during a move',
    source,
    foundBy: ['range-ownership/single-owner'],
    replaces: { servesUntilDeleted: true },
  },
  {
    name: 'owner-checked-at-proposal',
    description: 'A leader checks that its group owns a key when it proposes a write, but not when the write is applied.',
    breaks: oneOwner,
    needs: 'a write that is proposed while a configuration waits for its commit',
    source,
    foundBy: ['range-ownership/single-owner'],
    replaces: { checksOwnerAtApply: false },
  },
  {
    name: 'sessions-stay-behind',
    description: "A move takes the keys along, but not the clients' sessions.",
    breaks: 'Each write takes effect once.',
    needs: 'a write whose response is lost, and that is repeated after a move',
    source,
    foundBy: ['range-ownership/applied-once'],
    replaces: { movesSessions: false },
  },
  {
    name: 'late-chunk-overwrites',
    description: 'A group stores a chunk that arrives again after its move is complete.',
    breaks: durable,
    needs: 'a repeated chunk that arrives after a write to one of its keys',
    source,
    foundBy: ['range-ownership/no-late-chunk'],
    replaces: { storesLateChunks: true },
  },
  {
    name: 'delete-before-durable',
    description:
      'The new owner acknowledges the last chunk when it arrives, so the old owner deletes its copy before the new one is committed.',
    breaks: durable,
    needs: 'a new owner that commits more slowly than the old one, or loses its leader',
    source,
    foundBy: ['range-ownership/delete-after-copy'],
    replaces: { acknowledgesAfterCommit: false },
  },
  {
    name: 'configuration-skipped',
    description: 'A group that is behind enters the newest configuration, and leaves out the moves of those in between.',
    breaks: oneOwner,
    needs: 'two changes of the ring while a group is busy or has no leader',
    source,
    foundBy: ['range-ownership/every-configuration'],
    replaces: { nextConfiguration: (_, newest) => newest },
  },
];

export function shardedRaftRules(bug: string | undefined): Rules {
  return withBug(correctRules, plantedBugs, bug);
}
