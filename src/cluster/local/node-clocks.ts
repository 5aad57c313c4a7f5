import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import {
  accessSync,
  chmodSync,
  closeSync,
  constants,
  copyFileSync,
  mkdirSync,
  openSync,
  readSync,
  rmSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  type Clock,
  type ClockRule,
  Deadline,
  type Done,
  FaultlineError,
  type Ms,
  messageOf,
  type NodeId,
  type Timer,
} from '../../core/index.ts';
import { GoClocks } from './go-clocks.ts';
import { publicFolderOf } from './guard.ts';
import { findProgram } from './system-programs.ts';

/**
 * Clocks of their own for the nodes of any program that reads the time through the C library. A small library is loaded into each process
 * before all others. It adds an offset to the real time, which it reads from a file that it shares with the harness, and counts there how
 * often the program has asked. The monotonic clock stays as it is: nobody can set that of a real machine. Programs in Go get
 * the same offset from `GoClocks`.
 */
export interface NodeClocks {
  /** Variables with which the node's programs must start. */
  variables(node: NodeId): Readonly<Record<string, string>>;
  /** Sets the clock; undefined makes it right. The callback gets an error if the node does not read its time through the library. */
  set(node: NodeId, rule: ClockRule | undefined, done: Done): void;
  close(): void;
}

/** Whether the library can be built. A string is the reason why not. */
export function canSetClocks(
  platform: NodeJS.Platform = process.platform,
  compiler: string | undefined = findProgram('cc'),
): true | string {
  if (platform === 'linux' && compiler !== undefined) return true;
  return 'the clock of a single node needs Linux and a C compiler (`cc`). On Debian: apt-get install gcc libc6-dev';
}

const LIBRARY = 'clock.so';
/** How often the offset of a clock that runs at the wrong speed is corrected. */
const DRIFT_STEP_MS: Ms = 10;
/** A program that runs has read its clock within this time. */
const READ_MAX_MS: Ms = 3000;
const LOOK_AGAIN_MS: Ms = 10;
/** A Go program that starts while its clock is wrong has the right time for up to this long. */
const FOLLOW_MS: Ms = 50;

interface NodeClock {
  readonly file: string;
  readonly fd: number;
  readonly go: GoClocks;
  drift?: Timer | undefined;
  following?: Timer | undefined;
}

interface NodeClocksOptions {
  /** Where the library and its files are stored, unless they are in the run's public folder. */
  readonly folder: string;
  readonly runId: string;
  readonly clock: Clock;
  /** The nodes cannot see the harness in /proc, so the library must be in the public folder. */
  readonly isPublic?: boolean;
  /** Whether the node can read its clock at present. */
  isRunning(node: NodeId): boolean;
  pids(node: NodeId): readonly number[];
}

export function createNodeClocks(options: NodeClocksOptions, nodes: readonly NodeId[]): NodeClocks {
  const { folder, runId, clock, isRunning, isPublic, pids } = options;
  const library = join(folder, LIBRARY);
  try {
    const source = fileURLToPath(new URL('./node-clocks.c', import.meta.url));
    execFileSync('cc', ['-shared', '-fPIC', '-O2', '-o', library, source, '-Wl,--no-as-needed', '-ldl', '-lpthread'], { stdio: 'pipe' });
  } catch (error) {
    throw new FaultlineError('platform-unsupported', `The library for clock faults could not be built with cc: ${messageOf(error)}`);
  }
  // Only root can start a node as another user.
  const published = process.getuid?.() === 0 || isPublic === true ? publish(library, publicFolderOf(runId)) : undefined;
  // In LD_PRELOAD a space separates two libraries, and the folder may have one in its name. The number of an open file has none.
  const opened = openSync(library, 'r');
  const unpublished = isPublic === true ? library : `/proc/${process.pid}/fd/${opened}`;
  const preload = published === undefined ? unpublished : join(published, LIBRARY);
  const clocks = new Map<NodeId, NodeClock>();
  for (const node of nodes) {
    // The node counts its reads here. Others cannot list the public folder, so only the node knows this name.
    const file = join(published ?? folder, `${node}-${randomUUID()}.clock`);
    writeFileSync(file, new Uint8Array(16));
    if (published !== undefined) chmodSync(file, 0o666);
    clocks.set(node, { file, fd: openSync(file, 'r+'), go: new GoClocks() });
  }

  return {
    variables: (node) => ({ LD_PRELOAD: preload, FAULTLINE_CLOCK: clocks.get(node)?.file ?? '' }),
    set(node, rule = { offsetMs: 0, driftPpm: 0 }, done) {
      const own = clocks.get(node);
      if (own === undefined) return done();
      stopTimers(own);
      const sinceMs = clock.now();
      const adjust = (): void => {
        const offsetMs = rule.offsetMs + ((clock.now() - sinceMs) * rule.driftPpm) / 1e6;
        writeNumber(own.fd, 0, offsetMs * 1e6);
        own.go.set(offsetMs);
        own.drift = rule.driftPpm === 0 ? undefined : clock.timer(DRIFT_STEP_MS, adjust);
      };
      const follow = (): void => {
        own.go.follow(pids(node));
        own.following = rule.offsetMs === 0 && rule.driftPpm === 0 ? undefined : clock.timer(FOLLOW_MS, follow);
      };
      adjust();
      follow();
      const deadline = new Deadline(clock, { ms: READ_MAX_MS });
      const look = (): void => {
        // A Go program may have called the library, and still take its time from elsewhere.
        if (own.go.failure !== undefined) done(notRead(node, own.go.failure));
        else if (!isRunning(node) || (own.go.wasRead() ?? readNumber(own.fd, 8) > 0)) done();
        else if (!deadline.isExpired()) clock.timer(LOOK_AGAIN_MS, look);
        else done(notRead(node));
      };
      clock.timer(0, look);
    },
    close() {
      closeSync(opened);
      if (published !== undefined) rmSync(published, { recursive: true, force: true });
      for (const own of clocks.values()) {
        stopTimers(own);
        own.go.close();
        closeSync(own.fd);
      }
    },
  };

  function stopTimers({ drift, following }: NodeClock): void {
    for (const timer of [drift, following]) if (timer !== undefined) clock.cancel(timer);
  }
}

/**
 * Copies the library to a new folder, because another user may be unable to enter the results folder or our part of /proc. Returns the
 * folder; undefined if its file system is read-only or mounted with `noexec`.
 */
function publish(library: string, folder: string): string | undefined {
  const copy = join(folder, LIBRARY);
  try {
    mkdirSync(folder, 0o700);
  } catch {
    return undefined;
  }
  try {
    copyFileSync(library, copy);
    chmodSync(copy, 0o755);
    chmodSync(folder, 0o711);
    accessSync(copy, constants.X_OK);
    return folder;
  } catch {
    rmSync(folder, { recursive: true, force: true });
    return undefined;
  }
}

function notRead(
  node: NodeId,
  why = "it has not read the time through Go's runtime or this machine's C library. Programs in other languages do not if they are linked statically or run from an image",
): FaultlineError {
  return new FaultlineError('clock-not-read', `The clock of ${node} cannot be changed: ${why}.`);
}

function writeNumber(fd: number, offset: number, value: number): void {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64LE(BigInt(Math.round(value)));
  writeSync(fd, bytes, 0, 8, offset);
}

function readNumber(fd: number, offset: number): bigint {
  const bytes = Buffer.alloc(8);
  readSync(fd, bytes, 0, 8, offset);
  return bytes.readBigInt64LE();
}
