import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, expect, it } from 'vitest';
import { runCli } from '../support/cli.ts';
import { powerCutsOf, salesAt, Tills } from './support/tills.ts';

const tills = new Tills();
afterAll(() => tills.remove());

/** Some of these change the verdict if the service with the sales has them, and some if any service has them. */
const fields = fc
  .tuple(
    fc.constantFrom('', "fileSystem: 'posix',", "fileSystem: 'ext4',"),
    fc.constantFrom(
      "env: { SYNCS: 'each' },",
      "access: () => ({ tokenFile: 'token' }), env: { SYNCS: 'each', TOKEN: 'open-sesame-0815' },",
    ),
    fc.constantFrom('', "readyTimeout: '3s',", "readyTimeout: '40s',"),
    fc.constantFrom('', 'timing: () => ({ roundMs: 10, failoverMs: [20, 40] }),'),
    fc.constantFrom('', '', '', '', '', "tolerates: (kind) => kind !== 'power-cut',"),
  )
  .map((parts): string => parts.join(' '));

it('the order and the names of services change no verdict', async () => {
  const outcomes = new Set<string>();
  const simulate = (names: readonly string[], given: readonly string[], order: readonly number[]) => {
    const [seller = ''] = names;
    const services = Object.fromEntries(order.map((i) => [names[i], given[i]]));
    return tills.simulate(services, { top: salesAt(seller), suite: powerCutsOf(seller) });
  };
  const orders = fc.constantFrom<number[]>([1, 0, 2], [2, 1, 0], [1, 2, 0], [2, 0, 1]);
  // Drawn fields may all pass, so each outcome has an example.
  const syncs = "env: { SYNCS: 'each' },";
  const sellers = ["fileSystem: 'ext4',", "fileSystem: 'posix',", "fileSystem: 'posix', tolerates: (kind) => kind !== 'power-cut',"];
  const examples = sellers.map((seller): [[string, string, string], number[]] => [
    [`${seller} ${syncs}`, syncs, syncs],
    [2, 1, 0],
  ]);
  await fc.assert(
    fc.asyncProperty(fc.tuple(fields, fields, fields), orders, async (given, order) => {
      const { verdict } = await simulate(['a', 'b', 'c'], given, [0, 1, 2]);
      outcomes.add(verdict.outcome);
      expect((await simulate(['a', 'b', 'c'], given, order)).verdict.digest).toBe(verdict.digest);
      // The harness sorts services by name, so only other names show that it takes nothing from the first or the last one.
      const renamed = order.map((i) => 'abc'.charAt(i));
      expect((await simulate(renamed, given, [0, 1, 2])).verdict.outcome).toBe(verdict.outcome);
    }),
    { examples, numRuns: examples.length + 6, endOnFailure: true },
  );
  expect([...outcomes].sort()).toEqual(['inconclusive', 'pass', 'violation']);
});

it('a seed draws the same faults in each order', async () => {
  const options = { suite: { timeLimit: '4s', nemesis: { faults: ['kill', 'pause'], interval: '500ms', duration: '200ms' } } };
  const runs = [await tills.simulate({ a: '', b: '', c: '' }, options), await tills.simulate({ c: '', b: '', a: '' }, options)];
  const [first, second] = runs.map((run) => JSON.parse(run.read('plan.json')).faults);
  expect(new Set(first.map(({ target }: { target: string }) => target)).size).toBe(3);
  expect(second).toEqual(first);
});

it('a stored plan runs although it has its services in another order', async () => {
  const plan = JSON.parse((await tills.simulate({ a: '', b: '' })).read('plan.json'));
  plan.system.services.reverse();
  plan.system.nodes.reverse();
  writeFileSync(join(tills.folder, 'plan.json'), JSON.stringify(plan));
  expect(await runCli(tills.folder, 'run', 'plan.json')).toMatchObject({ code: 0 });
  expect(JSON.parse(readFileSync(join(tills.folder, 'results/latest/plan.json'), 'utf8')).system.nodes).toEqual(['b-1', 'a-1']);
});

it('takes a field of the run from a service, and refuses two different values', async () => {
  const run = (a: string, top = '') =>
    runCli(tills.folder, 'sim', '--seeds', '1', '--system', tills.module({ a, b: "defaultFaults: ['explode']" }, `${salesAt('b')} ${top}`));
  expect((await run("defaultFaults: ['explode']")).stderr).toMatch(/defaultFaults: expected some of .* got "explode"/);
  const conflict = 'services.b.defaultFaults: expected one `defaultFaults` for the whole run, got another';
  expect(await run("defaultFaults: ['kill']")).toMatchObject({
    code: 254,
    stderr: expect.stringContaining(`${conflict} in the service a`),
  });
  expect(await run('', "defaultFaults: ['kill']")).toMatchObject({ code: 254, stderr: expect.stringContaining(`${conflict} at the top`) });
});

it('warns of a field of a service at the top level', async () => {
  const { code, stderr } = await tills.simulate({ b: '' }, { top: `${salesAt('b')} fileSystem: 'posix'` });
  expect([code, stderr]).toEqual([0, expect.stringContaining('fileSystem at the top level has no effect. Put it into a service')]);
});
