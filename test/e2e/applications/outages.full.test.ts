/** Each scenario for applications finds a bug that the plain faults miss, and blames no correct service. */
import { describe, expect, it } from 'vitest';
import { copierProject } from './support/copier.ts';

const { system, suite, cli } = copierProject();
const simulated = ['--world', 'simulated', '--rate', '20', '--seed', '1'];
const plainFaults = ['--nemesis', 'reset,kill,pause,partition-isolate'];
const twoMinutes = ['--time-limit', '2m'];

describe('a wrong service', () => {
  it.each([
    ['takes a truncated reply for a whole one', { trustsEnd: true }, [], /in the middle of a reply/],
    ['stops after a timeout of 5 s', { timeoutMs: 5000, atTimeout: 'stop' }, [], /a stall between copier-1 and source-1/],
    ['retries for only 5 s', { awayMs: 5000, whenAway: 'stop' }, [], /kill of source-1/],
    ['never connects if its first attempt fails', { atStart: 'stop' }, [], /kill of copier-1/],
    ['damages its data at SIGTERM', { savesTwice: true }, [], /Duplicate write/],
    ['stops after a timeout of 30 s', { timeoutMs: 30_000, atTimeout: 'stop' }, twoMinutes, /a stall between copier-1 and source-1/],
    ['stops after an outage while it is idle', { idleMs: 1000, awayMs: 20_000, whenAway: 'stop' }, twoMinutes, /kill of source-1/],
  ])('%s', async (_, quirks, flags, finding) => {
    const file = system(quirks);
    const found = await cli('run', '--system', file, ...simulated, ...flags);
    expect(found.code, found.stdout + found.stderr).toBe(1);
    expect(found.stdout).toMatch(finding);

    const missed = await cli('run', '--system', file, ...simulated, ...plainFaults);
    expect(missed.code, missed.stdout).toBe(0);
    expect(missed.stdout).toMatch(/not tested .*outages that outlast timeouts/);
  });

  it('exits as soon as its dependency is gone', async () => {
    const { code, stdout } = await cli('run', '--system', system({ awayMs: 0, whenAway: 'exit' }), ...simulated);
    expect(stdout).toMatch(/copier-1 exited with code 1/);
    expect(code).toBe(1);
  });

  it('hangs without any fault', async () => {
    const { code, stdout } = await cli('run', suite(system({ hangsAtCount: 30 }), { timeLimit: '4s' }), ...simulated);
    expect(stdout).toMatch(/source-1 did not serve again/);
    expect(code).toBe(1);
  });

  it('is waited for to the end of a long `within`', async () => {
    const schedule = [{ kind: 'kill', target: 'source', at: '1s', for: '1s' }];
    const file = suite(system({ awayMs: 0, whenAway: 'stop' }, {}, '60s'), { timeLimit: '4s', nemesis: { schedule } });
    const { code, stdout } = await cli('run', file, ...simulated);
    expect(code, stdout).toBe(1);
  });

  it('is shrunk to the outage', async () => {
    const schedule = [
      { kind: 'fragment', from: 'source', to: 'copier', at: '0s', for: '1s' },
      { kind: 'reset', between: ['source', 'copier'], loses: 'reply', keeps: 0.5, at: '0s', for: '1s' },
      { kind: 'pause-load', target: 'source', at: '1s', for: '2s' },
      { kind: 'kill', target: 'source', at: '1s', for: '1s' },
      { kind: 'kill', target: 'copier', ignoresNeeds: true, at: '1100ms', for: '100ms' },
    ];
    await cli(
      'run',
      suite(system({ atStart: 'stop' }), { timeLimit: '4s', nemesis: { schedule } }),
      ...simulated,
      '--results',
      'to-shrink',
    );
    const { stdout, stderr } = await cli('shrink', 'to-shrink/latest', '--results', 'to-shrink');
    expect(stdout, stderr).toMatch(/kill of source-1 begins/);
    expect(stdout).toMatch(/kill of copier-1 begins/);
    expect(stdout).not.toMatch(/(reset|pause-load|fragment) of .* begins/);
  });
});

describe('a correct service', () => {
  const mention = /copier-1 exited with code 1, .* took a dependency away .*the source is away.* started again/;
  it.each([
    [
      'retries for ever',
      {},
      {},
      /outages of up to 3\d\.\d s\n {2}downtime.*\n.*not counted: up to 3\d\.\d+ s.*\n.*\n {2}not tested {2}longer outages.*--time-limit 10m\n.*the scenario silent-connections/,
    ],
    ['doubles its wait without a limit', { backoff: 2 }, {}, /PASS/],
    ['exits if its dependency stays down', { awayMs: 3000, whenAway: 'exit' }, {}, mention],
    ['does so, and needs many round trips for one success', { greetings: 5, backoff: 2, awayMs: 3000, whenAway: 'exit' }, {}, mention],
    ['exits if its dependency stalls', { timeoutMs: 3000, atTimeout: 'exit' }, {}, mention],
    ['exits if it cannot connect at its start', { atStart: 'exit' }, {}, mention],
    ['leaves that to its `restart`', { atStart: 'exit' }, { restart: 'always' }, mention],
  ])('%s', async (_, quirks, fields, output) => {
    const { code, stdout, stderr } = await cli('run', '--system', system(quirks, fields), ...simulated, ...twoMinutes, '--verbose');
    expect(code, stdout + stderr).toBe(0);
    expect(stdout).toMatch(output);
  });

  it('gets time for its backoff after a written outage', async () => {
    const schedule = [{ kind: 'kill', target: 'source', at: '1s', for: '55s' }];
    const { code, stdout } = await cli('run', suite(system({ backoff: 2 }), { timeLimit: '58s', nemesis: { schedule } }), ...simulated);
    expect(code, stdout).toBe(0);
  });
});
