import { expect, it } from 'vitest';
import { goal, listUntested } from '../../core/index.ts';
import { testedBlocks } from './campaign.ts';

it('gives the remedy for what no run of a campaign has tested', () => {
  const text = { what: 'all nodes lose power', test: 'a power cut', lack: 'none did', advice: 'Use namespaces', required: false };
  const linesWith = (evidence?: string) => {
    const goals = [goal({ ...text, hasRemedy: true }, evidence)];
    return testedBlocks({ outcome: 'pass', goals, untested: listUntested(goals) }, [], {}, []).flatMap(({ lines }) => lines);
  };
  expect(linesWith()).toEqual(['  not tested  a power cut. Use namespaces']);
  expect(linesWith('seed 2')).toEqual([]);
});
