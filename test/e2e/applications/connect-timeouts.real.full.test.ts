import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { reportMissing } from '../../../nodes/test-support/programs.ts';
import { canUseNamespaces } from '../../../src/cluster/namespaces/index.ts';
import { type CliResult, runBuilt } from '../support/cli.ts';
import { makeProject } from '../support/own-project.ts';

const { path, remove } = makeProject();
cpSync(new URL('./fixtures/relay.mjs', import.meta.url), join(path, 'relay.mjs'));
afterAll(remove);
const possible = canUseNamespaces();
if (possible !== true) reportMissing(`the world namespaces (${possible})`);

const partition = { kind: 'partition', between: ['relay', 'ledger'] };
const oneWay = { kind: 'drop', from: 'ledger', to: 'relay' };

interface Case {
  /** Whether the relay takes a connect timeout for a success. */
  readonly hasBug: boolean;
  readonly fault?: object;
  /** Added to the service `ledger`. */
  readonly ledger?: object;
}

function run({ hasBug, fault = partition, ledger = {} }: Case, ...options: string[]): Promise<CliResult> {
  const service = { command: 'node relay.mjs', env: { HOST: '{host}', PORT: '{port}' } };
  const env = { ...service.env, LEDGER: '{ledger.address}', HOPES: hasBug ? '1' : '0' };
  const system = {
    name: 'relay',
    services: { ledger: { ...service, ...ledger }, relay: { ...service, needs: ['ledger'], env } },
    actions: { add: { service: 'relay', request: 'POST /ids/{id}' } },
    invariants: { stored: { once: 'add', query: { service: 'ledger', request: 'GET /ids' } } },
  };
  const suite = {
    name: 'cut',
    system: './system.yaml',
    rate: 20,
    timeLimit: '4s',
    nemesis: { schedule: [{ ...fault, at: '1s', for: '2s' }] },
    limits: { minOkDuringFaults: 0 },
  };
  writeFileSync(join(path, 'system.yaml'), JSON.stringify(system));
  writeFileSync(join(path, 'suite.yaml'), JSON.stringify(suite));
  return runBuilt(path, 'run', 'suite.yaml', '--seed', '1', ...options);
}

describe.runIf(possible === true)('a service that takes a connect timeout for a success', () => {
  it('passes in the world local, which names the options that find it', async () => {
    const local = await run({ hasBug: true });
    expect(local.code, local.stdout + local.stderr).toBe(0);
    expect(local.stdout).toMatch(/not tested.*connect timeouts/);
    const options = /For connect timeouts, use (.*) on Linux/.exec(local.stdout)?.[1]?.split(' ') ?? [];
    const { code, stdout, stderr } = await run({ hasBug: true }, ...options);
    expect(code, stdout + stderr).toBe(1);
    expect(stdout).toContain('effect-missing');
  });

  it.each([
    ['if only the answers are cut', { fault: oneWay }],
    ['if its dependency has a fixed port', { ledger: { ports: 7000 } }],
  ])('is found %s', async (_, fields) => {
    const { code, stdout, stderr } = await run({ hasBug: true, ...fields }, '--world', 'namespaces');
    expect(code, stdout + stderr).toBe(1);
    expect(stdout).toContain('effect-missing');
  });

  it('passes once it is fixed', async () => {
    const { code, stdout, stderr } = await run({ hasBug: false }, '--world', 'namespaces');
    expect(code, stdout + stderr).toBe(0);
    expect(stdout).toMatch(/^PASS .* under 1 fault\n/m);
    expect(stdout).not.toContain('connect timeouts');
  });
});

it('finds that service in simulation', async () => {
  const { code, stdout, stderr } = await run({ hasBug: true }, '--world', 'simulated');
  expect(code, stdout + stderr).toBe(1);
  expect(stdout).toContain('effect-missing');
});
