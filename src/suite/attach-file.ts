/** Reads the file of `--attach`. It runs none of its commands. */
import { isIP } from 'node:net';
import { dirname, resolve } from 'node:path';
import * as z from 'zod';
import {
  type Address,
  type Attachment,
  badInput,
  type CommandFault,
  defined,
  ENDPOINT_NODE,
  isClient,
  isFaultlinesKind,
  type Ms,
  messageOf,
  namesNode,
  randomFaults,
} from '../core/index.ts';
import { reservedNames } from './check-steps.ts';
import { nestingProblem, readInputFile } from './input-file.ts';
import { problemsOf } from './issues.ts';
import { badValue, type Path, type Problem, placeProblems, readDocument, SUITE_DEPTH_MAX, show, throwProblems } from './problems.ts';
import { duration } from './shared-schema.ts';
import { maxNodeCount } from './suite-schema.ts';
import { readDuration } from './values.ts';

const FILE_MIB_MAX = 1;
const PORT_MAX = 65_535;
const DEFAULT_WITHIN_MS: Ms = 10_000;

/** Names and hosts are put into commands, so they have no character that a shell reads, and cannot look like options. */
const nodePattern = /^[A-Za-z][A-Za-z\d-]{0,31}$/;
const hostPattern = /^[A-Za-z\d][A-Za-z\d_.-]{0,252}$/;
const faultPattern = /^[a-z][a-z\d-]{0,62}$/;
const containerPattern = /^(?:[A-Za-z\d]|\{(?:node|host|port)\})(?:[\w.-]|\{(?:node|host|port)\})*$/;
const namePattern = /^[A-Za-z\d][\w.:@/-]{0,199}$/;

const expectedCommand = "expected a command for sh, as a text (a word like 'true' needs quotes)";
const command = z.string({ error: expectedCommand }).trim().min(1, { error: expectedCommand });
const expectedAddress = 'expected HOST:PORT, like db1.test:2379 or [fd00::1]:2379';
const address = z.string({ error: expectedAddress });
const expectedContainer = "expected the name of a container, like app-{node}-1, or '{node}' in quotes";
const expectedName = "expected the name in the target's mark, made of letters, digits and . _ - : @ /";

const processKeys = ['pid', 'kill', 'start'] as const;

const faultSchema = z.strictObject({
  begin: command.describe('Causes the fault. With a placeholder, it runs for each target node.'),
  end: command.optional().describe('Undoes the fault. It also runs after a `begin` that failed, and may run twice.'),
  proof: z
    .union([command, z.strictObject({ changes: command })], { error: 'expected a command, or { changes: COMMAND }' })
    .optional()
    .describe(
      'A command that fails before the fault and succeeds during it, or `{ changes: COMMAND }` for one whose output the fault changes.',
    ),
  within: duration(
    `How long the proof may take to show the fault, and its end. Default: ${DEFAULT_WITHIN_MS / 1000} s. Each command may take this long, and at least 30 s.`,
  ).optional(),
  target: z
    .enum(['one', 'leader', 'follower', 'minority', 'all'])
    .optional()
    .describe('The nodes that it affects. Default: `one` if `begin` has a placeholder, and otherwise `all`.'),
});

const fileSchema = z.strictObject({
  name: z
    .string({ error: expectedName })
    .regex(namePattern, { error: expectedName })
    .describe("What the target's mark of consent must say."),
  nodes: z
    .record(z.string(), address, { error: 'expected a map from the names of nodes to their addresses' })
    .optional()
    .describe("The address of each node for clients, like `{ n1: 'db1.test:2379' }`. They replace the `nodes` of a suite."),
  endpoint: address
    .optional()
    .describe('Instead of `nodes`: one address in front of nodes that you cannot name, like a load balancer. Results call it `endpoint`.'),
  statusPort: z
    .int()
    .min(1)
    .max(PORT_MAX)
    .optional()
    .describe('The port that answers the probes `status` and `ready`, if it is not that of clients.'),
  engine: command.optional().describe('The command of the engine that runs the containers, like `docker` or `podman`.'),
  container: z
    .string({ error: expectedContainer })
    .regex(containerPattern, { error: expectedContainer })
    .optional()
    .describe(
      "The name of a node's container, like `app-{node}-1`. It enables all built-in faults and logs, in place of `pid`, `kill` and `start`.",
    ),
  exec: command
    .optional()
    .describe(
      "Runs its further arguments on the host of a node, and passes standard input on, like `ssh {host}`. It enables partitions. With `container`, it leads to the engine's host, like `sudo`, which is this machine by default.",
    ),
  identity: command.optional().describe('Prints the mark of consent. Required without `exec` or `container`.'),
  pid: command
    .optional()
    .describe("Prints the pid of the node's process, or nothing if it is down. It enables pauses, and a finding if a node ends by itself."),
  kill: command.optional().describe('Ends that process. Default: SIGKILL to the process and its descendants.'),
  start: command
    .optional()
    .describe(
      'Brings a killed node back, which enables kills. It must return within 2 minutes, be harmless if the node runs already, and redirect the output of a daemon.',
    ),
  logs: command
    .optional()
    .describe(
      "Follows the node's log from its end, like `tail -n 0 -F /var/log/db.log`, which enables `logPatterns`. A host cuts the lines at 4,000 bytes.",
    ),
  plannedRestarts: z
    .boolean()
    .optional()
    .describe(
      'A manager, like Patroni, stops and starts nodes on purpose. A process that ends during a fault, or within 30 s after one, is then no crash, unless its log shows one.',
    ),
  reset: command
    .optional()
    .describe(
      'Empties the data before each run and `doctor`, for a workload that cannot have keys of its own. The run is refused if its first keys still hold data.',
    ),
  faults: z.record(z.string(), faultSchema).optional().describe('Faults that are commands, by name.'),
  moduleFaults: z
    .array(z.string())
    .optional()
    .describe("The names of the module's own faults that may run, like `[compaction]`. No others do."),
});

