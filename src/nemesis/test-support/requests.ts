/** Requests for tests of planned schedules: five simulated nodes of Raft, with nothing fixed. */
import { raft } from '../../../nodes/raft/system.ts';
import { type FaultStep, inject, type NodeId, type Schedule, type Script, sleep, unroll } from '../../core/index.ts';
import { resolved } from '../../system/test-support/resolve.ts';
import { type FaultSupport, supportOf } from '../fault-needs.ts';
import { randomSchedule, type ScheduleRequest } from '../schedules/random-faults.ts';
import { Sequence } from '../schedules/sequence.ts';
import type { Wrapping } from '../schedules/steps.ts';
import { type KeptFaults, possibleRandomFaults, type SwarmRequest } from '../schedules/swarm-request.ts';

export const seeds: readonly number[] = Array.from({ length: 100 }, (_, i) => i + 1);
export const fiveNodes: readonly NodeId[] = ['n1', 'n2', 'n3', 'n4', 'n5'];
export const raftSupport: FaultSupport = supportOf(resolved(raft));
export const nothingKept: KeptFaults = { steps: false, only: undefined, every: false };

export function swarmRequest(seed: number, changes: Partial<SwarmRequest> = {}): SwarmRequest {
  return {
    seed,
    nodes: fiveNodes,
    kept: nothingKept,
    timing: { failoverMs: [500, 1000], roundMs: 100 },
    timeLimitMs: 20_000,
    operationTimeoutMs: 5000,
    calmNetwork: false,
    support: raftSupport,
    possible: possibleRandomFaults(changes.kept?.only, raftSupport),
    ...changes,
  };
}

/** The steps of a sequence that begins after a second. */
export function sequenceSteps(scenario: Schedule<Sequence>, seed: number): FaultStep[] {
  const request = swarmRequest(seed);
  const randomFaults = request.possible.map(([name]) => name);
  const start = { ordinal: 0, atMs: 1000, firstNumber: 1 };
  return unroll(scenario.run(new Sequence({ ...request, ...start, randomFaults })));
}

/** Kills one node every two seconds. */
export function* fiveKills(): Script {
  for (let count = 0; count < 5; count += 1) {
    yield* sleep(2000);
    yield* inject({ kind: 'kill', target: 'one' }, { forMs: 500 });
  }
}

/** What a schedule makes of `fiveKills`, for each seed. */
export function wrappedKills(scenario: Schedule<Wrapping<SwarmRequest>>, changes: Partial<SwarmRequest> = {}): FaultStep[][] {
  const requests = seeds.map((seed) => ({ ...swarmRequest(seed, changes), script: fiveKills() }));
  return requests.map((request) => unroll(scenario.run(request)));
}

export function drawSchedule(request: ScheduleRequest): FaultStep[] {
  return unroll(randomSchedule.run(request));
}
