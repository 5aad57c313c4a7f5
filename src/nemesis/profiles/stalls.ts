/**
 * The short stalls of the first round, which all come before its restarts. A usual partition or pause is one already if it lasts until
 * the callers give up, and that costs less than another fault. Further stalls get the rest of the agenda's `extraMs`.
 */
import { type FullScenarioView, type LinkView, type Ms, type Script, selectedItem } from '../../core/index.ts';
import { linksOf, repeatedStalls, type ShortStall, STALL_MAX_MS, showsGivingUp } from '../../scenarios/index.ts';
import type { ScenarioRunner } from '../runner.ts';
import type { FaultAtService } from './faults-at-services.ts';

/** The mean rest after a fault. One of the usual length would have it too. */
const USUAL_REST_MS: Ms = 200;

export class Stalls {
  readonly #runner: ScenarioRunner;
  #leftMs: Ms;

  constructor(runner: ScenarioRunner) {
    this.#runner = runner;
    this.#leftMs = selectedItem(runner.view.agenda, repeatedStalls.name)?.extraMs ?? 0;
  }

  /** This fault as a stall of at least its usual length. Undefined if it cannot be one, or the time is spent. */
  asStall(pair: FaultAtService, usualMs: Ms): Script | undefined {
    const { view, run } = this.#runner;
    const [place] = this.#runner.placesOf(repeatedStalls);
    const links = stalledBy(pair, view);
    const mostMs = Math.min(STALL_MAX_MS, usualMs + this.#leftMs);
    if (place === undefined || mostMs <= usualMs || !links.some(showsGivingUp) || run.hasViolation()) return undefined;
    const fault = pair.fault.drawAt(pair.service);
    return this.#insteadOfUsual({ ...place, links, fault, leastMs: usualMs, mostMs });
  }

  /** Stalls all dependencies for as long as another stall like the last one fits. */
  *repeat(): Script {
    const runner = this.#runner;
    const { view, run } = runner;
    let lastTookMs = 0;
    while (!run.hasViolation()) {
      const [place] = runner.placesOf(repeatedStalls);
      const roomMs = this.#leftMs - USUAL_REST_MS;
      if (place === undefined || roomMs < place.leastMs || this.#leftMs < lastTookMs) return;
      const fromMs = view.nowMs();
      yield* runner.play(repeatedStalls, { ...place, mostMs: Math.min(place.mostMs, roomMs) });
      lastTookMs = view.nowMs() - fromMs;
      this.#spend(lastTookMs);
    }
  }

  *#insteadOfUsual(stall: ShortStall): Script {
    const runner = this.#runner;
    const { view } = runner;
    yield* runner.play(repeatedStalls, stall);
    const { beganAtMs, endedAtMs } = view.faults().at(-1)?.report ?? {};
    if (beganAtMs === undefined || endedAtMs === undefined) return;
    const recoveryMs = view.activity.loadFromMs + view.nowMs() - endedAtMs;
    this.#spend(Math.max(0, endedAtMs - beganAtMs - stall.leastMs) + Math.max(0, recoveryMs - USUAL_REST_MS));
  }

  /** The stalls take no time from the other scenarios, or from the open goals after them. */
  #spend(ms: Ms): void {
    this.#leftMs -= ms;
    this.#runner.endMs += ms;
  }
}

/** With replicas, calls may go to another node. A paused service sends no calls of its own. */
function stalledBy({ service, fault }: FaultAtService, view: FullScenarioView): LinkView[] {
  if (service.nodes.length > 1 || fault.isBurst) return [];
  const links = linksOf(service, view).filter(({ from, to }) => from !== to);
  if (fault.kind === 'partition') return links;
  return fault.kind === 'pause' ? links.filter(({ to }) => to === service) : [];
}
