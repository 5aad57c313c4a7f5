/**
 * A scripted view for the tests of scenarios: no cluster, no clients. Each fault has its effect at
 * once, a role means the first node that could have it, and the nodes always work.
 */
import {
  type Command,
  defined,
  type FaultReport,
  type FaultSpec,
  type FaultStart,
  type FaultStep,
  type FullScenario,
  type Goal,
  hasGroup,
  type Injection,
  type Ms,
  type NodeActivity,
  type NodeId,
  type Plan,
  type ScenarioPlace,
  type Script,
  type ServicePlan,
  servicesOf,
} from '../../core/index.ts';
import { scenarioChecks } from '../../run/goals/scenario-checks.ts';
import { aimsOf, type WrittenAims } from '../../run/test-support/aims.ts';
import { raftSmokePlan } from '../../run/test-support/plan.ts';
import { resolved } from '../../system/test-support/resolve.ts';
import { DecisionLog } from '../decision-log.ts';
import { ReplicaReports } from '../replica-reports.ts';
import { declaredStatuses, judgeScenarios, type ScenarioVerdict } from '../results.ts';
import type { RunView, ServiceLink } from '../run-view.ts';
import { ScenarioRunner } from '../runner.ts';

/** What `awaitWork` takes after the last fault. */
const REST_MS: Ms = 200;

export function service(name: string, replicas = 1, more: Partial<ServicePlan> = {}): ServicePlan {
  const nodes = Array.from({ length: replicas }, (_, i) => `${name}-${i + 1}`);
  return { name, nodes, needs: [], runs: 'server', takesClients: false, hasLeader: false, ...more };
}

export function link(from: ServicePlan, to: ServicePlan, more: Partial<ServiceLink> = {}): ServiceLink {
  return { from, to, place: `${from.name} > ${to.name}`, useCount: 1, gapMs: 10, isBusy: true, roundTrips: 1, hasReplies: true, ...more };
}

/** The report of a reset that has lost this many replies on a link. */
export function lostReplies({ from, to }: ServiceLink, count: number): Partial<FaultReport> {
  const ends = { from: from.nodes[0] ?? '', to: to.nodes[0] ?? '' };
  return { effect: { broken: [{ ...ends, connections: count, requestsOpen: count, repliesLost: count }] } };
}

interface Setting {
  /** The names of the random faults. */
  readonly faults: readonly string[];
  /** Default: a cluster of n1, n2 and n3 from a module. */
  readonly services?: readonly ServicePlan[];
  readonly links?: readonly ServiceLink[];
  readonly leaders?: readonly NodeId[];
  /** Fields of the module. */
  readonly system?: object;
  readonly aims?: WrittenAims;
  readonly plan?: Partial<Plan>;
  readonly timeLimitMs?: Ms;
  readonly activity?: Partial<NodeActivity>;
  readonly view?: Partial<RunView>;
  /** Changes the report of a fault. */
  react?(step: FaultStep, atMs: Ms): Partial<FaultReport> | undefined;
}

export class ScriptedRun {
  readonly view: RunView;
  readonly runner: ScenarioRunner;
  /** The types of the commands so far. */
  readonly commands: string[] = [];
  nowMs: Ms = 0;
  readonly #setting: Setting;
  readonly #decisions: DecisionLog;
  readonly #reports: FaultReport[] = [];
  readonly #faultStarts = new Map<string, FaultStart>();
  readonly #unhealed = new Set<string>();
  readonly #endings = new Map<() => void, Ms>();

  constructor(setting: Setting) {
    const plan = planOf(setting);
    const services = servicesOf(plan.system);
    this.#setting = setting;
    this.#decisions = new DecisionLog(plan);
    this.view = {
      plan,
      system: resolved({ name: 'scripted', ...setting.system }),
      activity: {
        loadFromMs: 0,
        lastFaultEndMs: 0,
        servedAtMs: 0,
        isLoaded: true,
        faultStarts: this.#faultStarts,
        lastWriters: new Map(),
        writes: new Map(),
        acknowledgedAtMs: new Map(),
        failovers: new Set(),
        notNeededForWrites: new Set(),
        awaitingRecovery: new Map(),
        behind: new Set(),
        recovered: new Map(),
        restartedBeforeRecovery: new Map(),
        lacksProgress: () => false,
        hasAnswered: () => true,
        hasDialled: () => true,
        workedAtMs: () => this.nowMs,
        ...setting.activity,
      },
      clusters: hasGroup(plan, 'failover') ? services.flatMap(({ name, hasLeader }) => (hasLeader ? name : [])) : [],
      isStuck: () => false,
      replicas: new ReplicaReports(),
      counts: { okDuringFaults: 100, okInLoad: 100 },
      elapsedMs: () => this.nowMs,
      services: () => services,
      links: () => (setting.links ?? []).map((each) => ({ ...each, useCount: 1 + Math.floor(this.nowMs / each.gapMs) })),
      leaders: () => setting.leaders ?? [],
      isUp: () => true,
      epochOf: () => undefined,
      decided: () => this.#decisions.toPlan(),
      reports: () => this.#reports,
      hasViolation: () => false,
      majorityOutcome: () => undefined,
      ...setting.view,
    };
    this.runner = new ScenarioRunner(this.view, (name) => scenarioChecks(name, plan, this.view.system));
  }

