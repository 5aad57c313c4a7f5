/** Runs that share a machine: a process for each, how many of them fit, and which are worth a repeat alone. */
import { type ChildProcess, spawn } from 'node:child_process';
import { freemem } from 'node:os';
import { commandWithPrivateMounts, readTicksOfMachine, usableCores } from '../cluster/local/index.ts';
import { commandInNamespaces } from '../cluster/namespaces/index.ts';
import { type Ms, type ProgramCommand, type RunVerdict, worldNamed } from '../core/index.ts';
import { fetchingFor } from '../images/index.ts';
import { describeStarvation } from '../report/index.ts';
import type { Expansion } from './plan/expand.ts';
import { needsPrivateMounts } from './plan/power-cuts.ts';
import { describeOthers, isBusy, isOverloaded } from './record/figures.ts';

/**
 * Starts a program that can carry out this run, with an IPC channel. It has a session of its own, so a Ctrl-C reaches only the
 * command, which then ends its runs in order.
 */
export function spawnHarness(program: string, expansion: Expansion): ChildProcess {
  const { file, args } = commandOfHarness(program, expansion);
  return fetchingFor((variables) =>
    spawn(file, args, { stdio: ['ignore', 'pipe', 'pipe', 'ipc'], env: { ...process.env, ...variables }, detached: true }),
  );
}

function commandOfHarness(program: string, expansion: Expansion): ProgramCommand {
  const own = { file: process.execPath, args: [...process.execArgv, program] };
  if (worldNamed(expansion.plan.world).privateNamespaces) return commandInNamespaces([own.file, ...own.args]);
  return needsPrivateMounts(expansion) ? commandWithPrivateMounts([own.file, ...own.args]) : own;
}

/** How many runs may go on at one time. */
export interface JobLimit {
  readonly now: number;
  /** Call this several times a second, with the number of runs, and of those whose load has begun. */
  observe(runCount: number, loadedCount: number): void;
}

interface JobBounds {
  readonly least: number;
  readonly most: number;
}

/** Undefined for one job: such runs need no worker processes. `bounds`: of `auto`. */
export function jobLimitOf(
  jobs: number | 'auto' = 1,
  bounds: JobBounds = { least: 1, most: JOBS_PER_CORE_MAX * usableCores() },
): JobLimit | undefined {
  if (jobs === 'auto') return automaticLimit(bounds);
  const now = busyJobsOf(jobs);
  return now === 1 ? undefined : { now, observe: () => {} };
}

/** The number of jobs that never wait, like simulated runs. The machine has room for one on each core. */
export function busyJobsOf(jobs: number | 'auto'): number {
  return typeof jobs === 'number' ? jobs : usableCores();
}

/** The use of the CPU is measured over this time. */
const WINDOW_MS: Ms = 2000;
/** Runs are added until they use this share of the CPU. */
const BUSY_WANTED = 0.8;
/** Above this share, the next run that ends is not replaced. */
const BUSY_MAX = 0.97;
/** A bound for what the measurement cannot see: a CPU quota, or a slow disk. */
const JOBS_PER_CORE_MAX = 2;
const FREE_BYTES_MIN = 2 ** 30;

/** Begins with the fewest runs. Without /proc nothing can be measured, and each run gets two cores. */
function automaticLimit({ least, most }: JobBounds): JobLimit {
  const read = (loadedCount: number) => ({ atMs: performance.now(), ticks: readTicksOfMachine(), loadedCount });
  let before = read(0);
  const limit = {
    now: Math.max(least, before.ticks === undefined ? Math.ceil(usableCores() / 2) : 1),
    observe(runCount: number, loadedCount: number): void {
      if (before.loadedCount > 0 && performance.now() - before.atMs < WINDOW_MS) return;
      const first = before;
      const last = read(loadedCount);
      before = last;
      // A run that still waits for its nodes uses little, which says nothing about its load.
      const count = Math.min(first.loadedCount, last.loadedCount);
      if (count === 0 || first.ticks === undefined || last.ticks === undefined) return;
      const busy = (last.ticks.busy - first.ticks.busy) / Math.max(1, last.ticks.all - first.ticks.all);
      // Zero if there is no limit.
      const freeBytes = process.availableMemory() || freemem();
      limit.now = Math.max(least, Math.min(jobsThatFit(runCount, count, busy, freeBytes), most));
    },
  };
  return limit;
}

/** `busy`: the share of all CPU time that was used while `loadedCount` of the runs had load. The result is at most twice `loadedCount`. */
export function jobsThatFit(runCount: number, loadedCount: number, busy: number, freeBytes: number): number {
  if (busy > BUSY_MAX || freeBytes < FREE_BYTES_MIN) return Math.max(1, runCount - 1);
  return Math.min(2 * loadedCount, Math.ceil((loadedCount * BUSY_WANTED) / busy));
}

/** Why the run may do better alone, as a clause. A suspicion is enough, because it excuses nothing. */
export function whyRepeatAlone({ starvation, figures }: RunVerdict, missesLimit: boolean): string | undefined {
  if (starvation !== undefined) return describeStarvation(starvation);
  if (figures === undefined) return undefined;
  const { cpu, lag } = figures;
  if (isBusy(cpu) && (missesLimit || isOverloaded(cpu))) return describeOthers(cpu);
  return lag.ms > 0 ? 'Faultline stalled' : undefined;
}
