/** Prints a line for each scenario of a single run: on real processes as it ends, and otherwise when the run has ended. */
import type { Ms, RunVerdict } from '../../core/index.ts';
import { type PlayedScenario, playedScenarioLines, playedScenarios } from '../../report/index.ts';

const LOOK_EVERY_MS: Ms = 250;

export class ScenarioLines {
  readonly #print: (line: string) => void;
  /** The outcome that each line has shown, by the name of its scenario. */
  readonly #shown = new Map<string, PlayedScenario['outcome']>();
  #timer: NodeJS.Timeout | undefined;

  constructor(print: (line: string) => void) {
    this.#print = print;
  }

  /** A run that starts again has its lines again. */
  follow(ended: () => readonly PlayedScenario[] | undefined): void {
    clearInterval(this.#timer);
    this.#shown.clear();
    this.#timer = setInterval(() => this.#show(ended() ?? []), LOOK_EVERY_MS).unref();
  }

  /** The verdict may date a finding to a scenario that had passed so far. That one gets a second line. */
  finish(verdict: RunVerdict): void {
    clearInterval(this.#timer);
    // The effects of a planted bug would look like bugs of the system.
    if (verdict.expected !== true) this.#show(playedScenarios(verdict));
  }

  #show(scenarios: readonly PlayedScenario[]): void {
    const news = scenarios.filter(({ name, outcome }) => this.#shown.get(name) !== outcome);
    for (const { name, outcome } of news) this.#shown.set(name, outcome);
    for (const line of playedScenarioLines(news)) this.#print(line);
  }
}
