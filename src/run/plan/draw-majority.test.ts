import { expect, it } from 'vitest';
import type { Attachment, HostLacks } from '../../core/index.ts';
import { builtInSystems } from '../../registry/index.ts';
import { attachedSystems } from './attached-system.ts';
import { withMajorityPhase } from './draw-majority.ts';
import { buildPlan, directedEntry } from './expand.ts';

const plan = buildPlan(directedEntry('raft', 'stale-read', 'any'), 1, builtInSystems);

function drawnCuts(lacks: HostLacks): number {
  const nodes = Object.fromEntries(plan.system.nodes.map((node) => [node, { host: node, port: 7000 }]));
  const file = { file: 'lab.yaml', folder: '.', name: 'lab', isEndpoint: false, faults: {}, moduleFaults: [] };
  const attachment: Attachment = { ...file, nodes, exec: 'ssh {host}', survey: { lacks } };
  const system = attachedSystems(builtInSystems, attachment).get('raft') ?? expect.unreachable();
  const phases = { ...plan.phases, coreMs: 1000 };
  const cores = Array.from({ length: 100 }, (_, seed) => withMajorityPhase({ ...plan, phases, seed }, system).core);
  return cores.flatMap((core) => core?.cuts ?? []).length;
}

it('the majority phase of an attached cluster cuts links only if its hosts can', () => {
  expect(drawnCuts({})).toBeGreaterThan(0);
  expect(drawnCuts({ partition: 'nft does not work' })).toBe(0);
});
