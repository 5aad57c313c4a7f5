/** The wording of all that can go wrong with a host. The arguments of `exec` may hold credentials, so no message shows them. */
import { basename } from 'node:path';
import { badInput, FaultlineError } from '../../../core/index.ts';
import { type HostSettings, LEASE_MS } from './types.ts';

export const MARK_FILE = '/etc/faultline-target';
export const MARK_LABEL = 'faultline-target';

const QUOTED_LINES_MAX = 5;
const QUOTED_CHARACTERS_MAX = 300;
/** Shorter arguments of `exec` are words like `-i` and `n1`, whose masking would garble a message. */
const MASKED_LENGTH_MIN = 6;

const containerAdvice =
  'Correct `container` or `engine`: Compose names a container PROJECT-SERVICE-1, and its engine is `docker` or `podman`, without `compose`';

/** Why a connection is over. */
export type Ending =
  | { readonly type: 'exit'; readonly code: number | null; readonly signal: string | null }
  | { readonly type: 'silent' | 'expired' | 'agent-died' | 'watchdog-died' };

export interface Loss {
  readonly ending: Ending;
  readonly stderr: string;
}

/** A result of the agent other than `ok`, with its lines. */
export interface Refusal {
  readonly result: string;
  readonly lines: readonly string[];
}

export function notStarted(settings: HostSettings, code: string | undefined): FaultlineError {
  const reason = code === 'ENOENT' ? 'was not found' : `could not be started (${code})`;
  return badInput(
    'exec-missing',
    `cannot reach ${settings.label}: ${quotedProgramName(settings)} ${reason} in ${settings.cwd}. Install it, or correct \`exec\``,
  );
}

/** The connection ended before the host was open. */
export function unreachable(settings: HostSettings, ending: Ending, stderr: string): FaultlineError {
  const hasNoInput = ending.type === 'exit' && ending.code === 0;
  const remedy = hasNoInput
    ? '`exec` must pass its standard input on: add `-i` to `podman exec`, `docker exec` or `kubectl exec`, and give `ssh` no `-n`'
    : 'Check that `exec`, followed by `sh`, opens a shell there without asking for a password or a confirmation. For an image without a shell, write `engine` and `container`';
  const seen = `${describeEnding(settings, ending)}. ${remedy}${quoteStderr(settings, stderr)}`;
  return badInput('host-unreachable', `cannot reach ${settings.label}: ${seen}`);
}

/** A step of the opening got no answer. */
export function openingTimedOut(settings: HostSettings, step: string, limitMs: number, stderr: string): FaultlineError {
  const remedy = 'Check that the host is up, and that neither `exec` nor `identity` waits for a password or a confirmation';
  const seen = `${step} did not end within ${limitMs / 1000} s. ${remedy}${quoteStderr(settings, stderr)}`;
  return badInput('host-unreachable', `cannot reach ${settings.label}: ${seen}`);
}

export function wrongMark(settings: HostSettings, { result, lines }: Refusal, stderr: string): FaultlineError {
  const { label, name, identity } = settings;
  const source = identity === undefined ? MARK_FILE : 'the output of `identity`';
  const failure = identity === undefined ? `${MARK_FILE} cannot be read` : 'the command `identity` failed';
  const found = result === 'ok' ? `${source} is ${JSON.stringify(lines.join('\n').trim().slice(0, QUOTED_CHARACTERS_MAX))}` : failure;
  const remedy = identity === undefined ? `write that name into ${MARK_FILE} there` : 'make `identity` print that name';
  const said = result === 'ok' ? '' : quoteStderr(settings, stderr);
  return badInput(
    'wrong-target',
    `${label} is not marked as ${JSON.stringify(name)}: ${found}. Nothing was changed. If Faultline may break this host, ${remedy}${said}`,
  );
}

export function wrongLabel({ label, name }: HostSettings, found: string): FaultlineError {
  const got =
    found === '' ? `it has no label ${MARK_LABEL}` : `its label ${MARK_LABEL} is ${JSON.stringify(found.slice(0, QUOTED_CHARACTERS_MAX))}`;
  const remedy = `If Faultline may break it, create it with the label ${MARK_LABEL}=${name}`;
  return badInput('wrong-target', `${label} is not marked as ${JSON.stringify(name)}: ${got}. Nothing was changed. ${remedy}`);
}

