/**
 * Decides how long the load goes on, and which faults it gets besides those of the plan: the rounds of a system with services, and then a
 * fault for each goal that is still open, until none is or the overtime is used up.
 */
import {
  type CorePlan,
  drawItem,
  type FaultReport,
  type FaultSpec,
  faultKindOf,
  type Goal,
  isMet,
  type Ms,
  type NodeId,
  type ResolvedSystem,
  restartsNodes,
  whoServesWith,
} from '../../core/index.ts';
import { nodesIn } from './activity.ts';
import { DrawnFaults } from './drawn-faults.ts';
import { eachNodeGoals, kindsForEachNode, targetsLeft } from './each-node.ts';
import { type Aim, type AimedGoal, faultGoals } from './fault-goals.ts';
import type { LoadCounts } from './load-counts.ts';
import { linksInUse, type ServiceLink } from './places.ts';
import { Rounds } from './rounds.ts';
import { type Course, Striker, type StrikerOptions } from './striker.ts';
import { loadOwedMs, UPGRADE_OVERTIME_MAX_MS } from './upgrades.ts';

/** The load before the first fault. */
const CALM_MS: Ms = 500;
/** A required goal or one of a link gets this many faults, any other one a single fault. */
const ATTEMPTS_MAX = 3;
/** How often the kills and pauses of a plan are repeated, if too few operations have met them. */
const REPEATS_MAX = 4;
/** How much longer the load may go on to reach `limits.minOk`. */
const LOAD_OVERTIME_MAX_MS: Ms = 60_000;

export interface AimerOptions extends StrikerOptions {
  readonly system: ResolvedSystem;
  readonly counts: LoadCounts;
  /** Whether the outcome is certain, so that open goals no longer matter. */
  isDecided(): boolean;
}

export class Aimer {
  readonly #options: AimerOptions;
  readonly #striker: Striker;
  readonly #drawn: DrawnFaults;
  /** The number of faults that were aimed at each goal, by `keyOf`. */
  readonly #attempts = new Map<string, number>();
  /** The links when the last fault could have been aimed. Later traffic, like that of a queue that drains, makes no goal required. */
  #aimedLinks: readonly ServiceLink[] | undefined;
  /** How long the faults for each node have taken. The required goals keep their whole overtime. */
  #eachNodeMs: Ms = 0;
  #isStopped = false;
  /** When the load ended. */
  #endedAtMs: Ms | undefined;

  constructor(options: AimerOptions) {
    this.#options = options;
    this.#striker = new Striker(options);
    this.#drawn = new DrawnFaults(options.plan, options.system);
  }

  /** Whether a node has not recovered from a fault, so that the final checks must see it as it is. */
  get isStuck(): boolean {
    return this.#striker.isStuck;
  }

  remarks(): string[] {
    const { isStuck, idleNodes } = this.#striker;
    const last = this.#options.plan.faults.at(-1);
    if (!isStuck || last === undefined) return [];
    const idle = idleNodes.length === 0 ? '' : ` (${idleNodes.join(', ')} had stopped working)`;
    return [
      `the faults ended after ${last.id} (${last.kind}), because the system then failed its checks${idle}, and a restart could have hidden that`,
    ];
  }

