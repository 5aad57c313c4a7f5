/** Runs the commands that have an image on the nodes' machines, with the entrypoint, variables, folder and user that Docker would give them. */
import { realpathSync } from 'node:fs';
import { lstat, readdir } from 'node:fs/promises';
import { join, posix } from 'node:path';
import {
  badInput,
  describeImage,
  FaultlineError,
  type Ms,
  type NodeCommand,
  type NodeId,
  type ProgramCommand,
  serviceOf,
} from '../../core/index.ts';
import { type Image, openImage, userOf } from '../../images/index.ts';
import type { Container, MachinesOptions } from '../local/index.ts';
import type { Addresses } from './addresses.ts';
import { ContainerFiles, type Overlay, type PlacedMount } from './container-files.ts';
import { callsToBecomePid1, callsToEnter } from './container-root.ts';
import { hostLines, hostnameOf } from './network.ts';
import { RESOLVER } from './resolver.ts';
import { dropCapabilities, fork, forkInto, keepInputOpen, type SystemCall, withSystemCalls } from './system-calls.ts';
import { namespacesOf, toolEnvironment, toolPath } from './tools.ts';

const DEFAULT_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
const ASSERTIONS_FOLDER = '/dev/assertions';
const LOCALHOST = '127.0.0.1 localhost\n::1 localhost ip6-localhost ip6-loopback\n';
/** Nobody expects what is in these folders to last. */
const transient = /^\/(?:tmp|run|dev|etc|var\/(?:tmp|run|log|cache))(?:\/|$)|\/__pycache__$/;
/** A log with a number in its name may be a write-ahead log. */
const noData = /^\D*\.(?:log|pid|out|err)$/;
const FOLDERS_NAMED_MAX = 5;
/** `prctl(PR_SET_PDEATHSIG, SIGKILL)`: the caller of a command can kill only `nsenter`. */
const endWithParent: SystemCall = ['prctl', 1, 9, 0, 0, 0];

/** Each image is described once by a command, however many runs it makes. */
const described = new Set<string>();

interface Prepared {
  readonly image: Image;
  readonly root: Overlay;
  readonly mounts: readonly PlacedMount[];
  readonly user: ReturnType<typeof userOf>;
}

/** The calls that a process makes before and after it enters the container's files. */
interface Around {
  readonly before: readonly SystemCall[];
  readonly after: readonly SystemCall[];
}

export class Containers {
  readonly #options: MachinesOptions;
  readonly #addresses: Addresses;
  readonly #holderOf: (node: NodeId) => number | undefined;
  readonly #beganMs = Date.now();
  /** By `containerKey`. */
  readonly #prepared = new Map<string, Prepared>();
  readonly #running = new Map<NodeId, Container>();
  readonly #withData = new Set<NodeId>();
  #files: ContainerFiles | undefined;
  #isClosed = false;

  /** `holderOf`: the process that keeps the node's machine running. */
  constructor(options: MachinesOptions, addresses: Addresses, holderOf: (node: NodeId) => number | undefined) {
    this.#options = options;
    this.#addresses = addresses;
    this.#holderOf = holderOf;
  }