/** `outlook`: sentences about what followed. */
export function hostLost(settings: HostSettings, { ending, stderr }: Loss, outlook?: string): FaultlineError {
  const sentences = [describeEnding(settings, ending), ...(outlook === undefined ? [] : [outlook])];
  return new FaultlineError(hostLostCode, `lost ${settings.label}: ${sentences.join('. ')}${quoteStderr(settings, stderr)}`);
}

export const hostLostCode = 'host-lost';

export function hostClosed({ label }: HostSettings): FaultlineError {
  return new FaultlineError('host-closed', `the connection to ${label} is closed`);
}

export function timedOut({ label }: HostSettings, action: string, limitMs: number): FaultlineError {
  const remedy = 'Check that the commands of the attach file return by themselves, and that the host is not overloaded';
  return new FaultlineError('host-timeout', `cannot ${action} on ${label}: no result within ${limitMs / 1000} s. ${remedy}`);
}

export function describeNftProblem({ label, container }: HostSettings, { result, lines }: Refusal): string {
  const host = container === undefined ? label : "the engine's host";
  switch (result) {
    case 'no-nft':
      return `${host} has no \`nft\`, which partitions need. Install the package nftables there`;
    case 'no-nsenter':
      return `${host} has no \`nsenter\`, which partitions need. Install the package util-linux there`;
    case 'remote-engine':
      return `partitions need the host of the engine, and ${label} runs on another machine. Let \`exec\` lead there, like \`ssh HOST sudo\``;
    case 'host-network':
      return `partitions need a network for each node, and ${label} has that of its host. Give it a network of its own`;
    default: {
      const remedy =
        container === undefined
          ? 'Let `exec` run as root, for example with `sudo`, and give a container the capability NET_ADMIN'
          : 'It needs root or a rootless engine: add `exec: sudo`';
      return `\`nft\`, which partitions need, does not work on ${label} (${lines[0] ?? result}). ${remedy}`;
    }
  }
}

/** Why signals or the engine cannot reach a node. Undefined for the results that are mistakes or failures. */
export function describeReachProblem({ result, lines }: Refusal): string | undefined {
  const detail = lines.join(' ').trim().slice(0, QUOTED_CHARACTERS_MAX);
  switch (result) {
    case 'pid-1':
      return 'the node is process 1 of its container, which ignores signals from inside. Write `engine` and `container` in place of `exec` and `pid`';
    case 'not-permitted':
      return `the process ${detail} belongs to another user. Let \`exec\` run as that user, or as root`;
    case 'no-pause':
      return `the engine cannot pause the container (${detail}), and signals to its processes need root: add \`exec: sudo\``;
    default:
      return undefined;
  }
}

