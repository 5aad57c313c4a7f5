/**
 * The nodes of a cluster differ: one is the primary, or each has its own shard. So a fault of one node says nothing about the others. If
 * the nodes report their roles, the leader and one follower stand for all.
 */
import { type Goal, type Plan, restartsNodes } from '../../core/index.ts';
import type { Activity, Moment } from './activity.ts';
import { goal } from './goal.ts';

/** The random faults that may take any one node away, with their kinds. */
const kindsByName: Readonly<Record<string, string>> = {
  kill: 'kill',
  restart: 'restart',
  'power-cut': 'power-cut',
  pause: 'pause',
  'partition-isolate': 'partition',
  'partition-halves': 'partition',
};

/** The built-in systems are left out, because their default run is a smoke test that must stay short. */
export function kindsForEachNode({ aims, system }: Plan): string[] {
  if (aims === undefined || system.from === undefined || system.services !== undefined || system.nodes.length === 1) return [];
  return [...new Set(aims.randomFaults.flatMap((name) => kindsByName[name] ?? []))];
}

/** These goals exist only while they are open. They are not required, because nodes that start slowly leave no time for them. */
export function eachNodeGoals(plan: Plan, activity: Activity): Goal[] {
  if (plan.aims?.overtimeMs === 0) return [];
  return kindsForEachNode(plan).flatMap((kind) => {
    const moments = [...activity.moments.values()].filter((moment) => moment.kind === kind);
    const missed = targetsOf(plan, activity).filter((target) => !moments.some((moment) => strikes(moment, target)));
    const names = missed.map((target) => (plan.system.nodes.includes(target) ? target : `a ${target}`)).join(', ');
    const text = {
      what: `a ${kind} strikes each node`,
      test: `${kind}s of ${names}`,
      lack: `no ${kind} struck ${names}`,
      required: false,
      advice: 'Raise the time limit',
    };
    return missed.length === 0 ? [] : [goal(text, false)];
  });
}

/**
 * The nodes or roles that still need a fault of this kind. A restart may repair what other faults have broken, so only those after it
 * count. For the same reason, restarts end with the primary: the others must find it again by themselves.
 */
export function targetsLeft(kind: string, plan: Plan, activity: Activity): string[] {
  const targets = targetsOf(plan, activity);
  const moments = [...activity.moments.values()];
  const left = targets.filter((target) => {
    const own = moments.filter((moment) => strikes(moment, target));
    const repaired = restartsNodes(kind) ? -1 : own.findLastIndex((moment) => restartsNodes(moment.kind));
    return !own.slice(repaired + 1).some((moment) => moment.kind === kind);
  });
  const last = moments.findLast((moment) => moment.kind === kind);
  const primary = targets.at(-1) ?? '';
  const hasEndedWithPrimary = left.length === 0 && last !== undefined && strikes(last, primary);
  return !restartsNodes(kind) || hasEndedWithPrimary ? left : [...new Set([...left, primary])];
}

/** The last one is the likely primary: the leader, or else the first node that has taken a write. */
function targetsOf({ system: { nodes } }: Plan, { moments, lastWriters }: Activity): string[] {
  if ([...moments.values()].some(({ leaders }) => leaders.length > 0)) return ['follower', 'leader'];
  return [...nodes.filter((node) => !lastWriters.has(node)), ...nodes.filter((node) => lastWriters.has(node)).reverse()];
}

function strikes({ struck, leaders }: Moment, target: string): boolean {
  return struck.some((node) => target === node || target === (leaders.includes(node) ? 'leader' : 'follower'));
}
