/** Trying a system step by step, and the modules that the guide and `init --own` begin with. */
import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { canSetClocks } from '../../../src/cluster/local/index.ts';
import { LEAK } from '../../support/wait.ts';
import { processesOf, runBuilt } from '../support/cli.ts';
import { makeProject, repository } from '../support/own-project.ts';

const folder = makeProject();
const project = folder.path;
afterAll(() => folder.remove());
beforeEach(() => rmSync(join(project, 'faultline'), { recursive: true, force: true }));

const cli = (...args: string[]) => runBuilt(project, ...args);
const init = (...args: string[]) => cli('init', '--own', '--only', 'system', ...args);
const doctor = (module = './faultline/system.mjs') => cli('doctor', '--system', module);
/** A line that wraps the client of the template: `attempt` is what it does with `node`, `operation` and the `rest` of the call. */
const clientWith = (attempt: string): string =>
  `const client = (context) => { const own = system.client(context); return { ...own, abandon: () => own.abandon(), close: () => own.close(), attempt: (node, operation, ...rest) => ${attempt} }; };`;
/** The steps that failed. */
const problems = (stdout: string): string[] => stdout.split('\n').filter((line) => line.startsWith('no '));

describe('faultline doctor --system', () => {
  it('says which field is wrong if nodes dial each other directly, or a client supports too little', async () => {
    await init();
    const lines = [
      "import system from './faultline/system.mjs';",
      "import { httpClient } from 'faultline/system';",
      'const known = {};',
      'const launch = (start) => {',
      '  known[start.node] = start.ports.peer;',
      '  const peers = Object.fromEntries(Object.entries(start.peers).map(([name, proxy]) => [name, known[name] === undefined ? proxy : "127.0.0.1:" + known[name]]));',
      '  return system.launch({ ...start, peers });',
      '};',
      clientWith("operation.f === 'cas' ? rest[1]({ type: 'error', error: 'bad-request' }) : own.attempt(node, operation, ...rest)"),
      "export default { ...system, name: 'direct', launch, client };",
    ];
    writeFileSync(join(project, 'direct.mjs'), lines.join('\n'));
    const { code, stdout } = await doctor('./direct.mjs');
    expect(code, stdout).toBe(255);
    expect(problems(stdout)).toEqual([expect.stringContaining('the nodes reach each other through their links')]);
    expect(processesOf(project), LEAK).toEqual([]);
    expect(stdout).toMatch(/n\d has dialled n1 directly\. `launch` must tell it other addresses/);
    expect(stdout).toMatch(/`cas` failed with the error `bad-request`[\s\S]*say so in the module: operations: \['read', 'write'\]/);
  });

  it('says which operation does something else, and what a store in memory must say', async () => {
    await init();
    const lines = [
      "import { mkdirSync } from 'node:fs';",
      "import system from './faultline/system.mjs';",
      'const launch = (start) => {',
      "  const dataFolder = start.dataFolder + '/' + performance.now();",
      '  mkdirSync(dataFolder);',
      '  return system.launch({ ...start, dataFolder });',
      '};',
      clientWith("own.attempt(node, operation.f === 'cas' ? { ...operation, f: 'write' } : operation, ...rest)"),
      "export default { ...system, name: 'forgetful', launch, client };",
    ];
    writeFileSync(join(project, 'forgetful.mjs'), lines.join('\n'));
    const { code, stdout, stderr } = await cli('doctor', '--system', './forgetful.mjs', '--nodes', '1');
    expect(code, stdout + stderr).toBe(255);
    expect(problems(stdout)).toEqual(['no    the data has survived the kill']);
    expect(stdout).toContain("tolerates: (kind) => !['kill', 'restart', 'power-cut'].includes(kind)");
    expect(stdout).toMatch(/`cas` was answered, but the value is wrong then: it was [\s\S]*operations: \['read', 'write'\]/);
  });

  it('reports a violation that only the simulation has as a difference of the simulator', async () => {
    await init();
    // The simulated machine has no such processor.
    writeFileSync(
      join(project, 'picky.cjs'),
      "if (require('os').cpus()[0].model === 'simulated') setTimeout(() => process.exit(3), 1000);",
    );
    const lines = [
      "import system from './faultline/system.mjs';",
      "const launch = (start) => { const own = system.launch(start); return { ...own, args: ['-r', './picky.cjs', ...own.args] }; };",
      "export default { ...system, name: 'picky', launch };",
    ];
    writeFileSync(join(project, 'picky.mjs'), lines.join('\n'));
    const { stdout } = await cli('doctor', '--system', './picky.mjs', '--nodes', '1');
    expect(stdout).toMatch(
      /it cannot be simulated\n.*difference of the simulator.*\n +On real processes it passes\n +In simulation it is a violation: .*code 3/,
    );
    const simulated = await cli('sim', '--system', './picky.mjs', '--nodes', '1', '--seeds', '1');
    const [, command = ''] = /for real +npx faultline (replay \S+ --world local)\n/.exec(simulated.stdout) ?? [];
    expect(existsSync(join(project, command.split(' ')[1] ?? '', 'plan.json')), simulated.stdout).toBe(true);
  });

  it('shows the last words of a node that does not start', async () => {
    await init();
    const text = readFileSync(join(project, 'faultline', 'system.mjs'), 'utf8').replace("'--id', node", "'--idd', node");
    writeFileSync(join(project, 'faultline', 'system.mjs'), text);
    const { code, stdout } = await doctor();
    expect(code).toBe(255);
    expect(problems(stdout)).toEqual([expect.stringContaining('3 nodes start, listen and answer')]);
    expect(stdout).toContain('--idd');
    expect(stdout).toContain('nothing was tested yet');
  });
});

describe.skipIf(!(hasProgram('redis-server') && hasProgram('redis-cli')))('the templates of init --own', () => {
  it.each(['library', 'command'])('work at once with --speaks %s', async (speaks) => {
    if (!existsSync(join(project, 'node_modules', 'ioredis')))
      symlinkSync(join(repository, 'node_modules', 'ioredis'), join(project, 'node_modules', 'ioredis'));
    expect((await init('--speaks', speaks)).code).toBe(0);
    const { code, stdout } = await doctor();
    expect([code, problems(stdout)], stdout).toEqual([0, []]);
  });
});

it.skipIf(!hasProgram('etcd'))('the module for etcd in the guide works', async () => {
  const guide = readFileSync(join(repository, 'docs/guides/your-system.md'), 'utf8');
  const [, module = ''] = /This is a whole module for etcd:\n\n```js.*\n([\s\S]*?)```/.exec(guide) ?? [];
  mkdirSync(join(project, 'faultline'));
  writeFileSync(join(project, 'faultline', 'system.mjs'), module);
  const { code, stdout } = await doctor();
  expect([code, problems(stdout)], stdout).toEqual([0, []]);
  if (canSetClocks() === true && process.arch === 'x64') expect(stdout).toContain('ok    clock faults affect the nodes');
});
