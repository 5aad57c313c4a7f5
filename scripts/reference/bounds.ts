/** docs/reference/bounds.md. Each number is the constant that the product uses. */
import { LEADING_OPERATIONS_MAX } from '../../checkers/linearizability/excerpt.ts';
import { CONFIGURATIONS_PER_MS } from '../../checkers/linearizability/session.ts';
import { MAX_SAMPLES, MAX_SECONDS, MAX_SPANS } from '../../checkers/performance/index.ts';
import { MAX_PENDING_READS, MAX_PENDING_WRITES } from '../../nodes/raft/config.ts';
import { SERVICES_MAX } from '../../src/application/check.ts';
import { READY_MS as CONTAINER_READY_MS } from '../../src/application/images.ts';
import { KEPT_RUNS_MAX } from '../../src/campaign/sim/preset.ts';
import { KIND_CAMPAIGN_SEEDS_MIN, KIND_PLANNED_SEEDS_MIN, rulesOfSim } from '../../src/campaign/tally.ts';
import { JOBS_MAX, MAX_NODES, MAX_RATE } from '../../src/cli/options/options.ts';
import { LISTED_RUNS_MAX, RUNS_MAX } from '../../src/cli/options/plan-runs.ts';
import { SHARDS_MAX } from '../../src/cli/options/shard.ts';
import { CONTROL_TIMEOUT_FACTOR } from '../../src/cluster/local/module-calls.ts';
import { PROGRAM_TIMEOUT_MS, READY_OUTPUT_BYTES_MAX, REQUEST_TIMEOUT_MS } from '../../src/cluster/local/readiness.ts';
import { MAX_EVENTS_AT_ONE_INSTANT, MAX_EVENTS_PER_HOUR, MAX_WAITING_EVENTS } from '../../src/cluster/simulated/event-loop.ts';
import {
  FUNCTION_TIMEOUT_MS,
  REQUEST_TIMEOUT_MS as SIMULATED_REQUEST_TIMEOUT_MS,
} from '../../src/cluster/simulated/programs/module-process.ts';
import { STEP_SECONDS_DEFAULT, TICKS_MAX } from '../../src/cluster/simulated/programs/scheduler.ts';
import { drawnFaultsMax } from '../../src/core/fault.ts';
import { formatCount } from '../../src/core/index.ts';
import { TRACE_LINE_BYTES_MAX } from '../../src/core/trace.ts';
import { SCENARIO_FAULTS_MAX } from '../../src/nemesis/runner.ts';
import { defaultResolveWithinMs } from '../../src/nemesis/step.ts';
import { MAX_HEAD_BYTES, MAX_HTTP_MESSAGE_BYTES, MAX_PIPELINED_REQUESTS } from '../../src/network/framings.ts';
import { MAX_HELD_BYTES, MAX_HELD_MESSAGES } from '../../src/network/link-table.ts';
import { LINE_CHARS_MAX as STDIO_LINE_CHARS_MAX, UNREAD_CHARS_MAX, WAITING_CHARS_MAX } from '../../src/network/stdio-router.ts';
import { TRACED_BURST, TRACED_PER_SECOND } from '../../src/network/stdio-trace.ts';
import { GROUPS_MAX } from '../../src/report/campaign/collect.ts';
import { RUNS_LISTED_MAX } from '../../src/report/campaign/run-list.ts';
import { FINDINGS_MAX } from '../../src/report/data/collect.ts';
import { SPANS_MAX } from '../../src/report/data/faults.ts';
import { MESSAGES_MAX } from '../../src/report/data/messages.ts';
import { SURROUNDED_FINDINGS_MAX } from '../../src/report/data/near-findings.ts';
import { LINE_CHARS_MAX, SAMPLED_LINES_MAX } from '../../src/report/data/node-lines.ts';
import { ROLE_CHANGES_MAX } from '../../src/report/data/nodes.ts';
import { NEAR_OPERATIONS_MAX, SAMPLED_OPERATIONS_MAX } from '../../src/report/data/operation-sample.ts';
import { GAPS_MAX } from '../../src/report/data/service.ts';
import { KINDS_WITH_LINES_MAX } from '../../src/report/data/trace-lines.ts';
import { RUNS_TOLD_MAX } from '../../src/report/result/problems.ts';
import { MAX_BODY_BYTES, MAX_CLIENT_CONNECTIONS, MAX_OPEN_REQUESTS } from '../../src/runtime/process/client-server.ts';
import { MAX_PEER_CONNECTIONS } from '../../src/runtime/process/transport.ts';
import { MAX_KEY_LENGTH, MAX_SESSION_LENGTH, MAX_VALUE_DEPTH } from '../../src/state-machine/command.ts';
import { MAX_SESSIONS } from '../../src/state-machine/state-machine.ts';
import { LINE_BYTES_MAX } from '../../src/store/open-run.ts';
import { ALL_ENTRIES_MAX, ALL_SEEDS_MAX, COMBINATIONS_MAX } from '../../src/suite/expand-entries.ts';
import { maxNodeCount } from '../../src/suite/suite-schema.ts';
import { maxDurationMs, maxSeedCount } from '../../src/suite/values.ts';
import { page, table } from './markdown.ts';

