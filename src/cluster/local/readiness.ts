import { request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { connect } from 'node:net';
import {
  type Bound,
  type Clock,
  Deadline,
  defined,
  describeExit,
  errorCode,
  FaultlineError,
  hostInUrl,
  type Json,
  jsonOrText,
  type Listening,
  type Ms,
  messageOf,
  type NodeId,
  type Probe,
  type ProbeCommand,
  probeThrew,
  type Request,
  type RunState,
  withinBound,
} from '../../core/index.ts';
import { authorizationOf, type Credentials } from '../../network/index.ts';
import { isRefusal, type NodeState, type ProbeFailure, refusedNow, tooLate } from '../cluster.ts';
import { parseReadyLine } from '../index.ts';
import { openGrowingFile } from './log-file.ts';
import type { Container } from './machines.ts';
import { withoutCapabilities } from './private-mounts.ts';
import { loadExeca } from './process.ts';
import { RUN_VARIABLE } from './process-tree.ts';
import { listenersOf } from './procfs.ts';
import type { NodePrograms } from './programs.ts';

const READY_POLL_MS: Ms = 5;
/** Pause between two probes. It is longer than `READY_POLL_MS`, because the node must accept a connection for each probe. */
const ASK_AGAIN_MS: Ms = 20;
/** The ready line must come within this much output. Other output before it is ignored. */
export const READY_OUTPUT_BYTES_MAX: number = 16 * 1024 * 1024;

const LOOPBACK = '127.0.0.1';

interface ReadyWait extends Omit<ProbedNode, 'ports' | 'programs'> {
  /** False if the node listens on none of its ports. */
  readonly hasPorts?: boolean;
  /** Called once the node's ports are known. They are dialled only after `done`. */
  readonly listens?: ((ports: Required<Listening>, done: () => void) => void) | undefined;
  readonly process: NodePrograms;
  /** The port of each of its sidecars, by name. */
  readonly sidecarPorts: readonly (readonly [name: string, port: number])[];
  readonly clock: Clock;
  readonly deadline: Deadline;
  /** Probe that the node must answer once its ports are known. Undefined if its ready line is enough. */
  readonly ready: Probe | undefined;
  /** One sentence for each pair of this node and a peer with refused connections since its start, with the reason. */
  readonly refusals: () => readonly string[];
}

/**
 * Waits until the node can serve. Its ports come from its launch command (`listens`), or from the line
 * `{"ready":true,"peerPort":n,"clientPort":n}` in its output. If there is a probe `ready`, the node must then answer it and accept
 * connections on its client and peer ports. Calls back once, with an error if the node exits first or the time is over. It never ends
 * the process.
 */
export function awaitReady(
  wait: ReadyWait,
  done: (error: Error | undefined, ports?: Required<Listening>, lastFailure?: ProbeFailure) => void,
): void {
  const { node, runId, credentials, runState, process, sidecarPorts, clock, deadline, ready, host = LOOPBACK } = wait;
  const output = openGrowingFile(process.logFile, process.logOffset);
  const decoder = new TextDecoder();
  let unfinished = '';
  let left = READY_OUTPUT_BYTES_MAX;
  let ports = process.listens === undefined ? undefined : withStatus(process.listens);
  let isReady = false;
  let reason = 'nothing listens there yet';
  let lastFailure: ProbeFailure | undefined;
  let cancelQuestion: (() => void) | undefined;
  let isOver = false;
  if (ports !== undefined) found(ports);
  look();

  function look(): void {
    const exit = process.exit();
    if (exit === undefined && ports === undefined) {
      ports = readPorts();
      if (ports !== undefined) found(ports);
    }
    if (exit !== undefined) return end(notReady(wait));
    if (isReady) return end(undefined);
    const last = process.listens === undefined && ports === undefined ? undefined : reason;
    if (deadline.isExpired() || left <= 0) return end(notReady(wait, last && `${last}${whereItListens(wait)}`));
    clock.timer(READY_POLL_MS, look);
  }

  function found(known: Required<Listening>): void {
    const begin = (): void => {
      if (ready === undefined) isReady = true;
      else if (!isOver) ask(known, ready);
    };
    if (wait.listens === undefined) begin();
    else wait.listens(known, begin);
  }

  function ask(known: Required<Listening>, probe: Probe): void {
    cancelQuestion = probeNode(
      probe,
      { node, runId, credentials, runState, host, ports: known, programs: process.controls, container: wait.container },
      clock,
      (result) => {
        if ('answer' in result) return dial([['clients', known.client], ['peers', known.peer], ...sidecarPorts], known, probe);
        again(result.reason, known, probe, result.code === probeThrew);
      },
    );
  }

  /** Connects to the ports one after the other. */
  function dial([next, ...others]: readonly (readonly [whose: string, port: number])[], known: Required<Listening>, probe: Probe): void {
    if (next === undefined || wait.hasPorts === false) {
      isReady = true;
      return;
    }
    const [whose, port] = next;
    const socket = connect({ host, port });
    cancelQuestion = () => socket.destroy();
    socket.once('connect', () => {
      socket.destroy();
      dial(others, known, probe);
    });
    socket.once('error', () => {
      again(`nothing listens on port ${port}, which is for its ${whose}`, known, probe);
    });
  }

  function again(why: string, known: Required<Listening>, probe: Probe, isException = false): void {
    reason = why;
    lastFailure = { reason, isException };
    const timer = clock.timer(ASK_AGAIN_MS, () => ask(known, probe));
    cancelQuestion = () => clock.cancel(timer);
  }

  function readPorts(): Required<Listening> | undefined {
    let announced: Required<Listening> | undefined;
    output.read(left, (bytes) => {
      left -= bytes.length;
      const lines = (unfinished + decoder.decode(bytes, { stream: true })).split('\n');
      unfinished = lines.pop() ?? '';
      for (const line of lines) announced ??= parseReadyLine(line);
    });
    return announced;
  }

  function end(error: Error | undefined): void {
    isOver = true;
    output.close();
    cancelQuestion?.();
    if (error === undefined) done(undefined, ports);
    else done(error, undefined, lastFailure);
  }
}

export function readyBound(ms: Ms, factor = 1): Bound {
  return { setting: 'readyTimeout', ms, factor };
}

/** A program that was written for a machine of its own may have taken another port, or only the loopback interface. */
function whereItListens({ host = LOOPBACK, process }: ReadyWait): string {
  const found =
    host === LOOPBACK
      ? []
      : listenersOf(
          process
            .trees()
            .flatMap(({ tree }) => tree.pids())
            .reverse(),
        );
  const named = found.map(({ port, isLoopback }) => (isLoopback ? `${port} of localhost only, which others cannot dial` : `${port}`));
  return named.length === 0 ? '' : `; it listens on port ${[...new Set(named)].join(' and ')}`;
}

/** The status port is the client port unless the node names another one. */
function withStatus({ client, peer, status = client }: Listening): Required<Listening> {
  return { client, peer, status };
}

/** `lastAnswer`: why the last probe failed, for a node that still runs. */
function notReady({ node, host, process, ready, refusals, deadline }: ReadyWait, lastAnswer?: string): FaultlineError {
  const { listens, shownLogFile: logFile } = process;
  const exit = process.exit();
  const must =
    listens === undefined || ready === undefined
      ? 'print {"ready":true,"peerPort":<port>,"clientPort":<port>} as one line to stdout'
      : `answer ${describeProbe(ready, { host, ports: withStatus(listens) })}`;
  const when = exit === undefined ? withinBound(deadline.bound) : 'once it can serve';
  const instead =
    exit === undefined ? `${lastAnswer === undefined ? '' : `${lastAnswer}; `}it came with` : `it ended before that (${exit.how}) with`;
  const log = process.explain();
  const output =
    log.lastLines.length === 0 ? 'no output at all' : `these last lines:\n${log.lastLines.map((line) => `  ${line}`).join('\n')}`;
  const refused = refusals();
  const message = [
    `Node ${node} did not become ready: it must ${must} ${when}, but ${instead} ${output}`,
    ...refused,
    `Its log is ${logFile}. Look there for the reason; a slow machine may need a longer readyTimeout.`,
  ];
  const what = exit === undefined ? `was not ready ${when}${lastAnswer === undefined ? '' : ` (${lastAnswer})`}` : describeExit(exit.how);
  const failed = { node, what, ...log, logFile };
  // If the node ended, its log explains more than the step that it did not reach.
  if (exit !== undefined && log.lastLines.length > 0)
    return new FaultlineError('node-not-ready', message.join('\n'), { failedNode: failed });
  const advice = exit === undefined ? ['A slow machine may need a longer readyTimeout, in the module or the suite.'] : [];
  if (exit === undefined && lastAnswer !== undefined) advice.push('The fields `ready` and `status` say how a node is asked.');
  const expected = [`To be ready, ${node} must ${must} ${when}.`, ...refused, ...advice].join(' ');
  return new FaultlineError('node-not-ready', message.join('\n'), { failedNode: { ...failed, expected } });
}

/** Requests have a time limit, because a paused node never answers. Commands get more time: on a busy machine they start in seconds. */
export const REQUEST_TIMEOUT_MS: Ms = 2_000;
export const PROGRAM_TIMEOUT_MS: Ms = 10_000;
/** A longer answer is an error. */
const ANSWER_BYTES_MAX = 16 * 1024 * 1024;
/** How much of a failed command's output a reason shows. */
const REASON_CHARS_MAX = 300;

interface ProbedNode {
  readonly node: NodeId;
  readonly runId: string;
  readonly credentials: Credentials;
  readonly runState?: RunState | undefined;
  readonly keyPrefix?: string;
  /** Default: 127.0.0.1. */
  readonly host?: string | undefined;
  readonly ports: Required<Listening>;
  readonly programs: NodePrograms['controls'];
  readonly container?: Container | undefined;
  /** The default depends on the form of the probe. */
  readonly timeoutMs?: Ms | undefined;
}

/** `answer`: the node's answer. `reason`: why there is no valid answer. `code`: see `Cluster.ask`. */
export type ProbeResult = { readonly answer: Json } | { readonly reason: string; readonly code?: string };

/**
 * Asks a real process directly, without its links: by HTTP, by a command, or by a function of the system. Calls back once, within the
 * time limit. The returned function cancels the probe; then there is no callback.
 */
export function probeNode(probe: Probe, node: ProbedNode, clock: Clock, done: (result: ProbeResult) => void): () => void {
  const timeoutMs = node.timeoutMs ?? probeTimeoutMs(probe, node);
  const controller = new AbortController();
  let isOver = false;
  const conclude = (result: ProbeResult): void => {
    if (isOver) return;
    isOver = true;
    deadline.cancel();
    controller.abort();
    done(result);
  };
  const deadline = new Deadline(clock, { ms: timeoutMs }).onExpiry(() =>
    conclude({ reason: `${describeProbe(probe, node)} was not answered within ${timeoutMs} ms`, code: tooLate }),
  );
  ask(probe, node, controller.signal).then(conclude, (error: unknown) => {
    const message = messageOf(error);
    if (errorCode(error) === probeThrew) return conclude({ reason: message, code: probeThrew });
    const code = isRefusal(errorHttpStatus(error)) ? { code: refusedNow } : {};
    conclude({
      reason: isRefused(error) ? 'nothing listens there yet' : `${describeProbe(probe, node)}: ${message}${formatErrorCause(error)}`,
      ...code,
    });
  });
  return () => {
    isOver = true;
    deadline.cancel();
    controller.abort();
  };
}

function probeTimeoutMs(probe: Probe, { container }: ProbedNode): Ms {
  if (typeof probe === 'function') return PROGRAM_TIMEOUT_MS;
  if (!('file' in probe)) return REQUEST_TIMEOUT_MS;
  // Docker does not count the time to enter the container, so a short timeout would be stricter here.
  return Math.max(PROGRAM_TIMEOUT_MS, probe.inContainer === true ? (container?.healthTimeoutMs ?? 0) : 0);
}

/** Completes the sentence `it must answer ...`. */
function describeProbe(probe: Probe, { host = LOOPBACK, ports }: Pick<ProbedNode, 'host' | 'ports'>): string {
  if (typeof probe === 'function') return `the function ${probe.name.replace(/^(?:bound ?)+/, '') || 'of the system'}`;
  if ('file' in probe) return [probe.file, ...probe.args.map((arg) => fillIn(arg, { host, ports }))].join(' ');
  return `${probe.method} ${probe.path} on port ${ports.status} of ${host}`;
}

async function ask(probe: Probe, node: ProbedNode, signal: AbortSignal): Promise<ProbeResult> {
  if (typeof probe === 'function') {
    const answer = await probe({
      node: node.node,
      host: node.host ?? LOOPBACK,
      ports: node.ports,
      programs: node.programs,
      signal,
      state: node.runState ?? {},
      ...defined({ keyPrefix: node.keyPrefix }),
    });
    return answer === false ? { reason: `${describeProbe(probe, node)} answered false` } : { answer: answer ?? null };
  }
  return 'file' in probe ? runCommand(probe, node, signal) : sendRequest(probe, node, signal);
}

function sendRequest(
  request: Request,
  { node, host = LOOPBACK, ports, credentials }: ProbedNode,
  signal: AbortSignal,
): Promise<ProbeResult> {
  const { method, path, headers, body } = request;
  const payload = body === undefined ? undefined : JSON.stringify(body);
  return new Promise((resolve, reject) => {
    const { ca, certifiedHost } = credentials;
    const sent = (ca === undefined ? httpRequest : httpsRequest)({
      host,
      port: ports.status,
      method,
      path,
      signal,
      agent: false,
      // A node's own address differs from run to run, so its certificate names its host.
      ...(ca === undefined
        ? {}
        : { ca, rejectUnauthorized: true, ...(host === LOOPBACK || certifiedHost !== undefined ? {} : { servername: node }) }),
      headers: {
        ...authorizationOf(credentials),
        ...(payload === undefined ? {} : { 'content-type': 'application/json', 'content-length': Buffer.byteLength(payload) }),
        ...headers,
      },
    });
    sent.once('error', reject);
    sent.once('response', (response) => {
      const chunks: Buffer[] = [];
      let bytes = 0;
      response.on('data', (chunk: Buffer) => {
        bytes += chunk.length;
        if (bytes > ANSWER_BYTES_MAX) sent.destroy(new Error(`expected an answer of at most ${ANSWER_BYTES_MAX} bytes, got more`));
        else chunks.push(chunk);
      });
      response.once('error', reject);
      response.once('end', () => {
        const { statusCode = 0 } = response;
        if (statusCode >= 200 && statusCode < 300) resolve({ answer: jsonOrText(Buffer.concat(chunks).toString()) });
        else
          resolve({ reason: `${method} ${path} was answered with ${statusCode}`, ...(isRefusal(statusCode) ? { code: refusedNow } : {}) });
      });
    });
    sent.end(payload);
  });
}

/** With exit code 0, the command's output is the answer. */
async function runCommand(probe: ProbeCommand, node: ProbedNode, signal: AbortSignal): Promise<ProbeResult> {
  const filled = { ...probe, args: probe.args.map((arg) => fillIn(arg, node)) };
  const command = probe.inContainer === true ? node.container?.exec(filled) : filled;
  if (command === undefined) return { reason: `${probe.file} has no container to run in` };
  const { env, cwd = '.' } = command;
  const { file, args } = withoutCapabilities(command);
  const result = await loadExeca()(file, args, {
    reject: false,
    stdin: 'ignore',
    cwd,
    maxBuffer: ANSWER_BYTES_MAX,
    cancelSignal: signal,
    forceKillAfterDelay: 100,
    // After a `kill -9` of the harness, the guard finds the command by the run's id.
    env: { ...env, [RUN_VARIABLE]: node.runId },
  });
  if (result.exitCode === 0) return { answer: jsonOrText(result.stdout) };
  const output = (result.stderr || result.stdout || (command === filled && result.shortMessage) || 'no output')
    .trim()
    .slice(-REASON_CHARS_MAX);
  return {
    reason: `${probe.file} ended with ${result.exitCode === undefined ? 'no exit code' : `exit code ${result.exitCode}`}: ${output}`,
  };
}

/** `{host}` in a URL, or before a port. */
const hostOfUrl = /(?<=:\/\/(?:[^/\s]*@)?)\{host\}|\{host\}(?=:(?:\d|\{(?:client|peer|status)\}))/g;

/** Replaces `{client}`, `{peer}` and `{status}` in an argument by the port of that name, `{host}` by their host, and `{node}` by the node's name. */
function fillIn(arg: string, { node = '{node}', host = LOOPBACK, ports }: Partial<ProbedNode> & Pick<ProbedNode, 'ports'>): string {
  const { client, peer, status } = ports;
  const values: Readonly<Record<string, string>> = { client: `${client}`, peer: `${peer}`, status: `${status}`, host, node };
  const withBrackets = arg.replace(hostOfUrl, hostInUrl(host));
  return withBrackets.replace(/\{(client|peer|status|host|node)\}/g, (_all, name: string) => values[name] ?? '');
}

/** The status of the response that a function could not use; 0 if its error has none. */
export function errorHttpStatus(error: unknown): number {
  return error instanceof Error && 'status' in error ? Number(error.status) : 0;
}

/** `fetch` says only that it failed, and leaves the reason to its cause. */
function formatErrorCause(error: unknown): string {
  return error instanceof Error && error.cause instanceof Error ? ` (${error.cause.message})` : '';
}

function isRefused(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'ECONNREFUSED';
}

/** Errors for calls that a node cannot carry out in its current state. */
interface Refusals {
  isDown(call: string): FaultlineError;
  wrongState(call: string, expected: NodeState): FaultlineError;
  notEnded(pid: number, waitedMs: Ms): FaultlineError;
}

export function createRefusals(node: NodeId, shownLogFile: string, state: () => NodeState): Refusals {
  return {
    isDown: (call) => new FaultlineError('node-down', `To ${call} node ${node} it must run, but it is down; its log is ${shownLogFile}.`),
    wrongState: (call, expected) =>
      new FaultlineError('node-state', `To ${call} node ${node} it must be ${expected}, but it is ${state()}.`),
    notEnded(pid, waitedMs) {
      const where = `Node ${node} (pid ${pid}) is still there ${waitedMs} ms after SIGKILL`;
      return new FaultlineError('node-not-ended', `${where}; expected its exit. It hangs inside the kernel: look at the machine's disks.`);
    },
  };
}

/** The error of `Cluster.ask`. */
export function notAnswered(code: string, node: NodeId, got: string): FaultlineError {
  return new FaultlineError(code, `Expected an answer of ${node}; got: ${got}. Its log may show why.`, { cause: got });
}
