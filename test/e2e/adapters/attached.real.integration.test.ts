import { afterAll, it, onTestFinished } from 'vitest';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { makeFolder } from '../support/cli.ts';
import { expectTwoPasses } from './support/attached-runs.ts';
import { startEtcd } from './support/running-servers.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

it.runIf(hasProgram('etcd'))('an attached etcd passes twice on the same data, and keeps its foreign keys', async () => {
  const servers = await startEtcd(folder.path);
  onTestFinished(() => servers.stop());
  await expectTwoPasses({ folder: folder.path, system: 'etcd', workload: 'kv', servers });
});