const DAY_MS = 24 * 3_600_000;

export function boundsPage(): string {
  const withEffect = ['what', 'bound', 'beyond it'];
  return page(
    'Bounds',
    'The bounds that no key of a suite changes. [Suites](suite.md) has the others, and [Limits](../limits.md) says what Faultline cannot do at all.',
    '## A run',
    table(withEffect, runRows()),
    '## Suites and options',
    'Larger values are refused.',
    table(['what', 'bound'], suiteRows()),
    '## Searches with `sim`',
    table(withEffect, searchRows()),
    '## The network',
    table(withEffect, networkRows()),
    '## The reference nodes',
    table(withEffect, nodeRows()),
    '## The report',
    table(['what', 'shown at most'], reportRows()),
  );
}

function runRows(): string[][] {
  return [
    ['the first start of a container', `\`readyTimeout\`, but at least ${seconds(CONTAINER_READY_MS)}`, 'broken'],
    ['output before a ready line', size(READY_OUTPUT_BYTES_MAX), 'broken'],
    [
      'an HTTP probe, or another request of the harness',
      `${seconds(REQUEST_TIMEOUT_MS)}; simulated ${seconds(SIMULATED_REQUEST_TIMEOUT_MS)}`,
      'no response',
    ],
    [
      'a probe that is a command or a function',
      `${seconds(PROGRAM_TIMEOUT_MS)}, or the longer timeout of a container's health check; simulated ${seconds(FUNCTION_TIMEOUT_MS)}`,
      'no response',
    ],
    ["a fault's `control`", `${CONTROL_TIMEOUT_FACTOR} times \`readyTimeout\``, 'broken'],
    [
      'finding a role, without `resolveWithin`',
      seconds(defaultResolveWithinMs),
      'the fault is missing; a random schedule picks another node',
    ],
    ['faults in a random schedule', formatCount(drawnFaultsMax), 'the faults end, and the verdict says when'],
    ['faults of a run with scenarios', formatCount(SCENARIO_FAULTS_MAX), 'a long run rests between its scenarios, and says so'],
    ['a line of a history', size(LINE_BYTES_MAX), 'refused'],
    ['a line of a trace', size(TRACE_LINE_BYTES_MAX), 'a gap; `check` refuses such a trace file'],
    [
      'the checker `performance`',
      `${formatCount(MAX_SAMPLES)} responses, ${formatCount(MAX_SECONDS)} seconds and ${formatCount(MAX_SPANS)} faults`,
      '`isTruncated`',
    ],
    [
      'the check of linearizability in simulation',
      `${formatCount(CONFIGURATIONS_PER_MS)} configurations for each millisecond of \`limits.checkerBudget\``,
      '`unknown`',
    ],
    ['one callback of a simulated Node program', `${STEP_SECONDS_DEFAULT} s of real time, and ${formatCount(TICKS_MAX)} ticks`, 'broken'],
    ['simulated events at one instant', formatCount(MAX_EVENTS_AT_ONE_INSTANT), 'broken'],
    ['simulated events that wait', formatCount(MAX_WAITING_EVENTS), 'broken'],
    ['simulated events for each hour of the run', formatCount(MAX_EVENTS_PER_HOUR), 'broken'],
  ];
}

function suiteRows(): string[][] {
  return [
    ['nodes', `${maxNodeCount}; ${MAX_NODES} with \`--nodes\``],
    ['`--rate`', formatCount(MAX_RATE)],
    ['`--jobs`', formatCount(JOBS_MAX)],
    ['services of an application', formatCount(SERVICES_MAX)],
    ['combinations of a `matrix`', formatCount(COMBINATIONS_MAX)],
    ['entries', formatCount(ALL_ENTRIES_MAX)],
    ['seeds of an entry, of `run --seed`, or of an unsharded `sim`', formatCount(maxSeedCount)],
    ['seeds of all entries', formatCount(ALL_SEEDS_MAX)],
    ['shards', formatCount(SHARDS_MAX)],
    ['runs of `faultline run`, or of a shard', formatCount(RUNS_MAX)],
    ['runs of `faultline run` before `--shard` and `--grep`', formatCount(LISTED_RUNS_MAX)],
    ['a duration', `${maxDurationMs / DAY_MS} days`],
  ];
}

