/** The commands that a system has for its running nodes: `faultline SYSTEM COMMAND`. */
import http, { type IncomingMessage } from 'node:http';
import https from 'node:https';
import { text } from 'node:stream/consumers';
import { inspect } from 'node:util';
import { Command, InvalidArgumentError, Option } from 'commander';
import { authorizationOf, type Credentials, readCredentials } from '../../../cluster/local/index.ts';
import {
  badInput,
  type CommandContext,
  defined,
  errorCode,
  FaultlineError,
  isJsonObject,
  type Json,
  jsonOrText,
  messageOf,
  type Request,
  type Systems,
} from '../../../core/index.ts';
import { readable } from '../../../report/index.ts';
import { builtInSystems, openSystems, type SystemRef, systemOf } from '../../../run/index.ts';
import { isModulePath, moduleFrom } from '../../../suite/index.ts';
import { standardOutput } from '../../ending.ts';
import { addFormatOption } from '../../options/options.ts';
import { escapeDocument, escapeForLog } from '../../output/job-log.ts';
import { addTestCommand } from './campaign.ts';

/** Time limits of one request. A change takes longer than a question, because nodes answer when it is done. */
const QUESTION_TIMEOUT_MS = 5000;
const CHANGE_TIMEOUT_MS = 60_000;

/**
 * Adds the commands of the systems that `word` can mean: those of the system with this name or path, else those of all, so that a
 * misspelt name gets a suggestion. A module that cannot be loaded is bad input.
 */
export async function addSystemCommands(program: Command, word: string): Promise<void> {
  if (!isModulePath(word)) {
    const names = builtInSystems.has(word) ? [word] : builtInSystems.keys();
    for (const name of names) addCommandsOf(program, name, { name }, builtInSystems);
    return;
  }
  const from = moduleFrom('', word);
  const { systems, failures } = await openSystems([from]);
  const failure = failures.get(from);
  if (failure !== undefined) throw failure;
  const system = systems.get(from);
  if (system === undefined || (system.catalog.commands ?? system.catalog.test) === undefined)
    throw badInput('no-commands', `${word}: expected a system with commands (its field \`commands\`), got none`);
  addCommandsOf(program, word, { name: system.name, from }, systems);
}

function addCommandsOf(program: Command, name: string, ref: SystemRef, systems: Systems): void {
  const { description, catalog } = systemOf(systems, ref);
  const { commands, test } = catalog;
  if (test !== undefined) {
    const ofSystem = program.command(name).description(description).showHelpAfterError(`(faultline ${name} test --help shows more)`);
    addTestCommand(ofSystem, { word: name, ref, systems, test });
  }
  if (commands === undefined) return;
  const ofSystem = new Command(name)
    .copyInheritedSettings(program)
    .description(`Commands for running nodes. ${description}`)
    .showHelpAfterError(`(faultline ${name} --help shows more)`)
    .addOption(
      new Option('--nodes <addresses>', 'addresses of the nodes, separated by commas, like http://127.0.0.1:8001')
        .env('FAULTLINE_NODES')
        .argParser(parseAddresses)
        .makeOptionMandatory(),
    )
    .option('--tls-ca <file>', 'use HTTPS: the authority that signed the certificates of the nodes')
    .option('--client-token-file <file>', 'the token that the nodes want from clients');
  // A module may have taken the name for an option of its own.
  const forms = Object.values(commands).flatMap(({ options = {} }) => Object.keys(options));
  if (forms.some((form) => form.split(' ').includes('--reporter'))) ofSystem.option('--json', 'print JSON');
  else addFormatOption(ofSystem);
  program.addCommand(ofSystem);
  for (const [words, { description: what, options = {}, run }] of Object.entries(commands)) {
    // `members add` is a command of the command `members`.
    const command = words
      .split(' ')
      .reduce((parent, word) => parent.commands.find((each) => each.name() === word) ?? parent.command(word), ofSystem)
      .description(what);
    for (const [form, meaning] of Object.entries(options))
      if (form.startsWith('-')) command.option(form, meaning);
      else command.argument(form, meaning);
    command.action(async () => {
      const { nodes, tlsCa: caFile, clientTokenFile: tokenFile, reporter, json = reporter === 'json' } = ofSystem.opts<SharedOptions>();
      const credentials = readCredentials(defined({ caFile, tokenFile }));
      const print = (value: Json) =>
        void standardOutput.write(`${json ? escapeDocument('json', JSON.stringify(value, null, 2)) : escapeForLog(formatValue(value))}\n`);
      try {
        await run({ nodes, options: givenOptions(command), ask: (node, request) => askNode(node, request, credentials), print });
      } catch (error) {
        throw commandFailure(error);
      }
    });
  }
}

