/**
 * The goals that the kinds of faults declare, for each service and for each link that is in use. An open goal has an aim if a fault could
 * meet it. The usual kinds have their goals even if the plan has left them out, so that a pass can say what it has not tested.
 */
import {
  type AnyFault,
  brokenLinksOf,
  declaresWhoServes,
  defaultTiming,
  type FaultGoal,
  type FaultReport,
  type FaultSpec,
  faultKindOf,
  type Goal,
  type LinkGoal,
  type Ms,
  type NodeId,
  needsData,
  nodesWithDataOf,
  type Plan,
  type ResolvedSystem,
  type ServicePlan,
  serviceOf,
  stateUnder,
} from '../../core/index.ts';
import { formatDuration, plural } from '../../report/index.ts';
import type { Activity, Moment } from './activity.ts';
import { goal, nameFault } from './goal.ts';
import { isChatty, lastingServicesOf, nameOf, type ServiceLink } from './places.ts';

/** With this many, the last round trip of a call is missed in about one run of thirty. */
const LOST_REPLIES_PER_ROUND_TRIP = 6;
/**
 * Most requests between the nodes of a cluster are heartbeats and reads, which may be repeated without harm. So a link with enough traffic
 * loses many replies, and lets the repeated requests pass between them.
 */
const manyReplies = { count: 60, skip: 2 } as const;
const MIXED_GAP_MAX_MS: Ms = 200;

const usualKinds = ['kill', 'pause', 'partition', 'reset'];
/** If the leader is unknown, each node must be away for long, but no more than this many. */
const LONG_FAULTS_MAX = 5;

/** A fault that may meet a goal. */
export type Aim =
  | { readonly kind: string; readonly service: ServicePlan; readonly target?: string | readonly NodeId[]; readonly forMs?: Ms }
  | { readonly link: ServiceLink; readonly rule: LinkGoal['rule'] }
  | { readonly repeats: FaultReport };

export interface AimedGoal {
  readonly goal: Goal;
  readonly aim?: Aim | undefined;
}

export interface RunSoFar {
  readonly plan: Plan;
  readonly system: ResolvedSystem;
  readonly activity: Activity;
  readonly faults: readonly FaultReport[];
  readonly links: readonly ServiceLink[];
  /** The kinds that the run may add. */
  readonly aimedKinds: readonly string[];
  readonly nowMs: Ms;
}

interface Strike extends Moment {
  readonly report: FaultReport;
}

/** One kind of fault in one run. */
interface KindInRun extends RunSoFar {
  readonly kind: string;
  /** Its faults that were in force. */
  readonly strikes: readonly Strike[];
  /** Whether the run goes on until the goals of this kind are met. */
  readonly isPursued: boolean;
  readonly advice: string;
}

export function faultGoals(run: RunSoFar): AimedGoal[] {
  const { plan, system, activity, faults, aimedKinds, links } = run;
  const kinds = new Set([...usualKinds, ...aimedKinds, ...plan.faults.map(({ kind }) => kind)]);
  const all = [...kinds].flatMap((kind) => {
    const strikes = faults.flatMap((report) => {
      const moment = report.kind === kind && report.state === 'in-force' && !report.ofCore ? activity.moments.get(report.id) : undefined;
      return moment === undefined ? [] : [{ ...moment, report }];
    });
    const described = faultKindOf(kind, system.catalog.faults);
    const isPursued = aimedKinds.includes(kind) && (plan.aims?.overtimeMs ?? 0) > 0 && canBeAimed(described, run, kind);
    const ofKind = { ...run, kind, strikes, isPursued, advice: adviceFor(kind, run, isPursued) };
    return (described?.goals ?? []).flatMap((declared) => goalsOf(declared, ofKind, links));
  });
  return [...withoutRepeats(all), ...lastingServicesOf(plan).flatMap((service) => recoveryGoals(service, run))];
}

/** Only some nodes may ever lose a disk or lie, and a seed has drawn which. */
function canBeAimed(described: AnyFault | undefined, { system }: RunSoFar, kind: string): boolean {
  return described?.damagesDisk !== true && system.catalog.faults?.[kind]?.liarsMax === undefined;
}

