/** The router of standard streams in the simulation: on its clock, with its latencies, and covered by its digest. */
import { isClient, type Plan, type RunState, type ServiceNodes, type TraceEvent } from '../../../core/index.ts';
import { type LinkTable, StdioRouter } from '../../../network/index.ts';
import { Latencies } from '../peer-network.ts';
import type { ProgramWorld } from './layout.ts';

/** Simulated nodes compute in no time, so a storm fills no queue. This is more than real nodes on one machine send. */
const MESSAGES_PER_SECOND_MAX = 100_000;

interface SimulatedRouterOptions {
  readonly open: NonNullable<ServiceNodes['stdio']>;
  readonly plan: Plan;
  readonly world: ProgramWorld;
  readonly table: LinkTable;
  readonly state: RunState;
  readonly isTraced: boolean;
  readonly filter: ((line: string) => string) | undefined;
  trace(event: TraceEvent): void;
  failed(error: Error): void;
}

export function createSimulatedRouter({ plan, world, ...others }: SimulatedRouterOptions): StdioRouter {
  const { loop, journal, seed } = world;
  const { nodes, config } = plan.system;
  const latencies = new Latencies(seed, world.plan.network, nodes);
  const lastDueUs = new Map<string, number>();
  return new StdioRouter({
    ...others,
    nodes,
    config,
    seed,
    clock: loop.clock(),
    traceZeroMs: 0,
    messagesPerSecondMax: MESSAGES_PER_SECOND_MAX,
    workload: plan.workload.name,
    transitMs({ from, to, type }) {
      if (isClient(from) || isClient(to)) return world.plan.network.clientLatencyMs;
      const link = `${from}>${to}`;
      latencies.draw(link, type);
      // Pipes keep the order.
      const dueUs = Math.max(loop.nowUs + latencies.latencyUs, lastDueUs.get(link) ?? 0);
      lastDueUs.set(link, dueUs);
      return (dueUs - loop.nowUs) / 1000;
    },
    carried({ from, to, type, line }, hasArrived) {
      journal.record(loop.nowUs, hasArrived ? 'deliver' : 'drop', `${from}>${to}`, 0, line, { type, fields: {} });
    },
  });
}
