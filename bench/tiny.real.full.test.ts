import { afterAll, it } from 'vitest';
import { hasProgram } from '../nodes/test-support/programs.ts';
import { hasLab } from '../test/e2e/support/lab.ts';
import { makeFolder } from '../test/support/resources.ts';
import { expectFigures, runsWithClusters } from './test-support/tiny-runs.ts';

const { path: folder, remove } = makeFolder('faultline-tiny-');
afterAll(remove);

it.for(Object.entries(runsWithClusters))('%s prints its figures', async ([name, run], { skip }) => {
  skip(name === 'images' && !hasProgram('busybox', ['true']));
  skip(name === 'attach' && !hasLab('ssh'));
  skip(name === 'released' && !hasProgram('etcd'));
  await expectFigures(folder, name, run);
});
