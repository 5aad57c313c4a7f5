/**
 * The workload and the check of a system, as a program in a sandbox: `PLAN` runs the plan and prints its history; `PLAN LIMIT_MS KIND` reads
 * such lines and starts the nodes on their files. Besides events, the lines tell which node is set up, when the module's `launch` runs,
 * the end of the bootstrap, and the module's `state`.
 */
import { readFileSync, writeSync } from 'node:fs';
import {
  type ClientEvent,
  isClientEvent,
  isJsonObject,
  type NodeId,
  type Plan,
  type ResolvedService,
  type RunState,
  type RunVerdict,
} from '../core/index.ts';
import { explainOutcome, failedNodeLines, stepLines } from '../report/index.ts';
import { NO_SERVICE_RULE, NOT_REPEATABLE_CODE, openSystems, phasesAfterCrash, resolvePlan, runLocally, stepsOf } from '../run/index.ts';
import { type Status, trialExitCodes } from './program.ts';
import { DATA_FOLDER, SANDBOX_FOLDER } from './sandbox.ts';

type Line = Partial<ClientEvent & Record<'setUp' | 'launches' | 'launched', NodeId>> & {
  readonly isChange?: boolean;
  readonly isBootstrapped?: true;
  readonly state?: RunState;
};

const [planText = '', limit, kind] = process.argv.slice(2);
const recorded = JSON.parse(planText) as Plan;
const plan = limit === undefined ? recorded : planAfterCrash(Number(limit));
// The output has only the lines or the verdict, whatever a module prints.
for (const stream of [process.stdout, process.stderr]) stream.write = () => true;
const { systems } = await openSystems(plan.system.from === undefined ? [] : [plan.system.from], [plan.system.name]);
const expansion = resolvePlan(plan, systems);
const common = { ...expansion, root: `${SANDBOX_FOLDER}/results`, reproduce: () => 'npx faultline crash FINDING', stopOnViolation: false };
const verdict = await (limit === undefined ? record() : check());
const status = statusOf(verdict);
if (status !== 'pass') {
  const { headline, lede } = explainOutcome(verdict);
  const text = stepLines(stepsOf(verdict)[0]) ?? (verdict.failedNodes === undefined && status === 'fail' ? [lede] : []);
  writeSync(2, `${[status === 'undecided' ? `${headline}: ${lede}` : headline, ...text, ...failedNodeLines(verdict)].join('\n')}\n`);
}
// Whether the recorded run is valid, the check without a crash decides.
process.exit(limit === undefined ? Number(verdict.outcome === 'broken') : trialExitCodes[status]);

function planAfterCrash(limitMs: number): Plan {
  const phases = { ...recorded.phases, readyTimeoutMs: limitMs, finalReadsMs: limitMs };
  return { ...recorded, faults: [], phases, limits: { ...recorded.limits, minOkDuringFaults: 0 } };
}

function record(): Promise<RunVerdict> {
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
  const [first, ...others] = expansion.system.services;
  return runLocally({
    ...common,
    system: { ...expansion.system, services: [announcing(first), ...others.map(announcing)] },
    kept: { workFolder: DATA_FOLDER, startMs: 0, state, setUpNodes: [], didSetUp: (setUp) => print({ setUp }) },
    recorded(event) {
      if (isClientEvent(event)) print({ ...event, isChange: expansion.workload.operations[event.f]?.readOnly !== true });
      else if (event.f === 'phase' && isJsonObject(event.value) && event.value['name'] === 'safety') print({ isBootstrapped: true });
    },
  });
}

function check(): Promise<RunVerdict> {
  const lines = readFileSync(0, 'utf8')
    .split('\n')
    .flatMap((line) => (line === '' ? [] : [JSON.parse(line) as Line]));
  const events = lines.flatMap(({ isChange, ...event }) => (isChange === undefined ? [] : [event as ClientEvent]));
  const [setUpNodes, state = {}] = [lines.flatMap(({ setUp }) => setUp ?? []), lines.findLast((line) => line.state)?.state];
  return runLocally({
    ...common,
    kept: { workFolder: DATA_FOLDER, startMs: (events.at(-1)?.time ?? 0) / 1e6, state, setUpNodes },
    drive: phasesAfterCrash({
      kind: kind === 'power-cut' ? kind : 'kill',
      events,
      isBootstrapped: lines.some(({ isBootstrapped }) => isBootstrapped),
    }),
  });
}

function statusOf({ outcome, code, results }: RunVerdict): Status {
  if (outcome === 'pass') return outcome;
  if (outcome !== 'violation') return code === NOT_REPEATABLE_CODE ? 'skipped' : 'undecided';
  return Object.values(results).every(({ findings }) => findings.every(({ rule }) => rule === NO_SERVICE_RULE)) ? 'late' : 'fail';
}
