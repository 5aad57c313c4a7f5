import { describe, expect, it } from 'vitest';
import { collectCampaign } from '../../../campaign/index.ts';
import { manyRuns } from '../../../test-support/runs/index.ts';
import { defaultSelection, type RunSelection, readSelection, searchTexts, selectRows, writeSelection } from './selection.ts';

const { rows } = collectCampaign(manyRuns(60), { linkOf: () => undefined });
const texts = searchTexts(rows);
const selected = (selection: Partial<RunSelection>) =>
  selectRows(rows, texts, { ...defaultSelection, ...selection }).flatMap((i) => rows[i] ?? []);

describe('the selection of runs', () => {
  it('has all runs, the worst first, by default', () => {
    expect(selected({}).map(({ state }) => state)).toEqual(rows.map(({ state }) => state));
  });

  it('has runs that match every word and no negated word', () => {
    expect(selected({ text: 'OLD k3' }).every(({ headline }) => headline === 'Stale read: a read of k3 saw an old value')).toBe(true);
    expect(selected({ text: 'OLD k3' })).not.toHaveLength(0);
    expect(selected({ text: '"two leaders"' })).toHaveLength(2);
    expect(selected({ text: '!pass !expected' })).toHaveLength(10);
    expect(selected({ text: 'seed:7' }).map(({ seed }) => seed)).toEqual([7]);
    expect(selected({ text: 'entry:"kv-nodes-3"' }).every(({ entry }) => entry === 'kv-nodes-3')).toBe(true);
    expect(selected({ text: '!entry:kv-nodes-3' }).every(({ entry }) => entry !== 'kv-nodes-3')).toBe(true);
    expect(selected({ text: 'no such thing' })).toEqual([]);
  });

  it('can be limited to one outcome or group, and sorted', () => {
    expect(selected({ state: 'inconclusive' })).toHaveLength(2);
    expect(selected({ group: 1 }).every(({ headline }) => headline.includes('two leaders'))).toBe(true);
    const seeds = selected({ sort: 'seed', down: true }).map(({ seed }) => seed);
    expect(seeds).toEqual([...seeds].sort((a, b) => b - a));
    const [slowest] = selected({ sort: 'duration', down: true });
    expect(slowest?.durationMs).toBe(Math.max(...rows.map(({ durationMs = 0 }) => durationMs)));
    expect(selected({ sort: 'finding' }).at(-1)?.headline).toBe('');
  });

  it('can be read back from the address, where invalid parts are ignored', () => {
    const selection: RunSelection = { text: 'k3 "a b" !x', state: 'violation', group: 1, sort: 'duration', down: true };
    expect(readSelection(writeSelection(selection), 3)).toEqual(selection);
    expect(writeSelection(defaultSelection)).toBe('');
    expect(readSelection('#group=9&outcome=fine&sort=__proto__', 3)).toEqual(defaultSelection);
    expect(() => writeSelection({ ...defaultSelection, text: '\ud800' })).not.toThrow();
  });
});
