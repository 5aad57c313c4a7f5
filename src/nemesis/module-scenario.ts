/**
 * Runs a scenario of a user's module once at each of its places. The goal of a place is met when the
 * scenario has run to its end there, and each of its faults has had an effect.
 */
import {
  awaitWork,
  checkRecovery,
  type Goal,
  goal,
  heal,
  restartsNodes,
  type Scenario,
  type ScenarioPlace,
  type Script,
} from '../core/index.ts';
import { asScenario } from './combinators.ts';
import type { RunView } from './run-view.ts';
import { publicViewOf, ScenarioCall, type ScenarioChecks, type ScenarioResult } from './scenario-call.ts';
import { isAllowed } from './scenarios/allowed-faults.ts';

const PLACES_MAX = 100;

export class ModuleScenario {
  readonly #scenario: Scenario<ScenarioPlace>;
  readonly #view: RunView;
  readonly #checks: ScenarioChecks;
  /** By their names. Undefined until the scenario has had its turn. */
  #places: ReadonlyMap<string, ScenarioPlace> | undefined;
  readonly #results = new Map<string, ScenarioResult>();

  constructor(scenario: Scenario<ScenarioPlace>, view: RunView, checks: ScenarioChecks) {
    this.#scenario = scenario;
    this.#view = view;
    this.#checks = checks;
  }

  *run(): Script {
    if (this.#forbiddenKinds().length > 0) return;
    yield* awaitWork();
    this.#places ??= this.#checks.guard('places', () => this.#findPlaces());
    for (const [name, place] of this.#places) {
      if (this.#results.has(name)) continue;
      // The executor cannot check the recovery before a restart that overlaps another fault.
      if (this.#scenario.uses.some(restartsNodes)) yield* checkRecovery();
      const call = new ScenarioCall(this.#scenario, this.#view, this.#checks);
      const result = yield* asScenario(this.#scenario.name, call.run(place));
      yield* heal();
      this.#results.set(name, result);
      yield* awaitWork();
    }
  }

  goals(): Goal[] {
    const places = [...(this.#places?.keys() ?? [])];
    if (places.length > 0) return places.map((place) => this.#goalAt(place));
    const { name } = this.#scenario;
    const text = { id: name, scenario: name, what: `the scenario ${name} runs to its end`, test: `the scenario ${name}`, required: false };
    return [goal({ ...text, ...this.#whyNotRun() }, false)];
  }

  /** Says why the scenario is listed as not tested, which that line has no room for. */
  remarks(): string[] {
    const hasHadTurn = this.#forbiddenKinds().length > 0 || this.#results.size === this.#places?.size;
    if (!hasHadTurn || this.#view.plan.aims === undefined || this.#view.hasViolation()) return [];
    const open = this.goals().find(({ lack }) => lack !== undefined);
    return open === undefined ? [] : [`${open.lack}. ${open.advice}`];
  }

  #findPlaces(): Map<string, ScenarioPlace> {
    const view = publicViewOf(this.#view);
    const places = this.#scenario.places === undefined ? view.services : this.#scenario.places(view);
    if (!Array.isArray(places) || places.length > PLACES_MAX) {
      throw this.#checks.unexpected(`a list of at most ${PLACES_MAX} places`, places);
    }
    const byName = new Map<string, ScenarioPlace>();
    for (const place of places) {
      const name: unknown = typeof place === 'string' ? place : place?.name;
      if (typeof name !== 'string' || byName.has(name)) {
        throw this.#checks.unexpected('each place to be a different name, or to have one as `name`', place);
      }
      byName.set(name, place);
    }
    return byName;
  }

  #forbiddenKinds(): string[] {
    return this.#scenario.uses.filter((kind) => !isAllowed(kind, this.#view));
  }

  #whyNotRun(): { lack: string; advice: string } {
    const subject = `the scenario ${this.#scenario.name}`;
    const forbidden = this.#forbiddenKinds().join(', ');
    if (forbidden !== '') {
      const advice = `Name a fault of the kind ${forbidden} in --nemesis, \`nemesis.faults\` or \`defaultFaults\``;
      return { lack: `${subject} uses ${forbidden}, which this run does not generate`, advice };
    }
    if (this.#places?.size === 0) return { lack: `${subject} has no place`, advice: 'Let its `places` return one' };
    return { lack: `the faults ended before ${subject} had finished`, advice: 'Remove what has ended them' };
  }

  #goalAt(place: string): Goal {
    const { name } = this.#scenario;
    const subject = `the scenario ${name} at ${place}`;
    const text = {
      id: `${name}/${place}`,
      what: `${subject} runs to its end`,
      scenario: name,
      test: `the scenario ${name}`,
      place,
      required: false,
    };
    const result = this.#results.get(place);
    if (result === undefined) return goal({ ...text, ...this.#whyNotRun() }, false);
    const lack = result.whyUnfinished ?? this.#whyWithoutEffect(result.faults);
    const advice = 'See in the report what the nodes did meanwhile';
    return goal({ ...text, lack: `${subject} ${lack}`, advice }, lack === undefined && result.faults.join(', '));
  }

  #whyWithoutEffect(ids: readonly string[]): string | undefined {
    if (ids.length === 0) return 'injected no fault';
    const own = this.#view.reports().filter(({ id }) => ids.includes(id));
    const useless = own.find(({ state }) => state === 'idle' || state === 'missing');
    return useless && `injected ${useless.id} (${useless.kind}), which had no effect`;
  }
}
