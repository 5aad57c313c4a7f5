import { describe, expect, it } from 'vitest';
import type { ClientsView, FullScenario, Ms } from '../../core/index.ts';
import { ReplicaReports } from '../replica-reports.ts';
import type { RunView } from '../run-view.ts';
import { ScriptedRun } from '../test-support/scripted-run.ts';
import { oneScenario } from './one-scenario.ts';

const WRITE_GAP_MS: Ms = 10;

/** A run with a time limit of 8 s, whose scenario has one fault. */
function play(scenario: Partial<FullScenario<string>>, endsAtEvidence: boolean, view: Partial<RunView> = {}): ScriptedRun {
  const own = { name: 'own', situation: 'it is seen', uses: ['partition'], places: () => ['n1'], ...scenario };
  const items = [{ scenario: 'own', state: 'selected' }] as const;
  const agenda = { profile: 'alone', groups: [], checksRecovery: false, hasDefaultFaults: true, items } as const;
  const clients: ClientsView = { hasDeletes: false, repeatsCalls: false, count: () => run.nowMs / WRITE_GAP_MS, withheldCount: () => 0 };
  const run: ScriptedRun = new ScriptedRun({
    faults: ['partition-isolate'],
    system: { scenarios: [own] },
    timeLimitMs: 8000,
    aims: { agenda, only: { name: 'own', isRequired: false }, ...(endsAtEvidence && { endsAtEvidence }) },
    view: { clients, ...view },
  });
  run.play(oneScenario(run.runner, [{ name: 'own' }]));
  return run;
}

/** `seenFrom`: the first attempt that sees the situation. */
function lasting(faultMs: Ms, seenFrom = 1): Partial<FullScenario<string>> {
  let count = 0;
  return {
    *run(node, { inject, sleep }) {
      count += 1;
      yield* inject({ kind: 'partition', shape: 'isolate', target: node });
      yield* sleep(faultMs);
      return count >= seenFrom || 'it was not seen';
    },
  };
}

describe('a scenario alone', () => {
  it('is repeated from the first second until the time limit', () => {
    expect(play(lasting(2000), false).startsMs).toEqual([1000, 3000, 5000, 7000]);
  });
});

describe('a scenario that ends at its evidence', () => {
  it('begins after twenty writes, and has half of the time limit', () => {
    expect(play(lasting(1000), true).startsMs).toEqual([200, 1200, 2200, 3200]);
  });

  it('goes on until it has seen its situation', () => {
    expect(play(lasting(2000), true).startsMs).toEqual([200, 2200]);
    expect(play(lasting(2000, 3), true).startsMs).toEqual([200, 2200, 4200]);
  });

  it('sees its situation twice if the nodes report snapshots', () => {
    const replicas = new ReplicaReports();
    replicas.observe({ node: 'n1', atMs: 0, installedSnapshots: 0 });
    expect(play(lasting(5000), true).startsMs).toEqual([200]);
    expect(play(lasting(5000), true, { replicas }).startsMs).toEqual([200, 5200]);
  });

  it('goes on while a place is not triggered', () => {
    const onlyAtFirst: Partial<FullScenario<string>> = {
      places: () => ['n1', 'n2'],
      *run(node, { inject, sleep }) {
        if (node === 'n1') yield* inject({ kind: 'partition', shape: 'isolate', target: node });
        yield* sleep(1000);
        return true;
      },
    };
    expect(play(onlyAtFirst, true).startsMs).toEqual([200, 2200, 4200, 6200]);
  });

  it('has the whole time limit if its situation is not seen', () => {
    expect(play(lasting(2000, Number.POSITIVE_INFINITY), true).startsMs).toEqual([200, 2200, 4200, 6200]);
  });

  it('waits for a place only until every node has reported', () => {
    const nowhere = { ...lasting(1000), places: () => [] };
    expect(play(nowhere, true, { epochOf: () => 1 }).nowMs).toBe(200);
    expect(play(nowhere, true, { epochOf: (node) => (node === 'n3' ? undefined : 1) }).nowMs).toBe(3200);
  });
});
