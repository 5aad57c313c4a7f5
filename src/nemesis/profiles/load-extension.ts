/**
 * Extends the load beyond the time limit: first for the scenarios that have not run yet, like those of the module, and then for those
 * whose goals are still open.
 */
import { awaitWork, checkRecovery, type Ms, restartsNodes, type Script, sleep, waitFor } from '../../core/index.ts';
import { eachNode, majorityServes } from '../../scenarios/index.ts';
import { onlyWhile, withSchedule } from '../combinators.ts';
import { declaredStatuses } from '../results.ts';
import type { ScenarioRunner } from '../runner.ts';
import { nameOfPlace, type PlaceStatus, type ScenarioCase } from '../scenario-case.ts';
import { databaseRound } from './databases.ts';
import { loadDuringFaults } from './load-during-faults.ts';

export class LoadExtension {
  readonly #runner: ScenarioRunner;
  #postponedMs: Ms = 0;

  constructor(runner: ScenarioRunner) {
    this.#runner = runner;
  }

  *run(): Script {
    const runner = this.#runner;
    const { view, run } = runner;
    yield* sleep(runner.endMs - view.nowMs());
    if (view.agenda.groups.includes('database') && !view.hasFailovers) yield* onlyWhile(() => this.#wantsFault(), this.#afterDrawnFaults());
    for (const each of runner.cases.filter(runsOnceHere)) {
      yield* this.postponedBy(onlyWhile(() => this.#wantsFault(), this.#onceAtEachPlace(each)));
    }
    if (!view.pursuesGoals) return;

    runner.isExtendedForGoals = true;
    yield* this.#whileItLasts(withSchedule(loadDuringFaults, { runner, wantedCount: run.plan.limits.minOkDuringFaults }));
    // Restarts come first, because they repair what the other faults break.
    yield* this.postponedBy(this.#eachNode(restartsNodes));
    yield* this.#pursueOpenGoals();
    yield* this.#eachNode((kind) => !restartsNodes(kind));
    for (const place of runner.placesOf(majorityServes)) yield* runner.play(majorityServes, place);
  }

  /** The required goals keep their whole extension, however long this script takes. */
  *postponedBy(script: Script): Script {
    const { view } = this.#runner;
    const fromMs = view.nowMs();
    yield* script;
    this.#postponedMs += view.nowMs() - fromMs;
  }

  *#afterDrawnFaults(): Script {
    const { run } = this.#runner;
    const { convergenceMs, readyTimeoutMs } = run.plan.phases;
    const haveEnded = (): boolean => run.reports().every(({ beganAtMs, endedAtMs }) => beganAtMs === undefined || endedAtMs !== undefined);
    if (!run.activity.isLoaded || !(yield* waitFor(haveEnded, { ms: convergenceMs + readyTimeoutMs }))) return;
    yield* databaseRound(this.#runner);
  }

  *#onceAtEachPlace(own: ScenarioCase): Script {
    const { scenario, view, attempts } = own;
    if (!scenario.uses.every(view.allows)) return;
    yield* awaitWork();
    for (const place of own.openPlaces()) {
      if (attempts.some(({ places, result }) => result !== undefined && places.includes(nameOfPlace(place)))) continue;
      // The executor cannot check the recovery before a restart that overlaps another fault.
      if (scenario.uses.some(restartsNodes)) yield* checkRecovery();
      yield* this.#runner.play(scenario, place);
      yield* awaitWork();
    }
  }

  *#eachNode(isWanted: (kind: string) => boolean): Script {
    for (const kind of this.#runner.placesOf(eachNode).filter(isWanted)) yield* this.#whileItLasts(this.#runner.play(eachNode, kind));
  }

  *#pursueOpenGoals(): Script {
    const runner = this.#runner;
    const counts = new Map<string | undefined, number>();
    const countAt = ({ goal }: PlaceStatus): number => counts.get(goal?.id) ?? 0;
    const isOpen = (each: PlaceStatus): boolean => each.result.state !== 'tested' && countAt(each) < each.attemptsMax;
    const nextOpen = () => (this.#lasts() ? declaredStatuses(runner).find(isOpen) : undefined);
    do {
      for (let open = nextOpen(); open?.place !== undefined; open = nextOpen()) {
        counts.set(open.goal?.id, countAt(open) + 1);
        yield* this.#whileItLasts(runner.play(open.of.scenario, open.place));
      }
      // This wait may show that a link is busy, which gives it required goals.
      if (runner.run.decided().aims?.added.length !== 0) yield* awaitWork();
    } while (nextOpen() !== undefined);
    runner.freezeLinks();
  }

  #whileItLasts(script: Script<unknown>): Script {
    return onlyWhile(() => this.#lasts(), script);
  }

  #lasts(): boolean {
    const { view, endMs, checkingMs } = this.#runner;
    const lengthMs = (view.plan.aims?.overtimeMs ?? 0) + this.#postponedMs + checkingMs;
    return view.nowMs() < endMs + lengthMs && this.#wantsFault();
  }

  #wantsFault(): boolean {
    return this.#runner.hasRoom() && !this.#runner.run.hasViolation();
  }
}

/** The failovers and the scenarios for databases have their rounds, and one of ours that declares a goal says there how often to attempt it. */
function runsOnceHere({ registration, scenario }: ScenarioCase): boolean {
  return (
    registration === undefined || (registration.group !== 'failover' && registration.group !== 'database' && scenario.goal === undefined)
  );
}
