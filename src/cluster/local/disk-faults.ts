import { type ChildProcess, spawnSync } from 'node:child_process';
import { Deadline, type Done, FaultlineError, forAll, getOrInsert, type LastingDiskRule, type NodeId } from '../../core/index.ts';
import { processClock } from './clock.ts';
import { loadExeca } from './process.ts';
import { RUN_VARIABLE } from './process-tree.ts';
import { readTracers } from './procfs.ts';
import { findProgram } from './system-programs.ts';

/**
 * Makes the syncs of running programs slow, lets one of them fail, or skips them. The program `strace` attaches to the node's processes and
 * changes what their system calls do, so this works with any program.
 */
export interface DiskCalls {
  /** Sets the rule of a fault for a node; undefined removes it. Calls back once it is active. */
  set(node: NodeId, fault: string, rule: LastingDiskRule | undefined, done: Done): void;
  /** Continues after the node has started or was resumed. */
  attach(node: NodeId, done: Done): void;
  /** A process that is traced does not stop like others, so it is let go before a pause. */
  detach(node: NodeId, done: () => void): void;
  /** Stops the tracer of a stopped node, lets it continue, or ends it. A stopped tracer ends no delay, so no delayed sync begins. */
  signal(node: NodeId, signal: 'SIGSTOP' | 'SIGCONT' | 'SIGKILL'): void;
  /** How many syncs the fault has changed. */
  effect(fault: string): number;
  close(done: () => void): void;
}

interface TracedNode {
  readonly rules: Map<string, LastingDiskRule>;
  tracer: ChildProcess | undefined;
  /** The changes of the tracer, of which the first one runs. They wait for each other, because a process can have only one tracer. */
  readonly queue: (() => void)[];
}

const SYNCS = 'fsync,fdatasync,sync_file_range,msync';

const ATTACH_POLL_MS = 2;
const ATTACH_MAX_MS = 10_000;
/** A child that is born before its parent is traced escapes. Then the tracer starts again, at most this often. */
const ATTACH_TRIES_MAX = 20;
const PROBE_MAX_MS = 10_000;

/** The result of `tryToTrace`: privileges do not change while this process lives. */
let traceable: true | string | undefined;

/** Whether `strace` may attach to the nodes, or the reason why not. */
export function canTrace(): true | string {
  if (findProgram('strace') === undefined) return 'strace is not installed. On Debian: apt-get install strace';
  traceable ??= tryToTrace();
  return traceable;
}

/** Yama, seccomp and missing capabilities can each forbid it, and only an attempt shows that. Like a node, `sleep` is no child of the tracer. */
function tryToTrace(): true | string {
  const script = 'sleep 10 >/dev/null 2>&1 & strace -e trace=none -p $! 2>&1 | { read -r line; echo "$line"; kill $!; cat >/dev/null; }';
  const { stdout, error } = spawnSync('/bin/sh', ['-c', script], { encoding: 'utf8', timeout: PROBE_MAX_MS });
  if (/Process \d+ attached/.test(stdout)) return true;
  const got = error?.message ?? stdout.trim();
  return `strace may not attach to a running process here (${got}). That needs CAP_SYS_PTRACE (in Docker, --cap-add SYS_PTRACE), or \`sysctl kernel.yama.ptrace_scope=0\``;
}

