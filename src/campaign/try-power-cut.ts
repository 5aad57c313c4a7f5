/** `doctor` tries a system on plain disks. If its runs would get FUSE disks for their power cuts, one short run tries those. */
import { type FaultStep, type Ms, type Plan, type RunVerdict, servicePlanOf } from '../core/index.ts';
import { leadingFinding } from '../findings/index.ts';
import { explainOutcome } from '../report/index.ts';
import { type Expansion, needsPrivateMounts, type TriedStep, withTemporaryFolder } from '../run/index.ts';
import { listRuns } from './planned-runs.ts';
import { runCampaign } from './run-campaign.ts';
import { whyPlainDisks } from './workers/plain-disks.ts';

const LOAD_MS: Ms = 2500;
const CUT_AT_MS: Ms = 1000;
const DOWN_MS: Ms = 600;

/** Undefined if the runs of this plan need no such disks. */
export async function tryPowerCut(expansion: Expansion): Promise<TriedStep | undefined> {
  if (!needsPrivateMounts(expansion)) return undefined;
  const plan = withOnePowerCut(expansion.plan);
  let step: TriedStep | undefined;
  await withTemporaryFolder('faultline-doctor-', (root) =>
    runCampaign({
      runs: listRuns([{ expansion: { ...expansion, plan, checkers: [] }, reproduce: () => '' }]),
      root,
      stopOnViolation: true,
      signal: new AbortController().signal,
      observer: {
        ended(_, verdict) {
          step = describeTrial(verdict, plan);
        },
      },
    }),
  );
  return step;
}

function withOnePowerCut({ aims: _aims, core: _core, faultsDrawn: _drawn, ...plan }: Plan): Plan {
  const target = plan.system.nodes.filter((node) => servicePlanOf(plan.system, node)?.isDiskless !== true).slice(0, 1);
  const cut: FaultStep = { id: 'power-cut', kind: 'power-cut', target, when: { atMs: CUT_AT_MS }, forMs: DOWN_MS };
  return { ...plan, faults: [cut], checkers: [], phases: { ...plan.phases, safetyMs: LOAD_MS, coreMs: 0 } };
}

/** Only a node that does not come back is a finding: whether the cluster serves and keeps its writes is for a run to judge. */
function describeTrial(verdict: RunVerdict, plan: Plan): TriedStep {
  const why = whyPlainDisks(verdict, plan);
  const hasCut = verdict.faults.some(({ state }) => state === 'in-force');
  const isUndecided = verdict.outcome === 'inconclusive' && hasCut;
  if (why !== undefined && !isUndecided)
    return { what: 'power-cut is left out', works: true, advice: `Runs use plain disks, because ${why}.` };
  const rule = leadingFinding(verdict.results)?.finding.rule;
  if (rule !== 'node-died' && rule !== 'did-not-come-back') return { what: 'power-cut affects the nodes, on FUSE disks', works: true };
  const advice = `${explainOutcome(verdict).headline}\nThis is a finding about the program. It may need a file, or a name in a folder, that it has not synced (fsync).`;
  return { what: 'a node does not come back after power-cut', works: true, isFinding: true, advice };
}
