/** The order of the failover scenarios within the time limit, and their goals. */
import {
  awaitEnd,
  formatSeconds,
  type Goal,
  goal,
  heal,
  isTolerated,
  type Ms,
  pursuesGoals,
  type Script,
  testOfScenarios,
} from '../../core/index.ts';
import { asScenario } from '../combinators.ts';
import type { RunView } from '../run-view.ts';
import { allowedFaults } from '../scenarios/allowed-faults.ts';
import { ADVICE_IF_NOT_DURABLE } from '../scenarios/total-outage.ts';
import {
  deposedLeader,
  figureEight,
  freshCommit,
  laggingCandidate,
  lateAppend,
  slowCatchUp,
  staleLeaderReturns,
  thirdLeader,
  unansweredLeader,
} from './logs.ts';
import { injectBriefly, mixedFaults, restartAfterFailovers } from './outages.ts';
import { Replicas } from './replicas.ts';
import type { FailoverScenario } from './scenario.ts';
import { lateVotes, splitVote, voterRestarts } from './votes.ts';

/** Those that show the most common mistakes come first, because a slow system has no time for all. */
const round: readonly FailoverScenario[] = [
  deposedLeader,
  freshCommit,
  laggingCandidate,
  staleLeaderReturns,
  restartAfterFailovers,
  splitVote,
  unansweredLeader,
  lateAppend,
  lateVotes,
  voterRestarts,
  mixedFaults,
  figureEight,
];

/** These end a run, because a later election would repair a follower that they leave behind. */
const closing: readonly FailoverScenario[] = [thirdLeader, slowCatchUp];
/** The time for them, in the longest failovers, and at most as a share of the time limit. */
const CLOSING_FAILOVERS = 4;
const CLOSING_SHARE_MAX = 0.25;

const ADVICE_WITHOUT_STATUS = 'If the nodes elect a leader, let `readStatus` return `leads` and the `epoch`';

export const failoverScenarios: readonly FailoverScenario[] = [...round, ...closing];

export class FailoverRounds {
  readonly #view: RunView;
  readonly #cluster: Replicas;
  readonly #tried = new Set<FailoverScenario>();
  /** When each scenario began that has reached its situation. */
  readonly #reachedAtMs = new Map<FailoverScenario, Ms>();

  constructor(view: RunView) {
    this.#view = view;
    this.#cluster = new Replicas(view);
  }

  /** Ends early if the cluster no longer serves, so that no restart hides that from the final checks. */
  *run(): Script {
    const cluster = this.#cluster;
    if (!(yield* cluster.settle())) return;
    for (let roundCount = 0; this.#hasTime(); roundCount += 1) {
      for (const scenario of roundCount === 0 ? this.#firstRound() : this.#laterRound()) {
        if (!this.#hasTime() || this.#obstacleOf(scenario) !== undefined) continue;
        if (roundCount > 0) yield* asScenario(scenario.name, this.#vary());
        if (!(yield* this.#play(scenario))) return;
      }
    }
    for (const scenario of closing) {
      if (this.#obstacleOf(scenario) === undefined && !(yield* this.#play(scenario))) return;
    }
  }

  /** None is required: whether an election goes the way that a scenario needs is partly chance. */
  goals(): Goal[] {
    return failoverScenarios.map((scenario) => {
      const { name } = scenario;
      const atMs = this.#reachedAtMs.get(scenario);
      const lack = this.#tried.has(scenario) ? 'did not reach its situation' : 'did not run';
      const lacksRoles = this.#tried.has(scenario) && !this.#cluster.reportsLeaders;
      const advice = this.#obstacleOf(scenario) ?? (lacksRoles ? ADVICE_WITHOUT_STATUS : 'Raise the time limit');
      const text = {
        what: `the scenario ${name} reaches its situation`,
        test: testOfScenarios([name]),
        lack: `the scenario ${name} ${lack}`,
        required: false,
        isShared: true as const,
        advice,
        ...(advice === ADVICE_WITHOUT_STATUS && { hasRemedy: true as const }),
      };
      return { id: `${name}/cluster`, ...goal(text, atMs !== undefined && `from ${formatSeconds(atMs)}`) };
    });
  }

  /**
   * A run that leaves its goals to other seeds has an order of its own, so that a search reaches all
   * scenarios even on a slow system. The first one finds out whether the cluster fails over.
   */
  #firstRound(): readonly FailoverScenario[] {
    if (pursuesGoals(this.#view.plan)) return round;
    return [deposedLeader, ...this.#cluster.shuffled(round.slice(1))];
  }

  /** A random order, which begins with the scenarios that have not reached their situation. */
  #laterRound(): FailoverScenario[] {
    const rank = (scenario: FailoverScenario): number => (this.#reachedAtMs.has(scenario) ? 1 : 0);
    return this.#cluster.shuffled(round).toSorted((a, b) => rank(a) - rank(b));
  }

  /** Returns whether the cluster serves afterwards. */
  #play(scenario: FailoverScenario): Script<boolean> {
    return asScenario(scenario.name, this.#attempt(scenario));
  }

  *#attempt(scenario: FailoverScenario): Script<boolean> {
    yield* this.#cluster.findLeader();
    const { unseenFailoverCount } = this.#cluster;
    const fromMs = this.#view.activity.loadFromMs + this.#view.elapsedMs();
    this.#tried.add(scenario);
    const isReached = (yield* scenario.run(this.#cluster)) && this.#cluster.unseenFailoverCount === unseenFailoverCount;
    if (isReached && !this.#reachedAtMs.has(scenario)) this.#reachedAtMs.set(scenario, fromMs);
    yield* heal();
    yield* awaitEnd();
    return yield* this.#cluster.settle();
  }

  /** A repeated scenario may meet a slow node, or one of the chosen faults. */
  *#vary(): Script {
    const cluster = this.#cluster;
    const variation = cluster.oneOf(['none', 'latency', 'fault']);
    if (variation === 'latency') yield* cluster.delay(0.1, [cluster.oneOf(cluster.nodes)]);
    if (variation === 'fault') yield* injectBriefly(cluster.oneOf(allowedFaults(this.#view)), cluster);
  }

  /** What the user must do so that the scenario can run; undefined if it can. */
  #obstacleOf(scenario: FailoverScenario): string | undefined {
    const cluster = this.#cluster;
    const missing = scenario.uses.find((fault) => !cluster.allows(fault));
    if (missing === 'kill-all') return ADVICE_IF_NOT_DURABLE;
    if (missing !== undefined) return `Add ${missing} to the faults`;
    if (scenario.reorders === true && !isTolerated(this.#view.system, 'reorder', this.#view.plan.system.config))
      return 'If the system survives reordered messages, let `tolerates` allow `reorder`';
    const hasEpochs = cluster.nodes.some((node) => this.#view.epochOf(node) !== undefined);
    if (scenario.needsEpochs === true && !hasEpochs) return ADVICE_WITHOUT_STATUS;
    const needsFailover = ![mixedFaults, restartAfterFailovers, slowCatchUp].includes(scenario);
    if (needsFailover && this.#tried.size > 0 && !cluster.hasFailedOver)
      return 'If a partitioned leader is ever replaced, say how soon in `timing`';
    return undefined;
  }

  #hasTime(): boolean {
    const { safetyMs } = this.#view.plan.phases;
    const closingMs = Math.min(CLOSING_FAILOVERS * this.#cluster.longMs, CLOSING_SHARE_MAX * safetyMs);
    return this.#view.elapsedMs() < safetyMs - closingMs;
  }
}
