import { performance } from 'node:perf_hooks';
import {
  type Clock,
  type CpuUse,
  FaultlineError,
  faultKindOf,
  filePatternOf,
  holdsOperation,
  isTraced,
  type Ms,
  type NodeLaunch,
  notesDurable,
  type Plan,
  type ResolvedSystem,
  type Timer,
  type World,
} from '../../core/index.ts';
import { canMountFuse } from '../fuse/index.ts';
import type { Capabilities } from '../index.ts';
import { canTrace } from './disk-faults.ts';
import { canMountImages } from './disk-image.ts';
import { canSetClocks } from './node-clocks.ts';
import { canUsePrivateMounts } from './private-mounts.ts';
import { readCpuPressure, readTicksOfMachine, readTicksOfTree } from './procfs.ts';

/** Throws if this platform does not support clusters of real processes. */
export function requirePlatform(platform: NodeJS.Platform = process.platform): void {
  if (platform === 'linux' || platform === 'darwin') return;
  throw new FaultlineError(
    'platform-unsupported',
    `The local world runs on Linux, and with limits on macOS; this is ${platform}. Run it in a Linux virtual machine or container (on Windows: WSL 2).`,
  );
}

/**
 * Without /proc, a proxy cannot tell which node has dialled one of the shared `addresses`, so the nodes would never reach each other. There,
 * the returned launch throws if the system reads the address of another node.
 */
export function onThisPlatform(launch: NodeLaunch, system: string, platform: NodeJS.Platform = process.platform): NodeLaunch {
  if (platform === 'linux') return launch;
  const watched = <T extends object>(addresses: T): T =>
    new Proxy(addresses, {
      get(target, node) {
        if (node === launch.node || !Object.hasOwn(target, node)) return Reflect.get(target, node);
        throw new FaultlineError(
          'platform-unsupported',
          `${system} uses \`addresses\`, which need Linux: Faultline reads from /proc which node has dialled one, and ${platform} has no /proc. Run it in a Linux virtual machine or container, or give the nodes the addresses in \`peers\`.`,
        );
      },
    });
  const sidecars = Object.entries(launch.sidecars).map(([name, each]) => [name, { ...each, addresses: watched(each.addresses) }]);
  return { ...launch, addresses: watched(launch.addresses), sidecars: Object.fromEntries(sidecars) };
}

/** What this machine has, for tests. Default: looked up when a fault needs it. */
interface Found {
  readonly traces?: () => true | string;
  readonly separateDisks?: () => true | string;
  readonly setsClocks?: () => true | string;
}

/** Faults that need /proc are unavailable without it, because the harness could not prove that they had an effect. */
export function localCapabilities(platform: NodeJS.Platform = process.platform, found: Found = {}): Capabilities {
  const { traces = canTrace } = found;
  const { separateDisks = () => canMountImages(platform), setsClocks = () => canSetClocks(platform) } = found;
  return {
    separateDisks,
    can(kind) {
      const described = faultKindOf(kind);
      if (described === undefined) return `The local world does not know the fault "${kind}".`;
      if (described.simulatedOnly !== undefined) return described.simulatedOnly;
      const tracer = described.needsTracer !== true ? true : platform === 'linux' ? traces() : `this is ${platform}`;
      if (tracer !== true)
        return `"${kind}" needs Linux and the program strace, which changes the disk calls of running processes: ${tracer}.`;
      const clocks = described.needsCompiler === true ? setsClocks() : true;
      if (clocks !== true) return `"${kind}" is not possible here: ${clocks}.`;
      const disks = described.needsSeparateDisk === true ? separateDisks() : true;
      if (disks !== true) return `"${kind}" is not possible here: ${disks}.`;
      if (described.needsProc !== true || platform === 'linux') return true;
      return `"${kind}" needs /proc to prove that every thread has stopped, and ${platform} has none.`;
    },
  };
}

const IMAGES_WANTED = 'FAULTLINE_DISK=image replaces them';

/** What real processes support on this machine. With namespaces of their own, FUSE disks take the place of images and `strace`. */
export function realCapabilities({ privateNamespaces }: Pick<World, 'privateNamespaces'>): Capabilities {
  const local = localCapabilities();
  if (!privateNamespaces) {
    const watchesFiles = () => (wantsImages() ? IMAGES_WANTED : canUsePrivateMounts());
    return { ...local, separateDisks: canHaveImagesOrFuse, watchesFiles };
  }
  return {
    separateDisks: canMountFuse,
    dropsPackets: true,
    watchesFiles: () => (wantsImages() ? IMAGES_WANTED : canMountFuse()),
    can(kind) {
      if (!needsFuseDisk(kind)) return local.can(kind);
      const disks = canMountFuse();
      return disks === true || `"${kind}" is not possible here: ${disks}.`;
    },
  };
}

