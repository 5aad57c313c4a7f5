/**
 * Carries out the faults that a run adds, one after the other. A fault begins when the system works, so that it strikes under load. Before
 * a restart could repair a process that an earlier fault has left stuck, the recovery is judged.
 *
 * The methods are generators that yield what they wait for, because the phases of a run use no promises.
 */
import {
  brokenLinksOf,
  type Clock,
  drawInteger,
  drawnFaultsMax,
  type FaultSpec,
  type FaultStep,
  type Ms,
  type NodeId,
  type Plan,
  restartsNodes,
  roundMs,
  type ServicePlan,
  servicePlanOf,
} from '../../core/index.ts';
import type { DecisionLog, Nemesis } from '../../nemesis/index.ts';
import type { Activity } from './activity.ts';
import { dials, lastingServicesOf, linksInUse, type ServiceLink } from './places.ts';

/** Calls `done` when the wait is over. */
export type Wait = (done: () => void) => void;
export type Course<Result = void> = Generator<Wait, Result, void>;

const POLL_MS: Ms = 50;
/** How long a fault waits for all nodes to work. After that, probes and queries decide whether they have recovered. */
const WORK_WAIT_MS: Ms = 3000;
/** After a fault, the load goes on undisturbed for a time in this range. A fixed one would always strike the same phase of a worker's loop. */
const REST_MS = [100, 300] as const;

export interface StrikerOptions {
  /** The run's own copy. It gains each fault that is added. */
  readonly plan: Plan;
  readonly decisions: DecisionLog;
  readonly clock: Clock;
  readonly nemesis: Nemesis;
  readonly activity: Activity;
  /** Interrupts the load to probe and query the services. Calls back with whether all have recovered. */
  judgeRecovery(done: (hasRecovered: boolean) => void): void;
}

interface StrikeOptions {
  /** Called at the end of a fault that goes on beside the next ones. */
  readonly ended?: () => void;
  /** The fault does not wait for the nodes to work again. */
  readonly isAtOnce?: boolean;
  /** The caller goes on this long before the fault ends. */
  readonly overlapMs?: Ms;
}

export class Striker {
  /** A service has not recovered. No fault may follow, since it could repair the service. */
  isStuck = false;
  /** If the system is stuck: the nodes that have not worked since the last fault. */
  idleNodes: readonly NodeId[] = [];
  readonly #options: StrikerOptions;
  /** The faults that an earlier run of this plan has added. They take the place of the first ones of this run. */
  readonly #stored: FaultStep[];
  /** The nodes that did not work within the wait, although nothing was wrong with them. */
  readonly #quiet = new Set<NodeId>();
  /** Since the recovery was last judged: the services that were restarted, and whether there was any other fault. */
  readonly #restarted = new Set<ServicePlan>();
  #hasBrokenLinks = false;
  #pendingCount = 0;
  #lastEndMs: Ms = 0;

  constructor(options: StrikerOptions) {
    const { faults, aims } = options.plan;
    const isAdded = ({ id }: FaultStep): boolean => aims?.added.includes(id) === true;
    this.#options = options;
    this.#stored = faults.filter(isAdded);
    if (aims !== undefined) this.amend({ faults: faults.filter((step) => !isAdded(step)), aims: { ...aims, added: [] } });
  }

  /** The time since the load began. */
  get elapsedMs(): Ms {
    return this.#options.clock.now() - this.#options.activity.loadFromMs;
  }

  get canStrike(): boolean {
    return !this.isStuck && this.#options.plan.faults.length < drawnFaultsMax;
  }

