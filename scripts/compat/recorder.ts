/**
 * Runs inside a release's programs while its tests run, and saves each command with its inputs and its result. `release.ts` puts the call
 * into the release's source. A command that cannot be saved is left out, and runs as it would without the recorder.
 */
import { createHash, randomUUID } from 'node:crypto';
import { readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Command, type Places, type ProgramName, type RecordedCommand, withPlaceholders } from './command.ts';
import { saveInputs } from './inputs.ts';
import { watchJson } from './json-fields.ts';

/** Its value is the file with the `RecorderSettings`. */
export const SETTINGS_VARIABLE = 'FAULTLINE_COMPAT_SETTINGS';
/** Its value is the current test. Without it, nothing is recorded. */
export const SOURCE_VARIABLE = 'FAULTLINE_COMPAT_SOURCE';

export interface RecorderSettings {
  readonly places: Places;
  readonly commandsFolder: string;
  readonly contentsFolder: string;
  /** The variables with which the tests began, each as its `hashOf`: other users read this file, and a value may be secret. */
  readonly env: readonly string[];
  readonly namespaces: string;
  readonly uid: number | undefined;
}

interface Output {
  write(text: string): unknown;
}

/** Returns the function to call with the command's exit code. */
export function beginRecording(program: ProgramName, args: readonly string[], output: Output): (exitCode: number) => void {
  const source = process.env[SOURCE_VARIABLE];
  if (source === undefined) return () => {};
  // The program may start itself again, which is no further command.
  delete process.env[SOURCE_VARIABLE];
  const save = attempt(() => saveBeginning(source, program, args));
  const watched = watchProcess(output);
  return (exitCode) => {
    process.env[SOURCE_VARIABLE] = source;
    const { stdout, wasSignalled } = watched.end();
    if (!wasSignalled) attempt(() => save?.(exitCode, stdout));
  };
}

/** Files vanish while another command works in the same folder, and a test may make them unreadable. */
function attempt<Value>(action: () => Value): Value | undefined {
  try {
    return action();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).syscall === undefined) throw error;
    return undefined;
  }
}

function saveBeginning(
  source: string,
  program: ProgramName,
  args: readonly string[],
): ((exitCode: number, stdout: string) => void) | undefined {
  const settings: RecorderSettings = JSON.parse(readFileSync(process.env[SETTINGS_VARIABLE] ?? '', 'utf8'));
  const { places } = settings;
  const env = changedVariables(settings);
  if (needsItsTest([...args, ...Object.values(env)], settings)) return undefined;
  const folders = foldersNamedIn([process.cwd(), ...args, ...Object.values(env)], places.tmp);
  const inputs = saveInputs(folders, places, settings.contentsFolder);
  if (inputs === undefined) return undefined;
  const portable = (text: string): string => withPlaceholders(text, places);
  const uid = process.getuid?.();
  const gid = process.getgid?.();
  const command: Command = {
    source,
    program,
    args: args.map(portable),
    cwd: portable(process.cwd()),
    env: Object.fromEntries(Object.entries(env).map(([name, value]) => [name, portable(value)])),
    inputs,
    ...(uid !== undefined && gid !== undefined && uid !== settings.uid && { user: { uid, gid } }),
  };
  const jsonAfter = watchJson(places.tmp, folders);
  const startedAtMs = performance.now();
  return (exitCode, stdout) => {
    const durationMs = Math.round(performance.now() - startedAtMs);
    const recorded: RecordedCommand = { command, result: { exitCode, fields: jsonAfter(stdout).fields }, durationMs };
    writeFileSync(join(settings.commandsFolder, `${randomUUID()}.json`), JSON.stringify(recorded));
  };
}

/** Without its test, such a command would aim at hosts and ports that are gone, or that belong to somebody else. */
function needsItsTest(texts: readonly string[], settings: RecorderSettings): boolean {
  const namesHosts = texts.some((text) => text.startsWith('--attach') || /(localhost|\d+\.\d+\.\d+\.\d+):\d+/.test(text));
  return namesHosts || ownNamespaces() !== settings.namespaces;
}

export function ownNamespaces(): string {
  return ['net', 'mnt', 'user'].map((kind) => attempt(() => readlinkSync(`/proc/self/ns/${kind}`))).join(' ');
}

function changedVariables(settings: RecorderSettings): Record<string, string> {
  const changed: Record<string, string> = {};
  for (const [name, value] of Object.entries(process.env))
    if (value !== undefined && !settings.env.includes(hashOf(name, value)) && !name.startsWith('VITEST')) changed[name] = value;
  return changed;
}

export function hashOf(name: string, value: string | undefined): string {
  return createHash('sha256').update(`${name}=${value}`).digest('hex');
}

/** The names of the folders directly in `tmp` that these texts mention. */
function foldersNamedIn(texts: readonly string[], tmp: string): string[] {
  const paths = texts.flatMap((text) => text.split(`${tmp}/`).slice(1));
  return [...new Set(paths.map((path) => path.replace(/[/:,].*/s, '')))].filter((name) => name !== '');
}

/** A listener for signals would keep them from ending the process, so this watches the calls of the program's own listeners. */
function watchProcess(output: Output): { end(): { readonly stdout: string; readonly wasSignalled: boolean } } {
  const { write } = output;
  const { emit } = process;
  let stdout = '';
  let wasSignalled = false;
  output.write = (text) => {
    stdout += text;
    return write.call(output, text);
  };
  process.emit = ((event: string, ...values: unknown[]) => {
    wasSignalled ||= ['SIGINT', 'SIGTERM', 'SIGHUP'].includes(event);
    return Reflect.apply(emit, process, [event, ...values]);
  }) as typeof process.emit;
  return {
    end() {
      output.write = write;
      process.emit = emit;
      return { stdout, wasSignalled };
    },
  };
}
