/** Loads users' modules with the built code, because the test runner imports modules in its own way. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { builtInSystems } from '../../../src/run/index.ts';

const folder = mkdtempSync(join(tmpdir(), 'faultline-systems-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const system = "{ name: 'mine', launch: () => ({ file: 'x', args: [] }), client: () => ({}) }";
const validModules = [
  { name: 'mine.mjs', text: `export default ${system};` },
  { name: 'mine.cjs', text: `module.exports = ${system};` },
];
const invalidModules: readonly (readonly [what: string, text: string, code: string, message: string])[] = [
  ['cannot be read', 'export default {\n  name: {{\n};', 'system-module-broken', 'wrong0.mjs:2\n'],
  ['throws', "throw new Error('no licence')", 'system-module-broken', 'Error: no licence'],
  ['imports a missing file', "import './nothing.mjs';", 'system-module-broken', 'nothing.mjs'],
  ['imports faultline, which is not installed', "import 'faultline/system';", 'system-module-broken', 'npm i -D ./faultline-0.5.0.tgz'],
  ['has no default export', `export const system = ${system}; export const b = 1;`, 'system-module-invalid', 'exports only b, system'],
  ['exports nothing', '', 'system-module-invalid', 'the module exports nothing'],
  ['exports something else', 'export default () => {};', 'system-module-invalid', 'its default export is no system:\n  expected an object'],
  ['has no client', "export default { name: 'mine' };", 'system-module-invalid', 'client: expected a function, got nothing'],
];

describe('modules of systems', () => {
  for (const [i, [, text]] of invalidModules.entries()) writeFileSync(join(folder, `wrong${i}.mjs`), text);
  for (const { name, text } of validModules) writeFileSync(join(folder, name), text);
  mkdirSync(join(folder, 'there'));
  const missing = join(folder, 'missing.mjs');
  const opened = open([
    ...invalidModules.map((_, i) => join(folder, `wrong${i}.mjs`)),
    missing,
    join(folder, 'there'),
    ...validModules.map(({ name }) => join(folder, name)),
  ]);

  it.each(invalidModules.map(([what, , code, message], i) => [what, i, code, message] as const))(
    'are refused if one %s',
    (_, i, code, message) => {
      const file = join(folder, `wrong${i}.mjs`);
      expect(opened.failures[file]).toMatchObject({ code, exitCode: 254, message: expect.stringContaining(message) });
      expect(opened.failures[file]?.message).toContain(file);
    },
  );

  it('are refused if the file is missing or a folder', () => {
    expect(opened.failures[missing]).toMatchObject({
      code: 'system-module-missing',
      message: expect.stringContaining(`there is no ${missing}`),
    });
    expect(opened.failures[join(folder, 'there')]?.message).toContain('it is a folder; name the file in it');
  });

  it('may have the name of a built-in system, which a later release may bring', () => {
    const file = join(folder, 'postgres.mjs');
    writeFileSync(file, `export default { ...${system}, name: 'postgres' };`);
    const { systems, failures } = open([file]);
    expect(failures).toEqual({});
    expect(systems[file]).toMatchObject({ name: 'postgres', services: [{ probes: { status: { path: '/status' } } }] });
    expect(systems['postgres']).toMatchObject({ services: [{ nodes: { stopSignal: 'SIGINT' } }] });
  });

  it('are added to the built-in systems, with default values', () => {
    expect(Object.keys(opened.systems)).toEqual([...builtInSystems.keys(), ...validModules.map(({ name }) => join(folder, name))]);
    for (const { name } of validModules)
      expect(opened.systems[join(folder, name)]).toMatchObject({
        name: 'mine',
        services: [{ observation: { traced: false }, probes: { status: { path: '/status' } } }],
      });
  });
});

interface Opened {
  readonly systems: Readonly<Record<string, unknown>>;
  readonly failures: Readonly<Record<string, { readonly code: string; readonly message: string }>>;
}

function open(modules: readonly string[]): Opened {
  const built = new URL('../../../dist/src/run/plan/systems.js', import.meta.url).href;
  const script = `
    const { openSystems } = await import(${JSON.stringify(built)});
    const { systems, failures } = await openSystems(${JSON.stringify(modules)});
    const errors = [...failures].map(([from, { code, message, exitCode }]) => [from, { code, message, exitCode }]);
    console.log(JSON.stringify({ systems: Object.fromEntries(systems), failures: Object.fromEntries(errors) }));`;
  return JSON.parse(execFileSync(process.execPath, ['--input-type=module', '--eval', script], { encoding: 'utf8' })) as Opened;
}
