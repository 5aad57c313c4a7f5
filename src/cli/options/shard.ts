/** `--shard`: one of several parts of a campaign, named by the user or by the scheduler that runs the parts. */
import { InvalidArgumentError } from 'commander';
import type { Shard } from '../../core/index.ts';

export const SHARDS_MAX = 1000;

type Environment = Readonly<Record<string, string | undefined>>;

/** Parses `2/5`, or `auto` for the part that the environment names. */
export function parseShard(text: string, environment: Environment = process.env): Shard {
  if (text === 'auto') return shardOf(environment);
  const [, index, count] = (/^(\d{1,4})\/(\d{1,4})$/.exec(text) ?? []).map(Number);
  if (index === undefined || count === undefined || index < 1 || count < 1 || index > count || count > SHARDS_MAX)
    throw new InvalidArgumentError(`Expected i/n with i from 1 to n, like 2/5 (n at most ${SHARDS_MAX}), or auto, got "${text}".`);
  return { index, count };
}

/** How many of `total` runs belong to the shard. */
export function countShardRuns(total: number, shard: Shard | undefined): number {
  return shard === undefined ? total : Math.floor((total - shard.index) / shard.count) + 1;
}

/**
 * The command that `faultline merge` prints for shards that are missing (see `CampaignRecord.rerun`). A job's script can name that of its
 * scheduler. `command`: the arguments of this program, without those of the shard.
 */
export function rerunTemplate(command: string, environment: Environment = process.env): string {
  const own = environment['FAULTLINE_RERUN'] ?? '';
  return own === '' ? `npx faultline ${command.trim()} --shard {shard}/{count} --results {results}` : own;
}

/** Where a scheduler that runs the parts of a job says which part this is. */
interface Scheduler {
  readonly name: string;
  readonly index: string;
  /** The index of the first part. */
  readonly first: 0 | 1;
  readonly count: string;
}

/** Set by the user, for any scheduler. The count alone is enough where the scheduler gives an index but no count. */
const explicit: Scheduler = { name: 'your environment', index: 'FAULTLINE_SHARD_INDEX', first: 1, count: 'FAULTLINE_SHARD_COUNT' };

const schedulers: readonly Scheduler[] = [
  explicit,
  { name: 'GitLab', index: 'CI_NODE_INDEX', first: 1, count: 'CI_NODE_TOTAL' },
  { name: 'Buildkite', index: 'BUILDKITE_PARALLEL_JOB', first: 0, count: 'BUILDKITE_PARALLEL_JOB_COUNT' },
  { name: 'CircleCI', index: 'CIRCLE_NODE_INDEX', first: 0, count: 'CIRCLE_NODE_TOTAL' },
  // A pod gets its index, but not the number of completions.
  { name: 'Kubernetes', index: 'JOB_COMPLETION_INDEX', first: 0, count: explicit.count },
];

function shardOf(environment: Environment): Shard {
  const scheduler = schedulers.find(({ index }) => environment[index] !== undefined);
  if (scheduler === undefined) {
    if (environment['SLURM_ARRAY_TASK_ID'] !== undefined) return shardOfSlurm(environment);
    const known = ['SLURM_ARRAY_TASK_ID', ...schedulers.slice(1).map(({ index }) => index)].join(', ');
    throw new InvalidArgumentError(
      `auto: expected a job that a scheduler runs in parts (${known}), and found none of these variables. Set ${explicit.index} (from 1) and ${explicit.count}.`,
    );
  }
  const { name, index, first, count } = scheduler;
  const position = numberIn(environment, index, name) - first + 1;
  const chosen = environment[CHOSEN] ?? '';
  if (['', 'all'].includes(chosen)) return validShard({ index: position, count: numberIn(environment, count, name) }, name);
  const shard = chosenShards(chosen)[position - 1];
  if (shard === undefined)
    throw new InvalidArgumentError(`auto: ${name} says part ${position}, but ${CHOSEN} has fewer parts: "${chosen}".`);
  return validShard({ index: shard, count: numberIn(environment, explicit.count, name) }, name);
}

/** For a job that runs only some parts: their numbers, like `3,17-19`. The first part of the job then runs part 3. Default: `all`. */
const CHOSEN = 'FAULTLINE_SHARDS';

function chosenShards(text: string): number[] {
  return text.split(',').flatMap((range) => {
    const [, from, to = from] = /^(\d{1,4})(?:-(\d{1,4}))?$/.exec(range.trim()) ?? [];
    if (from === undefined || Number(from) > Number(to))
      throw new InvalidArgumentError(`auto: expected numbers of parts in ${CHOSEN}, like 3,17-19, got "${text}".`);
    return Array.from({ length: Number(to) - Number(from) + 1 }, (_, i) => Number(from) + i);
  });
}

/**
 * The indexes of a Slurm array may begin anywhere and have a step, so the part is counted from the first one. If the user gives the number of
 * parts, the task's index is the number of the part.
 */
function shardOfSlurm(environment: Environment): Shard {
  const read = (name: string): number => numberIn(environment, `SLURM_ARRAY_TASK_${name}`, 'Slurm');
  const id = read('ID');
  if (environment[explicit.count] !== undefined)
    return validShard({ index: id, count: numberIn(environment, explicit.count, 'Slurm') }, 'Slurm');
  const least = read('MIN');
  const greatest = read('MAX');
  const step = read('STEP');
  const count = Math.floor((greatest - least) / step) + 1;
  // One task, or a list with gaps, repeats parts of another array. Its own size would give this task other seeds.
  if (count === 1 || (environment['SLURM_ARRAY_TASK_COUNT'] !== undefined && read('COUNT') !== count))
    throw new InvalidArgumentError(
      `auto: this Slurm array has one task or gaps, so the number of all parts is not known. Set ${explicit.count}; then task 7 runs part 7.`,
    );
  return validShard({ index: Math.floor((id - least) / step) + 1, count }, 'Slurm');
}

function numberIn(environment: Environment, name: string, scheduler: string): number {
  const text = environment[name];
  if (text === undefined)
    throw new InvalidArgumentError(
      `auto: ${scheduler} says which part this is, but not how many there are. Set ${name} to the number of all parts.`,
    );
  if (!/^\d{1,9}$/.test(text)) throw new InvalidArgumentError(`auto: expected a whole number in ${name}, got "${text}".`);
  return Number(text);
}

function validShard({ index, count }: Shard, scheduler: string): Shard {
  if (count >= 1 && count <= SHARDS_MAX && index >= 1 && index <= count) return { index, count };
  throw new InvalidArgumentError(
    `auto: expected a part from 1 to n, with n at most ${SHARDS_MAX}; ${scheduler} says part ${index} of ${count}.`,
  );
}
