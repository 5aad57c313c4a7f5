/**
 * The two kinds of run. This is the only place in the phases, goals, clients and record that asks whether a run is of an application, so a
 * change in `application` cannot move the verdict of a cluster.
 */
import type { Plan } from '../../core/index.ts';
import { actions } from './application/actions.ts';
import { services } from './application/services.ts';
import { operations } from './cluster/operations.ts';
import { replicas } from './cluster/replicas.ts';
import type { RunKind } from './run-kind.ts';

/** It needs only the plan, so a stored run can be checked again without its module. */
export function kindOf({ workload, system }: Pick<Plan, 'workload' | 'system'>): RunKind {
  return {
    load: workload.invariants === undefined ? operations : actions,
    topology: system.services === undefined ? replicas : services,
  };
}
