import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { deadline } from '../../../test/support/wait.ts';
import type { ClockRule } from '../../core/index.ts';
import { createLocalClock, type LocalClock } from './clock.ts';
import { canSetClocks, createNodeClocks, type NodeClocks } from './node-clocks.ts';
import { completed } from './test-support/system.ts';

/** Prints the time of day, and how long the program has run according to the monotonic clock. */
const program = 'setInterval(() => console.log(Date.now(), performance.now()), 5)';

describe.skipIf(!hasProgram('cc') || canSetClocks() !== true)('the clock of a running program', () => {
  const folder = mkdtempSync(join(tmpdir(), 'faultline clocks '));
  let clock: LocalClock;
  let clocks: NodeClocks;
  let reader: ChildProcess;
  /** How far the clock of the program is ahead, and the time since its start, both in ms. */
  let seen: { readonly aheadMs: number; readonly runsMs: number }[] = [];

  beforeAll(() => {
    clock = createLocalClock();
    clocks = createNodeClocks({ folder, runId: `run-clocks-${process.pid}`, clock, isRunning: () => true, pids: () => [] }, [
      'n1',
      'silent',
    ]);
    const env = { ...process.env, ...clocks.variables('n1') };
    reader = spawn(process.execPath, ['-e', program], { env, stdio: ['ignore', 'pipe', 'inherit'] });
    reader.stdout?.setEncoding('utf8').on('data', (text: string) => {
      const [time, runsMs] = text.trim().split('\n').at(-1)?.split(' ').map(Number) ?? [];
      seen.push({ aheadMs: (time ?? 0) - Date.now(), runsMs: runsMs ?? 0 });
    });
  });
  afterAll(() => {
    clocks.close();
    clock.stop();
    reader.kill('SIGKILL');
    rmSync(folder, { recursive: true, force: true });
  });

  const set = (rule?: ClockRule) => completed((done) => clocks.set('n1', rule, done));
  const seesAhead = async (isRight: (aheadMs: number) => boolean): Promise<void> => {
    seen = [];
    await vi.waitUntil(() => seen.some(({ aheadMs }) => isRight(aheadMs)), deadline);
  };

  it('jumps ahead and back, while the monotonic clock goes on', async () => {
    const hour = 3_600_000;
    await set({ offsetMs: hour, driftPpm: 0 });
    await seesAhead((aheadMs) => Math.abs(aheadMs - hour) < 60_000);
    await set({ offsetMs: -hour, driftPpm: 0 });
    await seesAhead((aheadMs) => Math.abs(aheadMs + hour) < 60_000);
    expect(seen.at(-1)?.runsMs).toBeLessThan(hour / 2);
    await set();
    await seesAhead((aheadMs) => Math.abs(aheadMs) < 60_000);
  });

  it('runs at another speed', async () => {
    await set({ offsetMs: 0, driftPpm: 100e6 });
    await seesAhead((aheadMs) => aheadMs > 10_000);
    await set();
  });

  it.each([-3_600_000, 3_600_000])('decides when absolute deadlines expire, with an offset of %i ms', async (offsetMs) => {
    const waits = join(folder, 'waits');
    execFileSync('cc', ['-o', waits, fileURLToPath(new URL('./test-support/waits.c', import.meta.url)), '-pthread']);
    await set({ offsetMs, driftPpm: 0 });
    const printed = execFileSync(waits, { env: clocks.variables('n1'), encoding: 'utf8', timeout: 120_000 });
    expect(printed.trim().split('\n')).toEqual(['cond', 'monotonic-cond', 'mutex', 'semaphore', 'sleep', 'timerfd']);
  });

  it.skipIf(process.getuid?.() !== 0)('is also changed for a user who cannot enter the folder of the run', async () => {
    await set({ offsetMs: 86_400_000, driftPpm: 0 });
    const seconds = execFileSync('/bin/date', ['+%s'], { env: clocks.variables('n1'), uid: 65_534, gid: 65_534, cwd: '/' });
    expect(Math.round((Number(seconds) - Date.now() / 1000) / 3600)).toBe(24);
  });

  it('is said to be out of reach if the program never reads it', async () => {
    await expect(completed((done) => clocks.set('silent', { offsetMs: 1, driftPpm: 0 }, done))).rejects.toThrow(
      'The clock of silent cannot',
    );
  });
});

/** Three threads read the clock without a pause. It prints its generation and its time, and execs itself at SIGUSR1. */
const goProgram = `package main
import ("os"; "os/signal"; "syscall"; "time")
func main() {
  began := time.Now()
  for i := 0; i < 3; i++ { go func() { for { if d := time.Now().Round(0).Sub(began.Round(0)); d > 49*time.Hour || d < -49*time.Hour { panic(d) } } }() }
  again := make(chan os.Signal, 1)
  signal.Notify(again, syscall.SIGUSR1)
  go func() { <-again; syscall.Exec(os.Args[0], append(os.Args, "again"), nil) }()
  for { println(len(os.Args), time.Now().UnixMilli(), time.Since(began).Milliseconds()); time.Sleep(5 * time.Millisecond) }
}`;

it.skipIf(!hasProgram('go', ['version']) || process.arch !== 'x64')(
  'the clock of a static Go program changes, also after an exec',
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'faultline go '));
    writeFileSync(join(folder, 'main.go'), goProgram);
    execFileSync('go', ['build', '-o', 'reader', 'main.go'], { cwd: folder, env: { ...process.env, CGO_ENABLED: '0' } });
    const reader = spawn('nice', [join(folder, 'reader')], { stdio: ['ignore', 'ignore', 'pipe'] });
    const clock = createLocalClock();
    const pids = () => [Number(reader.pid)];
    const clocks = createNodeClocks({ folder, runId: `run-go-${process.pid}`, clock, isRunning: () => true, pids }, ['n1']);
    onTestFinished(() => {
      clocks.close();
      clock.stop();
      reader.kill('SIGKILL');
      rmSync(folder, { recursive: true });
    });
    let seen = { generation: 0, hoursAhead: 0, hoursRun: 0 };
    createInterface(reader.stderr).on('line', (line) => {
      const [generation = 0, nowMs = 0, runsMs = 0] = line.split(' ').map(Number);
      seen = { generation, hoursAhead: Math.round((nowMs - Date.now()) / 3.6e6) + 0, hoursRun: Math.round(runsMs / 3.6e6) };
    });
    const sees = (generation: number, hoursAhead: number) => expect.poll(() => seen).toEqual({ generation, hoursAhead, hoursRun: 0 });
    const set = (hours: number) => completed((done) => clocks.set('n1', { offsetMs: hours * 3.6e6 - 0.25, driftPpm: 100 }, done));
    await sees(1, 0);
    await set(24);
    await sees(1, 24);
    reader.kill('SIGUSR1');
    await sees(2, 24);
    for (let i = 0; i < 50; i += 1) await set(i % 2 === 0 ? 24 : -24);
    await sees(2, -24);
    await completed((done) => clocks.set('n1', undefined, done));
    await sees(2, 0);
  },
);
