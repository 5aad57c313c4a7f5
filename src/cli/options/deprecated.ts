/** Options and values that earlier releases had. docs/formats.md lists all deprecated spellings. */
import { type Command, Option } from 'commander';

const replacements: ReadonlyMap<string, string> = new Map([['--explore guided', 'swarm']]);

/** Lets an option with choices accept its deprecated values too, with a warning. Its help does not list them. */
export function withDeprecatedValues(option: Option): Option {
  const { parseArg } = option;
  return option.argParser((text: string, previous: string) => {
    const replacement = replacements.get(`${option.long} ${text}`);
    if (replacement !== undefined) process.stderr.write(`faultline: ${option.long} ${text} is deprecated; using ${replacement}\n`);
    return parseArg?.(replacement ?? text, previous) ?? text;
  });
}

/** Adds a released spelling of the command's option `target`. The help does not list it. `convert` gives the value as `target` takes it. */
export function addAlias(command: Command, flags: string, target: string, convert = (text: string): string => text): Command {
  const option = command.options.find(({ long }) => long === target);
  if (option === undefined) throw new Error(`${command.name()} has no option ${target}`);
  const alias = new Option(flags).hideHelp().argParser((text) => {
    const value = convert(text);
    command.setOptionValueWithSource(option.attributeName(), option.parseArg?.(value, undefined) ?? value, 'cli');
  });
  return command.addOption(alias);
}
