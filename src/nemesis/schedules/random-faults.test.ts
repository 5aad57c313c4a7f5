import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type FaultStep, faultKinds, randomFaults } from '../../core/index.ts';
import { checkSchedule } from '../check-schedule.ts';
import { drawSchedule } from '../test-support/requests.ts';

const nodes = ['n1', 'n2', 'n3', 'n4', 'n5'];
const smoke = ['partition-halves', 'partition-leader', 'kill-leader', 'pause', 'power-cut', 'power-cut-majority', 'power-cut-all', 'delay'];
const usual = { nodes, intervalMs: 4000, durationMs: 2000, timeLimitMs: 20_000 };
const seeds = fc.integer({ min: 0, max: Number.MAX_SAFE_INTEGER });

describe('a drawn schedule', () => {
  it('depends only on its seed', () => {
    const request = { ...usual, randomFaults: smoke, seed: 7 };
    expect(drawSchedule(request)).toEqual(drawSchedule(request));
    expect(drawSchedule(request)).not.toEqual(drawSchedule({ ...request, seed: 8 }));
  });

  it('contains every random fault of a typical suite, with time before the first fault and after the last', () => {
    fc.assert(
      fc.property(seeds, (seed) => {
        const steps = drawSchedule({ ...usual, randomFaults: smoke, seed });
        expect(steps.length).toBeGreaterThanOrEqual(smoke.length);
        const kinds = steps.slice(0, smoke.length).map(({ kind }) => kind);
        expect(kinds.filter((kind) => kind === 'power-cut').length).toBe(3);
        expect(kinds.filter((kind) => kind === 'partition').length).toBe(2);
        expect(begin(steps[0])).toBe(1500);
        for (const step of steps) expect(end(step)).toBeLessThanOrEqual(usual.timeLimitMs - 1500);
      }),
    );
  });

  it('fits any phase, overlaps at most two faults, and never overlaps a fatal one', () => {
    const requests = fc.record({
      seed: seeds,
      randomFaults: fc.shuffledSubarray([...randomFaults.keys()], { minLength: 1 }),
      intervalMs: fc.integer({ min: 0, max: 8000 }),
      durationMs: fc.integer({ min: 0, max: 8000 }),
      timeLimitMs: fc.integer({ min: 0, max: 60_000 }),
    });
    fc.assert(
      fc.property(requests, (request) => {
        const injections = drawSchedule({ ...request, nodes });
        checkSchedule(injections, nodes);
        // A burst is one fault, until the end of its last injection.
        const lastOf = (step: FaultStep) => injections.findLast(({ id }) => id.startsWith(`${step.id}-`)) ?? step;
        const steps = injections.filter(({ id }) => !id.includes('-')).map((step) => ({ ...step, forMs: end(lastOf(step)) - begin(step) }));
        for (const step of steps) {
          expect(end(step)).toBeLessThan(request.timeLimitMs);
          expect(end(step)).toBeGreaterThan(begin(step));
          const overlapping = steps.filter((other) => other !== step && begin(other) < end(step) && end(other) > begin(step));
          expect(overlapping.length).toBeLessThanOrEqual(1);
          if (!isFatal(step)) continue;
          expect(overlapping).toEqual([]);
          const next = steps.filter((other) => begin(other) >= end(step)).map(begin);
          if (next.length > 0) expect(Math.min(...next) - end(step)).toBeGreaterThanOrEqual(2000);
        }
      }),
    );
  });

  it.each(['short-pauses', 'resets'])('fills the time of %s with short injections, one after the other', (name) => {
    fc.assert(
      fc.property(seeds, (seed) => {
        const steps = drawSchedule({ ...usual, durationMs: 4000, randomFaults: [name], seed });
        expect(steps.filter(({ id }) => id.startsWith('f1-')).length).toBeGreaterThan(0);
        for (const [i, step] of steps.entries()) {
          expect(step.forMs).toBeLessThanOrEqual(1600);
          expect(begin(step)).toBeGreaterThan(i === 0 ? 0 : end(steps[i - 1] as FaultStep));
        }
      }),
    );
  });

  it('refuses an unknown random fault, and one that needs more nodes', () => {
    expect(() => drawSchedule({ ...usual, randomFaults: ['meteor'], seed: 1 })).toThrow(/got "meteor"/);
    expect(() => drawSchedule({ ...usual, nodes: ['n1'], randomFaults: ['partition-ring'], seed: 1 })).toThrow(/at least 3 nodes, got 1/);
  });

  it('damages the disks of at most a minority, by name, in clusters of 1 to 7', () => {
    const names = ['bit-rot', 'misdirected-write', 'disk-loss', 'kill', 'slow-disk'];
    for (let size = 1; size <= 7; size += 1) {
      const cluster = Array.from({ length: size }, (_, i) => `n${i + 1}`);
      const possible = names.filter((name) => (randomFaults.get(name)?.minNodes ?? 0) <= size);
      const everybody = new Set<string>();
      for (let seed = 0; seed < 100; seed += 1) {
        const steps = drawSchedule({ seed, nodes: cluster, randomFaults: possible, intervalMs: 500, durationMs: 300, timeLimitMs: 30_000 });
        const victims = new Set(steps.flatMap(victimsOf));
        expect(victims.size, `seed ${seed} of ${size} nodes`).toBeLessThanOrEqual(Math.floor((size - 1) / 2));
        for (const node of victims) everybody.add(node);
      }
      expect([...everybody].sort()).toEqual(size < 3 ? [] : cluster);
    }
  });

  it('damages the same disks whichever other faults are drawn', () => {
    const alone = drawSchedule({ ...usual, randomFaults: ['disk-loss'], seed: 5 });
    const beside = drawSchedule({ ...usual, randomFaults: ['disk-loss', 'bit-rot', 'kill'], seed: 5 });
    const victims = new Set([...alone, ...beside].flatMap(victimsOf));
    expect(victims.size).toBeLessThanOrEqual(2);
  });

  it('has a random fault for every kind of fault', () => {
    for (const [kind, { drawn }] of Object.entries(faultKinds)) {
      if (Object.keys(drawn).length > 0) expect(drawSchedule({ ...usual, randomFaults: [kind], seed: 3 })[0]?.kind).toBe(kind);
    }
  });
});

function victimsOf(step: FaultStep): readonly string[] {
  if (step.kind !== 'bit-rot' && step.kind !== 'misdirected-write' && step.kind !== 'disk-loss') return [];
  if (typeof step.target === 'string') throw new Error(`${step.id} should name its victims, but affects ${step.target}`);
  return step.target;
}

function isFatal(step: FaultStep): boolean {
  return step.kind === 'power-cut' && (step.target === 'majority' || step.target === 'all');
}

function begin(step: FaultStep | undefined): number {
  return step !== undefined && 'atMs' in step.when ? step.when.atMs : Number.NaN;
}

function end(step: FaultStep): number {
  return begin(step) + (step.forMs ?? Number.NaN);
}
