/** The scenarios that a run has ended so far, for the lines that a terminal shows while it goes on. */
import {
  type FaultReport,
  firstIndex,
  type History,
  type HistoryEvent,
  isJsonObject,
  type Ms,
  type ScenarioResult,
} from '../../core/index.ts';
import { type PlayedScenario, playedScenarios } from '../../report/index.ts';
import { type IsReadOnly, measureRun, type ServiceRecord } from './figures.ts';

/** The recent operations are checked once a second. A scenario waits for that, so that a wrong answer in it is known first. */
const CHECKED_AFTER_MS: Ms = 1500;

/** A write that ends an outage may have been sent this long before the outage began. */
const WRITE_WAIT_MS: Ms = 5000;

export interface ScenariosSoFar {
  readonly scenarios: readonly ScenarioResult[];
  readonly faults: readonly FaultReport[];
  readonly service: ServiceRecord;
}

interface Sources {
  readonly history: History;
  readonly isReadOnly: IsReadOnly;
  /** Hides the secrets in a text that a module may have written. */
  mask(text: string): string;
  /** As in `RunPhases`. */
  scenariosEndedBy(untilMs: Ms, except: ReadonlySet<string>): ScenariosSoFar | undefined;
}

export class EndedScenarios {
  readonly #sources: Sources;
  readonly #ended: PlayedScenario[] = [];
  readonly #judged = new Set<string>();

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /**
   * Each scenario once, as it stood when it first ended. One that was not triggered is left to the verdict, because it may still be. After
   * a finding the list stays as it is: only the verdict can date that.
   */
  list(hasFinding: boolean): readonly PlayedScenario[] {
    const { history, isReadOnly, mask, scenariosEndedBy } = this.#sources;
    const nowMs = (history.at(-1)?.time ?? 0) / 1e6;
    const soFar = hasFinding ? undefined : scenariosEndedBy(nowMs - CHECKED_AFTER_MS, this.#judged);
    if (soFar === undefined) return this.#ended;
    const fromMs = Math.min(...soFar.scenarios.flatMap(({ spans }) => spans.map((span) => span.fromMs)));
    // An outage belongs to the scenario of its middle, so it may have begun as long before that scenario as has passed since.
    const load = loadSince(history, fromMs - (nowMs - fromMs) - WRITE_WAIT_MS);
    const figures = measureRun({ ...soFar, history: load, isReadOnly, results: {}, ratePerSecond: 0 });
    for (const { remark, ...scenario } of playedScenarios({ scenarios: soFar.scenarios, figures })) {
      // Its outage goes on, so its figure is not final. The later scenarios wait too, to keep their order.
      if (scenario.downtime?.isCutShort === true) break;
      this.#judged.add(scenario.name);
      if (scenario.outcome !== 'not-triggered') this.#ended.push(remark === undefined ? scenario : { ...scenario, remark: mask(remark) });
    }
    return this.#ended;
  }
}

/** The events since this time, after the one with which the load begins. A pass over all events would delay the clients. */
function loadSince(history: History, fromMs: Ms): HistoryEvent[] {
  const start = history.find(({ f, value }) => f === 'phase' && isJsonObject(value) && value['name'] === 'safety');
  const first = firstIndex(history.length, (i) => (history.at(i)?.time ?? 0) / 1e6 >= fromMs && i > (start?.index ?? -1));
  const recent = Array.from({ length: history.length - first }, (_, i) => history.at(first + i) ?? []).flat();
  return start === undefined ? recent : [start, ...recent];
}