function adviceFor(kind: string, { plan, aimedKinds }: RunSoFar, isPursued: boolean): string {
  if (isPursued) return 'See in the logs why it did not work, or raise the weight of its actions or the rate';
  if (aimedKinds.includes(kind)) return 'Raise the time limit';
  return plan.faultsDrawn === true && plan.aims === undefined ? 'Run more seeds' : `Add ${kind} to the faults`;
}

function goalsOf(declared: FaultGoal, run: KindInRun, links: readonly ServiceLink[]): AimedGoal[] {
  const services = lastingServicesOf(run.plan);
  switch (declared.of) {
    case 'service':
      return services.flatMap((service) => serviceGoals(declared, service, run, links));
    case 'disk':
      return diskGoals(declared, run);
    case 'failover':
      return services.flatMap((service) => failoverGoals(declared, service, run));
    case 'link':
      return links.flatMap((link) => linkGoals(declared, link, run));
    // One goal for each service covers all such kinds.
    case 'recovery':
      return [];
    default:
      return declared satisfies never;
  }
}

/** Kinds may share a goal, as kills and pauses share the long outage. Any of them can meet it. */
function withoutRepeats(goals: readonly AimedGoal[]): AimedGoal[] {
  const rank = ({ goal: { evidence }, aim }: AimedGoal): number => (evidence !== undefined ? 2 : aim !== undefined ? 1 : 0);
  const best = new Map<string, AimedGoal>();
  for (const each of goals) {
    const other = best.get(each.goal.what);
    if (other === undefined || rank(each) > rank(other)) best.set(each.goal.what, each);
  }
  return [...best.values()];
}

type Declared<Of extends FaultGoal['of']> = Extract<FaultGoal, { of: Of }>;

function serviceGoals(declared: Declared<'service'>, service: ServicePlan, run: KindInRun, links: readonly ServiceLink[]): AimedGoal[] {
  const { kind, strikes, plan, isPursued, advice } = run;
  const isOnLinks = faultKindOf(kind, run.system.catalog.faults)?.acts === undefined;
  if (kind === 'partition' && plan.system.nodes.length === 1) return [];
  const own = links.filter(({ from, to }) => from === service || to === service);
  // A fault of links finds nothing at a service that has none, though the links of other services are seen.
  if (isOnLinks && links.length > 0 && own.length === 0) return [];
  const strike = strikes.find(({ working }) => working.some((node) => service.nodes.includes(node)));
  const name = nameOf(service);
  const text = {
    what: `${name} ${declared.event} under load`,
    test: declared.test,
    place: name,
    lack: `no ${kind} struck ${name} while it was working`,
    required: isPursued && declared.mayBeIdle !== true && (!isOnLinks || own.some(({ isBusy }) => isBusy)),
    advice,
  };
  return [{ goal: goal(text, strike && evidenceOf(strike)), aim: isPursued ? { kind, service } : undefined }];
}

function evidenceOf({ report, okCount }: Strike): string {
  return `${nameFault(report)}, after ${plural(okCount, 'acknowledged operation')}`;
}

/** A service may keep no data. But if no struck disk had any, the data is probably where no disk fault reaches it. */
function diskGoals({ test, event }: Declared<'disk'>, { kind, strikes, plan, isPursued, advice }: KindInRun): AimedGoal[] {
  const withData = ({ report, struck }: Strike): readonly NodeId[] => nodesWithDataOf(report.effect) ?? struck;
  const isStruck = (node: NodeId): boolean => strikes.some(({ struck }) => struck.includes(node));
  const elsewhere = 'Let the node keep its data in its data folder';
  const ofServices = lastingServicesOf(plan)
    .filter(({ isDiskless }) => isDiskless !== true || !needsData(kind))
    .map((service): AimedGoal => {
      const name = nameOf(service);
      const isOwn = (node: NodeId): boolean => service.nodes.includes(node);
      const strike = strikes.find((each) => withData(each).some(isOwn));
      const unstruck = service.nodes.filter((node) => !isStruck(node));
      const wasEmpty = unstruck.length === 0;
      const lack = wasEmpty ? `${name} had written nothing to its disk` : `no ${kind} had an effect on ${unstruck.join(', ')}`;
      const text = { what: `${name} ${event} while its disk holds data`, test, place: name, lack, required: false };
      const target = kind === 'power-cut' ? { target: unstruck.slice(0, 1) } : {};
      const aim = isPursued && !wasEmpty ? { kind, service, ...target } : undefined;
      return { goal: goal({ ...text, advice: wasEmpty ? elsewhere : advice }, strike && evidenceOf(strike)), aim };
    });
  if (!isPursued && strikes.length === 0) return ofServices;
  const strike = strikes.find((each) => withData(each).length > 0);
  const lack = `no ${kind} struck a disk to which its node had written`;
  const text = { what: `a ${kind} strikes data that a node has written`, test: `${test} of data`, lack, advice: elsewhere };
  // A node that was not struck may have the data.
  const required = isPursued || plan.system.nodes.every(isStruck);
  return [...ofServices, { goal: goal({ ...text, required }, strike && nameFault(strike.report)) }];
}

