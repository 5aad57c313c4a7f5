/** Builds the public view of a run, which is all that a scenario sees. */
import {
  type Agenda,
  brokenLinksOf,
  type ChosenFault,
  commonNameOf,
  declaresWhoServes,
  defaultTiming,
  drawInteger,
  drawItem,
  type FaultStep,
  type FullScenarioView,
  faultKindOf,
  formatSeconds,
  getOrInsert,
  isTolerated,
  type KindView,
  type Ms,
  type NodeId,
  needsData,
  nodesWithDataOf,
  outagesWithin,
  type Plan,
  parseLink,
  pursuesGoals,
  type RecordedFault,
  type ResolvedSystem,
  randomFaultsWith,
  restartsNodes,
  type ServicePlan,
  type ServiceView,
  type SystemFaultView,
  serviceOf,
  stateUnder,
  usualTargetOf,
  whoServesWith,
  worldNamed,
} from '../core/index.ts';
import { allowedFaults, allowedNames, declaredGoals, drawAt, hasFixedNodes, roleIn } from './allowed-faults.ts';
import { isControl } from './cluster-fault.ts';
import { isRepeatable } from './repeated-fault.ts';
import { dials, type RunView, serviceLabel } from './run-view.ts';
import { isTask } from './schedules/maintenance.ts';

export type ViewWithAgenda = FullScenarioView & { readonly agenda: Agenda };

export function createScenarioView(run: RunView, agenda: Agenda): ViewWithAgenda {
  const { plan, system, activity } = run;
  const { seed, aims } = plan;
  const allowed = allowedNames(run);
  const views = new Map<ServicePlan, ServiceView>();
  const viewOf = (service: ServicePlan): ServiceView => getOrInsert(views, service, () => serviceView(service, run));
  return {
    seed,
    plan,
    agenda,
    activity,
    get services() {
      return run.services().map(viewOf);
    },
    get clusters() {
      return run.services().flatMap((service) => (run.clusters.includes(service.name) ? viewOf(service) : []));
    },
    get spareNodes() {
      return spareNodes(plan, system);
    },
    promisesService: declaresWhoServes(system),
    isDurable: run.isDurable,
    chosenFaults: chosenFaults(run),
    usualDurationMs: aims?.durationMs ?? 0,
    outagesMs: aims?.outagesMs ?? outagesWithin(0, false),
    isAlone: agenda.profile === 'alone',
    hasFailovers: agenda.groups.includes('failover'),
    pursuesGoals: pursuesGoals(plan),
    allowsFullSpeed: aims?.allowsFullSpeed === true,
    losesMessages: run.losesMessages === true,
    isAttached: system.attachment !== undefined,
    whyNoFileWatches: () => (run.whyNoFileWatches === undefined ? 'The nodes have no FUSE disks' : run.whyNoFileWatches()),
    systemFaults: systemFaults(run),
    replicas: run.replicas,
    reportsSnapshots: () => run.replicas.countsSnapshots() || logsSnapshots(run),
    random: {
      integer: (from, to, ...key) => drawInteger(from, to, seed, ...key),
      item: (items, ...key) => drawItem(items, seed, ...key),
    },
    nowMs: () => run.elapsedMs(),
    leaderOf: (service) => run.leaders().find((node) => service === undefined || service.nodes.includes(node)),
    epochOf: (node) => run.epochOf(node),
    hasWrittenSince(sinceMs, nodes) {
      const lastWrites = [...activity.writes.values()].flatMap((byNode) => [...byNode]);
      const wanted = lastWrites.filter(([node]) => nodes === undefined || nodes.includes(node));
      return wanted.some(([, sentAtMs]) => sentAtMs > activity.loadFromMs + sinceMs);
    },
    links: () =>
      run.links().map((link) => {
        const from = viewOf(link.from);
        const to = viewOf(link.to);
        return { ...link, from, to, name: `${from.id}/${to.id}` };
      }),
    callersOf(service) {
      const links = run.links();
      const called = serviceNamed(service.name, run);
      return run.services().flatMap((caller) => (dials(caller, called, links) ? viewOf(caller) : []));
    },
    allows: (fault) => allowed.has(fault),
    tolerates: (kind) => isTolerated(system, kind, plan.system.config),
    describeKind: (kind) => describeKind(kind, run),
    goalsOfKinds: (of) => declaredGoals(of, run),
    steps: () => run.decided().faults,
    faults: (kind) => faultsOfKind(kind, run),
    faultsWithIds: (ids) => recordedFaults(({ id }) => ids.includes(id), run),
    effectiveFaults: (kind) =>
      faultsOfKind(kind, run).filter(({ report }) => report.state === 'in-force' && activity.faultStarts.has(report.id)),
    majorityPhase: () => ({ stops: plan.phases.coreMs === 0 ? [] : (run.decided().core?.stops ?? []), outcome: run.majorityOutcome() }),
  };
}

