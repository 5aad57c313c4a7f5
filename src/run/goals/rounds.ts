/**
 * The generated faults of a system with services. Applications fail in the short time between two statements, which rare faults miss. So a
 * round begins with several resets a second, on links that are a little slow. Partitions, pauses and other faults of each service follow.
 * Restarts come last, and a service's before those of the services that it dials: no restart then repairs what an earlier fault has broken.
 */
import {
  drawInteger,
  drawItem,
  type FaultSpec,
  faultKindOf,
  type Ms,
  needsData,
  type ResetRule,
  restartsNodes,
  type ServicePlan,
} from '../../core/index.ts';
import { instantMs } from '../../nemesis/index.ts';
import type { DrawnFaults } from './drawn-faults.ts';
import { diallersFirst, isChatty, type ServiceLink } from './places.ts';
import type { Course, Striker } from './striker.ts';

const ROUND_MS: Ms = 20_000;
/** A longer run has longer rests, so that its faults stay within the maximum of a plan. */
const ROUNDS_MAX = 8;
/** The shares of a round, if it has all three parts. */
const shares = { resets: 0.35, others: 0.35, restarts: 0.3 } as const;
const RESET_GAP_MS = [60, 180] as const;
/** On loopback, a statement is on its way for such a short time that no kill would meet it. */
const LATENCY = { latencyMs: 3, jitterMs: 4 } as const;
/** A kill must often fall between two statements, so a service that starts quickly gets several. */
const REPEATS_MAX = 5;
/**
 * In the first round, a service gets this many even on a slow machine, unless one takes longer than `SLOW_REPEAT_MS`. A
 * worker gets the maximum, because no open call of a client shows that it is busy.
 */
const REPEATS_MIN = 3;
const SLOW_REPEAT_MS: Ms = 5000;
/** A pause that passes from replica to replica: its number of steps, and their length in relation to that of other faults. */
const ROLLING_PAUSE = { steps: 3, factor: 1.5 } as const;
const SHORT_MS: Ms = 100;
/** A transaction has several round trips, and each must lose its reply now and then. */
const SKIP_MAX = 4;
const STRIKES_PER_RESET = 3;
/** How long a reset waits for a worker that runs on a timer. */
const TIMER_WAIT_MS: Ms = 12_000;

/** Each link goes through these in turn. The first also reaches connections that only wait, like a subscription. */
const endings: readonly ResetRule[] = [
  { kind: 'reset' },
  { kind: 'reset', loses: 'reply', orderly: true },
  { kind: 'reset', loses: 'reply' },
  { kind: 'reset', loses: 'request' },
  { kind: 'reset', orderly: true },
  { kind: 'reset', loses: 'reply' },
  { kind: 'reset', loses: 'reply', orderly: true },
  { kind: 'reset', loses: 'request', orderly: true },
];

export class Rounds {
  readonly #striker: Striker;
  readonly #drawn: DrawnFaults;
  /** By the place of a link: how often it was reset, and its use when the last reset ended. */
  readonly #resets = new Map<string, { count: number; useCount: number }>();
  readonly #slowed = new Set<string>();
  /** For each worker that runs on a timer: the longest time that a reset has waited for it. */
  readonly #periodsMs = new Map<ServicePlan, Ms>();
  #pace = 1;

  constructor(striker: Striker, drawn: DrawnFaults) {
    this.#striker = striker;
    this.#drawn = drawn;
  }

