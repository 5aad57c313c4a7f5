import { Command, InvalidArgumentError, Option } from 'commander';
import { type CrashFlags, jobsOption, knownOption, resultsOption, subjectOptions, wholeNumber } from '../../options/options.ts';
import { parseShard } from '../../options/shard.ts';
import { reporterOption } from '../../output/reporters.ts';

/** The options of `run` that apply to `--system`. */
const ofSystems = [
  '--system',
  '--binary',
  '--isolation',
  '--workload',
  '--nodes',
  '--concurrency',
  '--rate',
  '--time-limit',
  '--bug',
  '--node-arg',
];

/** `faultline crash`: crashes a program or a system at every file operation. */
export function crashCommand(): Command {
  const command = new Command('crash')
    .argument('[finding]', 'the folder of a finding, whose check is run again')
    .option('--run <command>', 'the workload: it uses the folder {dir}, and prints a line after each step that it believes durable')
    .option('--check <command>', 'gets {dir} after a crash, and on standard input the lines printed before; exit code 0 if all is well')
    .option('--set-up <command>', 'prepares {dir} before the workload; its result is durable');
  for (const option of subjectOptions) if (ofSystems.includes(option.long ?? '')) command.addOption(option);
  return command
    .option('--seed <n>', 'seed of the load of a system; default: 1', wholeNumber(0, Number.MAX_SAFE_INTEGER))
    .option('--nemesis <crashes>', 'some of kill, power-cut and io-error, separated by commas; default: kill,power-cut')
    .addOption(
      new Option('--file-system <model>', 'what a power cut can lose (docs/guides/disks.md)').choices(['default', 'ext4', 'posix']),
    )
    .addOption(new Option('--scenario <names>').hideHelp().argParser(refuseScenario))
    .addOption(knownOption)
    .option('--budget <time>', 'begin no trial after this time', '90s')
    .option('--timeout <time>', 'time that a check may take; default: three times that without a crash, and at least 10s')
    .addOption(jobsOption('number of trials at one time').default('auto'))
    .option('--shard <i/n>', 'try one of n parts of the points, like 2/5, or auto', (text) => parseShard(text))
    .option('--open', 'open the report in a browser')
    .addOption(resultsOption())
    .addOption(reporterOption())
    .addHelpText(
      'after',
      `
The options from --binary to --seed apply only to --system, which by default has one node and 1.5s of load.

Examples (docs/guides/crash.md):
  faultline crash --run 'node work.mjs {dir}' --check 'node check.mjs {dir}'
  faultline crash --system etcd --budget 10m`,
    )
    .action(async (finding: string | undefined, flags: CrashFlags) => {
      const { crash } = await import('./search.ts');
      process.exitCode = await crash(finding, flags);
    });
}

function refuseScenario(): never {
  throw new InvalidArgumentError('`crash` tries every file operation, and has no scenarios. Use `faultline run --scenario`.');
}
