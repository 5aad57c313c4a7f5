import { describe, expect, it } from 'vitest';
import type { Plan, RunVerdict } from '../../core/index.ts';
import { resolvePlan } from '../../run/plan/expand.ts';
import { simulateRun } from '../../run/simulated-run.ts';
import { smallEntry } from '../test-support/seeds.ts';
import { movePlan, replayRun } from './replay.ts';
import { SeedRunner } from './seed-runner.ts';

const { plan } = new SeedRunner({ entries: [smallEntry('stale-read')], strategy: 'swarm', fixed: { timeLimitMs: 1500 } }).expand({
  seed: 5,
  entry: 0,
});
const { verdict, events } = record(plan);

function record(of: Plan): { verdict: RunVerdict; events: string[] } {
  const lines: string[] = [];
  const ran = simulateRun({ expansion: resolvePlan(of), reproduce: () => '', onEvent: (line) => lines.push(line) });
  return { verdict: ran.verdict, events: lines };
}

describe('a replayed run', () => {
  it('has the same events', () => {
    expect(replayRun({ recorded: { plan, verdict, events }, strict: true })).toMatchObject({
      same: true,
      comparedBy: 'events',
      eventCount: events.length,
      remarks: [],
    });
  });

  it('differs at the first event whose latency is one microsecond longer', () => {
    const { simulation } = plan;
    if (simulation === undefined) throw new Error('expected a simulation in a drawn plan');
    const network = { ...simulation.network, clientLatencyMs: simulation.network.clientLatencyMs + 0.001 };
    const changed: Plan = { ...plan, simulation: { ...simulation, network } };
    const { same, difference } = replayRun({ recorded: { plan: changed, verdict, events }, strict: false });
    expect(same).toBe(false);
    expect(difference?.recorded).toBe(events[(difference?.number ?? 0) - 1]);
    expect(difference?.now).not.toBe(difference?.recorded);
  });

  it('differs at an event that was changed in events.log', () => {
    const at = events.findIndex((line) => / deliver /.test(line));
    const changed = events.map((line, i) => (i === at ? `${line.slice(0, -1)}${line.endsWith('0') ? '1' : '0'}` : line));
    const replay = replayRun({ recorded: { plan, verdict, events: changed }, strict: false });
    expect(replay).toMatchObject({ same: false, difference: { number: at + 1, recorded: changed[at], now: events[at] } });
    expect(replay.remarks.join()).toContain('events.log was changed');
  });

  it('is compared by digest without events.log, and up to the last stored event if the run was killed', () => {
    expect(replayRun({ recorded: { plan, verdict }, strict: false })).toMatchObject({ same: true, comparedBy: 'digest' });
    expect(replayRun({ recorded: { plan, verdict: { ...verdict, digest: 'x' } }, strict: false }).same).toBe(false);
    const begun = replayRun({ recorded: { plan, events: events.slice(0, 100) }, strict: false });
    expect(begun).toMatchObject({ same: true, comparedBy: 'events', remarks: [expect.stringContaining('did not finish')] });
  });

  it('is refused if the recorded run has neither a verdict nor events', () => {
    expect(() => replayRun({ recorded: { plan, events: [] }, strict: false })).toThrow(
      expect.objectContaining({ code: 'nothing-to-compare' }),
    );
    expect(replayRun({ recorded: { plan, verdict, events: [] }, strict: false })).toMatchObject({ same: false, difference: { number: 1 } });
  });

  it('is different if only the outcome in verdict.json differs', () => {
    const tampered: RunVerdict = { ...verdict, outcome: verdict.outcome === 'pass' ? 'violation' : 'pass' };
    for (const recorded of [
      { plan, verdict: tampered, events },
      { plan, verdict: tampered },
    ]) {
      const replay = replayRun({ recorded, strict: false });
      expect(replay.same).toBe(false);
      expect(replay.remarks.join()).toContain('verdict.json has another outcome');
    }
  });

  it('is run twice if there is only a plan', () => {
    expect(replayRun({ recorded: { plan }, strict: false })).toMatchObject({ same: true, comparedBy: 'itself' });
  });

  it('is compared by outcome and class of violation if its build differs, or refused with `strict`', () => {
    const old: Plan = { ...plan, build: '0.0.1+another' };
    const elsewhere = events.map((line, i) => (i === 10 ? `${line}!` : line));
    const recorded = { plan: old, verdict, events: elsewhere };
    expect(replayRun({ recorded, strict: false })).toMatchObject({
      same: true,
      comparedBy: 'outcome',
      remarks: [expect.stringContaining('0.0.1+another')],
    });
    const passed = { ...recorded, verdict: { ...verdict, outcome: 'pass', results: {} } as const };
    expect(replayRun({ recorded: passed, strict: false }).same).toBe(false);
    // A checker without findings is compared by its name.
    const withoutFindings = Object.entries(verdict.results).flatMap(([name, result]) =>
      result.verdict === 'invalid' ? [[name, { ...result, findings: [] }]] : [],
    );
    const bare = { ...recorded, verdict: { ...verdict, results: Object.fromEntries(withoutFindings) } };
    expect(replayRun({ recorded: bare, strict: false }).same).toBe(true);
    expect(() => replayRun({ recorded, strict: true })).toThrow(/--strict/);
  });

  it('is refused if it used real processes', () => {
    expect(() => replayRun({ recorded: { plan: { ...plan, world: 'local' }, verdict }, strict: false })).toThrow(/real processes/);
  });
});

describe('a plan that is moved to another world', () => {
  it('loses faults that are impossible for real processes, and faults that refer to them', () => {
    const faults: Plan['faults'] = [
      { id: 'a', kind: 'misdirected-write', target: 'n1', when: { atMs: 1 } },
      { id: 'b', kind: 'kill', target: '@a', when: { atMs: 2 } },
      { id: 'c', kind: 'kill', target: 'n2', when: { atMs: 2, after: 'b' } },
      { id: 'd', kind: 'kill', target: 'n3', when: { atMs: 2 } },
    ];
    const { plan: moved, left, reasons } = movePlan({ ...plan, faults }, 'local');
    expect(moved).toMatchObject({ world: 'local', seed: plan.seed, faults: [faults[3]], core: plan.core });
    expect(Object.keys(moved)).not.toEqual(expect.arrayContaining(['simulation']));
    expect(left).toEqual([
      { id: 'a', kind: 'misdirected-write' },
      { id: 'b', kind: 'kill' },
      { id: 'c', kind: 'kill' },
    ]);
    expect(reasons).toEqual([expect.stringContaining('simulat')]);
    expect(() => resolvePlan(moved)).not.toThrow();
  });

  it('runs in the simulation without changes', () => {
    const { plan: local } = movePlan(plan, 'local');
    const { plan: back, left } = movePlan(local, 'simulated');
    expect(left).toEqual([]);
    expect(record(back).verdict.outcome).not.toBe('broken');
    expect(movePlan(plan, 'simulated').plan).toBe(plan);
  });
});
