/**
 * The workload and the check of a system, as a program in a sandbox.
 *
 *     system-main.js PLAN                  the workload: runs the plan, and prints its history as lines of JSON
 *     system-main.js PLAN LIMIT_MS KIND    the check: reads such lines, and starts the nodes on the files that a crash has left
 *
 * Loading and compiling the harness takes longer than a check. So after a pass the check stays, and gets the next `LIMIT_MS KIND` as a
 * `request` of its sandbox.
 */
import { readdirSync, readFileSync, readSync, writeSync } from 'node:fs';
import {
  type ClientEvent,
  isClientEvent,
  isJsonObject,
  type NodeId,
  nodesWithJobs,
  orUndefined,
  type Plan,
  type ResolvedService,
  type RunState,
  type RunVerdict,
  serviceOf,
} from '../core/index.ts';
import { explainOutcome, failedNodeLines, stepLines } from '../report/index.ts';
import {
  type InterruptedFaults,
  NO_SERVICE_RULE,
  NOT_REPEATABLE_CODE,
  openSystems,
  phasesAfterCrash,
  resolvePlan,
  runLocally,
  stepsOf,
  UNFINISHED_PROCEDURE_CODE,
} from '../run/index.ts';
import { OpenFaults } from './open-faults.ts';
import { checkExitCodes } from './program.ts';
import { CHECK_PID_MAX, DATA_FOLDER, SANDBOX_FOLDER, TEMPORARY_FOLDER } from './sandbox.ts';

/** A line of the workload: an event of a client, or one of the other fields. */
type Line = Partial<ClientEvent> & {
  /** Only with an event: whether its operation may change data. */
  readonly isChange?: boolean;
  /** The set-up of this node has ended. */
  readonly setUp?: NodeId;
  /** The module's `launch` begins for this node, or has returned. */
  readonly launches?: NodeId;
  readonly launched?: NodeId;
  readonly isBootstrapped?: true;
  /** With `isBootstrapped`: the nodes whose service has a `bootstrap`, which makes their files durable. */
  readonly durableNodes?: readonly NodeId[];
  /** With `isBootstrapped`: the names of an application's actions. */
  readonly actions?: readonly string[];
  /** What a crash would interrupt, whenever that changes. */
  readonly faults?: InterruptedFaults;
  /** The module's `state`, whenever it has changed. */
  readonly state?: RunState;
};

const [planText = '', ...firstRequest] = process.argv.slice(2);
// The calls of controls would come before the end of the set-up, when a crash may still lose everything.
const { hasControls: _, ...recorded } = JSON.parse(planText) as Plan;
// The output has only the lines or the verdict, whatever a module prints.
for (const stream of [process.stdout, process.stderr]) stream.write = () => true;
const { systems } = await openSystems(recorded.system.from === undefined ? [] : [recorded.system.from], [recorded.system.name]);
const common = { root: `${SANDBOX_FOLDER}/results`, reproduce: () => 'npx faultline crash FINDING', stopOnViolation: false, isBrief: true };
if (firstRequest.length === 0) {
  const verdict = await record();
  explain(verdict);
  // The workload fails only if the harness does. A violation in its history fails the control, which is a check without a crash.
  process.exit(Number(verdict.outcome === 'broken'));
}
for (let [limit, kind] = firstRequest; ; [limit, kind] = nextRequest()) {
  const verdict = await check(planAfterCrash(Number(limit)), kind === 'power-cut' ? kind : 'kill');
  explain(verdict);
  if (verdict.outcome !== 'pass' || !isSandboxEmpty()) process.exit(checkExitCodes[classifyVerdict(verdict)]);
  writeSync(4, `${checkExitCodes.valid}\n`);
}

function nextRequest(): string[] {
  const bytes = Buffer.alloc(100);
  const size = readSync(3, bytes);
  return size === 0 ? process.exit(checkExitCodes.unknown) : bytes.toString('latin1', 0, size).trim().split(' ');
}

/** Like `report_exit` of the sandbox's shell, which is the only other process. */
function isSandboxEmpty(): boolean {
  const processCount = readdirSync('/proc').filter((name) => /^\d+$/.test(name)).length;
  const fileCount = readdirSync('/dev/shm').filter((name) => !name.startsWith('.')).length;
  const hasFiles = fileCount !== 1 || orUndefined(() => readdirSync(TEMPORARY_FOLDER).length) !== 0;
  const hasSharedMemory = orUndefined(() => readFileSync('/proc/sysvipc/shm', 'utf8').trim().includes('\n')) === true;
  const lastPid = Number(readFileSync('/proc/loadavg', 'utf8').split(' ')[4]);
  return processCount === 2 && !hasFiles && !hasSharedMemory && lastPid <= CHECK_PID_MAX;
}

