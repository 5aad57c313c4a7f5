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

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /** Each scenario once, as it stood after its first turn. After a finding the list stays as it is: only the verdict can date that. */
  list(hasFinding: boolean): readonly PlayedScenario[] {
    const { history, isReadOnly, mask, scenariosEndedBy } = this.#sources;
    const nowMs = (history.at(-1)?.time ?? 0) / 1e6;
    const listed = new Set(this.#ended.map(({ name }) => name));
    const soFar = hasFinding ? undefined : scenariosEndedBy(nowMs - CHECKED_AFTER_MS, listed);
    if (soFar === undefined) return this.#ended;
    const fromMs = Math.min(...soFar.scenarios.flatMap(({ spans }) => spans.map((span) => span.fromMs)));
    const figures = measureRun({ ...soFar, history: loadSince(history, fromMs), isReadOnly, results: {}, ratePerSecond: 0 });
    for (const { remark, ...scenario } of playedScenarios({ scenarios: soFar.scenarios, figures })) {
      this.#ended.push(remark === undefined ? scenario : { ...scenario, remark: mask(remark) });
    }
    return this.#ended;
  }
}

/** The events since this time, after the one with which the load begins. A pass over all events would delay the clients. */
function loadSince(history: History, fromMs: Ms): HistoryEvent[] {
  const start = history.find(({ f, value }) => f === 'phase' && isJsonObject(value) && value['name'] === 'safety');
  const first = firstIndex(history.length, (i) => (history.at(i)?.time ?? 0) / 1e6 >= fromMs);
  const recent = Array.from({ length: history.length - first }, (_, i) => history.at(first + i) ?? []).flat();
  return start === undefined ? recent : [start, ...recent];
}
