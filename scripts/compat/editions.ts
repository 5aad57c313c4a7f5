/**
 * A command without a suite, or with a shipped one, has the newest edition of the build that runs it. So a later build is told to use the
 * release's. Other suites, also those that the release's `init` wrote, and stored plans keep their edition by themselves.
 */
import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { Command as Parser } from 'commander';
import { runCommand } from '../../src/cli/commands/run/command.ts';
import { simCommand } from '../../src/cli/commands/sim/command.ts';
import type { Command } from './command.ts';
import { type Build, CompatError } from './release.ts';

const EDITIONS_FILE = 'src/core/editions.ts';
const SHIPPED_SUITES = 'workloads/suites';

/** A build from before editions has the first one. */
export function newestEditionOf({ checkout }: Pick<Build, 'checkout'>): number {
  const file = join(checkout, EDITIONS_FILE);
  if (!existsSync(file)) return 1;
  const [, edition] = /\bconst newestEdition\b.*= (\d+);/.exec(readFileSync(file, 'utf8')) ?? [];
  if (edition === undefined) throw new CompatError(`${file} has no constant newestEdition`);
  return Number(edition);
}

/** Whether `--edition` is what chooses the edition of these arguments, and they lack it. The files of the command must be in place. */
export function takesNewestEdition([name, ...args]: readonly string[], cwd: string, { checkout }: Build): boolean {
  const command = [runCommand(), simCommand()].find((each) => each.name() === name);
  if (command === undefined) return false;
  const paths = operandsOf(command, args);
  if (paths === undefined || paths.length > 1) return false;
  const [suite] = paths;
  if (suite === undefined) return true;
  const shipped = join(checkout, SHIPPED_SUITES);
  const file = resolve(cwd, suite);
  if (!existsSync(file)) return existsSync(join(shipped, `${suite}.yaml`));
  return existsSync(shipped) && realpathSync(dirname(file)) === realpathSync(shipped);
}

/** Undefined if the options name an edition, or cannot be parsed. Their values are not checked, because that is the build's job. */
function operandsOf(command: Parser, args: readonly string[]): string[] | undefined {
  const parser = new Parser().exitOverride().configureOutput({ writeErr: () => {} });
  for (const { flags } of command.options) parser.option(flags);
  try {
    const { operands, unknown } = parser.parseOptions([...args]);
    return unknown.length > 0 || parser.getOptionValue('edition') !== undefined ? undefined : operands;
  } catch {
    return undefined;
  }
}

/** A newer edition may find a planted bug that the release has missed. */
export function plantsBug({ args }: Command): boolean {
  return args.some((arg) => /^(?:--node-arg=)?--bug(?:=|$)/.test(arg));
}
