import { describe, expect, it } from 'vitest';
import { parseShard } from './shard.ts';

const slurm = (id: string, least: string, greatest: string, step = '1', count?: string) => ({
  SLURM_ARRAY_TASK_ID: id,
  SLURM_ARRAY_TASK_MIN: least,
  SLURM_ARRAY_TASK_MAX: greatest,
  SLURM_ARRAY_TASK_STEP: step,
  SLURM_ARRAY_TASK_COUNT: count,
});

describe('--shard auto', () => {
  it.each<[string, Record<string, string | undefined>, string]>([
    ['Kubernetes, with the count from the user', { JOB_COMPLETION_INDEX: '0', FAULTLINE_SHARD_COUNT: '8' }, '1/8'],
    ['a Slurm array from 0', slurm('3', '0', '9', '1', '10'), '4/10'],
    ['a Slurm array from 1', slurm('1000', '1', '1000', '1', '1000'), '1000/1000'],
    ['a Slurm array with steps', slurm('9', '1', '17', '4', '5'), '3/5'],
    ['single tasks of a Slurm array again', { ...slurm('17', '17', '23', '1', '2'), FAULTLINE_SHARD_COUNT: '40' }, '17/40'],
    [
      'a Kubernetes job that runs only some parts',
      { JOB_COMPLETION_INDEX: '2', FAULTLINE_SHARD_COUNT: '40', FAULTLINE_SHARDS: '3,17-19' },
      '18/40',
    ],
    ['GitLab', { CI_NODE_INDEX: '2', CI_NODE_TOTAL: '3' }, '2/3'],
    ['Buildkite', { BUILDKITE_PARALLEL_JOB: '0', BUILDKITE_PARALLEL_JOB_COUNT: '3' }, '1/3'],
    ['CircleCI', { CIRCLE_NODE_INDEX: '2', CIRCLE_NODE_TOTAL: '3' }, '3/3'],
    [
      'the pair for everything else, which comes first',
      { FAULTLINE_SHARD_INDEX: '2', FAULTLINE_SHARD_COUNT: '4', CI_NODE_INDEX: '1' },
      '2/4',
    ],
  ])('takes the part of %s', (_, environment, expected) => {
    const { index, count } = parseShard('auto', environment);
    expect(`${index}/${count}`).toBe(expected);
  });

  it.each<[string, Record<string, string | undefined>, string]>([
    ['no scheduler', {}, 'Set FAULTLINE_SHARD_INDEX (from 1) and FAULTLINE_SHARD_COUNT'],
    ['an index without a count', { JOB_COMPLETION_INDEX: '4' }, 'Set FAULTLINE_SHARD_COUNT to the number of all parts'],
    ['a Slurm array with gaps', slurm('17', '17', '23', '1', '2'), 'Set FAULTLINE_SHARD_COUNT; then task 7 runs part 7'],
    ['a Slurm array of one task', slurm('17', '17', '17', '1', '1'), 'one task or gaps'],
    ['an index beyond the count', { FAULTLINE_SHARD_INDEX: '5', FAULTLINE_SHARD_COUNT: '4' }, 'says part 5 of 4'],
    ['an index from 0 in the pair', { FAULTLINE_SHARD_INDEX: '0', FAULTLINE_SHARD_COUNT: '4' }, 'says part 0 of 4'],
    [
      'an index beyond the chosen parts',
      { JOB_COMPLETION_INDEX: '4', FAULTLINE_SHARD_COUNT: '40', FAULTLINE_SHARDS: '3,17-19' },
      'says part 5, but FAULTLINE_SHARDS has fewer parts',
    ],
    ['chosen parts that are no numbers', { CI_NODE_INDEX: '1', FAULTLINE_SHARDS: '9-3' }, 'like 3,17-19, got "9-3"'],
    ['a value that is no number', { CI_NODE_INDEX: 'two', CI_NODE_TOTAL: '4' }, 'a whole number in CI_NODE_INDEX, got "two"'],
  ])('refuses %s, and says what to set', (_, environment, message) => {
    expect(() => parseShard('auto', environment)).toThrow(message);
  });
});
