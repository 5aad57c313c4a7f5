/** The functions that a user's test imports from `faultline`, without real processes. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, expectTypeOf, it } from 'vitest';
import { makeFolder } from '../../test/e2e/support/cli.ts';
import type { RunFlags } from '../cli/options/options.ts';
import type { RecordedEvent, RunOptions } from './index.ts';

/** The built package, because `run` starts the built program. */
const built = new URL('../../dist/src/api/index.js', import.meta.url).href;
const { check, run, simulate } = (await import(built)) as typeof import('./index.ts');

const folder = makeFolder();
const results = join(folder.path, 'results');
afterAll(() => folder.remove());

describe('run and simulate', () => {
  it('return verdicts with a problem unless they pass, also for several calls at once', async () => {
    const subject = { nodes: 3, nemesis: ['partition', 'kill'], timeLimit: '2s', seed: 1, world: 'simulated', results } as const;
    const [correct, buggy, many] = await Promise.all([
      run(subject),
      run({ ...subject, bug: 'stale-read' }),
      simulate({ seeds: '1..3', jobs: 1, results }),
    ]);
    expect([correct.problem, correct.outcome, correct.runs.length]).toEqual([undefined, 'pass', 1]);
    expect([many.problem, many.runs.map(({ seed }) => seed)]).toEqual([undefined, [1, 2, 3]]);
    expect(buggy).toMatchObject({ outcome: 'violation', runs: [{ seed: 1 }] });
    const [{ headline, dir, reproduce } = { reproduce: '' }] = buggy.runs;
    for (const part of [headline, `${dir}/report.html`, reproduce]) expect(buggy.problem).toContain(part);
  });

  it('reject for an invalid option or suite, and for an aborted signal', async () => {
    const suite = join(folder.path, 'suite.yaml');
    writeFileSync(suite, 'name: mine\nnodes: none\n');
    await expect(run({ system: 'unheard-of' })).rejects.toMatchObject({ name: 'FaultlineError', code: 'unknown-system', exitCode: 254 });
    await expect(run({ suite })).rejects.toThrow(`${suite}:2:8: `);
    await expect(simulate({ seeds: 'many' })).rejects.toThrow('--seeds: expected');
    const reason = new Error('no time left');
    await expect(run({ signal: AbortSignal.abort(reason) })).rejects.toBe(reason);
  });

  it('accept every option of `faultline run` except reporter, verbose, open and keepRunning', () => {
    expectTypeOf<Exclude<keyof RunFlags, keyof RunOptions>>().toEqualTypeOf<'reporter' | 'verbose' | 'open' | 'keepRunning'>();
    expectTypeOf<Exclude<keyof RunOptions, keyof RunFlags>>().toEqualTypeOf<'suite' | 'signal' | 'seeds'>();
  });
});

describe('check', () => {
  const write: RecordedEvent[] = [
    { process: 0, type: 'invoke', f: 'write', key: 'x', value: 1 },
    { process: 0, type: 'ok', f: 'write', key: 'x', value: 1 },
  ];
  const reading = (value: number | null): RecordedEvent[] => [
    { process: 1, type: 'invoke', f: 'read', key: 'x' },
    { process: 1, type: 'ok', f: 'read', key: 'x', value },
  ];

  it('checks recorded events and history files', async () => {
    expect(await check([...write, ...reading(1)], { model: 'register' })).toMatchObject({
      outcome: 'pass',
      problem: undefined,
      operations: 2,
    });
    const stale = [...write, ...reading(null)];
    const { outcome, problem } = await check(stale, { model: 'register', minimize: true });
    expect([outcome, problem]).toEqual(['violation', expect.stringContaining('Key "x" is not linearizable')]);
    const file = join(folder.path, 'history.jsonl');
    writeFileSync(file, stale.map((event) => `${JSON.stringify(event)}\n`).join(''));
    expect(await check(file, { model: 'register' })).toMatchObject({ outcome: 'violation' });
    expect(await check([], { model: 'register' })).toMatchObject({ outcome: 'inconclusive', problem: expect.any(String) });
  });

  it('reads arrays and files by the same rules, and returns the warnings', async () => {
    const records = [...write, ...reading(7)].map(({ process, value, ...rest }) => ({ ...rest, client: ['a', 'b'][process], body: value }));
    const file = join(folder.path, 'mapped.json');
    writeFileSync(file, `\ufeff${JSON.stringify(records)}`, 'utf16le');
    for (const history of [records, file]) {
      await expect(check(history, { model: 'register' })).rejects.toMatchObject({ code: 'bad-field', exitCode: 254 });
      expect(await check(history, { model: 'register', fields: { value: 'body' } })).toMatchObject({
        problem: expect.stringContaining('(events 2 and 3) and saw 7'),
        warnings: [expect.stringContaining('b = 1')],
      });
    }
  });

  it('reads BigInts, dates and errors as a file would hold them', async () => {
    const big = 2n ** 62n;
    const history = (seen: bigint, at: (tick: number) => unknown) => [
      { f: 'write', key: 7n, value: { id: big + 1n }, call: at(1), return: at(2) },
      { f: 'write', key: 7n, value: 0, call: at(3), return: at(4), type: 'fail', error: new Error('refused') },
      { f: 'read', key: 7n, value: { id: seen }, call: at(5), return: at(6) },
    ];
    for (const at of [(tick: number) => big + BigInt(tick), (tick: number) => new Date(tick)]) {
      expect(await check(history(big + 1n, at), { model: 'register' })).toMatchObject({ outcome: 'pass' });
      expect((await check(history(big, at), { model: 'register' })).problem).toContain(`saw {"id":"${big}n"}`);
    }
  });

  it('rejects values that it cannot compare, and arguments of another type', async () => {
    const withMap = write.map((event) => ({ ...event, value: new Map([[1, 2]]) }));
    await expect(check(withMap, { model: 'register' })).rejects.toMatchObject({ code: 'bad-field', exitCode: 254 });
    await expect(check({ history: write } as never, { model: 'register' })).rejects.toMatchObject({ code: 'bad-history' });
    await expect(check(write, { model: 'register', order: 'times' as never })).rejects.toMatchObject({ code: 'bad-order' });
  });

  it('rejects invalid events, an unknown model and a missing file', async () => {
    await expect(check(reading(1).slice(1), { model: 'register' })).rejects.toMatchObject({ code: 'completion-without-invoke' });
    await expect(check(write, { model: 'shelf' })).rejects.toMatchObject({ code: 'unknown-model', exitCode: 254 });
    await expect(check(join(folder.path, 'nothing'), { model: 'kv' })).rejects.toMatchObject({ code: 'unreadable' });
  });
});