type AttachFile = z.infer<typeof fileSchema>;
type FileFault = z.infer<typeof faultSchema>;

/** For docs/reference/attach-file.md. */
export function attachJsonSchema(): Record<string, unknown> {
  return z.toJSONSchema(fileSchema, { target: 'draft-7', io: 'input' });
}

/** Throws bad input with the place of each mistake. */
export function readAttachFile(file: string): Attachment {
  return parseAttachFile(readText(file), file);
}

export function parseAttachFile(text: string, file: string): Attachment {
  const document = readDocument(text, file, { merge: true });
  const refuse = (problems: readonly Problem[]): void => throwProblems(placeProblems(problems, 'attach', document.placeOf));
  throwProblems(document.problems);
  refuse([nestingProblem(document.value, SUITE_DEPTH_MAX) ?? []].flat());
  const parsed = fileSchema.safeParse(document.value);
  if (!parsed.success) refuse(problemsOf(parsed.error.issues, document.value, z.toJSONSchema(fileSchema)));
  const given = fileSchema.parse(document.value);

  const problems = commandProblems(given);
  const nodes = parseAttachedNodes(given, problems);
  const faults = Object.entries(given.faults ?? {}).map(([name, fault]) => [name, faultOf(name, fault, problems)]);
  refuse(problems);
  const { name, statusPort, exec, identity, pid, kill, start, logs, plannedRestarts, reset, moduleFaults = [] } = given;
  return {
    file,
    folder: dirname(resolve(file)),
    name,
    nodes,
    isEndpoint: given.endpoint !== undefined,
    ...defined({ statusPort, exec, identity, pid, kill, start, logs, plannedRestarts, reset }),
    ...containerCommands(given),
    faults: Object.fromEntries(faults),
    moduleFaults,
  };
}

function containerCommands({ engine, container: name, logs }: AttachFile): Pick<Attachment, 'container' | 'pid' | 'start' | 'logs'> {
  if (engine === undefined || name === undefined) return {};
  return {
    container: { engine, name, hasEngineLog: logs === undefined },
    pid: `${engine} container inspect --format '{{.State.Pid}}' ${name}`,
    start: `${engine} start ${name}`,
    logs: logs ?? `${engine} logs --follow ${name}`,
  };
}

function readText(file: string): string {
  try {
    return readInputFile(file, FILE_MIB_MAX);
  } catch (error) {
    throw badInput('attach-unreadable', `--attach: expected a YAML file that describes a running cluster, got: ${messageOf(error)}`, {
      file,
    });
  }
}

/** The commands that need others. */
function commandProblems(given: AttachFile): Problem[] {
  const problems: Problem[] = [];
  const need = (key: keyof AttachFile, other: keyof AttachFile, why: string): void => {
    if (given[key] !== undefined && given[other] === undefined) problems.push(badValue([key], `expected \`${other}\` too: ${why}`));
  };
  need('exec', 'nodes', 'it runs commands on the host of each node');
  need('engine', 'container', "it names each node's container, like app-{node}-1");
  need('container', 'engine', 'write `engine: docker` or `engine: podman`');
  need('container', 'nodes', 'each container is one node');
  if (given.container === undefined) {
    for (const key of processKeys) need(key, 'exec', 'this command runs on the hosts. Without a shell there, use `container` or `faults`');
    need('kill', 'start', "a killed node must come back. If a supervisor starts it again, write start: 'true'");
    need('start', 'pid', 'a kill is proven by the end of that process');
  } else problems.push(...containerProblems(given));
  if (given.exec === undefined && given.identity === undefined && (given.container ?? given.engine) === undefined) {
    const message =
      'expected `identity` or `exec`, or `container`: the target must consent by a mark. `identity` is a command that prints that mark';
    problems.push({ code: 'missing-key', path: [], message });
  }
  if (namesNode(given.reset)) problems.push(badValue(['reset'], 'expected a command without {node}, {host} and {port}: it runs once'));
  return problems;
}

