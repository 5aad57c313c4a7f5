/** docs/reference/commands.md */
import type { EventEmitter } from 'node:events';
import type { Argument, Command, Option } from 'commander';
import { addSystemCommands } from '../../src/cli/commands/system/command.ts';
import { createProgram } from '../../src/cli/program.ts';
import { code, page, table } from './markdown.ts';

const program = await createProgram((await createProgram([])).commands.map((command) => command.name()));
await addSystemCommands(program, '');

export function commandsPage(): string {
  const commands = program.commands.flatMap(withSubcommands);
  return page(
    'Commands',
    'The `--help` of each command prints the same. [Run suites](../guides/suites.md) shows the commands in use, and [How a run works](../concepts.md#outcomes) explains the exit codes.',
    ...commands.flatMap((command) => describeCommand(command, commands)),
  );
}

function withSubcommands(command: Command): Command[] {
  return [command, ...command.commands.flatMap(withSubcommands)];
}

function describeCommand(command: Command, all: readonly Command[]): string[] {
  const help = command.createHelp();
  const options = help.visibleOptions(command).filter(({ long }) => long !== '--help');
  const earlier = all.slice(0, all.indexOf(command));
  const rows = [
    ...help.visibleArguments(command).map((argument) => argumentRow(command, argument)),
    ...options.map((option) => optionRow(command, option, earlier)),
  ];
  const closingText = closingHelpText(command);
  return [
    `## ${fullName(command)}`,
    `${code(`faultline ${fullName(command)} ${command.usage()}`)}: ${asText(command.description())}`,
    ...(rows.length === 0 ? [] : [table(['argument or option', 'meaning'], rows)]),
    ...(closingText === '' ? [] : [`\`\`\`text\n${closingText}\n\`\`\``]),
  ];
}

function fullName(command: Command): string {
  if (command.parent === null || command.parent === program) return command.name();
  return `${fullName(command.parent)} ${command.name()}`;
}

function argumentRow(command: Command, argument: Argument): string[] {
  return [code(argument.name()), asText(command.createHelp().argumentDescription(argument))];
}

/** An option that an earlier command has with the same meaning is explained only there. */
function optionRow(command: Command, option: Option, earlier: readonly Command[]): string[] {
  const describe = (each: Option): string => command.createHelp().optionDescription(each);
  const isSame = (other: Option): boolean => other.flags === option.flags && describe(other) === describe(option);
  const first = earlier.find(({ options }) => options.some(isSame));
  if (first === undefined) return [code(option.flags), asText(describe(option))];
  return [code(option.flags), `as in [${code(fullName(first))}](#${fullName(first).replaceAll(' ', '-')})`];
}

/** What the help prints below the options. Commander has no getter for it. */
function closingHelpText(command: Command): string {
  let printed = '';
  (command as unknown as EventEmitter).emit('afterHelp', { error: false, command, write: (text: string) => (printed += text) });
  return printed.trim();
}

/** Markdown would take `<name>` for a tag. */
function asText(description: string): string {
  return description.replace(/`[^`]*`|</g, (match) => (match === '<' ? '&lt;' : match));
}
