import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { runBuilt, startCli, until } from '../support/cli.ts';
import { outage, runArguments, startAttachedStore } from './support/attached-store.ts';

/** Starts a run whose only fault lasts for minutes. Resolves when it is active. */
async function duringLongOutage(keys: object = {}) {
  const store = await startAttachedStore();
  store.attachWith({ faults: { outage }, ...keys });
  const schedule = [{ kind: 'outage', target: 'east', at: '200ms', for: '5m' }];
  const suite = { name: 'long', system: './store.mjs', workload: 'register', timeLimit: '6m', nemesis: { schedule } };
  writeFileSync(join(store.cwd, 'long.yaml'), JSON.stringify(suite));
  const run = startCli(store.cwd, ['run', 'long.yaml', '--attach', 'staging.yaml']);
  await until('the fault', () => store.downNodes().length > 0);
  return { ...store, ...run };
}

describe('a fault of commands', () => {
  it('that does nothing makes the run inconclusive, and is ended all the same', async () => {
    const { cwd, attachWith } = await startAttachedStore();
    attachWith({ faults: { outage: { ...outage, begin: 'echo {node}', end: 'touch ended', within: '300ms' } } });
    const { code, stdout } = await runBuilt(cwd, ...runArguments);
    expect([code, stdout]).toEqual([2, expect.stringContaining('its `proof` still exited with code 1')]);
    expect(existsSync(join(cwd, 'ended'))).toBe(true);
  });

  it('without a proof meets no goal', async () => {
    const { cwd, attachWith } = await startAttachedStore();
    attachWith({ faults: { outage: { begin: outage.begin, end: outage.end } } });
    const { code, stdout } = await runBuilt(cwd, ...runArguments);
    expect([code, stdout]).toEqual([2, expect.stringContaining('outage ran, effect not checked')]);
  });

  it('is proven by an output that changes, also behind one endpoint', async () => {
    const { cwd, attachWith } = await startAttachedStore();
    attachWith({});
    const endpoint = JSON.parse(readFileSync(join(cwd, 'staging.yaml'), 'utf8')).nodes.east;
    writeFileSync(join(cwd, 'generations'), '');
    attachWith({
      nodes: undefined,
      endpoint,
      faults: { failover: { begin: 'echo x >> generations', proof: { changes: 'wc -l generations' } } },
    });
    const { code, stdout } = await runBuilt(cwd, ...runArguments);
    expect([code, stdout]).toEqual([0, expect.stringMatching(/^PASS .* under \d+ faults?\n/m)]);
  });

  it('does not excuse the downtime of an endpoint', async () => {
    const { cwd, attachWith } = await startAttachedStore();
    attachWith({});
    const endpoint = JSON.parse(readFileSync(join(cwd, 'staging.yaml'), 'utf8')).nodes.east;
    const failover = { begin: 'touch east.down # {host}', proof: 'test -e east.down', end: 'rm -f east.down' };
    attachWith({ nodes: undefined, endpoint, faults: { failover } });
    const schedule = [{ kind: 'failover', target: 'endpoint', at: '1s', for: '2s' }];
    const suite = { name: 'gated', system: './store.mjs', workload: 'register', timeLimit: '4s', nemesis: { schedule } };
    writeFileSync(join(cwd, 'gated.yaml'), JSON.stringify({ ...suite, limits: { minOkDuringFaults: 0 }, gate: { downtime: '500ms' } }));
    const { code, stdout } = await runBuilt(cwd, 'run', 'gated.yaml', '--attach', 'staging.yaml');
    expect(stdout).not.toContain('left no majority');
    // A busy machine leaves the limit undecided.
    expect([1, 2], stdout).toContain(code);
  });

  it('that is drawn never begins on a node that another one holds', async () => {
    const { cwd, attachWith } = await startAttachedStore();
    const slow = (name: string) => ({
      begin: `mkdir busy || touch overlapped; touch ${name}`,
      proof: `test -e ${name}`,
      end: `sleep 2; rm -rf busy ${name}`,
    });
    attachWith({ faults: { first: slow('first'), second: slow('second') } });
    const nemesis = { faults: ['first', 'second'], interval: '500ms', duration: '200ms' };
    writeFileSync(
      join(cwd, 'often.yaml'),
      JSON.stringify({ name: 'often', system: './store.mjs', workload: 'register', timeLimit: '5s', nemesis }),
    );
    await runBuilt(cwd, 'run', 'often.yaml', '--attach', 'staging.yaml', '--seed', '1');
    expect(readFileSync(join(cwd, 'results/latest/verdict.json'), 'utf8')).toContain('had not ended there');
    expect(existsSync(join(cwd, 'overlapped'))).toBe(false);
  });

  it('whose `end` does not end it breaks the run', async () => {
    const { cwd, attachWith } = await startAttachedStore();
    attachWith({ faults: { outage: { ...outage, end: 'true', within: '300ms' } } });
    const { code, stdout } = await runBuilt(cwd, ...runArguments);
    expect([code, stdout]).toEqual([255, expect.stringContaining('may still be active')]);
  });

  it('may start a server that outlives the run', async () => {
    const { cwd, attachWith } = await startAttachedStore();
    const server = '(while ! test -e asked; do test -e store.mjs || exit; sleep 0.1; done; echo up; touch answered) &';
    attachWith({ faults: { outage: { ...outage, end: `${outage.end}; ${server}` } } });
    expect((await runBuilt(cwd, ...runArguments)).code).toBe(0);
    writeFileSync(join(cwd, 'asked'), '');
    await until('the answer of the server', () => existsSync(join(cwd, 'answered')));
  });

  it('is ended by the guard after SIGKILL of the harness', async () => {
    const { cwd, child, downNodes } = await duringLongOutage();
    child.kill('SIGKILL');
    await until('the end of the fault', () => downNodes().length === 0);
    await until('the log of the guard', () => existsSync(join(cwd, 'results/latest/guard.log')));
    expect(readFileSync(join(cwd, 'results/latest/guard.log'), 'utf8')).toContain('Ran `end` of the fault outage of east.');
  });

  it('is ended by the guard while the harness is frozen, and the run is then broken', async () => {
    const { child, ended, downNodes } = await duringLongOutage();
    child.kill('SIGSTOP');
    await until('the end of the fault', () => downNodes().length === 0);
    child.kill('SIGCONT');
    expect(await ended).toMatchObject({ code: 255, stdout: expect.stringContaining('stood still') });
  });

  it('holds the cluster against a second run, and ends at Ctrl-C', async () => {
    const { cwd, child, ended, downNodes } = await duringLongOutage();
    expect(await runBuilt(cwd, ...runArguments)).toMatchObject({
      code: 254,
      stdout: expect.stringContaining('another run on this machine'),
    });
    expect(downNodes()).toEqual(['east']);
    child.kill('SIGINT');
    await ended;
    expect(downNodes()).toEqual([]);
  });
});

