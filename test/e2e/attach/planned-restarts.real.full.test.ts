/** The test plays the manager of a Raft store, whose supervisor starts each node again that has ended. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { until } from '../support/cli.ts';
import { hasLab, type Lab, startLab } from '../support/lab.ts';
import { makeProject } from '../support/own-project.ts';
import { attachInLab, damageOn, raftModule, raftProgram, writeAttachFile } from './support/attached-lab.ts';

const { path: cwd, remove } = makeProject();
afterAll(remove);

const declared = { plannedRestarts: true, logs: undefined };
const partition = { kind: 'partition', shape: 'isolate', target: 'n1', at: '500ms', for: '4s' };
const STOP_LINE = 'the manager asks for a stop';
const HINT = 'plannedRestarts: true';
const UNTESTED = /not tested +crashes during faults/;

const readResult = (name: string): string => readFileSync(join(cwd, 'results/latest', name), 'utf8');

describe.skipIf(!hasLab('ssh'))('a node that its manager restarts', () => {
  let lab: Lab;

  beforeAll(async () => {
    lab = await startLab({ transport: 'ssh', program: raftProgram() });
    const fields = `stopPattern: /${STOP_LINE}/, checkers: ['raft-safety'],`;
    const withProgress = raftModule
      .replace('{ role, term }', '{ role, term, commitIndex }')
      .replace('epoch: term', 'epoch: term, progress: { committed: commitIndex }');
    writeFileSync(join(cwd, 'store.mjs'), withProgress.replace("name: 'store',", `name: 'store', ${fields}`));
  });
  afterEach(() => release('n1').then(() => release('n2')));
  afterAll(() => lab?.stop());

  /** Resolves when the history has this text. */
  async function startRun(keys: object, suite: object, text: string, ...args: string[]) {
    const usual = { name: 'managed', system: './store.mjs', workload: 'register', rate: 40, timeLimit: '6s' };
    writeFileSync(join(cwd, 'managed.yaml'), JSON.stringify({ ...usual, limits: { minOkDuringFaults: 0 }, ...suite }));
    writeAttachFile(cwd, lab, keys);
    rmSync(join(cwd, 'results/latest'), { force: true });
    const { child, ended } = attachInLab(lab, cwd, 'run', 'managed.yaml', '--seed', '1', ...args);
    onTestFinished(() => void child.kill('SIGKILL'));
    await untilRecorded(text);
    return { ended };
  }

  async function untilRecorded(text: string): Promise<void> {
    await expect.poll(() => readResult('history.jsonl').includes(text), { timeout: 60_000, interval: 50 }).toBe(true);
  }

  async function duringPartition(keys: object, ...args: string[]) {
    const run = await startRun(keys, { nemesis: { schedule: [partition] } }, 'fault-begin', ...args);
    await untilPartitioned();
    return run;
  }

  /** The run looks at each process when its first fault begins, and an end that this look finds came before the fault. */
  async function untilPartitioned(): Promise<void> {
    await until('the partition', async () => (await damageOn(lab, 'n1')) === 'partition');
    await until('the look at n2', async () => !(await lab.on('n2', 'ls /run/faultline')).includes('.pid'));
  }

  const log = (node: string, line: string) => lab.on(node, `echo '${line}' >> /run/node.log`);
  const hold = (node: string) => lab.on(node, lab.commands.kill);

  async function release(node: string): Promise<void> {
    await lab.on(node, lab.commands.start);
    await until(`the process of ${node}`, async () => (await damageOn(lab, node)) !== 'kill');
  }

  async function replace(node: string): Promise<void> {
    const old = await lab.on(node, 'cat /run/node.pid; kill -KILL $(cat /run/node.pid)');
    await until(`the next process of ${node}`, async () => !['', old].includes(await lab.on(node, lab.commands.pid)));
  }

  describe('with the declaration', () => {
    it('passes if it ends during the fault of another node, and the pass says what that hides', async () => {
      const { ended } = await duringPartition(declared);
      await replace('n2');
      const { code, stdout } = await ended;
      expect([code, stdout]).toEqual([0, expect.stringContaining('a manager restarted n2 once')]);
      expect(stdout).toMatch(UNTESTED);
    });

    it('has crashed if it ends before the first fault', async () => {
      const { ended } = await startRun(declared, { timeLimit: '8s', nemesis: { schedule: [{ ...partition, at: '5s' }] } }, '"ok"');
      await replace('n2');
      expect(await ended).toMatchObject({ code: 1, stdout: expect.stringMatching(/VIOLATION +A node crashed: n2/) });
    });

    it('has crashed if a panic arrives after its end', async () => {
      const { ended } = await duringPartition({ plannedRestarts: true });
      await replace('n2');
      await log('n2', 'panic: nil map');
      expect(await ended).toMatchObject({ code: 1, stdout: expect.stringMatching(/VIOLATION +A node crashed: n2.*panic: nil map/) });
    });

    it('must come back', { timeout: 300_000 }, async () => {
      const { ended } = await duringPartition(declared);
      await hold('n2');
      const { code, stdout } = await ended;
      expect([code, stdout]).toEqual([1, expect.stringMatching(/✗ liveness/)]);
      expect(stdout).not.toMatch(/A node crashed|a manager restarted|every node running/);
      expect(stdout).toContain('n2 has ended, and no manager has started it again');
    });

    it.for(['kill', 'pause'])('gets a %s that has met it without a process', async (kind) => {
      const schedule = [partition, { kind, target: 'n2', at: '5s', for: '1s' }];
      const { ended } = await startRun(declared, { timeLimit: '10s', nemesis: { schedule } }, 'fault-begin');
      await untilPartitioned();
      await hold('n2');
      await untilRecorded(`"kind":"${kind}"`);
      await release('n2');
      const { code, stdout } = await ended;
      expect(code, stdout).toBe(0);
      expect(JSON.parse(readResult('verdict.json')).faults[1]).toMatchObject({ kind, state: 'in-force' });
    });

    it('takes a kill as part of an outage that outlasts the wait', async () => {
      const schedule = [partition, { kind: 'kill', target: 'n2', at: '5s', for: '1s' }];
      const { ended } = await startRun(declared, { timeLimit: '7s', nemesis: { schedule } }, 'fault-begin');
      await untilPartitioned();
      await hold('n2');
      const { code, stdout } = await ended;
      expect(code, stdout).toBe(0);
      expect(JSON.parse(readResult('verdict.json')).faults[1]).toMatchObject({ kind: 'kill', state: 'merged' });
    });

    it('may be replaced while it is paused, which ends the pause', async () => {
      const schedule = [{ kind: 'pause', target: 'n1', at: '500ms', for: '5m' }];
      const { ended } = await startRun(declared, { nemesis: { schedule } }, 'fault-begin');
      await until('the pause', async () => (await damageOn(lab, 'n1')) === 'pause');
      await replace('n1');
      expect(await ended).toMatchObject({ code: 0, stdout: expect.stringContaining('a manager restarted n1 once') });
      const history = readResult('history.jsonl');
      expect(history.indexOf('"fault-end"')).toBeLessThan(history.indexOf('"heal"'));
    });
  });

  describe('without the declaration', () => {
    it('has crashed during a fault, and each report names the declaration', async () => {
      const { ended } = await duringPartition({}, '--reporter', 'text', '--reporter', 'markdown=summary.md');
      await replace('n2');
      const { code, stdout } = await ended;
      expect([code, stdout]).toEqual([1, expect.stringContaining(HINT)]);
      expect(readFileSync(join(cwd, 'summary.md'), 'utf8')).toContain(HINT);
      expect(readResult('verdict.json')).toContain(HINT);
    });

    it('has crashed if it is replaced while it is paused, and the pause has not failed', async () => {
      const schedule = [{ kind: 'pause', target: 'n1', at: '500ms', for: '4s' }];
      const { ended } = await startRun({}, { nemesis: { schedule } }, 'fault-begin');
      await until('the pause', async () => (await damageOn(lab, 'n1')) === 'pause');
      await replace('n1');
      expect(await ended).toMatchObject({ code: 1, stdout: expect.stringContaining(HINT) });
    });

    it('passes if its log shows a planned stop, and no statuses are compared across the restart', async () => {
      const { ended } = await duringPartition({});
      await log('n2', STOP_LINE);
      await replace('n2');
      const { code, stdout } = await ended;
      expect([code, stdout]).toEqual([0, expect.stringMatching(/a manager restarted n2 once.*the log shows/)]);
      expect(stdout).not.toMatch(UNTESTED);
      expect(stdout).toMatch(/not tested .*the check raft-safety/);
    });

    it('leaves a check of statuses open that the suite demands, and finds nothing although its commit index goes back', async () => {
      const suite = { checkers: ['linearizability', 'raft-safety'], nemesis: { schedule: [partition] } };
      const { ended } = await startRun({}, suite, 'fault-begin');
      await until('the partition', async () => (await damageOn(lab, 'n1')) === 'partition');
      await log('n1', STOP_LINE);
      await replace('n1');
      expect(await ended).toMatchObject({ code: 2, stdout: expect.stringMatching(/\? raft-safety +unknown/) });
    });

    it('has crashed if only its earlier process has logged a stop', async () => {
      const { ended } = await startRun({}, { timeLimit: '10s', nemesis: { schedule: [partition] } }, 'fault-begin');
      await log('n2', STOP_LINE);
      await replace('n2');
      await untilRecorded('fault-end');
      await replace('n2');
      const { code, stdout } = await ended;
      expect([code, stdout]).toEqual([1, expect.stringMatching(/VIOLATION +A node crashed: n2/)]);
      expect(stdout).toContain('a manager restarted n2 once');
    });

    it('has crashed if its planned stop ends in a panic', async () => {
      const { ended } = await duringPartition({});
      await log('n2', `${STOP_LINE}\npanic: nil map`);
      await replace('n2');
      const { code, stdout } = await ended;
      expect([code, stdout]).toEqual([1, expect.stringMatching(/VIOLATION +A node crashed: n2/)]);
      expect(stdout).not.toContain(HINT);
    });

    it('starts after a kill although `pid` prints a negative number at first', async () => {
      const pid = `if rm /run/odd-pid 2>&-; then echo -7; else ${lab.commands.pid}; fi`;
      const keys = { pid, start: `touch /run/odd-pid; ${lab.commands.start}` };
      const schedule = [{ kind: 'kill', target: 'n2', at: '500ms', for: '1s' }];
      const { ended } = await startRun(keys, { timeLimit: '4s', nemesis: { schedule } }, 'fault-begin');
      const { code, stdout } = await ended;
      expect(code, stdout).toBe(0);
    });
  });
});