/** `action` completes "cannot", like "pause n1". */
export function refused({ label, runId }: HostSettings, action: string, refusal: Refusal): FaultlineError {
  const { result, lines } = refusal;
  const detail = lines.join(' ').trim().slice(0, QUOTED_CHARACTERS_MAX);
  const input = (code: string, reason: string): FaultlineError => badInput(code, `cannot ${action} on ${label}: ${reason}`);
  const failure = (code: string, reason: string): FaultlineError => new FaultlineError(code, `cannot ${action} on ${label}: ${reason}`);
  const unreached = describeReachProblem(refusal);
  if (unreached !== undefined) return input('not-permitted', unreached);
  switch (result) {
    case 'terminal':
      return input('host-unreachable', '`exec` opens a terminal, which changes the text that passes. Remove its option `-t`');
    case 'no-tool':
      return input(
        'host-tool-missing',
        `the host lacks ${detail}. Hosts need a POSIX shell, its basic tools, and flock and setsid of util-linux`,
      );
    case 'held': {
      if (detail === runId) return input('host-held', 'this run holds the host already. Give nodes on one host the same `exec`');
      const holder = detail === '' ? 'a run of another user' : `the run ${detail}`;
      return input('host-held', `${holder} holds this host. Wait until that run has ended, or stop it`);
    }
    case 'bad-folder':
      return input('host-folder', `${detail} must be a writable folder that only its user can access. Remove it, or free some space`);
    case 'left-over':
      return input('host-not-whole', `the faults of an earlier run could not be undone. ${repairAdvice(lines)}`);
    case 'not-undone':
      return failure('host-not-whole', `some are left, and the next run will try again. ${repairAdvice(lines)}`);
    case 'down':
      return failure('node-down', 'the command `pid` names no running process');
    case 'bad-pid-command':
      return input('bad-pid', `the command \`pid\` could not be run. Correct it, or install its program${quoteLines(lines)}`);
    case 'not-a-pid':
      return input('bad-pid', `the command \`pid\` must print only a number, but printed ${JSON.stringify(detail)}`);
    case 'several-pids':
      return input(
        'bad-pid',
        `the command \`pid\` printed several pids (${detail}). Let it print only the main process, as \`pgrep -o\` does`,
      );
    case 'own-ancestor':
      return input('bad-pid', `the process ${detail} is an ancestor of Faultline's own shell. Let \`pid\` print the node's process`);
    case 'no-container':
      return input('no-container', `the engine does not know it. ${containerAdvice}${quoteLines(lines)}`);
    case 'engine-failed':
      return failure('engine-failed', `the engine failed${quoteLines(lines)}`);
    case 'not-stopped':
      return failure(
        'pause-failed',
        `not all threads of the processes ${detail} stopped, so all were resumed. A thread may wait for a disk, or belong to another user`,
      );
    case 'not-gone':
      return failure('kill-failed', `the process ${detail} still runs. Check that \`kill\` ends the process that \`pid\` prints`);
    case 'nft-failed':
      return failure('nft-failed', `\`nft\` failed. Check that nothing else changes the table "inet faultline"${quoteLines(lines)}`);
    default:
      return failure('command-failed', `the command ended with ${describeExit(result)}. Try it by hand there${quoteLines(lines)}`);
  }
}

/** Words the result "exit 1". */
export function describeExit(result: string): string {
  return result.replace(/^exit /, 'exit code ');
}

function repairAdvice(lines: readonly string[]): string {
  return `Repair the host with the named command, or delete the named file to give that undo up:${lines.map((line) => `\n  ${line}`).join('')}`;
}

function describeEnding(settings: HostSettings, ending: Ending): string {
  switch (ending.type) {
    case 'exit':
      return `${quotedProgramName(settings)} ended with ${ending.signal ?? `exit code ${ending.code}`}`;
    case 'silent':
      return `it has not answered for ${LEASE_MS / 1000} s`;
    case 'expired':
      return `its lease expired, because no heartbeat arrived for ${LEASE_MS / 1000} s. Faultline or the connection stood still`;
    case 'agent-died':
      return "Faultline's shell there has ended";
    case 'watchdog-died':
      return "Faultline's watchdog there was killed";
    default:
      return ending satisfies never;
  }
}

function quotedProgramName({ exec, program = exec[0] }: HostSettings): string {
  return `\`${basename(program ?? 'sh')}\``;
}

/** A program may repeat an argument that it does not understand, or only the value after its `=`. */
function quoteStderr({ exec }: HostSettings, stderr: string): string {
  const parts = exec.slice(1).flatMap((argument) => [argument, argument.slice(argument.indexOf('=') + 1)]);
  const masked = parts.filter((part) => part.length >= MASKED_LENGTH_MIN).reduce((text, part) => text.replaceAll(part, '***'), stderr);
  return quoteLines(masked.split(/\r?\n/));
}

function quoteLines(lines: readonly string[]): string {
  const last = lines.filter((line) => line.trim() !== '').slice(-QUOTED_LINES_MAX);
  return last.length === 0 ? '' : `. Its last output:${last.map((line) => `\n  ${line.slice(0, QUOTED_CHARACTERS_MAX)}`).join('')}`;
}