function containerProblems(given: AttachFile): Problem[] {
  const { container, engine, exec, nodes = {} } = given;
  const ofProcess = processKeys.filter((key) => given[key] !== undefined);
  const problems = ofProcess.map((key) => badKey([key], 'expected no such command with `container`: the engine controls the process'));
  if (Object.keys(nodes).length > 1 && ![container, engine, exec].some(namesNode))
    problems.push(badValue(['container'], 'expected {node} in it: each node is a container of its own'));
  return problems;
}

function parseAttachedNodes({ nodes, endpoint }: AttachFile, problems: Problem[]): Attachment['nodes'] {
  if (endpoint !== undefined) {
    if (nodes !== undefined) problems.push(badValue(['endpoint'], 'expected either `nodes` or `endpoint`, got both'));
    return { [ENDPOINT_NODE]: parseNodeAddress(endpoint, ['endpoint'], problems) };
  }
  const entries = Object.entries(nodes ?? {});
  if (nodes === undefined) problems.push({ code: 'missing-key', path: [], message: 'expected `nodes` or `endpoint`, got neither' });
  else if (entries.length === 0 || entries.length > maxNodeCount)
    problems.push(badValue(['nodes'], `expected 1 to ${maxNodeCount} nodes, got ${entries.length}`));

  for (const [node, text] of entries) {
    const path = ['nodes', node];
    const [first] = entries.find(([, other]) => other === text) ?? [];
    if (first !== node)
      problems.push(badValue(path, `expected an address of its own, got that of ${first}. For one address, use \`endpoint\``));
    if (!nodePattern.test(node))
      problems.push(badKey(path, `expected a name like n1, of at most 32 letters, digits and dashes, got ${show(node)}`));
    else if (reservedNames.includes(node) || isClient(node))
      problems.push(badKey(path, `expected another name, since faults use "${node}" as a target`));
  }
  return Object.fromEntries(entries.map(([node, text]) => [node, parseNodeAddress(text, ['nodes', node], problems)]));
}

function parseNodeAddress(text: string, path: Path, problems: Problem[]): Address {
  const [, bracketed, plain = '', digits] = /^(?:\[([\da-fA-F:.]+)\]|([^:]+)):(\d{1,5})$/.exec(text.trim()) ?? [];
  const port = Number(digits);
  const isHost = bracketed === undefined ? hostPattern.test(plain) : isIP(bracketed) === 6;
  // A URL may have a password.
  const got = text.includes('/') || text.includes('@') ? 'a URL' : show(text);
  if (!isHost || !(port >= 1 && port <= PORT_MAX)) problems.push(badValue(path, `${expectedAddress}, got ${got}`));
  return { host: bracketed ?? plain, port };
}

function faultOf(name: string, { begin, end, proof, within, target }: FileFault, problems: Problem[]): CommandFault {
  const path = ['faults', name];
  if (!faultPattern.test(name)) problems.push(badKey(path, `expected a name of small letters, digits and dashes, got ${show(name)}`));
  else if (isFaultlinesKind(name) || randomFaults.has(name) || name === 'none')
    problems.push(badKey(path, `expected another name, since "${name}" is one of Faultline's own faults`));

  const withinMs = within === undefined ? DEFAULT_WITHIN_MS : readDuration(within);
  if (typeof withinMs === 'string') problems.push(badValue([...path, 'within'], withinMs));
  const isAimed = namesNode(begin);
  const shown = typeof proof === 'object' ? ({ command: proof.changes, shows: 'changes' } as const) : undefined;
  const ofProof = typeof proof === 'string' ? ({ command: proof, shows: 'succeeds' } as const) : shown;
  if (!isAimed && [end, ofProof?.command].some(namesNode))
    problems.push(badValue([...path, 'begin'], 'expected {node}, {host} or {port} in it, since `end` or `proof` has one'));
  return { begin, ...defined({ end, proof: ofProof }), withinMs: Number(withinMs), target: target ?? (isAimed ? 'one' : 'all') };
}

function badKey(path: Path, message: string): Problem {
  return { ...badValue(path, message), at: 'key' };
}