function searchRows(): string[][] {
  return [
    ['failed runs with a folder', formatCount(KEPT_RUNS_MAX), 'counted'],
    ['seeds that miss their goals', `${100 * rulesOfSim.vacuousShareMax} %`, 'inconclusive'],
    [
      'a kind of fault without any effect',
      `planned by ${KIND_PLANNED_SEEDS_MIN} of at least ${KIND_CAMPAIGN_SEEDS_MIN} seeds`,
      'inconclusive',
    ],
  ];
}

function networkRows(): string[][] {
  return [
    [
      'held messages on a link',
      `${formatCount(MAX_HELD_MESSAGES)} or ${size(MAX_HELD_BYTES)}`,
      'the oldest are dropped (`overflowed`), except on streams',
    ],
    [
      'HTTP',
      `${size(MAX_HTTP_MESSAGE_BYTES)} for a message, ${size(MAX_HEAD_BYTES)} for its head, and ${formatCount(MAX_PIPELINED_REQUESTS)} open requests`,
      'passed on without faults of messages',
    ],
    ['a line on [standard streams](../guides/maelstrom.md)', size(STDIO_LINE_CHARS_MAX), 'broken'],
    ['unread input of a running node', size(UNREAD_CHARS_MAX), 'broken: a message storm'],
    ['unread input of all nodes, with the messages on their way', size(WAITING_CHARS_MAX), 'broken: a message storm'],
    ['unread input of a paused or starting node', size(UNREAD_CHARS_MAX / 2), 'further messages are lost'],
    [
      'routed messages in the trace and the diagram',
      `${formatCount(TRACED_PER_SECOND)} a second, after a burst of ${formatCount(TRACED_BURST)}`,
      'left out until the rate falls, and counted',
    ],
  ];
}

function nodeRows(): string[][] {
  return [
    [
      'waiting requests',
      `${formatCount(MAX_PENDING_WRITES)} writes, ${formatCount(MAX_PENDING_READS)} reads, and ${formatCount(MAX_OPEN_REQUESTS)} in all`,
      '`temporarily-unavailable`',
    ],
    ['connections', `${formatCount(MAX_CLIENT_CONNECTIONS)} of clients, and ${formatCount(MAX_PEER_CONNECTIONS)} of peers`, 'closed'],
    ['sessions', formatCount(MAX_SESSIONS), '`too-many-sessions`'],
    ['names', `${formatCount(MAX_KEY_LENGTH)} characters for a key, and ${MAX_SESSION_LENGTH} for a session`, 'refused'],
    ['a body', `${size(MAX_BODY_BYTES)}, and ${MAX_VALUE_DEPTH} levels of nesting`, 'refused'],
  ];
}

function reportRows(): string[][] {
  return [
    [
      'operations, each under its primary key only',
      `a sample of ${formatCount(SAMPLED_OPERATIONS_MAX)}, those that findings cite, and ${formatCount(NEAR_OPERATIONS_MAX)} near findings`,
    ],
    ['faults; of more, only those near findings', formatCount(SPANS_MAX)],
    ['roles of a node; of more, only those near findings', formatCount(ROLE_CHANGES_MAX)],
    ['messages; of more, only those near findings', formatCount(MESSAGES_MAX)],
    ['findings whose surrounding operations, faults and roles are kept', `${SURROUNDED_FINDINGS_MAX}, one of each kind first`],
    ['periods without a successful operation', `the first ${formatCount(GAPS_MAX)}`],
    ['operations of a history file, besides those of its findings', `the first ${formatCount(LEADING_OPERATIONS_MAX)}`],
    [
      'lines of the logs, and as many events of the traces',
      `those around the first ${KINDS_WITH_LINES_MAX} kinds of findings, and ${formatCount(SAMPLED_LINES_MAX)} others, the rare kinds first`,
    ],
    ['characters of such a line', formatCount(LINE_CHARS_MAX)],
    ['findings of a checker', formatCount(FINDINGS_MAX)],
    ['runs of a campaign, the worst first', formatCount(RUNS_LISTED_MAX)],
    ['groups of runs in a campaign', `${GROUPS_MAX}, and steps for the first ${RUNS_TOLD_MAX}`],
  ];
}

function seconds(ms: number): string {
  return `${ms / 1000} s`;
}

function size(bytes: number): string {
  return bytes < 2 ** 20 ? `${bytes / 2 ** 10} KiB` : `${bytes / 2 ** 20} MiB`;
}
