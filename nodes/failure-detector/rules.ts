import { type PlantedBug, withBug } from '../../src/runtime/index.ts';
/** What one node knows about another: its state in its latest known incarnation, or its latest heartbeat. */
export interface Report {
  /** Grows when the node restarts, and when it contradicts a suspicion. */
  readonly incarnation: number;
  /** Heartbeats in this incarnation (`heartbeat`), or 0: alive, 1: suspected, 2: dead (`swim`). */
  readonly rank: number;
}

/** The decisions of the failure detectors. A correct node uses `correctRules`. A planted bug replaces one of them. */
export interface Rules {
  /** Does a report replace what is known? Reports come late, twice, and through other nodes. */
  isNews(report: Report, known: Report): boolean;
  /** Is a suspected node trusted again when it is heard? */
  readonly revokes: boolean;
  /** Does a node that is suspected tell the others that it is alive? */
  readonly contradicts: boolean;
}

const isLater = (report: Report, known: Report): boolean =>
  report.incarnation > known.incarnation || (report.incarnation === known.incarnation && report.rank > known.rank);

const correctRules: Rules = { isNews: isLater, revokes: true, contradicts: true };

const crashesNoticed = 'Every node notices when another one has crashed.';
const liveTrusted = 'In the end, no node suspects one that is alive.';

export const plantedBugs: readonly PlantedBug<Rules>[] = [
  {
    name: 'suspicion-never-revoked',
    description: 'A node that was suspected once stays suspected, whatever it sends.',
    breaks: liveTrusted,
    needs: 'A node that is silent for a while',
    source: 'teaching code whose detector never sets `suspected` back to false',
    foundBy: ['failure-detection/suspicion-stays', 'liveness'],
    replaces: { revokes: false },
  },
  {
    name: 'old-gossip-counted',
    description: 'An old heartbeat of a node that others pass on counts as a new sign of life.',
    breaks: crashesNoticed,
    needs: 'A crash, and two others that talk about the dead node',
    source: 'scylladb/scylladb#8488 (delayed gossip keeps a dead node alive for 300 s)',
    foundBy: ['failure-detection/crash-unnoticed', 'liveness'],
    replaces: { isNews: (report, known) => report.incarnation >= known.incarnation },
  },
  {
    name: 'old-suspicion-counted',
    description: 'A suspicion counts even if the node has contradicted it, or has restarted since.',
    breaks: liveTrusted,
    needs: 'A suspicion that is still on its way when the node is back',
    source: 'daos-stack/daos#18635 (an old suspicion marks the new incarnation as dead)',
    foundBy: ['failure-detection/outdated-suspicion', 'liveness'],
    replaces: { isNews: (report, known) => isLater(report, known) || (report.rank > known.rank && report.incarnation < known.incarnation) },
  },
  {
    name: 'never-contradicts',
    description: 'A node that hears that it is taken for dead says nothing against it.',
    breaks: liveTrusted,
    needs: 'A node that restarts, or that was silent for a while',
    source: 'hashicorp/memberlist#311 (restarted nodes stay dead for the others)',
    foundBy: ['failure-detection/suspicion-stays', 'liveness'],
    replaces: { contradicts: false },
  },
];

/** The rules of a node, with this bug planted if one is given. */
export function failureDetectorRules(bug?: string): Rules {
  return withBug(correctRules, plantedBugs, bug);
}
