import { defined, type JsonObject, type RunVerdict, randomFaultsWith } from '../../core/index.ts';
import { nodeNames, overrideEntry } from '../../run/plan/expand.ts';
import { builtInSystems } from '../../run/plan/systems.ts';
import { simulateRun } from '../../run/simulated-run.ts';
import type { SuiteEntry } from '../../suite/index.ts';
import { drawPlan, type Fixed } from '../explore/index.ts';

/** Five nodes and every fault that is possible with five simulated nodes of Raft, which have no packets. */
export const testEntry: SuiteEntry = {
  name: 'explored',
  system: { name: 'raft', nodes: nodeNames(5), args: [], variants: {}, config: {} },
  workload: { name: 'kv' },
  load: {},
  phases: {},
  nemesis: {
    kind: 'random',
    randomFaults: [...randomFaultsWith(builtInSystems.get('raft')?.catalog.faults).keys()].filter(
      (name) => !['packet-loss', 'fragment', 'blackhole'].includes(name),
    ),
    intervalMs: 1500,
    durationMs: 1000,
  },
  limits: {},
  repeat: 1,
};

interface Exploration extends Fixed {
  readonly system: string;
  readonly seeds: number;
  readonly bug?: string;
  readonly config?: JsonObject;
  readonly checkers?: readonly string[];
}

/** Runs drawn clusters of a system under drawn faults: all that it tolerates, or `randomFaults`. The runs end at the first violation. */
export function explore({ system: name, seeds, bug, config = {}, checkers, ...fixed }: Exploration): RunVerdict[] {
  const overrides = { system: { name }, bugs: bug === undefined ? [] : [bug], nodeArgs: [], ...defined({ checkers }) };
  const { system, ...entry } = overrideEntry(testEntry, overrides);
  const explored = { ...entry, system: { ...system, config } };
  const verdicts: RunVerdict[] = [];
  while (verdicts.length < seeds && verdicts.at(-1)?.outcome !== 'violation')
    verdicts.push(simulateRun({ expansion: drawPlan(explored, verdicts.length + 1, 'swarm', fixed), reproduce: () => '' }).verdict);
  return verdicts;
}

/** The checkers and their rules that have findings: `liveness`, `liveness/core-stuck`. */
export function foundIn(verdict: RunVerdict | undefined): string[] {
  return Object.entries(verdict?.results ?? {}).flatMap(([checker, { findings }]) =>
    findings.flatMap(({ rule }) => [checker, `${checker}/${rule}`]),
  );
}