  get steps(): readonly FaultStep[] {
    return this.view.decided().faults;
  }

  get startsMs(): Ms[] {
    return this.#reports.map(({ beganAtMs = 0 }) => beganAtMs);
  }

  /** Runs a script to its end. Returns its faults, like `kill db.one 1000`. */
  play(script: Script<unknown>): string[] {
    const countBefore = this.steps.length;
    for (let next = script.next(); next.done !== true; ) next = script.next(this.#carryOut(next.value));
    return this.steps.slice(countBefore).map((step) => `${step.kind} ${targetOf(step)} ${step.forMs ?? 'lasting'}`);
  }

  /** Plays a scenario at its first place, with these changes. */
  playFirst<Place extends ScenarioPlace>(scenario: FullScenario<Place>, changes?: Partial<Place>): string[] {
    const [place] = this.runner.placesOf(scenario);
    if (place === undefined) return [];
    return this.play(this.runner.play(scenario, changes === undefined ? place : Object.assign({}, place, changes)));
  }

  verdict(): ScenarioVerdict {
    return judgeScenarios(this.runner);
  }

  goal(id: string): Goal | undefined {
    return this.verdict().goals.find((goal) => goal.id === id);
  }

  /** Plays the scenario of a goal at its place. */
  attempt(id: string): string[] {
    const found = declaredStatuses(this.runner).find(({ goal }) => goal?.id === id);
    if (found?.place === undefined) throw new Error(`expected the goal ${id}`);
    return this.play(this.runner.play(found.of.scenario, found.place));
  }

  #carryOut(command: Command): unknown {
    this.commands.push(command.type);
    const lastEndMs = Math.max(this.nowMs, ...this.#reports.map(({ endedAtMs = 0 }) => endedAtMs));
    if (command.type === 'inject') return this.#inject(command);
    if (command.type === 'heal') this.#heal(command.id);
    if (command.type === 'sleep') this.#advanceTo(this.nowMs + command.ms);
    if (command.type === 'await-end') this.#advanceTo(lastEndMs);
    if (command.type === 'await-work') this.#advanceTo(lastEndMs + REST_MS);
    if (command.type === 'core') this.#decisions.choseMajority(command.core);
    if (command.type !== 'wait') return undefined;
    const endMs = this.nowMs + command.bound.ms;
    while (!command.condition() && this.nowMs < endMs) this.#advanceTo(this.nowMs + command.pollMs);
    return command.condition();
  }

  /** Only the report gets the end of such a fault. Its step stays as the script has injected it. */
  #heal(id: string | undefined): void {
    for (const [index, report] of this.#reports.entries()) {
      if ((id ?? report.id) === report.id && this.#unhealed.delete(report.id)) this.#reports[index] = { ...report, endedAtMs: this.nowMs };
    }
  }

  #advanceTo(nowMs: Ms): void {
    for (const [onEnd, atMs] of this.#endings) {
      if (atMs > nowMs) continue;
      this.nowMs = atMs;
      this.#endings.delete(onEnd);
      onEnd();
    }
    this.nowMs = nowMs;
  }

  #inject({ spec, forMs, onEnd, isBackground, id = this.#decisions.nextId(spec.kind) }: Injection): string {
    const { kind } = spec;
    const step = { ...spec, id, when: { atMs: this.nowMs }, ...defined({ forMs }) };
    const targets = this.#nodesOf(spec);
    const times = { beganAtMs: this.nowMs, endedAtMs: this.nowMs + (forMs ?? 0) };
    this.#decisions.injected(step);
    this.#faultStarts.set(id, { kind, targets, working: targets, leaders: this.view.leaders(), okCount: 10 });
    this.#reports.push({ id, kind, target: targets, state: 'in-force', ...times, ...this.#setting.react?.(step, this.nowMs) });
    if (forMs === undefined && isBackground !== true) this.#unhealed.add(id);
    if (onEnd !== undefined) this.#endings.set(onEnd, times.endedAtMs);
    return id;
  }

  #nodesOf(spec: FaultSpec): readonly NodeId[] {
    if ('from' in spec || spec.target === undefined) return [];
    const { target } = spec;
    if (typeof target !== 'string') return target;
    if (target === 'all') return this.view.plan.system.nodes;
    if (target.endsWith('leader')) return this.view.leaders();
    const { nodes } = this.view.services().find(({ name }) => target.split('.')[0] === name) ?? this.view.plan.system;
    if (nodes.includes(target)) return [target];
    return nodes.filter((node) => !this.view.leaders().includes(node)).slice(0, 1);
  }
}

function planOf({ faults, services, aims, plan, timeLimitMs = 20_000 }: Setting): Plan {
  const nodes = services?.flatMap((each) => each.nodes) ?? ['n1', 'n2', 'n3'];
  return {
    ...raftSmokePlan,
    system: { ...raftSmokePlan.system, from: './system.mjs', nodes, ...defined({ services }) },
    phases: { ...raftSmokePlan.phases, safetyMs: timeLimitMs, convergenceMs: 10_000, coreMs: 5000 },
    faultsDrawn: true,
    aims: aimsOf({ randomFaults: faults, overtimeMs: 60_000, ...aims }, services !== undefined),
    ...plan,
  };
}

function targetOf(spec: FaultSpec): string {
  return 'from' in spec ? `${spec.to}>${spec.from}` : String(spec.target);
}
