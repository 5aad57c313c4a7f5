/** What must be known of a command line even if it cannot be parsed: an error is reported with the reporters that it names. */
import { noteInput, setNamedOutputs } from '../../outputs/index.ts';

/** The values of an option, which may be repeated. */
export function rawOptionValues(argv: readonly string[], option: string): string[] {
  return argv.flatMap((arg, i) => {
    const value = arg === option ? argv[i + 1] : arg.startsWith(`${option}=`) ? arg.slice(option.length + 1) : undefined;
    return value === undefined ? [] : [value];
  });
}

/**
 * Declares the files that the options name as outputs, and throws bad input if another argument names one of them too. That may be a word
 * of a shell command, like the script in `--run 'node work.mjs {dir}'`.
 */
export function declareOutputs(args: readonly string[]): void {
  const reporters = rawOptionValues(args, '--reporter').flatMap((value) => value.split(','));
  const reporterFiles = reporters.filter((text) => text.includes('=')).map((text) => text.slice(text.indexOf('=') + 1));
  setNamedOutputs([
    ...reporterFiles.map((file) => ({ option: '--reporter', file })),
    ...rawOptionValues(args, '--output').map((file) => ({ option: '--output', file })),
  ]);
  const others = args.filter((arg, i) => !/^--(reporter|output)(=|$)/.test(arg) && !/^--(reporter|output)$/.test(args[i - 1] ?? ''));
  const values = others.map((arg) => arg.replace(/^--[\w-]+=/, ''));
  const words = values.flatMap((value) => [value, ...value.split(/\s+/)]);
  // A bare word is mostly the name of a command, a system or a bug. If it is a file, the code that reads it notices.
  for (const word of words) if (/[./]/.test(word)) noteInput(word);
}