  /** The checkers and the report read the same plan, so they know what the run has really done. */
  amend(changes: Partial<Plan>): void {
    Object.assign(this.#options.plan, changes);
  }

  links(): ServiceLink[] {
    const { plan, activity, clock } = this.#options;
    return linksInUse({ plan, activity, nowMs: clock.now() });
  }

  /** The replies that resets have kept from this service so far. */
  repliesLostBy({ nodes }: ServicePlan): number {
    const broken = this.#options.nemesis.reports().flatMap(({ effect }) => brokenLinksOf(effect));
    return broken.reduce((sum, { from, repliesLost }) => sum + (nodes.includes(from) ? repliesLost : 0), 0);
  }

  /** An id that no fault of the plan has: `r3` for a reset, `f3` for others. */
  nextId(kind: string): string {
    const prefix = kind === 'reset' ? 'r' : 'f';
    const taken = new Set([...this.#options.plan.faults, ...this.#stored].map(({ id }) => id));
    let number = 1;
    while (taken.has(`${prefix}${number}`)) number += 1;
    return `${prefix}${number}`;
  }

  *sleep(ms: Ms): Course {
    if (ms > 0) yield (done) => void this.#options.clock.timer(roundMs(ms), done);
  }

  /** Returns whether the condition came true within the bound. */
  *until(condition: () => boolean, boundMs: Ms): Course<boolean> {
    const endMs = this.elapsedMs + boundMs;
    while (!condition() && this.elapsedMs < endMs) yield* this.sleep(POLL_MS);
    return condition();
  }

  /** Begins a fault, and waits for its end. A reset or a fault without a duration goes on beside the next ones instead. */
  *strike(spec: FaultSpec, forMs: Ms | undefined, { ended = () => {}, isAtOnce = false, overlapMs = 0 }: StrikeOptions = {}): Course {
    const { plan } = this.#options;
    const { when: _, ...wanted } = this.#stored.shift() ?? { ...spec, id: this.nextId(spec.kind), when: {}, ...(forMs && { forMs }) };
    const isBeside = wanted.kind === 'reset' || wanted.forMs === undefined;
    if (!isBeside && !isAtOnce) yield* this.awaitWork();
    if (this.#wouldHide(wanted)) yield* this.#judgeRecovery();
    if (!this.canStrike || plan.aims === undefined) return ended();
    const step: FaultStep = { ...wanted, when: { atMs: Math.round(this.elapsedMs) } };
    this.amend({ faults: [...plan.faults, step], aims: { ...plan.aims, added: [...plan.aims.added, step.id] } });
    this.#options.decisions.injected(step);
    if (restartsNodes(step.kind)) for (const service of this.#servicesOf(step)) this.#restarted.add(service);
    else if (step.forMs !== undefined) this.#hasBrokenLinks = true;
    if (!isBeside && overlapMs === 0) return yield (done) => this.#begin(step, done);
    this.#begin(step, ended);
    if (!isBeside) yield* this.sleep((step.forMs ?? 0) - overlapMs);
  }

  /** A reset that waits for requests ends as soon as it has made all its strikes. */
  #begin(step: FaultStep, done: () => void): void {
    const { nemesis, clock } = this.#options;
    let isOver = false;
    if (step.forMs !== undefined) this.#pendingCount += 1;
    const added = nemesis.add(step, () => {
      isOver = true;
      this.#pendingCount -= 1;
      this.#lastEndMs = clock.now();
      done();
    });
    const endIfSpent = (count: number): void => {
      if (isOver) return;
      if (brokenLinksOf(added.report().effect).reduce((sum, { connections }) => sum + connections, 0) >= count) added.end();
      else clock.timer(POLL_MS, () => endIfSpent(count));
    };
    if (step.kind === 'reset' && step.loses !== undefined) endIfSpent(step.count ?? 1);
  }

  /** Carries out the stored faults that are left. */
  *strikeStored(): Course {
    for (let [step] = this.#stored; step !== undefined && this.canStrike; [step] = this.#stored) {
      yield* this.strike(step, step.forMs);
      yield* this.sleep(POLL_MS);
    }
  }

  /** Waits for the end of the resets that were begun. Each ends by itself. */
  *awaitResets(): Course {
    yield* this.until(() => this.#pendingCount <= 0, Number.POSITIVE_INFINITY);
  }

  /** Waits until every node has worked since the last fault ended. */
  *awaitWork(): Course {
    const { plan, activity, clock } = this.#options;
    yield* this.awaitResets();
    const sinceMs = Math.max(this.#lastEndMs, activity.lastFaultEndMs, activity.loadFromMs);
    const idle = (): NodeId[] => plan.system.nodes.filter((node) => activity.workedAtMs(node) <= sinceMs);
    const allWork = (): boolean => idle().every((node) => this.#quiet.has(node));
    yield* this.sleep(sinceMs + this.#restMs('rest') - clock.now());
    if (this.isStuck || allWork()) return;
    // The first request of a node that has just started is only its greeting.
    if (yield* this.until(allWork, WORK_WAIT_MS)) return yield* this.sleep(this.#restMs('start'));
    const idleBefore = idle();
    yield* this.#judgeRecovery();
    // A node that has only been slow, or has waited for a slow one, works again during the checks.
    if (this.isStuck) this.idleNodes = idle().filter((node) => idleBefore.includes(node) && this.#owesWork(node));
    for (const node of idle()) this.#quiet.add(node);
  }

  /** A node that only other nodes dial, like a database, is idle whenever they are. */
  #owesWork(node: NodeId): boolean {
    const { plan, activity } = this.#options;
    return servicePlanOf(plan.system, node)?.takesClients === true || activity.links().some(({ from }) => from === node);
  }

  /** A restart of a service also breaks the links of those that dial it. */
  #wouldHide(spec: FaultSpec): boolean {
    if (!restartsNodes(spec.kind)) return false;
    const links = this.links();
    const dialsRestarted = (service: ServicePlan): boolean => [...this.#restarted].some((other) => dials(service, other, links));
    return this.#hasBrokenLinks || this.#servicesOf(spec).some(dialsRestarted);
  }

  #servicesOf(spec: FaultSpec): readonly ServicePlan[] {
    const services = lastingServicesOf(this.#options.plan);
    const names = 'target' in spec ? [spec.target ?? []].flat() : [];
    const named = services.filter(({ name, nodes }) => names.some((each) => each.split('.')[0] === name || nodes.includes(each)));
    return named.length > 0 ? named : services;
  }

  /** A system without services shows its recovery under load, so its load is never interrupted. */
  *#judgeRecovery(): Course {
    const { plan, activity, judgeRecovery } = this.#options;
    if (plan.system.services === undefined || this.isStuck) return;
    yield (done) =>
      judgeRecovery((hasRecovered) => {
        this.isStuck = !hasRecovered;
        done();
      });
    if (this.isStuck) return;
    activity.allRecovered();
    this.#restarted.clear();
    this.#hasBrokenLinks = false;
    // The next fault must meet work in progress.
    yield* this.sleep(REST_MS[1] + this.#restMs('judged'));
  }

  #restMs(purpose: string): Ms {
    const { seed, faults } = this.#options.plan;
    return drawInteger(...REST_MS, seed, purpose, faults.length);
  }
}