  /** To be called before `wrap`, with the node's disk mounted. `isBoot`: nothing else runs on its machine. */
  async prepare(node: NodeId, command: NodeCommand, isBoot: boolean): Promise<void> {
    if (command.image === undefined) return;
    const image = await openImage(command.image);
    if (this.#isClosed) throw new FaultlineError('cluster-closed', `The container of ${node} has ended with the run.`);
    const { scratch, system, dataFolderOf, assertionsFolderOf } = this.#options;
    this.#files ??= new ContainerFiles(scratch);
    if (isBoot) this.#files.emptyTmpfs(node);
    const dataFolder = dataFolderOf(node);
    const owner = { name: node, image, dataFolderOf };
    const etc = {
      hosts: LOCALHOST + hostLines(system, this.#addresses, node),
      hostname: `${hostnameOf(system, node)}\n`,
      'resolv.conf': `nameserver ${RESOLVER}\noptions ndots:0\n`,
    };
    const texts = (command.mounts ?? []).flatMap((mount) => (mount.type === 'text' ? mount.text : []));
    const usesData = [command.cwd, ...command.args, ...Object.values(command.env ?? {}), ...texts].some((text) =>
      `${text}`.includes(dataFolder),
    );
    const mounts = [
      ...this.#files.mountsOf(owner, command),
      ...(usesData ? [{ source: realpathSync(dataFolder), target: dataFolder, isOnDisk: true } as const] : []),
      { source: realpathSync(assertionsFolderOf(node)), target: ASSERTIONS_FOLDER },
    ];
    this.#prepared.set(containerKey(node, command), {
      image,
      root: this.#files.rootOf(owner, etc),
      mounts,
      user: userOf(image, command.user),
    });
  }