/**
 * The longest failover of a service, if it says so, or if the system promises to serve without some nodes. A single node of a replicated
 * service has none. The `timing` of any other single node is that of its timeouts.
 */
export function failoverMsOf({ nodes: [node = '', ...others] }: ServicePlan, plan: Plan, system: ResolvedSystem): Ms | undefined {
  const { promises, observation } = serviceOf(system, node);
  const isReplicated = (promises.whoServes ?? observation.readStatus ?? observation.observe) !== undefined;
  if (others.length === 0 && isReplicated) return undefined;
  return (promises.timing?.(plan.system.config) ?? (declaresWhoServes(system) ? defaultTiming : undefined))?.failoverMs[1];
}

/** Long enough for clients to see what the others do after the failover. */
export function outlastingMs(failoverMs: Ms): Ms {
  return Math.round(failoverMs * 1.25 + 500);
}

/** Only the absence of the leader causes a failover. If it is unknown which node leads, each must be away. */
function failoverGoals({ test, event }: Declared<'failover'>, service: ServicePlan, run: KindInRun): AimedGoal[] {
  const { kind, strikes, plan, activity, isPursued, advice } = run;
  const failoverMs = failoverMsOf(service, plan, run.system);
  if (failoverMs === undefined || (kind === 'partition' && plan.system.nodes.length === 1)) return [];
  const isOwn = (node: NodeId): boolean => service.nodes.includes(node);
  const long = strikes.filter((strike) => awayMs(strike, run) > failoverMs);
  const hasLeader = [...activity.moments.values()].some(({ leaders }) => leaders.some(isOwn));
  const missed = hasLeader
    ? []
    : service.nodes.slice(0, LONG_FAULTS_MAX).filter((node) => !long.some(({ struck }) => struck.includes(node)));
  const proofs = long.filter(({ struck, leaders }) => struck.some((node) => isOwn(node) && (!hasLeader || leaders.includes(node))));
  const name = nameOf(service);
  const who = hasLeader ? `the leader of ${name}` : `each node of ${name}`;
  const text = {
    what: `${name} has a node that ${event} for longer than a failover`,
    test,
    place: name,
    lack: `no ${kind} of ${missed.length > 0 ? missed.join(', ') : who} lasted longer than its failover of ${formatDuration(failoverMs)}`,
    // A partition is idle if the node has no links.
    required: isPursued && (kind !== 'partition' || strikes.some(({ struck }) => struck.some(isOwn))),
    advice,
  };
  const evidence = missed.length === 0 && proofs.length > 0 && `${who}: ${proofs.map(({ report }) => report.id).join(', ')}`;
  const aim = { kind, service, target: hasLeader ? 'leader' : missed.slice(0, 1), forMs: outlastingMs(failoverMs) };
  return [{ goal: goal(text, evidence), aim: isPursued ? aim : undefined }];
}

/** For how long the struck nodes were away while the others could have gone on; 0 if the fault left them a link, or left no others. */
function awayMs({ report: { id, beganAtMs = 0, endedAtMs }, struck }: Strike, { plan, nowMs }: RunSoFar): Ms {
  const step: (FaultSpec & { readonly forMs?: Ms }) | undefined = plan.faults.find((each) => each.id === id);
  const isCutOff = step?.kind === 'partition' && (step.shape === 'isolate' || step.shape === 'halves');
  const isMinority = struck.length === 1 || struck.length * 2 < plan.system.nodes.length;
  if (step === undefined || !isMinority || (!isCutOff && stateUnder(step.kind) === undefined)) return 0;
  return Math.min(step.forMs ?? Number.POSITIVE_INFINITY, (endedAtMs ?? nowMs) - beganAtMs);
}

