import { join } from 'node:path';
import { expect, it } from 'vitest';
import { readPlan } from '../../../src/cli/options/subject.ts';
import { type HistoryEvent, isQuery, type LoadEnd } from '../../../src/core/index.ts';
import { inNewTask, resolvePlan, simulateRun } from '../../../src/run/index.ts';
import { clientEventsIn } from '../../../src/run/test-support/simulated.ts';
import { copierProject } from './support/copier.ts';

const { path, system, cli } = copierProject();

it('ends the check after a scenario with the load, so that it does not disturb the final queries', async () => {
  await cli('run', '--system', system({}), '--world', 'simulated', '--seed', '1', '--rate', '20', '--time-limit', '8s');
  const { plan, systems } = await readPlan(join(path, 'results/latest/plan.json'), undefined, path);
  const expansion = resolvePlan(plan, systems);
  const run = (loadEnd?: LoadEnd) => inNewTask(expansion.system, () => simulateRun({ expansion, reproduce: () => '', loadEnd }));
  const queries = clientEventsIn((await run()).history, 'safety').filter(({ f }) => isQuery(plan, f));
  expect(queries.length).toBeGreaterThan(4);

  for (const { index } of queries.slice(-4)) {
    const { history, verdict } = await run({ event: index, reason: 'out of memory' });
    expect(overlapsIn(history)).toEqual([]);
    expect(verdict.checkers['invariants']).toMatchObject({ verdict: 'valid' });
  }
});

/** The invocations of processes that still had an open operation. */
function overlapsIn(history: readonly HistoryEvent[]): HistoryEvent[] {
  const open = new Set<HistoryEvent['process']>();
  return history.filter(({ type, process }) => {
    const isOverlap = type === 'invoke' && open.has(process);
    if (type === 'invoke') open.add(process);
    else open.delete(process);
    return isOverlap;
  });
}