interface SharedOptions {
  readonly nodes: readonly string[];
  readonly tlsCa?: string;
  readonly clientTokenFile?: string;
  readonly reporter?: string;
  readonly json?: boolean;
}

function parseAddresses(list: string): string[] {
  const addresses = list.split(',').flatMap((address) => address.trim() || []);
  if (addresses.length === 0) throw new InvalidArgumentError('Expected at least one address.');
  return addresses;
}

function givenOptions(command: Command): CommandContext['options'] {
  const given = [
    ...command.registeredArguments.map((argument, i) => [argument.name(), command.args[i]] as const),
    ...command.options.map((option) => [option.name(), command.getOptionValue(option.attributeName())] as const),
  ];
  return Object.fromEntries(given.flatMap(([name, value]) => (value === undefined ? [] : [[name, String(value)]])));
}

/** A plain error is a message for the user. Others, like a TypeError, are mistakes in the command, and are shown with their place. */
function commandFailure(error: unknown): FaultlineError {
  const message = error instanceof Error && error.name === 'Error' ? error.message : inspect(error);
  return new FaultlineError('command-failed', message, { cause: error });
}

async function askNode(node: string, request: string | Request, credentials: Credentials): Promise<Json> {
  const { method, path, headers, body }: Request = typeof request === 'string' ? { method: 'GET', path: request } : request;
  const timeoutMs = method === 'GET' ? QUESTION_TIMEOUT_MS : CHANGE_TIMEOUT_MS;
  const signal = AbortSignal.timeout(timeoutMs);
  let response: IncomingMessage;
  let content: string;
  try {
    const { ca } = credentials;
    const url = new URL(path, /^https?:\/\//.test(node) ? node : `${ca === undefined ? 'http' : 'https'}://${node}`);
    const all = { 'content-type': 'application/json', ...authorizationOf(credentials), ...headers };
    response = await new Promise((resolve, reject) => {
      (url.protocol === 'https:' ? https : http)
        .request(url, { method, headers: all, signal, agent: false, ...defined({ ca }) })
        .once('response', resolve)
        .once('error', reject)
        .end(body === undefined ? undefined : JSON.stringify(body));
    });
    content = await text(response);
  } catch (error) {
    const isRefused = errorCode(error) === 'ECONNREFUSED';
    const reason = isRefused ? 'nothing listens there' : messageOf(error);
    throw new Error(`${node}: ${signal.aborted ? `no answer within ${timeoutMs / 1000} s` : reason}`);
  }
  const answer = jsonOrText(content);
  const { statusCode = 0 } = response;
  if (statusCode >= 200 && statusCode < 300) return answer;
  const { message = content } = isJsonObject(answer) ? answer : {};
  throw new Error(`${node}: ${method} ${path} was answered with ${statusCode}: ${String(message)}`);
}

/** A list of objects becomes a table, an object one line for each field. */
function formatValue(value: Json): string {
  const objects = Array.isArray(value) ? value.filter(isJsonObject) : [];
  if (Array.isArray(value) && objects.length === value.length && value.length > 0) {
    const columns = [...new Set(objects.flatMap(Object.keys))];
    return formatRows([columns, ...objects.map((object) => columns.map((column) => (column in object ? (object[column] ?? null) : '')))]);
  }
  return isJsonObject(value) ? formatRows(Object.entries(value)) : formatCell(value);
}

function formatRows(rows: readonly (readonly Json[])[]): string {
  const cells = rows.map((row) => row.map(formatCell));
  const widths = cells[0]?.map((_, i) => Math.max(...cells.map((row) => row[i]?.length ?? 0))) ?? [];
  return cells
    .map((row) =>
      row
        .map((cell, i) => cell.padEnd(widths[i] ?? 0))
        .join('  ')
        .trimEnd(),
    )
    .join('\n');
}

function formatCell(value: Json): string {
  if (value === null) return '-';
  if (Array.isArray(value)) return value.length === 0 ? '-' : value.map(formatCell).join(', ');
  return readable(typeof value === 'string' ? value : JSON.stringify(value));
}
