import { isDeepStrictEqual } from 'node:util';
import { expect } from 'vitest';
import { damagedBy, majorityOf, type Plan, timingOf } from '../../core/index.ts';
import { checkSchedule } from '../../nemesis/index.ts';
import { builtInSystems } from '../../run/plan/systems.ts';
import { parsePlan } from '../../suite/index.ts';

/** Checks what must hold for every drawn plan. One assertion for each plan: an assertion costs more than most of these checks. */
export function expectSound(plan: Plan): void {
  const broken = brokenRules(plan);
  if (broken.length > 0) expect(broken, `seed ${plan.seed}: ${JSON.stringify(plan)}`).toEqual([]);
}

function brokenRules(plan: Plan): string[] {
  const { nodes, config } = plan.system;
  const majority = majorityOf(nodes.length);
  checkSchedule(plan.faults, nodes);
  const stopped = plan.core?.stops.map(({ node }) => node) ?? [];
  const damaged = damagedBy(plan.faults);
  const { roundMs, failoverMs } = timingOf(builtInSystems.get(plan.system.name), config);
  /** A fault that waits for a message begins at the latest when the message is given up. */
  const latestStart = ({ when }: Plan['faults'][number]): number => {
    const after = plan.faults.find(({ id }) => id === when.after);
    return (after === undefined ? 0 : latestStart(after)) + ('atMs' in when ? when.atMs : (when.withinMs ?? Number.NaN));
  };
  const isWithinPhase = (step: Plan['faults'][number]): boolean =>
    latestStart(step) >= 0 && (step.forMs ?? 0) > 0 && latestStart(step) + (step.forMs ?? 0) <= plan.phases.safetyMs;
  const rules: Readonly<Record<string, boolean>> = {
    'it is simulated': plan.world === 'simulated',
    'it stays the same if it is stored': isDeepStrictEqual(parsePlan(JSON.stringify(plan), 'plan.json'), plan),
    'every fault begins and ends in the load phase': plan.faults.every(isWithinPhase),
    'a majority is not stopped': nodes.length - stopped.length >= majority,
    'a majority keeps its disks': nodes.length - damaged.length >= majority,
    'nodes with damaged disks are not in the majority': damaged.every((node) => stopped.includes(node)),
    'the majority can serve': canServe(plan),
    'a failover takes longer than two rounds': failoverMs[0] > 2 * roundMs && failoverMs[1] > failoverMs[0],
    'the phases leave time for ten failovers': Math.min(plan.phases.coreMs, plan.phases.convergenceMs) > 10 * failoverMs[1],
    'it demands operations during faults': plan.limits.minOkDuringFaults >= 5,
  };
  return Object.keys(rules).filter((rule) => rules[rule] !== true);
}

/**
 * The nodes that stay include a majority of all nodes with every link between them. A node that lost a link has two-way links to less than
 * a majority.
 */
function canServe(plan: Plan): boolean {
  const { nodes } = plan.system;
  const majority = majorityOf(nodes.length);
  const stopped = plan.core?.stops.map(({ node }) => node) ?? [];
  const cuts = plan.core?.cuts ?? [];
  const members = nodes.filter((node) => !stopped.includes(node));
  const isCut = (a: string, b: string): boolean => cuts.some(({ from, to }) => (from === a && to === b) || (from === b && to === a));
  const twoWay = (node: string): number => 1 + members.filter((other) => other !== node && !isCut(node, other)).length;
  const able = members.filter((node) => twoWay(node) >= majority);
  return (
    cuts.every(({ from, to }) => members.includes(from) && members.includes(to)) &&
    able.length >= majority &&
    able.every((a) => able.every((b) => !isCut(a, b)))
  );
}
