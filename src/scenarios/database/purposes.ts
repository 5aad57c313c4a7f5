/** Finds the faults of a system by what they are for. */
import type {
  FullScenarioContext,
  FullScenarioView,
  InjectedFault,
  NodeId,
  ScenarioSteps,
  ServiceView,
  SystemFaultView,
} from '../../system/index.ts';
import { faultsWithIds } from '../situation.ts';

const DOWN_MS = 20;

/** A fault of the system. If it has none that suits, the service is the only place, so that a pass names the scenario. */
export interface FaultPlace {
  readonly name: string;
  readonly service: ServiceView;
  readonly fault?: SystemFaultView;
}

export function placesOfFaults(services: readonly ServiceView[], faults: readonly SystemFaultView[]): FaultPlace[] {
  return services.flatMap((service) => {
    return faults.length === 0 ? [{ name: service.name, service }] : faults.map((fault) => ({ name: fault.name, service, fault }));
  });
}

export function faultsFor(purpose: SystemFaultView['purpose'], view: FullScenarioView): SystemFaultView[] {
  return view.systemFaults.filter((fault) => fault.purpose === purpose);
}

/** The remedy if the run may not inject the fault. */
export function unlessAllowed({ name }: SystemFaultView, view: FullScenarioView): string | undefined {
  if (view.allows(name)) return undefined;
  if (!view.tolerates(name)) return `If the system survives it, let \`tolerates\` allow \`${name}\``;
  return `Add ${name} to the faults`;
}

/** A power cut shows more than a kill, because the page cache is gone too. */
export function crashKindOf(view: FullScenarioView): 'kill' | 'power-cut' {
  return view.allows('power-cut') ? 'power-cut' : 'kill';
}

/** Undefined if the run may not slow disks down. A scenario counts even if no sync comes. */
export function* slowSyncs(
  target: 'all' | readonly NodeId[],
  latencyMs: number,
  context: FullScenarioContext,
): ScenarioSteps<InjectedFault | undefined> {
  if (!context.view.allows('slow-disk')) return undefined;
  return yield* context.inject({ kind: 'slow-disk', target, latencyMs }, { mayBeIdle: true });
}

/** The first one that the run may inject. */
export function snapshotFaultOf(view: FullScenarioView): SystemFaultView | undefined {
  return faultsFor('snapshot', view).find(({ name }) => view.allows(name));
}

/** All nodes lose power at once, or are killed. Nothing happens if the system need not survive that. */
export function* restartAll(service: ServiceView, context: FullScenarioContext): ScenarioSteps {
  const { view } = context;
  if (!view.allows('kill-all')) return;
  yield* context.start({ kind: view.allows('power-cut-all') ? 'power-cut' : 'kill', target: service.target('all') }, { forMs: DOWN_MS });
  yield* context.awaitEnd();
}

/** The nodes that have taken one of the runner's repeated snapshots, requested after this time. */
export function nodesWithSnapshot(sinceMs: number, view: FullScenarioView): NodeId[] {
  const fromMs = view.activity.loadFromMs + sinceMs;
  // Those of earlier scenarios have ended.
  const current = view.steps().findLast(({ everyMs }) => everyMs !== undefined);
  const byNode = faultsWithIds(current === undefined ? [] : [current.id], view).flatMap(({ report }) =>
    Object.entries<number[]>(Object(report.effect).doneAtMs ?? {}),
  );
  return [...new Set(byNode.flatMap(([node, timesMs]) => (timesMs.some((atMs) => atMs >= fromMs) ? node : [])))];
}

/** Returns a function that says whether the fault has ended. */
export function* startTimed(
  fault: Parameters<FullScenarioContext['start']>[0],
  forMs: number,
  context: FullScenarioContext,
): ScenarioSteps<() => boolean> {
  let hasEnded = false;
  const onEnd = (): void => {
    hasEnded = true;
  };
  yield* context.start(fault, { forMs, onEnd });
  return () => hasEnded;
}
