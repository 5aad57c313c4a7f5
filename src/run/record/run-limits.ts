/** The memory and the disk that a run may use. A run that reaches a limit ends its load while there is still room to check it. */
import { readdirSync, statfsSync, statSync } from 'node:fs';
import { totalmem } from 'node:os';
import { join } from 'node:path';
import { getHeapStatistics } from 'node:v8';
import { formatCount, type LimitsPlan, type Ms, orUndefined, type Plan } from '../../core/index.ts';
import { runFiles, storedPath } from '../../store/index.ts';

const MIB = 2 ** 20;
/** The machine's own limits apply only to a load of this length. A short run needs little, so it also fits a machine that is nearly full. */
const LONG_LOAD_MS: Ms = 60_000;
/** The rest is for the final checks and the report. */
const MEMORY_SHARE_MAX = 0.7;
const FREE_DISK_BYTES_MIN = 256 * MIB;

export interface Usage {
  /** Of this process. */
  readonly residentBytes: number;
  readonly machineBytes: number;
  readonly heapBytes: number;
  readonly heapLimitBytes: number;
  /** What the run has recorded. The nodes' data does not count. */
  readonly folderBytes: number;
  readonly freeDiskBytes: number;
}

/** Whether a limit applies after so much load, so that the usage is worth measuring. */
export function hasLimits({ memoryBytes, diskBytes }: LimitsPlan, loadMs: Ms): boolean {
  return memoryBytes !== undefined || diskBytes !== undefined || loadMs >= LONG_LOAD_MS;
}

/** Which limit is reached, as a clause. A limit of the suite replaces the machine's limit of the same resource. */
export function findReachedLimit({ limits, phases }: Pick<Plan, 'limits' | 'phases'>, usage: Usage, loadMs: Ms): string | undefined {
  const { memoryBytes, diskBytes } = limits;
  const { residentBytes, folderBytes } = usage;
  if (memoryBytes !== undefined && residentBytes >= memoryBytes)
    return `Faultline used ${formatMiB(residentBytes)} of memory, and limits.memoryMiB allows ${formatMiB(memoryBytes)}`;
  if (diskBytes !== undefined && folderBytes >= diskBytes)
    return `the run had recorded ${formatMiB(folderBytes)}, and limits.diskMiB allows ${formatMiB(diskBytes)}`;
  if (loadMs < LONG_LOAD_MS) return undefined;
  const doneShare = loadMs / phases.safetyMs;
  const ofDisk = diskBytes === undefined ? findFullDisk(usage, doneShare) : undefined;
  return ofDisk ?? (memoryBytes === undefined ? findFullMemory(usage, doneShare) : undefined);
}

/** A load goes on if the rest of it fits at its pace so far. */
function findFullDisk({ folderBytes, freeDiskBytes }: Usage, doneShare: number): string | undefined {
  const neededBytes = folderBytes / doneShare - folderBytes;
  if (freeDiskBytes >= Math.min(FREE_DISK_BYTES_MIN, neededBytes)) return undefined;
  return `the disk had only ${formatMiB(freeDiskBytes)} left`;
}

function findFullMemory({ residentBytes, machineBytes, heapBytes, heapLimitBytes }: Usage, doneShare: number): string | undefined {
  const shareMax = Math.max(MEMORY_SHARE_MAX, doneShare);
  if (residentBytes >= shareMax * machineBytes)
    return `Faultline used ${formatMiB(residentBytes)} of the machine's ${formatMiB(machineBytes)} of memory`;
  if (heapBytes < shareMax * heapLimitBytes) return undefined;
  return `Faultline used ${formatMiB(heapBytes)} of Node's heap of ${formatMiB(heapLimitBytes)}, which --max-old-space-size in NODE_OPTIONS raises`;
}

export function measureUsage(dir: string): Usage {
  const heap = getHeapStatistics();
  const disk = orUndefined(() => statfsSync(dir));
  const folders = [dir, join(dir, runFiles.unmasked), storedPath(dir, runFiles.trace), join(dir, runFiles.logs)];
  return {
    residentBytes: process.memoryUsage.rss(),
    machineBytes: Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY),
    heapBytes: heap.used_heap_size,
    heapLimitBytes: heap.heap_size_limit,
    folderBytes: folders.reduce((sum, folder) => sum + bytesOfFiles(folder), 0),
    // A file system that does not know its size reports no blocks at all.
    freeDiskBytes: disk === undefined || disk.blocks === 0 ? Number.POSITIVE_INFINITY : disk.bavail * disk.bsize,
  };
}

function bytesOfFiles(folder: string): number {
  const files = (orUndefined(() => readdirSync(folder, { withFileTypes: true })) ?? []).filter((entry) => entry.isFile());
  return files.reduce((sum, { name }) => sum + (orUndefined(() => statSync(join(folder, name)).size) ?? 0), 0);
}

function formatMiB(bytes: number): string {
  return `${formatCount(Math.floor(bytes / MIB))} MiB`;
}
