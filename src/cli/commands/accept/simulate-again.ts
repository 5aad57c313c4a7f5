/**
 * A run skips its remaining scenarios after a violation, and leaves a crashed node down. With its findings known it goes on, and may find
 * more. Only running it again shows that, which in simulation is quick and gives the very run that the user will get.
 */
import { formatKnownEntryAsJson, isKnown, type KnownFinding, type RunSummary, type RunVerdict, worldNamed } from '../../../core/index.ts';
import { knownEntryFor } from '../../../findings/index.ts';
import { type Expansion, inNewTask, simulateRun } from '../../../run/index.ts';
import type { RunFlags } from '../../options/options.ts';
import { planCampaign } from '../../options/plan-runs.ts';
import { runCommand } from '../run/command.ts';
import { commandOfRun } from './stored-run.ts';

/** The run as its command makes it today, if it also has these entries. Writes no file. */
export async function simulateWith(run: RunSummary, entries: readonly KnownFinding[]): Promise<RunVerdict> {
  const { expansion, flags } = await planAgain(run, entries);
  return simulate(expansion, flags);
}

/** Whether the command still gives the recorded run. If not, the suite or the system has changed, and new findings may be of a new bug. */
export async function isUnchanged(run: RunSummary): Promise<boolean> {
  const { expansion, flags } = await planAgain(run, []);
  const { known: _, ...plan } = expansion.plan;
  const matched = (run.findings ?? []).filter(isKnown).map((found) => knownEntryFor(found, 'known'));
  const known = [...matched, ...(run.unmatched ?? [])];
  const { digest } = await simulate({ ...expansion, plan: known.length === 0 ? plan : { ...plan, known } }, flags);
  return digest === run.digest;
}

async function planAgain(run: RunSummary, entries: readonly KnownFinding[]): Promise<{ expansion: Expansion; flags: RunFlags }> {
  const [name, ...words] = commandOfRun(run);
  if (name !== 'run') throw new Error('it is no run of `faultline run` or `faultline sim`');
  const command = runCommand()
    .exitOverride()
    .configureOutput({ writeErr: () => undefined })
    .action(() => undefined)
    .parse(words, { from: 'user' });
  const given = command.opts<RunFlags>();
  // In a campaign with real processes too, the variables were for those.
  const flags = { ...given, env: [], known: [...(given.known ?? []), ...entries.map(formatKnownEntryAsJson)] };
  const { runs } = await planCampaign(command.args, flags, {});
  const expansion = runs[0]?.expansion;
  if (expansion === undefined || worldNamed(expansion.plan.world).realProcesses)
    throw new Error('its command no longer makes a simulation');
  return { expansion, flags };
}

function simulate(expansion: Expansion, { stopOnViolation }: RunFlags): Promise<RunVerdict> {
  return inNewTask(expansion.system, () => simulateRun({ expansion, reproduce: () => '', endsLoadOnViolation: stopOnViolation }).verdict);
}
