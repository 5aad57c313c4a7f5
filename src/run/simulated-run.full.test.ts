import { describe, expect, it } from 'vitest';
import { raft } from '../../nodes/raft/system.ts';
import { type FaultStep, type Host, type Plan, planFormat, type SimulatedLaunch, type System } from '../core/index.ts';
import { resolved } from '../system/test-support/resolve.ts';
import { type Expansion, resolvePlan } from './plan/expand.ts';
import { simulateInterruptibly, simulateRun } from './simulated-run.ts';

const entropy = Math.random;

describe('a run in the simulated world', () => {
  it('passes with the correct node, and is the same each time', () => {
    const one = play(planOf(1));
    const two = play(planOf(1));
    expect(one.verdict.outcome).toBe('pass');
    expect(one.verdict.ops.ok).toBeGreaterThan(50);
    expect(one.verdict.faults.map(({ state }) => state)).toEqual(['in-force', 'in-force', 'in-force']);
    expect(two.lines).toEqual(one.lines);
    expect(two.verdict.digest).toBe(one.verdict.digest);
    expect(two.eventCount).toBe(one.eventCount);
  });

  it('is the same if other code runs between its slices, which may use the real clock', async () => {
    const plan = planOf(1);
    const options = { expansion: resolvePlan({ ...plan, phases: { ...plan.phases, safetyMs: 60_000 } }), reproduce: () => '' };
    let lineCount = 0;
    const timesByLine = new Map<number, number>();
    const timer = setInterval(() => timesByLine.set(lineCount, Date.now()), 1);
    const sliced = await simulateInterruptibly({ ...options, onEvent: () => void lineCount++ }).finally(() => clearInterval(timer));
    expect([...timesByLine.keys()].some((count) => count > 0 && count < lineCount)).toBe(true);
    expect(sliced.verdict).toMatchObject({ outcome: 'pass', digest: simulateRun(options).verdict.digest });
  });

  it('ends gracefully at whichever event it is interrupted', () => {
    const expansion = resolvePlan(planOf(1));
    const { history } = simulateRun({ expansion, reproduce: () => '' });
    const ofNemesis = history.filter(({ process }) => process === 'nemesis').slice(0, -1);
    for (const { index } of ofNemesis) {
      const { verdict } = simulateRun({ expansion, reproduce: () => '', interruption: { event: index, reason: 'Ctrl-C' } });
      expect(verdict, `event ${index}`).toMatchObject({ outcome: 'inconclusive', reason: 'Ctrl-C' });
    }
  });

  it('has its duration in virtual time and in real time', () => {
    const { verdict, virtualMs } = play(planOf(1));
    expect(verdict.durationMs).toBe(Math.round(virtualMs));
    expect(verdict.wallMs).toEqual(expect.any(Number));
  });

  it('has a different digest for each of 1,000 seeds', () => {
    const digests = new Set<string | undefined>();
    for (let seed = 1; seed <= 1000; seed += 1) {
      const plan = planOf(seed, []);
      const small = { ...plan, checkers: [], system: { ...plan.system, nodes: ['n1'] }, phases: { ...plan.phases, safetyMs: 50 } };
      digests.add(simulateRun({ expansion: resolvePlan(small), reproduce: () => '' }).verdict.digest);
    }
    expect(digests.size).toBe(1000);
    expect(digests.has(undefined)).toBe(false);
  });

  it('is unchanged before a fault that is removed', () => {
    const full = play(planOf(3));
    const without = play(planOf(3, faults.slice(0, 2)));
    const begins = full.lines.findIndex((line) => line.includes('"fault-begin"') && line.includes('"id":"f3"'));
    const atMs = Number(full.lines[begins]?.split(' ')[0]);
    const upTo = (lines: readonly string[]) => lines.filter((line) => Number(line.split(' ')[0]) < atMs);
    expect(begins).toBeGreaterThan(1000);
    expect(upTo(without.lines)).toEqual(upTo(full.lines));
    expect(without.lines).not.toEqual(full.lines);
  });

  it('differs at the first message whose latency is one microsecond longer', () => {
    const plan = planOf(4);
    const simulation = plan.simulation ?? expect.fail();
    const { network } = simulation;
    const later = play({ ...plan, simulation: { ...simulation, network: { ...network, minLatencyMs: 0.501, meanLatencyMs: 1.501 } } });
    const [was, is] = firstDifference(play(plan).lines, later.lines);
    expect(was?.split(' ')[1]).toBe('deliver');
    expect(Number(is?.split(' ')[0]) - Number(was?.split(' ')[0])).toBeCloseTo(0.001, 6);
  });

  it('differs at a message with one flipped bit', () => {
    let sent = 0;
    const flipping = hostWith((launch) => ({
      ...launch,
      ports: {
        ...launch.ports,
        send: (to, bytes, described) => {
          sent += 1;
          const flipped = Uint8Array.from(bytes);
          if (sent === 100) flipped[0] = (flipped[0] ?? 0) ^ 1;
          launch.ports.send(to, flipped, described);
        },
      },
    }));
    const [was, is] = firstDifference(play(planOf(5)).lines, play(planOf(5), flipping).lines);
    expect(was?.split(' ')[1]).toBe('deliver');
    expect(was?.split(' ').slice(0, -1)).toEqual(is?.split(' ').slice(0, -1));
    expect(was?.split(' ').at(-1)).not.toBe(is?.split(' ').at(-1));
  });

  it('has different digests if a node uses random numbers of its own', () => {
    const chancy = hostWith((launch) => ({
      ...launch,
      ports: { ...launch.ports, clock: { ...launch.ports.clock, timer: (ms, fire) => launch.ports.clock.timer(ms + entropy(), fire) } },
    }));
    const one = play(planOf(6), chancy);
    const two = play(planOf(6), chancy);
    expect(one.verdict.digest).not.toBe(two.verdict.digest);
    expect(firstDifference(one.lines, two.lines)[0]).toMatch(/ timer n\d /);
  });

  it('is a violation if a node cannot start from its own disk', () => {
    const forgetful = hostWith((launch) => {
      const { storage } = launch.ports;
      const broken = {
        ...storage,
        read: (_name: string, done: (error: Error | undefined, bytes: undefined) => void) => done(new Error('no such record'), undefined),
      };
      return launch.boot === 1 ? launch : { ...launch, ports: { ...launch.ports, storage: broken } };
    });
    const { verdict } = play(planOf(8), forgetful);
    expect(verdict.outcome).toBe('violation');
    expect(verdict.checkers['crashes']).toMatchObject({ verdict: 'invalid' });
  });

  it('is broken if a node uses the real clock', () => {
    const leaking = hostWith((launch) => ({
      ...launch,
      ports: { ...launch.ports, clock: { ...launch.ports.clock, now: () => Date.now() } },
    }));
    const { verdict } = play(planOf(7), leaking);
    expect(verdict).toMatchObject({ outcome: 'broken', code: 'real-world-touched' });
    expect(verdict.reason).toContain('Date was used in the simulated world');
  });
});