  /** Unless the time limit is short, the first round is always completed. */
  *run(): Course {
    const { plan, names } = this.#drawn;
    const { safetyMs } = plan.phases;
    const kindOf = (name: string): string => this.#drawn.kindOf(name);
    const restarts = names.filter((name) => restartsNodes(kindOf(name)));
    // A service that was cut off has work waiting, so the pause that follows finds it busy.
    const others = names
      .filter((name) => kindOf(name) !== 'reset' && !restarts.includes(name))
      .sort((a, b) => Number(kindOf(b) === 'partition') - Number(kindOf(a) === 'partition'));
    const hasResets = names.some((name) => kindOf(name) === 'reset');
    const sum = (hasResets ? shares.resets : 0) + (others.length > 0 ? shares.others : 0) + (restarts.length > 0 ? shares.restarts : 0);
    const unitMs = Math.min(safetyMs, ROUND_MS) / sum;
    this.#pace = Math.max(1, safetyMs / (ROUNDS_MAX * ROUND_MS));
    let isWhole = (plan.aims?.overtimeMs ?? 0) > 0;
    do {
      const fromMs = this.#striker.elapsedMs;
      if (hasResets) yield* this.#breakLinks(unitMs * shares.resets);
      if (hasResets && isWhole) yield* this.#awaitTimers();
      yield* this.#strikeServices(others, unitMs * shares.others, isWhole);
      yield* this.#strikeServices(restarts, unitMs * shares.restarts, isWhole);
      yield* this.#striker.sleep(fromMs + SHORT_MS - this.#striker.elapsedMs);
      isWhole = false;
    } while (this.#striker.canStrike && this.#striker.elapsedMs + Math.min(safetyMs, ROUND_MS) / 4 < safetyMs);
  }

  *#breakLinks(lengthMs: Ms): Course {
    const striker = this.#striker;
    const { seed, phases } = this.#drawn.plan;
    const endMs = Math.min(phases.safetyMs, striker.elapsedMs + lengthMs * this.#pace);
    const pending = new Set<string>();
    for (let turn = 0; striker.elapsedMs < endMs && striker.canStrike; turn += 1) {
      const all = striker.links();
      // The links within a service get only the few resets that their goals need, unless there are no others.
      const between = all.some(({ from, to }) => from !== to) ? all.filter(({ from, to }) => from !== to) : all;
      const stateOf = ({ place }: ServiceLink) => this.#resets.get(place) ?? { count: 0, useCount: 0 };
      const inUseAgain = between.filter((link) => !pending.has(link.place) && link.useCount > stateOf(link).useCount);
      const [link] = inUseAgain.sort((a, b) => stateOf(a).count - stateOf(b).count);
      if (link !== undefined) {
        const { count } = stateOf(link);
        yield* this.#slowDown(link);
        pending.add(link.place);
        yield* this.#reset(link, count, () => {
          pending.delete(link.place);
          const useCount = striker.links().find(({ place }) => place === link.place)?.useCount ?? 0;
          this.#resets.set(link.place, { count: count + 1, useCount });
        });
      }
      yield* striker.sleep(drawInteger(...RESET_GAP_MS, seed, 'gap', turn) * this.#pace);
    }
  }