function linkGoals(declared: LinkGoal, link: ServiceLink, { strikes, plan, isPursued, advice }: KindInRun): AimedGoal[] {
  if (declared.rule.loses === 'reply' && !link.hasReplies) return [];
  const brokenBy = ({ report }: Strike) =>
    brokenLinksOf(report.effect).filter(({ from, to }) => link.from.nodes.includes(from) && link.to.nodes.includes(to));
  const strike = strikes.find((each) => {
    const step = plan.faults.find(({ id }) => id === each.report.id);
    return step?.kind === 'reset' && brokenBy(each).some((broken) => declared.isMetBy(step, broken));
  });
  const text = {
    what: `${link.place} ${declared.event}`,
    test: declared.test,
    place: link.place,
    lack: `no reset met a request on ${link.place} (${declared.test})`,
    required: isPursued && link.isBusy,
    advice: isPursued && !link.isBusy ? 'Add an action that uses the link more often' : advice,
  };
  const isAimed = isPursued && link.isBusy;
  const isMixed = declared.rule.loses === 'reply' && plan.system.services === undefined && link.gapMs <= MIXED_GAP_MAX_MS;
  const rule = isMixed ? { ...declared.rule, ...manyReplies } : declared.rule;
  const once = { goal: goal(text, strike && nameFault(strike.report)), aim: isAimed ? { link, rule } : undefined };
  if (declared.rule.loses !== 'reply' || !isAimed || !isChatty(link)) return [once];
  const lostCount = strikes.flatMap(brokenBy).reduce((sum, { repliesLost }) => sum + repliesLost, 0);
  return [once, roundTripsGoal(link, lostCount)];
}

/** Nothing tells which round trip of a call writes, so each must lose its reply by chance. A slow service leaves no time for that. */
function roundTripsGoal(link: ServiceLink, lostCount: number): AimedGoal {
  const { place, roundTrips } = link;
  const wanted = LOST_REPLIES_PER_ROUND_TRIP * roundTrips;
  const text = {
    what: `${place} loses enough replies to strike each round trip of a call`,
    test: 'lost replies at each round trip',
    place,
    lack: `a call has about ${roundTrips} round trips on ${place}, and fewer than ${wanted} replies were lost`,
    required: false,
    advice: 'Raise the time limit',
  };
  const evidence = lostCount >= wanted && `${lostCount} replies, for about ${roundTrips} round trips`;
  return {
    goal: goal(text, evidence),
    aim: { link, rule: { kind: 'reset', loses: 'reply', skip: roundTrips, count: Math.max(1, wanted - lostCount) } },
  };
}

/** A node that is never restarted afterwards shows its recovery in the final checks. */
function recoveryGoals(service: ServicePlan, { plan, activity, faults }: RunSoFar): AimedGoal[] {
  const { recovered, hidden, owing } = activity;
  // Without probes, only a node that clients ask can show that it works.
  const canShow = (node: NodeId): boolean => plan.system.services !== undefined || activity.hasAnswered(node);
  const struck = service.nodes.filter((node) => recovered.has(node) || owing.has(node) || (hidden.has(node) && canShow(node)));
  if (struck.length === 0) return [];
  const node = struck.find((each) => !recovered.has(each) && !owing.has(each));
  const { broken, restarted } = hidden.get(node ?? '') ?? {};
  const isPursued = (plan.aims?.overtimeMs ?? 0) > 0;
  const text = {
    what: `${nameOf(service)} works again after a broken link, without a restart`,
    test: 'recovery',
    place: nameOf(service),
    lack: `${node} had not shown that it works again after ${broken} when ${restarted} restarted it`,
    required: isPursued,
    advice: 'Leave time between a broken link and the next restart',
  };
  const evidence = node === undefined && struck.map((each) => `${each} after ${recovered.get(each) ?? owing.get(each)}`).join(', ');
  const repeats = faults.find(({ id }) => id === broken);
  return [{ goal: goal(text, evidence), aim: isPursued && repeats !== undefined ? { repeats } : undefined }];
}
