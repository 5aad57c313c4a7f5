import { expect, it } from 'vitest';
import { type Cluster, refusedNow, tooLate } from '../cluster/index.ts';
import { FaultlineError } from '../core/index.ts';
import { type ClusterFaultContext, createClusterFault } from './cluster-fault.ts';

it.each([
  [tooLate, ['begin within 9000', 'end within 9000', 'failed']],
  [refusedNow, ['begin within 9000']],
])('calls the end of a function that controls the cluster unless it refused (%s)', (code, expected) => {
  const calls: string[] = [];
  const control: Cluster['control'] = ({ timeoutMs }, done) => {
    const isBegin = calls.length === 0;
    calls.push(`${isBegin ? 'begin' : 'end'} within ${timeoutMs}`);
    done(isBegin ? new FaultlineError(code, 'no') : undefined);
  };
  const context = { cluster: { control }, nodes: [], failed: () => calls.push('failed') } as unknown as ClusterFaultContext;
  const request = { control: async () => {} };
  const fault = createClusterFault({ id: 'f1', kind: 'switch', order: 0, targets: [], timeoutMs: 9000 }, request, request, context);
  fault.begin(() => fault.end(() => {}));
  expect(calls).toEqual(expected);
});
