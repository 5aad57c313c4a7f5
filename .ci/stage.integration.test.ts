/** Runs a stage on a project whose test files fail in each way, with the real Vitest. */
import { existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { makeFolder } from '../test/support/resources.ts';
import { describeSlowestFiles, runStage, type StageResult } from './stage.ts';

const repository = fileURLToPath(new URL('..', import.meta.url));
const folder = makeFolder('faultline-stage-');
afterAll(folder.remove);

const prelude = `
  import fs from 'node:fs';
  import { afterAll, beforeAll, expect, it } from 'vitest';
  import { makeFolder } from ${JSON.stringify(join(repository, 'test/support/resources.ts'))};
  import { LEAK } from ${JSON.stringify(join(repository, 'test/support/wait.ts'))};
  const folder = makeFolder();
  afterAll(folder.remove);
  const attempts = expect.getState().testPath + '.attempts';
  const isFirst = !fs.existsSync(attempts);
  fs.appendFileSync(attempts, folder.path + '\\n');
  const failOnce = () => expect(isFirst).toBe(false);
  const store = (name, content) => fs.writeFileSync(fs.mkdtempSync(folder.path + '/run') + '/' + name, JSON.stringify(content));
  async function find(checker, more) {
    const startedAt = new Date();
    store('verdict.json', { startedAt, results: { [checker]: { verdict: 'invalid', findings: [{}] } }, ...more });
    // No real run begins and ends in the same millisecond.
    while (Date.now() < startedAt.getTime() + 3) await new Promise(setImmediate);
  }`;

function run(name: string, files: Record<string, string>, script = 'vitest run --no-isolate', isStrict = false) {
  const root = join(folder.path, name);
  mkdirSync(root);
  symlinkSync(join(repository, 'node_modules'), join(root, 'node_modules'));
  writeFileSync(join(root, 'package.json'), JSON.stringify({ type: 'module', scripts: { test: script } }));
  for (const [file, text] of Object.entries(files)) writeFileSync(join(root, `${file}.test.js`), `${prelude}\n${text}`);
  return runStage({ name: 'stage', script: 'test' }, { root, resultsFolder: join(root, 'results'), output: 'ignore', isStrict });
}

describe('a stage', () => {
  const files = {
    'passing.real': `it('passes', () => find('linearizability'));`,
    'late.real': `
      it('is a control', () => find('linearizability'));
      it('misses a deadline', async () => {
        await find('liveness');
        await find('linearizability', { expected: true });
        await find('linearizability', { startedAt: '2020-01-01T00:00:00Z' });
        if (isFirst) Promise.reject(new Error('abandoned'));
        failOnce();
      });`,
    'late-hook.real': `beforeAll(() => void failOnce()); it('needs the hook', () => {});`,
    'broken.real': `it('always fails', () => expect.fail());`,
    'unsafe.real': `it('gets a wrong answer', () => find('linearizability').then(failOnce));`,
    'unsafe-hook.real': `beforeAll(() => find('linearizability')); it('reads the run', failOnce);`,
    'unsafe-crash.real': `it('loses data', () => { store('crash.json', { crash: { findings: [{}] } }); failOnce(); });`,
    simulated: `it('has no deadline', failOnce);`,
  };
  const at = (path: string) => join(folder.path, 'mixed', path);
  const foldersOf = (file: string) =>
    readFileSync(at(`${file}.test.js.attempts`), 'utf8')
      .trimEnd()
      .split('\n');
  let result: StageResult;

  beforeAll(async () => {
    result = await run('mixed', files);
  });

  it.each([
    ['late.real', 'passed only when repeated', 2],
    ['late-hook.real', 'passed only when repeated', 2],
    ['broken.real', 'failed twice', 2],
    ['unsafe.real', 'failed', 1],
    ['unsafe-hook.real', 'failed', 1],
    ['unsafe-crash.real', 'failed', 1],
    ['simulated', 'failed', 1],
  ])('lists %s as "%s", with %i attempts', (file, outcome, attempts) => {
    expect(result.notes).toContain(`  ${outcome}: ${file}.test.js`);
    expect(foldersOf(file)).toHaveLength(attempts);
  });

  it('names the files that passed only when repeated', () => {
    expect(result.repeated.toSorted()).toEqual(['late-hook.real.test.js', 'late.real.test.js']);
  });

  it('counts each test once', () => {
    expect(result).toMatchObject({ passed: 4, failed: 5 });
  });

  it('has one time for each file, also for a repeated one', () => {
    const { times = [] } = result;
    const paths = Object.keys(files).map((file) => `${file}.test.js`);
    expect(times.map(({ path }) => path).toSorted()).toEqual(paths.toSorted());
    for (const { durationMs } of times) expect(durationMs).toBeGreaterThan(0);
  });

  it('keeps the runs of a failed file, also if its repeat passes', () => {
    const kept = readdirSync(at('results/stage/runs/late.real.test.js'), { recursive: true, encoding: 'utf8' });
    expect(kept.filter((path) => path.endsWith('verdict.json'))).toHaveLength(4);
    expect(existsSync(at('results/stage/runs/passing.real.test.js'))).toBe(false);
  });

  it('removes every temporary folder', () => {
    expect(Object.keys(files).flatMap(foldersOf).filter(existsSync)).toEqual([]);
  });
});

describe('the list of the slowest files', () => {
  it('has the twenty slowest of all stages, with their seconds', () => {
    const quick = Array.from({ length: 30 }, (_, index) => ({ path: `${index}.test.ts`, stage: 'unit', durationMs: index * 100 }));
    const slow = [{ path: 'slow.test.ts', stage: 'full', durationMs: 61_240 }];
    const lines = describeSlowestFiles([{ times: quick }, {}, { times: slow }]);
    expect(lines.slice(0, 3)).toEqual(['The slowest test files:', '    61.2 s  slow.test.ts (full)', '     2.9 s  29.test.ts (unit)']);
    expect(lines.slice(20)).toEqual(['     1.1 s  11.test.ts (unit)']);
  });

  it('is empty if no test has run', () => {
    expect(describeSlowestFiles([{}])).toEqual([]);
  });
});

describe('a leak or a broken run', () => {
  const files = {
    'leaking.real': `it('leaves a process', () => expect(isFirst ? [1234] : [], LEAK).toEqual([]));`,
    'leaking-hook.real': `afterAll(() => expect(isFirst, LEAK).toBe(false)); it('runs', () => {});`,
    'breaking.real': `it('breaks a run', () => find('liveness', { outcome: 'broken' }).then(failOnce));`,
    'late.real': `
      it('expects a broken run', () => find('liveness', { outcome: 'broken' }));
      it('misses a deadline', () => find('liveness', { outcome: 'violation' }).then(failOnce));`,
  };

  it('is not excused by a repeat for a release, unlike a missed deadline', async () => {
    const { repeated, failed, notes } = await run('strict', files, undefined, true);
    expect({ repeated, failed }).toEqual({ repeated: ['late.real.test.js'], failed: 3 });
    expect(notes).toEqual(expect.arrayContaining(['    a run has left something behind', expect.stringMatching(/broken run: .*breaking/)]));
  });

  it('is repeated in the gate', async () => {
    const { repeated, failed } = await run('lenient', { 'breaking.real': files['breaking.real'] });
    expect({ repeated, failed }).toEqual({ repeated: ['breaking.real.test.js'], failed: 0 });
  });
});

it('a stage fails if its script ends before the tests', async () => {
  expect(await run('unbuilt', {}, 'false')).toMatchObject({ passed: 0, failed: 1 });
});

it('a stage fails on an unhandled error in a file that has passed', async () => {
  const files = { 'leaking.real': `it('passes', () => { Promise.reject(new Error('leak')); return find('liveness'); });` };
  expect(await run('leaking', files)).toMatchObject({ passed: 1, failed: 1, notes: expect.arrayContaining(['  failed: leak']) });
});