const faults: readonly FaultStep[] = [
  { id: 'f1', kind: 'partition', shape: 'isolate', target: 'leader', when: { atMs: 300 }, forMs: 700 },
  { id: 'f2', kind: 'drop', from: 'nodes', to: 'nodes', probability: 0.3, when: { atMs: 800 }, forMs: 500 },
  { id: 'f3', kind: 'power-cut', target: 'all', when: { atMs: 1500 }, forMs: 200 },
];

function planOf(seed: number, steps: readonly FaultStep[] = faults): Plan {
  const nodes = ['n1', 'n2', 'n3'];
  return {
    format: planFormat,
    build: 'test',
    name: 'test',
    seed,
    world: 'simulated',
    system: { name: 'raft', nodes, args: [], variants: {}, config: { heartbeatMs: 20, electionTimeoutMs: [100, 200] } },
    workload: { name: 'kv', keyCount: 3, operationsPerRotation: 50, mix: {} },
    load: { concurrency: 4, ratePerSecond: 100, attemptTimeoutMs: 300, operationTimeoutMs: 1000 },
    phases: { readyTimeoutMs: 5000, safetyMs: 2500, coreMs: 0, convergenceMs: 5000, finalReadsMs: 5000, stopMs: 1000 },
    faults: steps,
    checkers: ['linearizability', 'raft-safety'],
    limits: { minOkDuringFaults: 5, checkerBudgetMs: 30_000, checkerMemoryBytes: 256 * 1024 * 1024, harnessLagMs: 250 },
    simulation: {
      network: { minLatencyMs: 0.5, meanLatencyMs: 1.5, clientLatencyMs: 0.5, lossProbability: 0, duplicateProbability: 0, ordered: true },
      disk: { writeMs: [0.02, 0.1], syncMs: [0.5, 3], tornProbability: 0.5 },
      clocks: {},
    },
  };
}

function play(plan: Plan, change: (expansion: Expansion) => Expansion = (expansion) => expansion) {
  const lines: string[] = [];
  const run = simulateRun({ expansion: change(resolvePlan(plan)), reproduce: () => '', onEvent: (line) => lines.push(line) });
  return { ...run, lines };
}

/** The correct node, with a changed launch. */
function hostWith(change: (launch: SimulatedLaunch) => SimulatedLaunch): (expansion: Expansion) => Expansion {
  const simulate = (launch: SimulatedLaunch): Host => raft.simulate?.(change(launch)) ?? expect.fail();
  const system: System = { ...raft, simulate };
  return (expansion) => ({ ...expansion, system: resolved(system) });
}

function firstDifference(a: readonly string[], b: readonly string[]): readonly [string | undefined, string | undefined] {
  const at = a.findIndex((line, index) => line !== b[index]);
  return [a[at], b[at]];
}
