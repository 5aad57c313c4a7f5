import { expect, it } from 'vitest';
import { type Overview, overviewRows } from './overview.ts';

const crash = { checker: 'crashes', rule: 'node-died', service: 'api', headline: 'api-1 crashed' };
const silence = { checker: 'liveness', rule: 'no-recovery', service: 'api', headline: 'api-1 did not recover' };
const entriesFor = (findings: Overview['findings']) => overviewRows({ findings }).find(({ label }) => label === 'to accept')?.lines;

it('offers to accept a lack of answers only once no crash can explain it', () => {
  expect(entriesFor([crash, silence])).toEqual([expect.stringContaining('node-died')]);
  expect(entriesFor([{ ...crash, knownReason: 'until Monday' }, silence])).toEqual([expect.stringContaining('no-recovery')]);
});
