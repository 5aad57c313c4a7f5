import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { CampaignSummary } from '../../../src/core/index.ts';
import { createTestAuthority } from '../../../src/runtime/test-support/certificates.ts';
import { latestRun, makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const token = 'the-token-of-this-test';

beforeAll(async () => {
  const authority = await createTestAuthority(folder.path, 'ca');
  await authority.sign('node');
  writeFileSync(join(folder.path, 'token'), `${token}\n`);
  const lines = [
    'name: tls',
    'system: raft',
    'config: { tlsCert: node.crt, tlsKey: node.key, tlsCa: ca.crt, clientTokenFile: token }',
    'workload: kv',
    'nodes: 3',
    'timeLimit: 4s',
    'nemesis: { schedule: [{ kind: partition, shape: isolate, target: one, at: 1s, for: 2s }] }',
    // One successful operation during the fault is enough, because the machine may be busy.
    'limits: { minOkDuringFaults: 1 }',
  ];
  writeFileSync(join(folder.path, 'tls.yaml'), lines.join('\n'));
  writeFileSync(join(folder.path, 'leak.cjs'), `console.error('my token is ${token}');`);
});

it('tests nodes that use TLS and want a token, under faults of whole links', async () => {
  // So the harness knows that it cannot see messages, and the run below shows that nodes and clients reach each other nevertheless.
  const refused = await runCli(folder.path, 'run', 'tls.yaml', '--nemesis', 'duplicate');
  expect(refused).toMatchObject({ code: 254, stderr: expect.stringContaining('with these settings "raft" uses TLS') });
  const leaking = `NODE_OPTIONS=--require "${join(folder.path, 'leak.cjs')}"`;
  const { stdout } = await runCli(folder.path, 'run', 'tls.yaml', '--reporter', 'json', '--env', leaking);
  const [run] = (JSON.parse(stdout) as CampaignSummary).runs;
  expect(run?.outcome, `${run?.headline} ${run?.explanation}`).toBe('pass');
  const log = readFileSync(join(latestRun(folder.path), 'logs', 'n1.log'), 'utf8');
  expect(log).toContain('my token is ***');
  expect(log).not.toContain(token);
});