function explain(verdict: RunVerdict): void {
  const ending = classifyVerdict(verdict);
  if (ending === 'valid') return;
  const { headline, lede } = explainOutcome(verdict);
  const text = stepLines(stepsOf(verdict)[0]) ?? (verdict.failedNodes === undefined && ending === 'invalid' ? [lede] : []);
  writeSync(2, `${[ending === 'unknown' ? `${headline}: ${lede}` : headline, ...text, ...failedNodeLines(verdict)].join('\n')}\n`);
}

function planAfterCrash(limitMs: number): Plan {
  const phases = { ...recorded.phases, readyTimeoutMs: limitMs, finalReadsMs: limitMs };
  return { ...recorded, faults: [], phases, limits: { ...recorded.limits, minOkDuringFaults: 0 } };
}

function record(): Promise<RunVerdict> {
  const expansion = resolvePlan(recorded, systems);
  const state: RunState = {};
  let printedState = '{}';
  const print = (line: Line): void => {
    const now = JSON.stringify(state);
    writeSync(1, `${now === printedState ? '' : `{"state":${now}}\n`}${JSON.stringify(line)}\n`);
    printedState = now;
  };
  // The files that `launch` writes are not the work of the system.
  const announcing = (service: ResolvedService): ResolvedService => ({
    ...service,
    nodes: {
      ...service.nodes,
      launch(launch) {
        print({ launches: launch.node });
        const command = service.nodes.launch(launch);
        print({ launched: launch.node });
        return command;
      },
    },
  });
  const durableNodes = nodesWithJobs(recorded.system).filter((node) => serviceOf(expansion.system, node).nodes.bootstrap !== undefined);
  const { operations, invariants } = expansion.workload;
  const actions = invariants === undefined ? [] : Object.keys(operations).filter((name) => operations[name]?.readOnly !== true);
  const [first, ...others] = expansion.system.services;
  const openFaults = new OpenFaults(recorded.system, expansion.system.catalog.faults);
  return runLocally({
    ...expansion,
    ...common,
    system: { ...expansion.system, services: [announcing(first), ...others.map(announcing)] },
    kept: { workFolder: DATA_FOLDER, startMs: 0, state, setUpNodes: [], didSetUp: (setUp) => print({ setUp }) },
    recorded(event) {
      if (isClientEvent(event)) print({ ...event, isChange: expansion.workload.operations[event.f]?.readOnly !== true });
      else if (event.f === 'phase' && isJsonObject(event.value) && event.value['name'] === 'safety')
        print({ isBootstrapped: true, durableNodes, actions });
      else if (openFaults.note(event)) print({ faults: openFaults.interrupted() });
    },
  });
}

function check(plan: Plan, kind: 'kill' | 'power-cut'): Promise<RunVerdict> {
  const lines = readFileSync(`${SANDBOX_FOLDER}/lines`, 'utf8')
    .split('\n')
    .flatMap((line) => (line === '' ? [] : [JSON.parse(line) as Line]));
  const events = lines.flatMap(({ isChange, ...event }) => (isChange === undefined ? [] : [event as ClientEvent]));
  const setUpNodes = lines.flatMap(({ setUp }) => setUp ?? []);
  const state = lines.findLast((line) => line.state)?.state ?? {};
  return runLocally({
    ...resolvePlan(plan, systems),
    ...common,
    kept: { workFolder: DATA_FOLDER, startMs: (events.at(-1)?.time ?? 0) / 1e6, state, setUpNodes },
    drive: phasesAfterCrash({
      kind,
      events,
      isBootstrapped: lines.some(({ isBootstrapped }) => isBootstrapped),
      faults: lines.findLast(({ faults }) => faults)?.faults ?? { isolated: [] },
    }),
  });
}

function classifyVerdict({ outcome, code, results }: RunVerdict): keyof typeof checkExitCodes {
  if (outcome === 'pass') return 'valid';
  if (outcome !== 'violation') return code === NOT_REPEATABLE_CODE || code === UNFINISHED_PROCEDURE_CODE ? 'skipped' : 'unknown';
  return Object.values(results).every(({ findings }) => findings.every(({ rule }) => rule === NO_SERVICE_RULE)) ? 'timeout' : 'invalid';
}