/** Root is told what its disk images need. */
function canHaveImagesOrFuse(): true | string {
  const images = canMountImages();
  if (images === true) return true;
  const fuse = canUsePrivateMounts();
  return fuse === true || (process.getuid?.() === 0 ? images : fuse);
}

/** Whether this kind of fault needs FUSE disks, in a world that has them, whatever the system is. */
export function needsFuseDisk(kind: string): boolean {
  const { needsTracer, needsSeparateDisk } = faultKindOf(kind) ?? {};
  return needsTracer === true || needsSeparateDisk === true;
}

/**
 * How the nodes' disks take faults. `folder`: a power cut uses the notes of the runtime, and `strace` changes disk calls. `image`: each node
 * has a file system in a file, which can lose power or be full. `fuse`: each node has a FUSE disk, which takes all faults.
 */
export type DiskMethod = 'folder' | 'image' | 'fuse';

/** The simplest method that supports these kinds of faults, and the triggers of the plan's steps. */
export function chooseDiskMethod(
  { privateNamespaces }: World,
  system: ResolvedSystem,
  kinds: readonly string[],
  plan: Partial<Pick<Plan, 'faults' | 'aims'>> = {},
): DiskMethod {
  const { faults: steps = [], aims } = plan;
  if (aims?.watchesFiles === true || steps.some(holdsOperation)) return 'fuse';
  // In the world `local`, the nodes of a traced system may write events of that name.
  const mayWatch = privateNamespaces || !isTraced(system);
  if (mayWatch && steps.some(({ when, until }) => filePatternOf(when) ?? filePatternOf(until))) return 'fuse';
  const needsDisk = (kind: string): boolean =>
    (kind === 'power-cut' && !notesDurable(system)) ||
    (privateNamespaces ? needsFuseDisk(kind) : faultKindOf(kind)?.needsSeparateDisk === true);
  if (!kinds.some(needsDisk)) return 'folder';
  if (privateNamespaces) return wantsImages() ? 'image' : 'fuse';
  return canMountImages() === true ? 'image' : 'fuse';
}

function wantsImages(): boolean {
  return process.env['FAULTLINE_DISK'] === 'image';
}

/** How often the harness checks whether its own timers are late. */
const LAG_SAMPLE_MS = 20;

/** A time in which the harness was late: a timer was due at `fromMs` and fired at `toMs`. */
export interface Lag {
  readonly fromMs: Ms;
  readonly toMs: Ms;
}

/** Calls `onLag` each time a timer of this process fires more than `limitMs` late. Returns a function that ends this. */
export function watchLag(clock: Clock, limitMs: Ms, onLag: (lag: Lag) => void): () => void {
  let timer: Timer = clock.timer(LAG_SAMPLE_MS, sample);
  let over = false;

  function sample(): void {
    const toMs = clock.now();
    const fromMs = timer.firesAt;
    if (toMs - fromMs > limitMs) onLag({ fromMs, toMs });
    if (!over) timer = clock.timer(LAG_SAMPLE_MS, sample);
  }

  return () => {
    over = true;
    clock.cancel(timer);
  };
}

/**
 * Starts to measure how busy the machine is, to decide later whether the machine or the system caused a delay. The returned function
 * gives the result up to its call; undefined without /proc.
 */
export function measureCpu(): () => CpuUse | undefined {
  const before = readCpu();
  return () => {
    const after = readCpu();
    const allTicks = (after.machine?.all ?? 0) - (before.machine?.all ?? 0);
    if (before.machine === undefined || after.machine === undefined || allTicks <= 0) return undefined;
    const otherTicks = after.machine.busy - before.machine.busy - (after.ownTicks - before.ownTicks);
    const waiting =
      before.waitedUs === undefined || after.waitedUs === undefined
        ? null
        : (after.waitedUs - before.waitedUs) / 1000 / (after.atMs - before.atMs);
    return { others: share(otherTicks / allTicks), waiting: waiting === null ? null : share(waiting) };
  };
}

function readCpu() {
  return { atMs: performance.now(), machine: readTicksOfMachine(), ownTicks: readTicksOfTree(process.pid), waitedUs: readCpuPressure() };
}

function share(value: number): number {
  return Number(Math.min(1, Math.max(0, value)).toFixed(3));
}
