/** The flags for the sizes of etcd's batches. */
import { spawnSync } from 'node:child_process';
import { getOrInsert, type Ms } from '../../../src/core/index.ts';

const HELP_MAX_MS: Ms = 10_000;

/** By the path of the program. */
const compactionFlags = new Map<string, string>();

interface Batches {
  readonly binary: string;
  readonly compactionBatchLimit: number;
  readonly backendBatchLimit: number;
}

export function batchFlags({ binary, compactionBatchLimit, backendBatchLimit }: Batches): string[] {
  return [
    ...(compactionBatchLimit > 0 ? [`${compactionFlagOf(binary)}=${compactionBatchLimit}`] : []),
    ...(backendBatchLimit > 0 ? [`--backend-batch-limit=${backendBatchLimit}`] : []),
  ];
}

/** The flag is experimental up to 3.5, and 3.7 knows only its new name. */
function compactionFlagOf(binary: string): string {
  return getOrInsert(compactionFlags, binary, () => {
    const { stdout, stderr } = spawnSync(binary, ['--help'], { encoding: 'utf8', timeout: HELP_MAX_MS });
    const flag = '--compaction-batch-limit';
    return `${stdout}${stderr}`.includes(flag) ? flag : '--experimental-compaction-batch-limit';
  });
}