  wrap(node: NodeId, command: NodeCommand): ProgramCommand {
    const prepared = this.#prepared.get(containerKey(node, command));
    if (prepared === undefined) throw new Error(`expected the container of ${node} to be prepared`);
    const { image, user } = prepared;
    const own = command.file === '' ? [...image.entrypoint, ...(command.args.length === 0 ? image.command : [])] : [command.file];
    const [file, ...args] = [...own, ...command.args];
    if (file === undefined) throw badInput('no-command', `expected a command for ${node}, because ${image.reference} has none`);
    const { reference, digest } = image;
    const used = { reference, digest, user: `${user.name === undefined ? `user ${user.uid}` : `${user.name} (${user.uid})`}, ${user.why}` };
    if (!described.has(JSON.stringify(used))) process.stderr.write(`faultline: ${describeImage({ ...used, nodes: [node] })}\n`);
    described.add(JSON.stringify(used));
    const namespace = `${prepared.root.merged}.pid`;
    const { pid1 } = command;
    const beside = { before: pid1 === undefined ? [] : [endWithParent, forkInto(namespace)], after: [endWithParent] };
    // A command beside the program is no part of its process tree, and must not truncate its assertions.
    const { FAULTLINE_MARK: _mark, ANTITHESIS_SDK_LOCAL_OUTPUT: _output, ...shared } = command.env ?? {};
    this.#running.set(node, {
      image: used,
      stopSignal: image.stopSignal,
      healthTimeoutMs: serviceOf(this.#options.system, node).layout.healthTimeoutMs,
      exec: (other) =>
        this.#holderOf(node) === undefined
          ? undefined
          : this.#enter(node, prepared, { ...command, file: other.file, args: other.args, env: { ...shared, ...other.env } }, beside),
      whyNoData: (heldFile) => this.#whyNoData(node, prepared, heldFile),
      unaffected: async () => (await this.#writtenBeside(prepared)).filter((folder) => !transient.test(folder)).slice(0, FOLDERS_NAMED_MAX),
    });
    // `restart` starts a container again on a machine that still runs.
    if (pid1 !== undefined) this.#files?.emptyTmpfs(node);
    const before = pid1 === undefined ? [] : callsToBecomePid1(namespace);
    // An init with more capabilities than the program would keep it from opening /proc/1/fd/1.
    const after = pid1 === 'init' ? [dropCapabilities, fork] : [];
    if (pid1 !== undefined && serviceOf(this.#options.system, node).layout.life?.hasOpenInput) after.unshift(keepInputOpen);
    return this.#enter(node, prepared, { ...command, file, args }, { before, after });
  }

  of(node: NodeId): Container | undefined {
    return this.#running.get(node);
  }

  close(): void {
    this.#isClosed = true;
    this.#files?.close();
  }

  #enter(node: NodeId, { image, root, mounts, user }: Prepared, command: ProgramCommand, { before, after }: Around): ProgramCommand {
    const { system, assertionsFolderOf } = this.#options;
    const given = Object.entries(command.env ?? {}).map(([name, value]) => [
      name,
      `${value}`.replace(assertionsFolderOf(node), ASSERTIONS_FOLDER),
    ]);
    const env = { PATH: DEFAULT_PATH, HOSTNAME: hostnameOf(system, node), HOME: user.home, ...image.env, ...Object.fromEntries(given) };
    const cwd = posix.resolve('/', image.workingDir ?? '', command.cwd ?? '');
    const inside = withSystemCalls([...before, ...callsToEnter({ root: root.merged, bindings: mounts, cwd, ...user }), ...after], {
      ...command,
      env,
    });
    const args = [...namespacesOf(this.#holderOf(node)), '--', inside.file, ...inside.args];
    return { file: toolPath('nsenter'), args, env: { ...toolEnvironment(), ...inside.env } };
  }

  /** A node with empty volumes may keep its data in memory, which a power cut does affect. Logs alone are no data. */
  async #whyNoData(node: NodeId, prepared: Prepared, heldFile: string | undefined): Promise<string | undefined> {
    // A listing may have to wait for the held operation, which the power cut is meant to prevent.
    if (this.#withData.has(node) || (heldFile !== undefined && !noData.test(posix.basename(heldFile)))) return undefined;
    const volumes = prepared.mounts.filter(({ isOnDisk }) => isOnDisk === true);
    const inVolumes = volumes.length === 0 ? [] : await foldersWritten(this.#options.dataFolderOf(node), '/', this.#beganMs);
    if (inVolumes.length > 0) return void this.#withData.add(node);
    const written = await this.#writtenBeside(prepared);
    const lasting = written.filter((folder) => !transient.test(folder));
    if (volumes.length > 0 && lasting.length === 0) return undefined;
    const named = (lasting.length > 0 ? lasting : written.filter((folder) => folder !== '/etc')).slice(0, FOLDERS_NAMED_MAX);
    const has = volumes.length === 0 ? 'has no volume of its own' : `wrote no data to ${volumes.map(({ target }) => target).join(', ')}`;
    const remedy = 'Name its folders in `data`';
    return `a power cut would affect no data: it ${has}, ${named.length === 0 ? 'and wrote no file elsewhere' : `but wrote to ${named.join(', ')}. ${remedy}`}`;
  }

  async #writtenBeside({ root, mounts }: Prepared): Promise<string[]> {
    const layers = [{ changes: root.upper, target: '/' }, ...mounts];
    const found = layers.map(({ changes, target }) => (changes === undefined ? [] : foldersWritten(changes, target, this.#beganMs)));
    return (await Promise.all(found)).flat();
  }
}

function containerKey(node: NodeId, { image, user, data, mounts }: NodeCommand): string {
  return JSON.stringify([node, image, user, data, mounts]);
}

/** The outermost folders with a file that has changed since this time. `shown`: the path of `folder` in the container. */
async function foldersWritten(folder: string, shown: string, sinceMs: Ms): Promise<string[]> {
  // A mount may be a single file.
  if (await isDataWritten(folder, posix.basename(shown), sinceMs)) return [shown];
  const entries = await readdir(folder, { withFileTypes: true }).catch(() => []);
  const below: string[] = [];
  for (const entry of entries) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) below.push(...(await foldersWritten(path, join(shown, entry.name), sinceMs)));
    else if (await isDataWritten(path, entry.name, sinceMs)) {
      if (shown !== '/') return [shown];
      below.push(`/${entry.name}`);
    }
  }
  return below;
}

async function isDataWritten(path: string, name: string, sinceMs: Ms): Promise<boolean> {
  const stats = noData.test(name) ? undefined : await lstat(path).catch(() => undefined);
  return stats?.isFile() === true && stats.size > 0 && stats.mtimeMs >= sinceMs;
}
