import { Command } from 'commander';
import { addCampaignOptions, budgetOption, DEFAULT_SEEDS, jobsOption, type SimFlags } from '../../options/options.ts';
import { reporterOption, verboseOption } from '../../output/reporters.ts';

/** `faultline sim`: runs many seeds in the simulation, on all cores, and decides one outcome. */
export function simCommand(): Command {
  const own = [jobsOption('number of runs at one time').default('auto'), budgetOption(), reporterOption(), verboseOption()];
  return addCampaignOptions(new Command('sim'), DEFAULT_SEEDS, 'violations', own)
    .argument('[suite]', 'suite (YAML, or a name from `faultline list suites`); default: a built-in suite for the system')
    .addHelpText(
      'after',
      `
Each seed is expanded into a plan: cluster, load, faults, network, disks and clocks. The same plan always gives the same run. Only failing
runs keep a folder; if there is one, a page shows all runs. The campaign ends at the first violation, or at Ctrl-C.

Settings in your options and your suite are fixed; everything else may be drawn. Of the smoke suite, nearly every setting may be drawn. A
suite without a nemesis has no faults; \`core: 0\` removes the majority phase.

Strategies of --explore:
  swarm    draws nearly every setting that is not fixed
  random   draws only the faults
  pct      like swarm, and gives the links random priorities
  deep     alternates between swarm and the scenarios, on three to five nodes (as \`run --budget\` does)
Without --explore, seeds alternate between swarm and single scenarios. A suite that asks for the scenarios runs unchanged with its
first seed.

States of a fault: in-force (an effect was seen), idle (it had no effect), merged (another fault had already stopped its target),
missing (it could not be applied). A seed is vacuous, and proves nothing, if more than half of its faults are idle or one is missing.

  faultline sim --seeds 1..2000                   # the built-in Raft under all kinds of faults
  faultline sim --bug commit-previous-term        # plant a bug and find it
  faultline sim --scenario figure-eight           # one scenario, with many seeds
  faultline replay results/latest                 # repeat a run and compare every event
  faultline shrink results/latest                 # find the smallest plan that still fails

Exit codes: 0 pass, 1 violation, 2 inconclusive (also: more than 5 % of the seeds proved nothing), 254 bad usage, 255 broken.`,
    )
    .action(async (suite: string | undefined, flags: SimFlags) => {
      const { sim } = await import('./campaign.ts');
      process.exitCode = await sim(suite, flags);
    });
}
