/**
 * A system as it can be tested on a cluster that already runs. What needs nodes of our own is taken out here, once, so the rest of the
 * harness cannot use it by accident.
 */
import { allowsPlannedStops, seesRestarts } from '../../cluster/attached/index.ts';
import {
  type Attachment,
  badInput,
  type Checker,
  type CommandFault,
  didYouMean,
  fixedNodesOf,
  getOrInsert,
  type Plan,
  type ResolvedService,
  type ResolvedSystem,
  type ServiceFault,
  type Systems,
  stdioOf,
  type Workload,
  worldNamed,
} from '../../core/index.ts';
import { lazySystems } from '../../registry/index.ts';
import { whyNotOwnKeys } from '../clients/own-keys.ts';
import { checkersFor } from './systems.ts';

/** Each system is converted when it is looked up. */
export function attachedSystems(systems: Systems, attachment: Attachment): Systems {
  const converted = new Map<string, ResolvedSystem | undefined>();
  return lazySystems(systems.keys(), (key) =>
    getOrInsert(converted, key, () => {
      const system = systems.get(key);
      return system && attachedSystem(system, attachment);
    }),
  );
}

function attachedSystem(system: ResolvedSystem, attachment: Attachment): ResolvedSystem {
  // `requireAttachable` refuses it if a run needs it. A suite may only mention it.
  if (whyNotAttachable(system) !== undefined) return { ...system, attachment };
  const { catalog } = system;
  const commands = Object.entries(attachment.faults).map(([name, fault]) => [name, asFaultOfSystem(fault, attachment)]);
  return {
    ...system,
    attachment,
    services: [attachedService(system.services[0], attachment)],
    catalog: { ...catalog, faults: { ...catalog.faults, ...Object.fromEntries(commands) } },
  };
}

/** Behind an endpoint, two statuses may come from different nodes, so they show no roles or progress. */
function attachedService(service: ResolvedService, { isEndpoint, logs }: Attachment): ResolvedService {
  const { launch, prepare, cleanUp, readyTimeout, access, publicEnv } = service.nodes;
  const {
    readLog: _readLog,
    observe: _observe,
    traceContains: _contains,
    readStatus,
    snapshotPattern,
    ...observation
  } = service.observation;
  const kept = Object.entries({ launch, prepare, cleanUp, readyTimeout, access, publicEnv }).filter(([, value]) => value !== undefined);
  return {
    ...service,
    nodes: Object.fromEntries(kept) as unknown as ResolvedService['nodes'],
    observation: {
      ...observation,
      traced: false,
      ...(readStatus !== undefined && !isEndpoint && { readStatus }),
      ...(snapshotPattern !== undefined && logs !== undefined && { snapshotPattern }),
    },
  };
}

/** The cluster runs the commands, not `begin`. As a `control`, the fault ends before the majority phase, which knows nothing of its effect. */
function asFaultOfSystem({ target }: CommandFault, { file, isEndpoint }: Attachment): ServiceFault {
  const control = (): Promise<void> => Promise.reject(new TypeError('Expected an attached cluster for a fault of commands.'));
  // The downtime excuses the time in which isolated nodes leave no majority. That is not known if the commands choose their nodes.
  const isolates = target !== 'all' && !isEndpoint;
  return { description: `runs its commands in ${file}`, begin: { control }, target, ...(isolates && { isolates }) };
}

/** The checkers of the system's protocol that an attached cluster gives too little to check. */
export function blindCheckersOf(system: ResolvedSystem): Checker[] {
  const { attachment, catalog, services } = system;
  if (attachment === undefined) return [];
  const known = checkersFor(system);
  const ofFaultline = catalog.checkers.flatMap((checker) => (typeof checker === 'string' ? (known.get(checker) ?? []) : []));
  // A status from before a restart must not be compared with one from after it.
  const { readStatus, stopPattern } = services[0].observation;
  const hasStatuses = readStatus !== undefined && seesRestarts(attachment) && !allowsPlannedStops(attachment, stopPattern);
  return ofFaultline.filter(({ traceFormat }) => traceFormat !== undefined && !hasStatuses);
}

/** Throws bad input unless the plan is for the cluster that the system leads to, and can run there without harm to other data. */
export function requireAttachable(plan: Plan, system: ResolvedSystem, workload: Workload): void {
  const { attachment } = system;
  if (worldNamed(plan.world).startsNodes) return requireLaunch(plan, system);
  if (attachment === undefined) throw notAttached();
  const refuse = (why: string | undefined): void => {
    if (why !== undefined) throw badInput('not-attachable', `--attach ${attachment.file}: ${why}`);
  };
  refuse(whyNotAttachable(system));
  refuse(whyNotSameNodes(plan, attachment));
  for (const name of attachment.moduleFaults) refuse(whyNotModuleFault(name, system));
  const ofKeys = attachment.reset === undefined ? whyNotOwnKeys(system, workload) : undefined;
  refuse(ofKeys && `${ofKeys} If the cluster holds nothing that matters, give the file a command \`reset\` that empties it.`);
}

export function notAttached(file?: string): Error {
  const how =
    'only `faultline run PLAN --attach FILE` runs it. To narrow it down, add --scenario, or test the same system without --attach';
  return badInput('not-attached', `this plan is for a cluster that already runs, and ${how}`, file === undefined ? undefined : { file });
}

function requireLaunch({ system: { from, name } }: Plan, { services }: ResolvedSystem): void {
  if (services.every(({ nodes }) => Object.hasOwn(nodes, 'launch'))) return;
  const advice = 'Without it, the system can only be tested on a cluster that already runs: --attach FILE';
  throw badInput('system-module-invalid', `${from ?? name}: launch: expected a function, got nothing. ${advice}`);
}

function whyNotAttachable(system: ResolvedSystem): string | undefined {
  if (fixedNodesOf(system) !== undefined)
    return `expected a system without services, got ${system.name}: its actions have no keys of their own`;
  return stdioOf(system) === undefined
    ? undefined
    : `expected nodes that listen on ports, but those of ${system.name} use standard streams`;
}

function whyNotSameNodes({ system }: Plan, { nodes }: Attachment): string | undefined {
  const planned = system.nodes.join(', ');
  const given = Object.keys(nodes).join(', ');
  if (planned !== given) return `expected the nodes of the plan (${planned}), got ${given}`;
  const changesNodes = system.args.length > 0 || Object.keys(system.variants).length > 0;
  return changesNodes ? 'expected no `args` and no `bug`, because they need nodes that Faultline starts' : undefined;
}

function whyNotModuleFault(name: string, { name: system, catalog: { faults = {} } }: ResolvedSystem): string | undefined {
  const known = Object.keys(faults);
  const fault = Object.hasOwn(faults, name) ? faults[name] : undefined;
  if (fault === undefined)
    return `moduleFaults: expected faults of ${system} (${known.join(', ') || 'it has none'}), got "${name}"${didYouMean(name, known)}`;
  if (fault.rebuildWith !== undefined || fault.rebuilds === true)
    return `moduleFaults: ${name} empties a node, which an attached run never does`;
  return 'restartWith' in fault.begin
    ? `moduleFaults: ${name} restarts a node with other settings, which needs nodes that Faultline starts`
    : undefined;
}
