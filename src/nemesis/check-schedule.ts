import { badInput, type FaultStep, isClient, type LinkEnd, type NodeId, targetRoles, triggerRole, type When } from '../core/index.ts';
import { describeUnmet, type FaultSupport, faultUnavailable, unmetNeed } from './fault-needs.ts';
import { readReference, referencesIn } from './targets.ts';

/**
 * Refuses a schedule that refers to a step or node that does not exist, uses an id twice, could make a definite error wrong, or contains a
 * fault that can never become active (`support`; absent: all faults are possible). Throws `FaultlineError` (exit 254).
 */
export function checkSchedule(
  steps: readonly FaultStep[],
  nodes: readonly NodeId[],
  support?: FaultSupport,
  ownRoles: readonly string[] = [],
): void {
  const ids = new Set<string>();
  for (const { id } of steps) {
    if (ids.has(id)) throw badInput('duplicate-fault-id', `Each fault needs a different id; "${id}" is used twice.`);
    ids.add(id);
  }
  for (const step of steps) {
    const unmet = support === undefined ? undefined : unmetNeed(step, support);
    if (unmet !== undefined) throw badInput(faultUnavailable, `Fault ${step.id}: ${describeUnmet(unmet)}.`);
    checkDuplicate(step, nodes);
    const whens = [step.when, ...(step.until === undefined ? [] : [step.until])];
    for (const reference of [...whens.flatMap(afterOf), ...referencesIn(step)]) {
      if (ids.has(reference)) continue;
      throw badInput(
        'unknown-fault-id',
        `Fault ${step.id} refers to fault "${reference}", which is not in the schedule (${[...ids].join(', ')}).`,
      );
    }
    for (const name of namesIn(step)) {
      const known = [...targetRoles, triggerRole, ...ownRoles];
      if (nodes.includes(name) || known.includes(name) || ('from' in step && isClient(name))) continue;
      const expected = `a node (${nodes.join(', ')}), a role (${known.join(', ')}) or @id of a fault`;
      throw badInput('unknown-target', `Fault ${step.id} should affect ${expected}, got "${name}".`);
    }
  }
}

/**
 * A duplicated request may take effect after its first copy was answered with a definite error. The client records that operation as
 * `fail`, certainly without effect, so a correct system would be reported as wrong. Messages between nodes have no such problem: no client
 * gets an answer to them.
 */
function checkDuplicate(step: FaultStep, nodes: readonly NodeId[]): void {
  if (step.kind !== 'duplicate' || step.to === 'clients' || !endOfClients(step.from, nodes)) return;
  const advice = 'name the nodes whose messages it should duplicate (from: nodes)';
  throw badInput(
    'duplicate-to-nodes',
    `Fault ${step.id} should not duplicate what clients send to nodes: a request that was answered with a definite error could take effect after all; ${advice}.`,
  );
}

function endOfClients(end: LinkEnd, nodes: readonly NodeId[]): boolean {
  return [end].flat().some((name) => !nodes.includes(name) && (name === 'clients' || name === 'any' || isClient(name)));
}

function afterOf(when: When): string[] {
  return when.after === undefined ? [] : [when.after];
}

function namesIn(step: FaultStep): string[] {
  const ends = 'from' in step ? [step.from, step.to].filter((end) => end !== 'clients' && end !== 'nodes' && end !== 'any') : [];
  const targets = 'target' in step && step.target !== undefined ? [step.target] : [];
  return [...ends, ...targets].flat().filter((name) => readReference(name) === undefined);
}