  /** To be called when the load begins. Calls `done` when it may end, unless `stop` was called. */
  begin(done: () => void): void {
    const course = this.#course();
    const proceed = (): void => {
      if (this.#isStopped) return;
      const next = course.next();
      if (next.done === true) done();
      else next.value(proceed);
    };
    proceed();
  }

  stop(): void {
    this.#isStopped = true;
    this.#endedAtMs ??= this.#options.clock.now();
  }

  goals(faults: readonly FaultReport[]): Goal[] {
    const { plan, activity } = this.#options;
    return [...this.#aimedGoals(faults).map(({ goal }) => goal), ...eachNodeGoals(plan, activity)];
  }

  #aimedGoals(faults: readonly FaultReport[] = this.#options.nemesis.reports()): AimedGoal[] {
    const { plan, system, activity, clock } = this.#options;
    const aimedKinds = this.#drawn.names.map((name) => this.#drawn.kindOf(name));
    const nowMs = this.#endedAtMs ?? clock.now();
    const links = linksInUse({ plan, activity, nowMs }).map((link) => {
      if (this.#aimedLinks === undefined) return link;
      return this.#aimedLinks.find(({ place }) => place === link.place) ?? { ...link, isBusy: false };
    });
    return faultGoals({ plan, system, activity, faults, links, aimedKinds, nowMs });
  }

  *#course(): Course {
    const { plan } = this.#options;
    const striker = this.#striker;
    if (plan.aims === undefined) yield* striker.sleep(plan.phases.safetyMs);
    else {
      if (plan.system.services !== undefined) yield* this.#rounds();
      if (!striker.isStuck) yield* striker.sleep(plan.phases.safetyMs - striker.elapsedMs);
      yield* this.#repeatFaults();
      yield* this.#strikeEachNode(restartsNodes);
      // The last wait may show that a link is busy, which gives it required goals.
      do {
        yield* this.#aimAtOpenGoals();
        yield* striker.strikeStored();
        if (plan.aims.added.length > 0 && plan.aims.overtimeMs > 0) yield* striker.awaitWork();
      } while (this.#nextOpenGoal() !== undefined);
      this.#aimedLinks = striker.links();
      yield* this.#strikeEachNode((kind) => !restartsNodes(kind));
      yield* this.#prepareCore();
    }
    yield* this.#loadUpgradedNodes();
    yield* this.#completeLoad();
  }

  /** Logins and first requests can take seconds, and faults that strike them would keep the load from ever beginning. */
  *#rounds(): Course {
    const { plan, activity } = this.#options;
    const { safetyMs } = plan.phases;
    yield* this.#striker.until(() => activity.isLoaded, safetyMs / 2);
    yield* this.#striker.sleep(Math.min(CALM_MS, safetyMs / 10));
    yield* new Rounds(this.#striker, this.#drawn).run();
    yield* this.#striker.awaitResets();
  }

  /** Few operations succeed during the faults of a single server. If a few more rounds can be enough, its kills and pauses are repeated. */
  *#repeatFaults(): Course {
    const { plan, nemesis, counts } = this.#options;
    const wanted = plan.limits.minOkDuringFaults;
    if (plan.aims?.overtimeMs === 0 || (1 + REPEATS_MAX) * counts.okDuringFaults < wanted) return;
    const round = nemesis.reports().filter(({ kind }) => kind === 'kill' || kind === 'pause');
    for (const repeats of Array.from({ length: REPEATS_MAX }, () => round).flat()) {
      if (counts.okDuringFaults >= wanted || !this.#mayAddFault()) return;
      const fault = repeats.state === 'in-force' ? this.#faultFor({ repeats }) : undefined;
      if (fault === undefined) continue;
      yield* this.#striker.strike(fault.spec, fault.forMs);
      yield* this.#striker.awaitWork();
    }
  }

  *#strikeEachNode(isWanted: (kind: string) => boolean): Course {
    const { plan, activity } = this.#options;
    const { durationMs = 0, overtimeMs = 0 } = plan.aims ?? {};
    const striker = this.#striker;
    const fromMs = striker.elapsedMs;
    const haveRecovered = (): boolean => ![...activity.owing.keys()].some((node) => activity.hasAnswered(node));
    for (const kind of overtimeMs === 0 ? [] : kindsForEachNode(plan).filter(isWanted)) {
      for (const name of targetsLeft(kind, plan, activity)) {
        // A restart could hide that a node is stuck.
        if (!this.#mayAddFault() || (restartsNodes(kind) && !(yield* striker.until(haveRecovered, plan.phases.convergenceMs)))) break;
        const target = plan.system.nodes.includes(name) ? [name] : name;
        const [spec] = this.#drawn.services.map((service) => this.#drawn.drawKind(kind, service, target));
        if (spec !== undefined) yield* striker.strike(spec, durationMs);
        // The node gets time to catch up before the next one goes down.
        if (restartsNodes(kind)) yield* striker.sleep(durationMs);
        yield* striker.awaitWork();
      }
    }
    this.#eachNodeMs += striker.elapsedMs - fromMs;
  }

  #mayAddFault(): boolean {
    const { plan } = this.#options;
    const hasTime = this.#striker.elapsedMs - this.#eachNodeMs < plan.phases.safetyMs + (plan.aims?.overtimeMs ?? 0);
    return hasTime && this.#striker.canStrike && !this.#options.isDecided();
  }

  /** The recovery of a node comes last, because the faults for other goals may restart it. */
  *#aimAtOpenGoals(): Course {
    const striker = this.#striker;
    for (let open = this.#nextOpenGoal(); open !== undefined; open = this.#nextOpenGoal()) {
      const key = keyOf(open.goal);
      this.#attempts.set(key, (this.#attempts.get(key) ?? 0) + 1);
      const fault = open.aim && this.#faultFor(open.aim);
      if (fault === undefined) continue;
      // A reset does not wait for the nodes by itself.
      if (fault.spec.kind === 'reset') yield* striker.awaitWork();
      yield* striker.strike(fault.spec, fault.forMs);
      yield* striker.awaitResets();
    }
  }