/** `pidsOf`: all processes of the node. `failed` is called when a sync of the node has failed. */
export function createDiskCalls(runId: string, pidsOf: (node: NodeId) => readonly number[], failed: (node: NodeId) => void): DiskCalls {
  const nodes = new Map<NodeId, TracedNode>();
  const calls = new Map<string, number>();

  return {
    set(node, fault, rule, done) {
      const own = getOrInsert(nodes, node, () => ({ rules: new Map(), tracer: undefined, queue: [] }));
      if (rule === undefined) own.rules.delete(fault);
      else own.rules.set(fault, rule);
      attach(node, done);
    },
    attach,
    detach,
    signal: (node, signal) => void nodes.get(node)?.tracer?.kill(signal),
    effect: (fault) => calls.get(fault) ?? 0,
    close: (done) => forAll([...nodes.keys()], detach, done),
  };

  function attach(node: NodeId, done: Done): void {
    inTurn(node, done, (own, answer) => end(own, () => trace(node, own, answer)));
  }

  function detach(node: NodeId, done: () => void): void {
    inTurn(node, done, end);
  }

  function inTurn(node: NodeId, done: Done, act: (own: TracedNode, answer: Done) => void): void {
    const own = nodes.get(node);
    if (own === undefined) return void setImmediate(done);
    own.queue.push(() =>
      act(own, (error) => {
        own.queue.shift();
        // The next one begins first, because `done` may add another.
        own.queue[0]?.();
        done(error);
      }),
    );
    if (own.queue.length === 1) own.queue[0]?.();
  }

  function trace(node: NodeId, own: TracedNode, done: Done, tries = 1): void {
    const pids = own.rules.size === 0 ? [] : pidsOf(node);
    if (pids.length === 0) return void setImmediate(done);
    const tracer = startTracer(runId, pids, [...own.rules.values()]);
    own.tracer = tracer as unknown as ChildProcess;
    let said = '';
    let rest = '';
    let isRefused = false;
    tracer.stderr.setEncoding('utf8');
    tracer.stderr.on('data', (text: string) => {
      const lines = (rest + text).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) {
        if (/^strace: Process \d+ attached/.test(line)) continue;
        const refused = /ptrace\(PTRACE_\w+, (\d+)\)/.exec(line)?.[1];
        // A process that ends at this moment cannot be traced, and need not be.
        if (refused !== undefined && readTracers(Number(refused)).length === 0) continue;
        if (refused !== undefined) isRefused = true;
        if (line.startsWith('strace: ')) said = line;
        else if (/\((?:INJECTED|DELAYED)\)/.test(line)) noteAffectedSync(node, own, line);
      }
    });
    void tracer.then(() => {
      isRefused = true;
    });
    const isFree = (pid: number): boolean => readTracers(pid).some((other) => other !== tracer.pid);
    const deadline = new Deadline(processClock(), { ms: ATTACH_MAX_MS });
    const look = (): void => {
      if (pids.some(isFree) && !isRefused && !deadline.isExpired()) return void setTimeout(look, ATTACH_POLL_MS);
      if (!pidsOf(node).some(isFree)) return done();
      if (!pids.some(isFree) && tries < ATTACH_TRIES_MAX) return end(own, () => trace(node, own, done, tries + 1));
      const why = said || (isRefused ? 'it ended' : 'some threads stayed untraced');
      end(own, () => done(new FaultlineError('not-traced', `strace could not attach to every process of ${node}: ${why}`)));
    };
    setTimeout(look, ATTACH_POLL_MS);
  }

  /** `line`: a sync as strace shows it, like `fsync(7) = -1 EIO (Input/output error) (INJECTED)`. */
  function noteAffectedSync(node: NodeId, own: TracedNode, line: string): void {
    const result = !line.includes('(INJECTED)') ? undefined : line.includes('EIO') ? 'fail' : 'skip';
    if (result === 'fail') failed(node);
    const of = (kind: string | undefined): string[] => [...own.rules].flatMap(([fault, rule]) => (rule.kind === kind ? [fault] : []));
    const responsible = of(result);
    for (const fault of [...responsible, ...(line.includes('(DELAYED)') ? of('slow') : [])]) calls.set(fault, (calls.get(fault) ?? 0) + 1);
    // Only one sync fails.
    if (result !== 'fail' || responsible.length === 0) return;
    for (const fault of responsible) own.rules.delete(fault);
    attach(node, () => {});
  }
}

/** Lets the node go, if it is traced. */
function end(own: TracedNode, done: () => void): void {
  const { tracer } = own;
  own.tracer = undefined;
  if (tracer === undefined || tracer.exitCode !== null || tracer.signalCode !== null) return void setImmediate(done);
  tracer.once('exit', () => done());
  tracer.kill('SIGTERM');
}

function startTracer(runId: string, pids: readonly number[], rules: readonly LastingDiskRule[]) {
  const args = ['-f', '-e', `trace=${SYNCS}`, '-e', 'signal=none', '-e', injection(rules), ...pids.flatMap((pid) => ['-p', `${pid}`])];
  const env = { PATH: process.env['PATH'] ?? '', [RUN_VARIABLE]: runId };
  const stdio = ['ignore', 'ignore', 'pipe'] as const;
  return loadExeca()('strace', args, { reject: false, buffer: false, cleanup: false, stdio, env, extendEnv: false });
}

/** One expression for all rules, because `strace` uses only the last one for a call. */
function injection(rules: readonly LastingDiskRule[]): string {
  const delayMs = rules.reduce((sum, rule) => sum + (rule.kind === 'slow' ? rule.latencyMs : 0), 0);
  const result = rules.some(({ kind }) => kind === 'fail') ? ['error=EIO'] : rules.some(({ kind }) => kind === 'skip') ? ['retval=0'] : [];
  return [`inject=${SYNCS}`, ...result, ...(delayMs > 0 ? [`delay_enter=${delayMs * 1000}`] : [])].join(':');
}