  /** A worker that runs on a timer sleeps through short resets. These wait for it, and each takes a later reply than the one before. */
  *#awaitTimers(): Course {
    const striker = this.#striker;
    const isMissed = ({ from, to, hasReplies }: ServiceLink): boolean =>
      from.runs === 'worker' && from !== to && hasReplies && striker.repliesLostBy(from) <= SKIP_MAX;
    for (const link of striker.links().filter(isMissed)) {
      yield* striker.awaitResets();
      for (let skip = 0; skip <= SKIP_MAX; skip += 1) {
        const [fromMs, lostBefore] = [striker.elapsedMs, striker.repliesLostBy(link.from)];
        const { spec } = this.#drawn.resetOf(link, { kind: 'reset', loses: 'reply', orderly: skip % 2 === 1, skip, count: 1 });
        yield* striker.strike(spec, TIMER_WAIT_MS);
        yield* striker.awaitResets();
        if (striker.repliesLostBy(link.from) === lostBefore) break;
        this.#periodsMs.set(link.from, Math.max(this.#periodsMs.get(link.from) ?? 0, Math.round(striker.elapsedMs - fromMs)));
      }
    }
  }

  *#slowDown({ from, to, place }: ServiceLink): Course {
    if (this.#slowed.has(place)) return;
    this.#slowed.add(place);
    yield* this.#striker.strike({ kind: 'delay', from: to.name, to: from.name, bothWays: true, ...LATENCY }, undefined);
  }

  *#reset(link: ServiceLink, count: number, ended: () => void): Course {
    const { seed } = this.#drawn.plan;
    const ending = endings[count % endings.length] ?? { kind: 'reset' };
    const loses = ending.loses === 'reply' && !link.hasReplies ? 'request' : ending.loses;
    // Each strike ends a call. If they came more often than once for each call, none would get to its last round trips.
    const [skipMin, skipMax] = isChatty(link) ? [Math.round(link.roundTrips / 2), Math.round(link.roundTrips * 1.5)] : [0, SKIP_MAX];
    const skip = drawInteger(skipMin, skipMax, seed, 'skip', link.place, count);
    const strikes = link.gapMs < SHORT_MS ? Math.max(STRIKES_PER_RESET, skipMin) : 1;
    const rule: ResetRule = loses === undefined ? ending : { ...ending, loses, skip, count: strikes };
    const { spec, forMs } = this.#drawn.resetOf(link, rule);
    yield* this.#striker.strike(spec, forMs, { ended });
  }

  /** Each service gets each of these faults. Without `isWhole`, the faults are shortened to fit, and those that do not fit are left out. */
  *#strikeServices(names: readonly string[], lengthMs: Ms, isWhole: boolean): Course {
    const striker = this.#striker;
    const { plan } = this.#drawn;
    const services = diallersFirst(plan, striker.links());
    const turns = services.flatMap((service) => names.filter((name) => this.#suits(name, service)).map((name) => ({ name, service })));
    const endMs = striker.elapsedMs + lengthMs * this.#pace;
    const sliceMs = lengthMs / turns.length;
    for (const [i, { name, service }] of turns.entries()) {
      if (!isWhole && i > 0 && striker.elapsedMs >= endMs) return;
      const fromMs = striker.elapsedMs;
      const spec = this.#drawn.draw(name, service);
      const asleepMs = spec.kind === 'partition' ? (this.#periodsMs.get(service) ?? 0) : 0;
      const lastingMs = this.#drawn.durationOf(name, service) + asleepMs;
      const isDialler = striker.links().some(({ from, to }) => from === service && to !== service);
      const canRoll = isWhole && isDialler && spec.kind === 'pause' && service.nodes.length > 1 && !service.hasLeader;
      if (canRoll && !this.#drawn.isBurst(name)) yield* this.#rollPause(service, lastingMs);
      else yield* striker.strike(spec, isWhole ? lastingMs : Math.round(Math.min(lastingMs, Math.max(SHORT_MS, sliceMs / 2))));
      const countMin = !isWhole ? 1 : service.runs === 'worker' ? REPEATS_MAX : REPEATS_MIN;
      if (this.#isRepeated(name, spec)) yield* this.#repeat(name, service, striker.elapsedMs + sliceMs / 2, countMin);
      yield* striker.sleep((striker.elapsedMs - fromMs) * (this.#pace - 1));
    }
  }

  /**
   * Only a pause of the replica that holds a lock or lease shows what happens when it expires, and nothing tells which replica that is. But
   * one that has just worked alone most likely holds it, so it is paused just before the previous one resumes.
   */
  *#rollPause({ name, nodes }: ServicePlan, usualMs: Ms): Course {
    const first = drawInteger(0, nodes.length - 1, this.#drawn.plan.seed, 'rolling pause', name);
    const pauseOf = (step: number): FaultSpec => ({ kind: 'pause', target: nodes.filter((_, i) => i === (first + step) % nodes.length) });
    const forMs = Math.round(usualMs * ROLLING_PAUSE.factor);
    for (let step = 0; step < ROLLING_PAUSE.steps; step += 1)
      yield* this.#striker.strike(pauseOf(step), forMs, { isAtOnce: step > 0, overlapMs: Math.min(SHORT_MS, forMs / 2) });
  }

  *#repeat(name: string, service: ServicePlan, endMs: Ms, countMin: number): Course {
    const striker = this.#striker;
    let tookMs = 0;
    for (let count = 1; count < REPEATS_MAX && striker.canStrike; count += 1) {
      const fromMs = striker.elapsedMs;
      if (fromMs >= endMs && (count >= countMin || tookMs > SLOW_REPEAT_MS)) return;
      const forMs = drawItem([instantMs, 2 * instantMs], this.#drawn.plan.seed, 'repeat', service.name, count);
      yield* striker.strike(this.#drawn.draw(name, service), forMs);
      tookMs = striker.elapsedMs - fromMs;
    }
  }

  #isRepeated(name: string, { kind }: FaultSpec): boolean {
    return kind === 'kill' || kind === 'power-cut' || this.#drawn.isBurst(name);
  }

  #suits(name: string, service: ServicePlan): boolean {
    const kind = this.#drawn.kindOf(name);
    const links = this.#striker.links();
    const hasNoLink = links.length > 0 && !links.some(({ from, to }) => from === service || to === service);
    if (kind === 'partition' && hasNoLink) return false;
    if (needsData(kind) && service.isDiskless === true) return this.#drawn.services.every(({ isDiskless }) => isDiskless === true);
    // A seed has drawn the nodes whose disks may be damaged, so such a fault comes once in a round.
    return faultKindOf(kind)?.damagesDisk !== true || service === this.#drawn.services[0];
  }
}
