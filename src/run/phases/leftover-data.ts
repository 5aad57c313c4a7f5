/**
 * Checks the effect of an attach file's `reset`. A run whose keys have no prefix would take what an earlier run has left for values that
 * nobody wrote, and blame the system.
 */
import {
  attachRefused,
  drawOperation,
  FaultlineError,
  finalOperations,
  isClientEvent,
  type NodeId,
  type Operation,
  otherKeys,
  type Task,
} from '../../core/index.ts';
import { openThreads, type ThreadsOptions } from '../clients/client-thread.ts';
import { operationDraw } from '../clients/load-source.ts';
import { renamesKeys } from '../clients/own-keys.ts';
import { Recorder } from '../clients/recorder.ts';
import { LoadCounter } from '../goals/load-counts.ts';
import { readEverywhere } from './recovery/final-reads.ts';

/** The keys of this many operations of each client are read. Every run begins with the same keys. */
const FIRST_OPERATIONS = 8;
/** Keeps the sessions of these reads apart from those of the load. */
const FIRST_PROCESS_PER_CLIENT = 1_000_000;

/** Reads at these nodes, outside the history. Throws if a read shows a written value, or if none is answered. */
export function* refuseLeftoverData(options: ThreadsOptions, nodes: readonly NodeId[]): Task {
  const { plan, cluster, system, workload } = options;
  const file = system.attachment?.file;
  const operations = file === undefined || renamesKeys(system, workload) ? [] : firstReads(options);
  if (operations.length === 0) return;

  const counter = new LoadCounter(() => true, workload.operations);
  let leftover: string | undefined;
  const recorder = new Recorder(cluster.clock, [(event) => counter.history(event)]);
  recorder.listen((event) => {
    if (counter.sights > 0 && isClientEvent(event)) leftover ??= `\`${event.f}\`${event.key === undefined ? '' : ` of ${event.key}`}`;
  });
  const firstProcess = FIRST_PROCESS_PER_CLIENT * plan.load.concurrency;
  const threads = openThreads({ ...options, recorder, firstProcess, note: () => {} });
  const boundMs = Math.max(plan.phases.finalReadsMs, plan.phases.readyTimeoutMs);
  try {
    yield* readEverywhere({ threads, nodes, operations, clock: cluster.clock, boundMs });
  } finally {
    for (const thread of threads) thread.close();
  }

  const refusal = (why: string): Error => new FaultlineError(attachRefused, `${file}: ${why} No write was sent.`, { exitCode: 254 });
  if (leftover !== undefined)
    throw refusal(`after \`reset\`, ${leftover} still returned data. \`reset\` must empty every node before it exits.`);
  if (recorder.tally.ok === 0) throw refusal('after `reset`, no read was answered, so the cluster may still hold data.');
}

function firstReads({ plan, workload }: ThreadsOptions): Operation[] {
  const keys = new Set<string>();
  for (let client = 0; client < plan.load.concurrency; client += 1) {
    for (let ordinal = 0; ordinal < FIRST_OPERATIONS; ordinal += 1) {
      const draw = operationDraw(plan.seed, client, ordinal);
      const operation = drawOperation(workload, { plan: plan.workload, client, ordinal, draw, lastSeen: () => undefined });
      for (const key of [operation.key ?? [], otherKeys(workload, operation)].flat()) keys.add(key);
    }
  }
  return finalOperations(workload, [...keys]).filter(({ readOnly }) => readOnly);
}
