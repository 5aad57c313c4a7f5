/** Values of options that earlier releases had. docs/reference/formats.md lists all deprecated spellings. */
import type { Option } from 'commander';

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
