/**
 * Counts the members of a cluster by what they are. `whoServes` knows only the names of the nodes, but a cluster that somebody else has set
 * up may have members without a vote, without data, or without the right to lead. Their statuses say so.
 *
 * Only the statuses from before the first fault count. Otherwise a cluster could excuse itself by losing a member or its data.
 */
import {
  type ClusterView,
  canServe,
  type Json,
  majorityOf,
  type NodeId,
  type Observation,
  type ResolvedService,
  type ResolvedSystem,
} from '../../core/index.ts';
import { mapServices } from '../../system/resolve.ts';
import { byService } from './statuses.ts';

/** The members of one service. */
interface Roles {
  /** May include members that are no nodes of the run. Nothing is known about those, so they count as absent. */
  readonly voters: readonly NodeId[];
  readonly withoutReplica: readonly NodeId[];
  readonly unableToLead: readonly NodeId[];
}

export class Members {
  /** The nodes that their service has not reported among its voters. */
  readonly nonVoters: NodeId[] = [];
  /** By the name of the service, unless all of its nodes are alike. */
  readonly #roles = new Map<string, Roles>();

  /** `statuses`: those of all nodes, at the end of the set-up. */
  learn(system: ResolvedSystem, statuses: ReadonlyMap<NodeId, Json>): void {
    for (const [{ name, observation }, bodies] of byService(system, statuses)) {
      const reports = new Map([...bodies].map(([node, body]) => [node, observation.readStatus?.(body) ?? {}]));
      const roles = rolesIn(reports);
      const nonVoters = [...reports.keys()].filter((node) => !roles.voters.includes(node));
      const hasOtherVoters = roles.voters.some((voter) => !reports.has(voter));
      const hasLesserNodes = nonVoters.length + roles.withoutReplica.length + roles.unableToLead.length > 0;
      if (hasLesserNodes || hasOtherVoters) this.#roles.set(name, roles);
      this.nonVoters.push(...nonVoters);
    }
  }

  /** The same system, but its `whoServes` follows what is learned, also later. It never promises more than the declared one. */
  applyTo(system: ResolvedSystem): ResolvedSystem {
    return mapServices(system, ({ name, promises }): Partial<ResolvedService> => {
      const { whoServes: declared } = promises;
      if (declared === undefined) return {};
      const restricted: typeof declared = (view, settings) => declared(view, settings).filter((group) => this.#suffices(name, group, view));
      const current = (): typeof declared => (this.#roles.has(name) ? restricted : declared);
      return {
        promises: {
          ...promises,
          get whoServes() {
            return current();
          },
        },
      };
    });
  }

  #suffices(service: string, group: readonly NodeId[], { nodes, cuts }: ClusterView): boolean {
    const roles = this.#roles.get(service);
    // No report excuses a cluster that is whole.
    const isWhole = cuts.length === 0 && nodes.every((node) => group.includes(node));
    return roles === undefined || isWhole || group.some((node) => canLead(node, group, cuts, roles));
  }
}

function rolesIn(reports: ReadonlyMap<NodeId, Observation>): Roles {
  const nodes = [...reports.keys()];
  const leadersFirst = [...reports.values()].toSorted((a, b) => Number(b.leads === true) - Number(a.leads === true));
  // A list without any node has other names for the nodes, and says nothing.
  const report = leadersFirst.find(({ voters = [] }) => voters.some((voter) => nodes.includes(voter)));
  return {
    voters: report?.voters ?? nodes,
    withoutReplica: nodes.filter((node) => reports.get(node)?.hasReplica === false),
    unableToLead: nodes.filter((node) => reports.get(node)?.canLead === false),
  };
}

/**
 * Whether the node can be elected within the group, and then commit. A voter without data helps to elect, but stores no write. So the
 * voters with data must be a majority by themselves, or all be present if they are fewer.
 */
function canLead(leader: NodeId, group: readonly NodeId[], cuts: ClusterView['cuts'], roles: Roles): boolean {
  const { voters, withoutReplica, unableToLead } = roles;
  const holders = voters.filter((voter) => !withoutReplica.includes(voter));
  if (!holders.includes(leader) || unableToLead.includes(leader)) return false;
  const isCut = (node: NodeId): boolean =>
    cuts.some(({ from, to }) => (from === leader && to === node) || (from === node && to === leader));
  const reached = group.filter((node) => !isCut(node));
  const copyCount = Math.min(majorityOf(voters.length), holders.length);
  return canServe(voters, reached, cuts) && canServe(holders, reached, cuts, copyCount);
}
