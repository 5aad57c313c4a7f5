import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type CliResult, makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());
const cli = (...args: string[]): Promise<CliResult> => runCli(folder.path, ...args);

const built = new URL('../../../dist/nodes/raft/system.js', import.meta.url).href;
const top = ['name: own', 'system: ./mine.mjs', 'workload: kv', 'nodes: 3', 'timeLimit: 4s'];

function write(name: string, lines: readonly string[]): void {
  writeFileSync(join(folder.path, name), lines.join('\n'));
}

beforeAll(() => {
  // Raft without the optional fields of a system: for example, the harness does not know which node leads.
  write('mine.mjs', [
    `import { raft } from '${built}';`,
    "import { writeFileSync } from 'node:fs';",
    'const { observe, traced, framed, notesDurable, ...rest } = raft;',
    "const launch = () => { writeFileSync('started', ''); throw new Error('nothing should start'); };",
    "export default { ...rest, name: 'mine', checkers: [], launch };",
  ]);
  write('step.yaml', [
    ...top,
    'nemesis:',
    '  schedule:',
    '    - { kind: kill, target: one, at: 1s }',
    '    - { kind: kill, target: leader, at: 2s }',
  ]);
  write('names.yaml', [...top, 'nemesis: { faults: [partition, kill-leader, duplicate] }']);
  write('any.yaml', [...top, 'nemesis: { faults: [partition, partition-one-way, partition-bridge, kill] }']);
});

describe('a fault that is impossible on a system', () => {
  it('is refused before the run starts, with its position in the suite and the missing field of the module', async () => {
    const step = await cli('run', 'step.yaml', '--reporter', 'json');
    expect(step).toMatchObject({ code: 254, stdout: expect.stringContaining('"suite-fault-unavailable"') });
    expect(step.stderr).toContain('step.yaml:9:29: nemesis.schedule[1].target: expected one, minority, majority, all');
    expect(step.stderr).toContain('its module would have to define `readStatus`');
    const names = await cli('run', 'names.yaml');
    expect(names.code).toBe(254);
    expect(names.stderr).toContain('names.yaml:6:32: nemesis.faults[1]: expected kill, which affects any node, got "kill-leader"');
    expect(names.stderr).toContain(
      'names.yaml:6:45: nemesis.faults[2]: expected a fault of whole links, like partition or delay, got "duplicate"',
    );
    expect(existsSync(join(folder.path, 'started'))).toBe(false);
    expect(existsSync(join(folder.path, 'results'))).toBe(false);
  });

  it('is never drawn from a seed, and is refused in an option or a plan', async () => {
    const drawn = await cli('run', 'any.yaml', '--world', 'simulated', '--seed', '1..3', '--reporter', 'json');
    const { runs } = JSON.parse(drawn.stdout) as { runs: { outcome: string }[] };
    expect([drawn.code, ...runs.map(({ outcome }) => outcome)]).toEqual([0, 'pass', 'pass', 'pass']);
    const option = await cli('sim', 'any.yaml', '--nemesis', 'pause-leader', '--seeds', '1..9');
    expect(option).toMatchObject({ code: 254, stderr: expect.stringContaining('--nemesis: expected pause, which affects any node') });
    const text = readFileSync(join(folder.path, 'results', 'latest', 'plan.json'), 'utf8');
    write('plan.json', [text.replace(/"target": ?"one"/, '"target": "leader"')]);
    expect(await cli('replay', 'plan.json')).toMatchObject({
      code: 254,
      stderr: expect.stringMatching(/plan\.json:\d+:\d+: faults\[\d\]\.target: expected one, .* got "leader"/),
    });
  });
});
