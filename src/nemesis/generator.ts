/**
 * The one script that chooses the faults of a run, beside the steps of its plan. The scenarios of the
 * time limit come first, then those of the module, then those whose goals are still open.
 */
import {
  awaitEnd,
  awaitWork,
  drawnFaultsMax,
  type FaultStep,
  type Goal,
  isMet,
  type Ms,
  pursuesGoals,
  restartsNodes,
  type Script,
  sleep,
  worldNamed,
} from '../core/index.ts';
import { onlyWhile, play, whileAgreeing } from './combinators.ts';
import { longerOutageGoals } from './dependencies/index.ts';
import { FailoverRounds } from './failovers/index.ts';
import { type ScenarioGoal, scenarioGoals } from './goals.ts';
import type { ModuleScenario } from './module-scenario.ts';
import type { RunView, ServiceLink } from './run-view.ts';
import { eachNode } from './scenarios/each-node.ts';
import { loadDuringFaults } from './scenarios/load-during-faults.ts';
import { majorityServes } from './scenarios/majority-serves.ts';
import { pacedFaults } from './scenarios/paced-faults.ts';
import { serviceRounds } from './scenarios/service-rounds.ts';
import { storedFaults } from './scenarios/stored-faults.ts';

export class FaultGenerator {
  readonly #view: RunView;
  readonly #ofModule: readonly ModuleScenario[];
  readonly #failovers: FailoverRounds | undefined;
  /** No fault for an open goal begins after this time. */
  #overtimeEndMs: Ms;
  /** The links when the last open goal could have been pursued. */
  #pursuedLinks: readonly ServiceLink[] | undefined;

  constructor(view: RunView, ofModule: readonly ModuleScenario[] = []) {
    const { phases, aims } = view.plan;
    this.#view = view;
    this.#ofModule = ofModule;
    this.#failovers = aims?.hasFailovers === true ? new FailoverRounds(view) : undefined;
    this.#overtimeEndMs = phases.safetyMs + (aims?.overtimeMs ?? 0);
  }

  /** `stored`: the faults that the run which stored this plan has injected. */
  *script(stored: readonly FaultStep[]): Script {
    const { aims, phases, world } = this.#view.plan;
    if (aims === undefined) return yield* sleep(phases.safetyMs);
    // Real nodes elect other leaders each time, so the stored targets would miss them.
    if (this.#failovers !== undefined && !worldNamed(world).deterministic) return yield* this.#allScenarios();
    const left = yield* whileAgreeing(stored, this.#allScenarios());
    if (left.length === 0) return;
    yield* this.#outsideOvertime(play(storedFaults, left, this.#view));
    yield* this.#afterTimeLimit();
  }

  /** Traffic that came too late for a fault, like that of a queue that drains, makes no goal required. */
  goals(): Goal[] {
    const links = this.#view.links().map((link) => {
      if (this.#pursuedLinks === undefined) return link;
      return this.#pursuedLinks.find(({ place }) => place === link.place) ?? { ...link, isBusy: false };
    });
    const builtIn: Goal[] = scenarioGoals({ ...this.#view, links: () => links }).map(({ goal }) => goal);
    builtIn.push(...longerOutageGoals(this.#view));
    return [...builtIn, ...(this.#failovers?.goals() ?? []), ...this.#ofModule.flatMap((scenario) => scenario.goals())];
  }

  *#allScenarios(): Script {
    if (this.#failovers !== undefined) yield* onlyWhile(() => this.#hasRoom(), this.#failovers.run());
    // The faults of any other cluster within the time limit are steps of its plan.
    if (this.#view.plan.system.services !== undefined) {
      yield* onlyWhile(() => this.#hasRoom(), this.#faultsOfServices());
      yield* awaitEnd();
    }
    yield* this.#afterTimeLimit();
  }

  #faultsOfServices(): Script {
    const { aims, phases } = this.#view.plan;
    const untilMs = phases.safetyMs;
    if (aims?.intervalMs === undefined) return play(serviceRounds, { untilMs }, this.#view);
    return play(pacedFaults, { untilMs, intervalMs: aims.intervalMs }, this.#view);
  }

  *#afterTimeLimit(): Script {
    const view = this.#view;
    const { plan } = view;
    yield* sleep(plan.phases.safetyMs - view.elapsedMs());
    for (const scenario of this.#ofModule) {
      yield* this.#outsideOvertime(onlyWhile(() => this.#wantsFault(), scenario.run()));
    }
    if (!pursuesGoals(plan)) return;

    yield* this.#inOvertime(play(loadDuringFaults, { wantedCount: plan.limits.minOkDuringFaults }, view));
    // Restarts come first, because they repair what the other faults break.
    yield* this.#outsideOvertime(this.#eachNode(restartsNodes));
    yield* this.#pursueOpenGoals();
    yield* this.#eachNode((kind) => !restartsNodes(kind));
    for (const place of majorityServes.places(view)) yield* play(majorityServes, place, view);
  }

  *#eachNode(isWanted: (kind: string) => boolean): Script {
    for (const place of eachNode.places(this.#view)) {
      if (isWanted(place.kind)) yield* this.#inOvertime(play(eachNode, place, this.#view));
    }
  }

  *#pursueOpenGoals(): Script {
    const view = this.#view;
    const attempts = new Map<string, number>();
    const attemptsAt = ({ goal }: ScenarioGoal): number => attempts.get(goal.id) ?? 0;
    const isOpen = (each: ScenarioGoal): boolean => !isMet(each.goal) && attemptsAt(each) < each.attemptsMax;
    const nextOpen = (): ScenarioGoal | undefined => (this.#hasOvertime() ? scenarioGoals(view).find(isOpen) : undefined);
    do {
      for (let open = nextOpen(); open !== undefined; open = nextOpen()) {
        attempts.set(open.goal.id, attemptsAt(open) + 1);
        yield* this.#inOvertime(open.attempt());
      }
      // This wait may show that a link is busy, which gives it required goals.
      if (view.decided().aims?.added.length !== 0) yield* awaitWork();
    } while (nextOpen() !== undefined);
    this.#pursuedLinks = view.links();
  }

  #inOvertime(script: Script): Script {
    return onlyWhile(() => this.#hasOvertime(), script);
  }

  /** The required goals keep their whole overtime, however long this script takes. */
  *#outsideOvertime(script: Script): Script {
    const fromMs = this.#view.elapsedMs();
    yield* script;
    this.#overtimeEndMs += this.#view.elapsedMs() - fromMs;
  }

  #hasOvertime(): boolean {
    return this.#view.elapsedMs() < this.#overtimeEndMs && this.#wantsFault();
  }

  #wantsFault(): boolean {
    return this.#hasRoom() && !this.#view.hasViolation();
  }

  #hasRoom(): boolean {
    return this.#view.decided().faults.length < drawnFaultsMax;
  }
}