  /** Undefined if no goal deserves another fault, or if the run may add none. */
  #nextOpenGoal(): AimedGoal | undefined {
    if (!this.#mayAddFault()) return undefined;
    return this.#aimedGoals().find(({ goal, aim }) => {
      if (aim === undefined || isMet(goal)) return false;
      return (this.#attempts.get(keyOf(goal)) ?? 0) < (goal.required || 'link' in aim ? ATTEMPTS_MAX : 1);
    });
  }

  #faultFor(aim: Aim): { spec: FaultSpec; forMs: Ms } | undefined {
    const { plan } = this.#options;
    const durationMs = plan.aims?.durationMs ?? 0;
    if ('link' in aim) return this.#drawn.resetOf(aim.link, aim.rule);
    if ('kind' in aim) {
      const spec = this.#drawn.drawKind(aim.kind, aim.service, aim.target);
      return spec && { spec, forMs: aim.forMs ?? durationMs };
    }
    const step = plan.faults.find(({ id }) => id === aim.repeats.id);
    if (step === undefined) return undefined;
    const { id: _id, when: _when, until: _until, forMs = durationMs, ...spec } = step;
    return { spec: 'from' in spec || spec.target === undefined ? spec : { ...spec, target: nodesIn(aim.repeats.target) }, forMs };
  }

  /** The core phase leaves out a node that matters. It kills none that may be stuck: the final checks judge that node instead. */
  *#prepareCore(): Course {
    const { plan, activity } = this.#options;
    if (plan.core === undefined || plan.phases.coreMs === 0 || plan.aims?.overtimeMs === 0) return;
    const core = this.#aimedCore(plan.core);
    this.#striker.amend({ core });
    this.#options.decisions.choseCore(core);
    const killed = core.stops.flatMap(({ node, how }) => (how === 'dead' && activity.hasAnswered(node) ? node : []));
    const haveRecovered = (): boolean => killed.every((node) => !activity.owing.has(node));
    if (!(yield* this.#striker.until(haveRecovered, plan.phases.convergenceMs + plan.phases.coreMs))) this.#striker.isStuck = true;
  }

  /** A node without which no write has succeeded comes first, then the drawn ones, then the leader. */
  #aimedCore(drawn: CorePlan): CorePlan {
    const { plan, system, activity, nemesis } = this.#options;
    const { nodes, config } = plan.system;
    const isSpare = (node: NodeId): boolean =>
      whoServesWith(system, config)({ nodes, up: nodes.filter((other) => other !== node), cuts: [] }).length > 0;
    const wasAway = (node: NodeId): boolean => [...activity.moments.values()].some(({ struck }) => struck.includes(node));
    const leaders = nemesis.leaders();
    const needed = leaders.length > 0 ? undefined : nodes.find((node) => wasAway(node) && !activity.spared.has(node) && isSpare(node));
    const kinds = this.#drawn.names.map((name) => this.#drawn.kindOf(name));
    const hows = [...(kinds.includes('kill') ? ['dead'] : []), ...(kinds.includes('partition') ? ['cut-off'] : [])];
    const [how] = hows;
    const isOwnChoice = drawn.stops.some((stop) => stop.how !== 'dead' && stop.how !== 'cut-off') || nemesis.reports().some(tookDisk);
    if (how === undefined || isOwnChoice) return drawn;
    if (needed === undefined && drawn.stops.length > 0)
      return { ...drawn, stops: drawn.stops.map((stop) => (hows.includes(stop.how) ? stop : { ...stop, how })) };
    const spare = (leaders.length > 0 ? leaders : nodes).filter(isSpare);
    const node = needed ?? (spare.length > 0 ? drawItem(spare, plan.seed, 'core', 'aimed') : undefined);
    return node === undefined ? drawn : { stops: [{ node, how }], cuts: [] };
  }

  /** Orderly stops and other faults can make an upgrade outlast the phase. */
  *#loadUpgradedNodes(): Course {
    const { plan, nemesis, clock } = this.#options;
    for (let waitedMs = 0; waitedMs < UPGRADE_OVERTIME_MAX_MS; ) {
      const owedMs = Math.min(loadOwedMs(plan, nemesis.reports, clock.now()), UPGRADE_OVERTIME_MAX_MS - waitedMs);
      if (owedMs <= 0) return;
      yield* this.#striker.sleep(owedMs);
      waitedMs += owedMs;
    }
  }

  /** On a slow machine, the time limit may pass before the wanted number of operations has succeeded. */
  *#completeLoad(): Course {
    const { plan, counts } = this.#options;
    const { minOk = 0 } = plan.limits;
    const mayEnd = (): boolean => counts.okInSafety >= minOk || this.isStuck || this.#options.isDecided();
    yield* this.#striker.until(mayEnd, LOAD_OVERTIME_MAX_MS);
  }
}

function keyOf({ what, test, lack }: Goal): string {
  return `${what} ${test === 'recovery' ? '' : lack}`;
}

/** The drawn core already does without the nodes whose disks are damaged. */
function tookDisk({ kind }: FaultReport): boolean {
  return faultKindOf(kind)?.damagesDisk === true;
}
