import { afterAll, it } from 'vitest';
import { hasProgram } from '../nodes/test-programs.ts';
import { makeFolder } from '../src/test-resources.ts';
import { hasLab } from '../test/e2e/support/test-lab.ts';
import { expectFigures, runsWithClusters } from './test-tiny-runs.ts';

const { path: folder, remove } = makeFolder('faultline-tiny-');
afterAll(remove);

it.for(Object.entries(runsWithClusters))('%s prints its figures', async ([name, run], { skip }) => {
  skip(name === 'images' && !hasProgram('busybox', ['true']));
  skip(name === 'attach' && !hasLab('ssh'));
  skip(name === 'released' && !hasProgram('etcd'));
  await expectFigures(folder, name, run);
});
