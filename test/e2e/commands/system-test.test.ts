/** `faultline SYSTEM test` of a user's module. The command of the built-in system is tested beside that system. */
import { readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const raft = new URL('../../../nodes/raft/system.ts', import.meta.url).href;
writeFileSync(
  join(folder.path, 'mine.mjs'),
  `import { writeFileSync } from 'node:fs';
  import { raft } from ${JSON.stringify(raft)};
  const { commands, ...system } = raft;
  const counting = {
    name: 'counting',
    description: 'Counts the events.',
    open() {
      let events = 0;
      return { history: () => void (events += 1), finish: () => ({ verdict: 'valid', findings: [], figures: { events } }) };
    },
  };
  export default {
    ...system,
    name: 'mine',
    checkers: [counting],
    test: {
      description: 'tests it',
      options: { '-s, --size <n>': { description: 'nodes', default: '3' }, '--level <name>': { repeatable: true }, '--loud': {} },
      results: 'out',
      plan({ options, args, warn, strongestLevel }) {
        warn(JSON.stringify({ ...options, args, level: strongestLevel((options.level ?? 'causal').split(','), '--level') }));
        const nodes = Array.from({ length: Number(options.size) }, (_, i) => 'n' + i);
        return { name: 'own', nodes, workload: { name: 'register' }, phases: { safetyMs: 200, settleMs: 7000, coreMs: 0 }, faults: [] };
      },
      recorded: ({ dir, verdict, history }) => writeFileSync(dir + '/own.json', JSON.stringify([verdict.seed, ...history()])),
      lastLines: { pass: 'fine', violation: 'bad' },
    },
  };`,
);

const test = (...args: string[]) => runCli(folder.path, './mine.mjs', 'test', '--world', 'simulated', '--seed', '5', ...args);

it('passes options and arguments to the plan, warns once, and lets the system add files to each run', async () => {
  const levels = ['--level', 'serializable', '--level', 'read-committed'];
  const { code, stdout, stderr } = await test('-s', '1', ...levels, '--loud', '--test-count', '2', 'a', '--', '--b');
  expect([code, stdout.split('\n').at(-2)]).toEqual([0, 'fine']);
  expect(stderr.match(/warning: .*/g)).toEqual(['warning: {"size":"1","level":"serializable","loud":"true","args":["a","--b"]}']);
  expect(realpathSync(join(folder.path, 'out/own/latest'))).toBe(realpathSync(join(folder.path, 'out/latest')));
  const [seed, ...events] = JSON.parse(readFileSync(join(folder.path, 'out/latest/own.json'), 'utf8'));
  expect(seed).toBe(6);
  const phaseAt = (name: string): number => events.find(({ value }: { value?: { name?: string } }) => value?.name === name).time / 1e6;
  expect(phaseAt('final-reads') - phaseAt('convergence')).toBeGreaterThanOrEqual(7000);
});

it('shows the figures of checkers, and limits them', async () => {
  const { runs } = JSON.parse((await test('--reporter', 'json', 'x y')).stdout);
  const { events } = runs[0].figures.ofCheckers;
  expect(runs[0].reproduce).toBe("npx faultline ./mine.mjs test --world simulated --seed 5 -- 'x y'");
  expect(await test()).toMatchObject({ code: 0, stdout: expect.stringContaining(`figures     events ${events}\n`) });
  expect((await test('--min', `events=${events}`, '--max', `events=${events}`)).code).toBe(0);
  expect(await test('--max', `events=${events - 1}`)).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/events of own[\s\S]*\nbad\n$/),
  });
  expect((await test('--max', 'misspelt=1')).code).toBe(2);
});

it('refuses bad limits, and levels of which none implies the others', async () => {
  expect((await test('--max', 'events=5ms')).code).toBe(254);
  expect(await test('--level', 'read-atomic,cursor-stability')).toMatchObject({
    code: 254,
    stderr: expect.stringContaining('--level: expected a level that implies all the others, got read-atomic and cursor-stability'),
  });
});