/** `name`: as a scenario sees it. Throws for any other. */
export function serviceNamed(name: string, run: RunView): ServicePlan {
  const service = run.services().find((each) => serviceLabel(each) === name);
  if (service !== undefined) return service;
  throw new TypeError(`expected one of \`view.services\` (${run.services().map(serviceLabel).join(', ')}), got one with the name ${name}`);
}

/** The nodes without each of which the system promises to serve. */
export function spareNodes({ system: { nodes, config } }: Plan, system: ResolvedSystem): NodeId[] {
  const whoServes = whoServesWith(system, config);
  return nodes.filter((node) => {
    const up = nodes.filter((other) => other !== node);
    return whoServes({ nodes, up, cuts: [] }).length > 0;
  });
}

function serviceView(service: ServicePlan, run: RunView): ServiceView {
  return {
    ...service,
    name: serviceLabel(service),
    id: service.name || 'cluster',
    nodes: [...service.nodes],
    failoverMs: longestFailoverMs(service, run),
    target: (role) => (role === undefined ? service.name || 'nodes' : roleIn(service, role)),
  };
}

/** A single node of a replicated service has no failover. The `timing` of any other single node is that of its timeouts. */
function longestFailoverMs({ nodes }: ServicePlan, { plan, system }: RunView): Ms | undefined {
  const { promises, observation } = serviceOf(system, nodes[0] ?? '');
  const isReplicated = (promises.whoServes ?? observation.readStatus ?? observation.observe) !== undefined;
  if (nodes.length === 1 && isReplicated) return undefined;
  const declared = promises.timing?.(plan.system.config);
  if (declared !== undefined) return declared.failoverMs[1];
  return declaresWhoServes(system) ? defaultTiming.failoverMs[1] : undefined;
}

function chosenFaults(run: RunView): ChosenFault[] {
  return allowedFaults(run).map((fault) => ({
    name: fault.name,
    kind: fault.kind,
    isBurst: fault.isBurst === true,
    drawAt: (service) => drawAt(serviceNamed(service.name, run), fault, run),
  }));
}

function systemFaults({ plan, system }: RunView): SystemFaultView[] {
  const { faults = {} } = system.catalog;
  const isSuitable = (name: string): boolean => (randomFaultsWith(faults).get(name)?.minNodes ?? 1) <= plan.system.nodes.length;
  return Object.entries(faults)
    .filter(([name]) => isSuitable(name))
    .map(([name, fault]) => ({
      name,
      purpose: fault.purpose,
      target: usualTargetOf(fault),
      isTask: isTask(fault),
      isRepeatable: isRepeatable(fault),
      controlsCluster: isControl(fault.begin),
      takesNode: fault.isolates === true || fault.purpose === 'membership' || 'restartWith' in fault.begin,
      mayOverlap: fault.mayOverlap === true,
    }));
}

function logsSnapshots({ plan, system }: RunView): boolean {
  return worldNamed(plan.world).realProcesses && system.services.some(({ observation }) => observation.snapshotPattern !== undefined);
}

function describeKind(kind: string, run: RunView): KindView {
  const description = faultKindOf(kind, run.system.catalog.faults);
  return {
    stopsNodes: stateUnder(kind) !== undefined,
    restartsNodes: restartsNodes(kind),
    causesFailover: description?.goals.some(({ of }) => of === 'failover') === true,
    isOfLinks: description?.acts === undefined,
    isInstant: description?.isInstant === true,
    damagesDisk: description?.damagesDisk === true,
    hasFixedNodes: hasFixedNodes(kind, run),
    needsData: needsData(kind),
  };
}

function faultsOfKind(kind: string | undefined, run: RunView): RecordedFault[] {
  return recordedFaults((step) => kind === undefined || step.kind === kind, run);
}

/** The stops of the majority phase are no steps, so they are left out. */
function recordedFaults(isWanted: (step: FaultStep) => boolean, run: RunView): RecordedFault[] {
  const wanted = run.decided().faults.filter(isWanted);
  const steps = new Map(wanted.map((step) => [step.id, step]));
  return run
    .reports((id) => steps.has(id))
    .flatMap((report): RecordedFault[] => {
      const step = steps.get(report.id);
      if (step === undefined) return [];
      const start = run.activity.faultStarts.get(report.id) ?? { kind: report.kind, targets: [], working: [], leaders: [], okCount: 0 };
      const fault = {
        ...start,
        step,
        report,
        label: `${report.id} at ${formatSeconds(report.beganAtMs ?? 0)}`,
        commonName: commonNameOf(step),
        links: report.target.flatMap((text) => parseLink(text) ?? []),
        broken: brokenLinksOf(report.effect),
        nodesWithData: nodesWithDataOf(report.effect) ?? start.targets,
      };
      return [fault];
    });
}
