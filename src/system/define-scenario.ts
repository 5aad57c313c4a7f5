/** The one value that a module needs for its `scenarios`. Everything else comes with the context of `run`. */
import type { FullScenario, Scenario, ScenarioPlace, ScenarioService } from '../core/index.ts';

/** Returns the scenario unchanged, and gives `run` the type of what `places` returns. */
export function defineScenario<Place extends ScenarioPlace = ScenarioService>(scenario: FullScenario<Place>): Scenario<Place> {
  return scenario;
}
