import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { GoalSystems } from './support/systems.ts';

const systems = new GoalSystems();
afterAll(() => systems.remove());

interface Shop {
  services: Record<'api' | 'worker', { needs: string[]; env: Record<string, string> }>;
  actions: Record<string, object>;
}

/** The downtime of the shop under a schedule, after `change` has edited its description. */
async function downtimeOf(
  env: Record<string, string>,
  schedule: readonly object[],
  change: (shop: Shop) => void = () => {},
  ...options: string[]
) {
  const system = systems.shop(env);
  const shop = JSON.parse(readFileSync(join(systems.folder, system), 'utf8'));
  change(shop);
  writeFileSync(join(systems.folder, system), JSON.stringify(shop));
  const suite = { name: 'gate', system, rate: 20, seeds: 1, timeLimit: '8s', nemesis: { schedule }, limits: { minOkDuringFaults: 0 } };
  writeFileSync(join(systems.folder, 'suite.yaml'), JSON.stringify(suite));
  return (await systems.run('suite.yaml', '--world', 'simulated', ...options)).verdict.figures?.downtime;
}

describe('an outage while a worker is away', () => {
  const when = { at: '1s', for: '4s' };
  const schedule = [
    { kind: 'pause', target: 'worker', ...when },
    { kind: 'delay', from: 'api', to: 'store', latency: '3s', ...when },
  ];

  it('counts if no action needs that worker', async () => {
    const downtime = await downtimeOf({}, schedule);
    expect(downtime?.ms).toBeGreaterThan(3500);
    expect(downtime?.excused).toEqual({});
  });

  it('is shown apart if the API needs it', async () => {
    const downtime = await downtimeOf({}, schedule, ({ services }) => services.api.needs.push('worker'));
    expect(downtime?.excused.withoutServiceMs).toBeGreaterThan(3500);
  });
});

describe('an outage during a known crash of a worker', () => {
  const env = { ON_ERROR: 'worker-throws', START_MS: '3000' };
  const schedule = [
    { kind: 'reset', between: ['worker', 'store'], loses: 'reply', at: '1s', for: '200ms' },
    { kind: 'delay', from: 'api', to: 'store', latency: '3s', at: '1s', for: '4s' },
  ];
  const known = ['--known', '{ checker: crashes, service: worker, reason: later }'];
  // With a port, the worker is ready only after START_MS.
  const startSlowly = ({ services }: Shop) => {
    services.worker.env['HEALTH_PORT'] = '{port}';
  };

  it('counts if no action needs that worker', async () => {
    const downtime = await downtimeOf(env, schedule, startSlowly, ...known);
    expect(downtime?.ms).toBeGreaterThan(3500);
    expect(downtime?.excused).toEqual({});
  });

  it('is shown apart if the API needs it', async () => {
    const needWorker = (shop: Shop) => {
      startSlowly(shop);
      shop.services.api.needs.push('worker');
    };
    const downtime = await downtimeOf(env, schedule, needWorker, ...known);
    expect(downtime?.excused.knownMs).toBeGreaterThan(2500);
  });
});

it('an outage is shown apart while a service is away that only a step of an action calls', async () => {
  const downtime = await downtimeOf({}, [{ kind: 'pause', target: 'api', at: '1s', for: '4s' }], ({ actions }) => {
    delete actions['look'];
    actions['order'] = { service: 'store', steps: [{ request: 'GET /prices' }, { service: 'api', request: 'POST /order/{id}' }] };
  });
  expect(downtime?.excused.withoutServiceMs).toBeGreaterThan(3500);
});

it('a 5xx does not end an outage, even if the action lists it under `refused`', async () => {
  const downtime = await downtimeOf(
    { ON_ERROR: 'api-hangs' },
    [{ kind: 'kill', target: 'store', at: '1s', for: '500ms' }],
    ({ actions }) => {
      actions['order'] = { ...actions['order'], refused: [500] };
    },
  );
  expect(downtime?.ms).toBeGreaterThan(5000);
  expect(downtime?.isCutShort).toBe(true);
});
