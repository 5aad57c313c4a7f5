/**
 * An edition is a set of defaults. A suite or a stored plan keeps its edition, so new defaults change no result that somebody relies on.
 * Edition 0 is only for entries whose baseline has no `planVersion`. A scenario names its first edition in its own registry.
 */
export type Edition = 0 | 1 | 2;

/** The editions that a user may choose. */
export const editions = [1, 2] as const;
export const newestEdition: Edition = 2;

/** The first edition of each default. */
const firstEditions = {
  /** The clients of a workload with `changesPerKey` share their keys. */
  'shared-keys': 1,
  /** Drawn faults last as long as the system's `timing` needs. */
  'pace-by-timing': 1,
  /** A simulated run of an entry with scenarios has these, and no swarm. */
  'scenarios-in-simulation': 1,
  /** A `durable` system of an ordinary user gets FUSE disks in the world `local`, so that it can lose power. */
  'fuse-disks-in-local': 2,
  /** The scenarios of a cluster wait for the evidence of their situation, and have snapshots throughout. A wait in vain is judged. */
  situations: 2,
  /** In `namespaces`, a new connection across a cut times out even at a proxy. Where it cannot, the pass of an application says so. */
  'connect-timeouts': 2,
  /** A run stops waiting when every node has crashed, and `--stop-on-violation` ends the load at a crash that fails the run. */
  'stop-after-crashes': 2,
  /** A node that missed its `readyTimeout` during faults is started again when these have ended. */
  'restart-late-nodes': 2,
  /** Nodes that have not converged get one more write, so that their finding can say whether they only lacked that. */
  'write-after-divergence': 2,
  /** Under `--scenario all`, a scenario that is known to be skipped starts no cluster. */
  'skips-without-cluster': 2,
  /** Under `--scenario all` on real processes, a scenario of a cluster ends before its default time limit once it has its evidence. */
  'ends-at-evidence': 2,
  /** A simulated search of a cluster has one short scenario in many seeds, in place of a whole default run in a few. */
  'single-scenario-seeds': 2,
  /** Scenarios may inject a fault with the purpose `leadership`. */
  transfers: 2,
  /** A search on real processes gives seeds to the scenarios that need a whole run. */
  'long-scenario-seeds': 2,
} as const;

interface WithEdition {
  readonly edition?: Edition | undefined;
}

/** Plans and entries that name no edition have the first. */
export function editionOf({ edition = 1 }: WithEdition): Edition {
  return edition;
}

export function hasDefault(planOrEntry: WithEdition, name: keyof typeof firstEditions): boolean {
  return editionOf(planOrEntry) >= firstEditions[name];
}

/** Whether scenarios may choose this fault of a system. An adapter that gets a further fault thus keeps the runs of edition 1. */
export function isOfEdition(fault: { readonly purpose?: string; readonly since?: Edition }, planOrEntry: WithEdition): boolean {
  if (editionOf(planOrEntry) < (fault.since ?? 0)) return false;
  return fault.purpose !== 'leadership' || hasDefault(planOrEntry, 'transfers');
}
