/** Provides the servers: Debian's packages must be installed, and those of conda-forge are fetched into a cache. */
import { existsSync, mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { homedir } from 'node:os';
import { basename, delimiter, join, resolve } from 'node:path';
import { execa } from 'execa';
import type { Bug, Release } from './bugs.ts';

const INSTALL_TIMEOUT_MS = 900_000;

const userCache = process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache');
/** For root, PostgreSQL runs as `nobody`, who cannot read root's home. */
export const defaultCache: string = join(process.getuid?.() === 0 ? '/var/cache' : userCache, 'faultline', 'released');

interface Package {
  readonly name: string;
  /** The path of the server; for conda-forge, within its environment. Absent if the adapter needs none. */
  readonly binary?: string;
  /** A program that the adapter takes from the PATH, and that no option selects. */
  readonly interpreter?: string;
}

const packages: Readonly<Record<Release['from'], Partial<Record<Bug['system'], Package>>>> = {
  debian: {
    etcd: { name: 'etcd-server', binary: '/usr/bin/etcd' },
    galera: { name: 'mariadb-server', binary: '/usr/sbin/mariadbd' },
    nats: { name: 'nats-server', binary: '/usr/sbin/nats-server' },
    // No `--binary`: the adapter would look for `ovsdb-tool` beside it, and Debian has it in another folder.
    ovsdb: { name: 'openvswitch-common' },
    pysyncobj: { name: 'python3-pysyncobj', interpreter: '/usr/bin/python3' },
    zookeeper: { name: 'libzookeeper-java' },
  },
  'conda-forge': {
    etcd: { name: 'etcd', binary: 'bin/etcd' },
    postgres: { name: 'postgresql', binary: 'bin/postgres' },
    redis: { name: 'redis-server', binary: 'bin/redis-server' },
  },
};

/** Returns the options of `faultline run` that select the release. Throws if it cannot be had. */
export async function provide(system: Bug['system'], { from, version }: Release, cache: string): Promise<string[]> {
  const found = packages[from][system];
  if (found === undefined) throw new Error(`no package of ${from} is listed for ${system}`);
  const folder = resolve(cache, `${found.name}-${version}`);
  const binary = found.binary && resolve(folder, found.binary);
  if (from === 'debian') await demandInstalled(found.name, version);
  else if (!existsSync(binary ?? folder)) await install(`${found.name}=${version}`, folder);
  if (found.interpreter !== undefined) putFirstInPath(found.interpreter, folder);
  return binary === undefined ? [] : ['--binary', binary];
}

/** Another program of this name would not see Debian's package. A link in a folder of its own leaves all other programs as they are. */
function putFirstInPath(program: string, folder: string): void {
  const link = join(folder, basename(program));
  mkdirSync(folder, { recursive: true });
  if (!existsSync(link)) symlinkSync(program, link);
  process.env['PATH'] = `${folder}${delimiter}${process.env['PATH']}`;
}

async function demandInstalled(name: string, version: string): Promise<void> {
  const { stdout } = await execa('dpkg-query', ['--status', name], { reject: false });
  const installed = /^Version: (?:\d+:)?([\d.]+)/m.exec(stdout ?? '')?.[1] ?? 'none';
  if (`${installed}.`.startsWith(`${version}.`)) return;
  throw new Error(`expected Debian 12's ${name} ${version}, found ${installed}; install it, or choose other bugs with --only`);
}

async function install(release: string, folder: string): Promise<void> {
  console.error(`installing ${release} in ${folder}`);
  const args = ['create', '--yes', '--quiet', '--prefix', folder, '--override-channels', '--channel', 'conda-forge', release];
  try {
    await execa('micromamba', args, { timeout: INSTALL_TIMEOUT_MS });
  } catch (cause) {
    rmSync(folder, { recursive: true, force: true });
    throw cause;
  }
}