it('a fault of the module runs if the file names it', async () => {
  const { cwd, adminRequests, attachWith } = await startAttachedStore();
  attachWith({ moduleFaults: ['compact'], faults: { outage } });
  await runBuilt(cwd, ...runArguments, '--nemesis', 'compact');
  expect(new Set(adminRequests)).toEqual(new Set(['compact']));
});

it('two seeds and a stored plan each get new keys on the same cluster', async () => {
  const { cwd, data, attachWith } = await startAttachedStore();
  attachWith({ faults: { outage } });
  expect(await runBuilt(cwd, ...runArguments, '--seed', '1,2')).toMatchObject({ code: 0 });
  expect(await runBuilt(cwd, 'run', 'results/latest/plan.json', '--attach', 'staging.yaml')).toMatchObject({ code: 0 });
  expect(new Set([...data.keys()].slice(1).map((key) => key.split('_')[0])).size).toBe(3);

  expect(await runBuilt(cwd, 'report', 'latest', '--export', 'bundle', '--output', 'bundle')).toMatchObject({ code: 0 });
  const issue = readFileSync(join(cwd, 'bundle/ISSUE.md'), 'utf8');
  expect(issue).toMatch(/with the nodes east, west and the faults outage.*run plan\.json --attach attach\.yaml/s);
  expect(existsSync(join(cwd, 'bundle/staging.yaml'))).toBe(false);
});

it('no credential of a command or of the environment is stored or shown', async () => {
  const { cwd, attachWith, storedText } = await startAttachedStore();
  const written = 'x7Kq2mZp9Lw4';
  const inherited = 'Vb83nQ0sYe51';
  const leak = `echo "denied: postgres://me:${written}@db/ with $DB_PASSWORD"`;
  attachWith({ logs: `while ${leak}; do sleep 0.2; done`, faults: { outage: { ...outage, begin: `${leak} {node}; false` } } });
  const { stdout, stderr } = await startCli(cwd, runArguments, { DB_PASSWORD: inherited }).ended;
  expect(stdout).toContain('denied: postgres://me:***@db/ with ***');
  expect(readFileSync(join(cwd, 'results/latest/logs/east.log'), 'utf8')).toContain('denied');
  for (const secret of [written, inherited]) expect(stdout + stderr + storedText()).not.toContain(secret);
});

it('a node that does not answer is named with its address, before any fault', async () => {
  const { cwd, attachWith } = await startAttachedStore();
  attachWith({ nodes: { east: '127.0.0.1:1' }, faults: { outage: { begin: 'touch changed' } } });
  const { code, stdout } = await runBuilt(cwd, 'doctor', '--system', './store.mjs', '--attach', 'staging.yaml', '--ready-timeout', '300ms');
  expect([code, stdout]).toEqual([255, expect.stringContaining('staging.yaml: east at 127.0.0.1:1 did not answer')]);
  expect(existsSync(join(cwd, 'changed'))).toBe(false);
});
