import { spawnSync } from 'node:child_process';
import {
  appendFileSync,
  chmodSync,
  chownSync,
  fsync,
  lstatSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmdirSync,
  rmSync,
  type Stats,
  statfsSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { FaultlineError, type Ms, type ServiceNodes } from '../../core/index.ts';
import { loadExeca } from './process.ts';

/** The file is sparse: it takes only the space of what nodes write. */
const IMAGE_BYTES = 4 * 1024 ** 3;
/** ext4's own timer could commit the journal while the image is copied, and `noinit_itable` stops other background writes. */
const MOUNT_OPTIONS = 'loop,noatime,commit=3600,noinit_itable';
/** The harness commits the journal as often as ext4 would. */
const COMMIT_MS: Ms = 5000;
const PROBE_MAX_MS = 30_000;
/** The file with which the harness fills a disk. */
export const FILLER = '.full';

/**
 * A disk of its own for one node: a file system in a file. When the node loses power, the disk keeps only what had reached it, and it can be
 * full. So this works for every program, but needs root.
 */
export interface DiskImage {
  /** Makes everything on it durable. */
  sync(): Promise<void>;
  /** Keeps what the disk has now. To be called while the node's processes are stopped. */
  freeze(): Promise<void>;
  /** Goes back to the frozen disk. To be called once the processes have ended. Returns how many bytes the files have lost. */
  restore(): Promise<number>;
  /** Leaves no free space, until `empty` is called. */
  fill(): Promise<void>;
  empty(): void;
  /** Stops the commits of the journal. */
  close(): Promise<void>;
}

/** The result of `tryToMount`: privileges do not change while this process lives. */
let mountable: true | string | undefined;

/** Whether this process can create such disks, or the reason why it cannot. */
export function canMountImages(platform: NodeJS.Platform = process.platform): true | string {
  if (platform !== 'linux' || process.getuid?.() !== 0)
    return 'Faultline would have to run as root on Linux, to give each node a disk of its own. With --world namespaces, it needs no root';
  mountable ??= tryToMount();
  return mountable;
}

/** Root in a container usually lacks CAP_SYS_ADMIN or loop devices, and only an attempt shows that. */
function tryToMount(): true | string {
  const script = fileURLToPath(new URL('./try-mount.sh', import.meta.url));
  // In a session of its own, the script cleans up even if this process and its group are killed.
  const options = { detached: true, encoding: 'utf8', env: { ...process.env, PATH: adminPath() }, timeout: PROBE_MAX_MS } as const;
  const { status, stderr, error } = spawnSync('/bin/sh', [script, MOUNT_OPTIONS], options);
  if (status === 0) return true;
  const got = error?.message ?? stderr.trim().split('\n')[0];
  return `Faultline could not mount a disk image, to give each node a disk of its own (${got}). That needs mkfs.ext4, loop devices and CAP_SYS_ADMIN; in Docker, --privileged`;
}

/** Mounts an empty disk on the folder. `image`: the file that holds it. */
export async function openDiskImage(folder: string, image: string, fileSystem?: ServiceNodes['fileSystem']): Promise<DiskImage> {
  // ext4 saves the bytes of a file that replaces another, which would hide a missing fsync.
  const options = fileSystem === 'ext4' ? MOUNT_OPTIONS : `${MOUNT_OPTIONS},noauto_da_alloc`;
  let commits: NodeJS.Timeout | undefined;
  let committed = Promise.resolve();
  const frozen = `${image}.frozen`;
  const filler = join(folder, FILLER);
  let bytesBefore = 0;
  mkdirSync(folder, { recursive: true });
  writeFileSync(image, '');
  truncateSync(image, IMAGE_BYTES);
  await command('mkfs.ext4', ['-q', '-F', '-m', '0', '-E', 'lazy_itable_init=1,lazy_journal_init=1,nodiscard', image]);
  await mount(statSync(folder));
  rmdirSync(join(folder, 'lost+found'));
  // Otherwise a power cut would bring lost+found back, and some programs refuse such a data folder.
  const sync = (): Promise<void> => command('sync', ['-f', folder]);
  await sync();
  return {
    sync,
    close,
    async freeze() {
      await close();
      bytesBefore = sumFileBytes(folder);
      await command('cp', ['--sparse=auto', '--reflink=auto', image, frozen]);
    },
    async restore() {
      const before = statSync(folder);
      await command('umount', [folder]);
      rmSync(image);
      renameSync(frozen, image);
      await mount(before);
      return Math.max(0, bytesBefore - sumFileBytes(folder));
    },
    async fill() {
      const { bavail, bsize } = statfsSync(folder);
      // Some blocks are needed to manage the others. What then remains is written, because it must be full to the last block.
      await command('fallocate', ['-l', `${Math.floor(0.99 * bavail) * bsize}`, filler]);
      for (const bytes of [1024 * 1024, bsize]) appendUntilFull(filler, Buffer.alloc(bytes));
    },
    empty: () => rmSync(filler, { force: true }),
  };

  /** The folder keeps its owner and mode, for a node of another user. They are part of the set-up, so no power cut undoes them. */
  async function mount({ uid, gid, mode }: Stats): Promise<void> {
    await command('mount', ['-o', options, image, folder]);
    chownSync(folder, uid, gid);
    chmodSync(folder, mode);
    commits = setInterval(() => (committed = committed.then(commit)), COMMIT_MS).unref();
  }

  /** The fsync of any directory commits the journal. A failure only leaves changes unsynced. */
  async function commit(): Promise<void> {
    const directory = await open(folder).catch(() => undefined);
    if (directory === undefined) return;
    // Under Yarn's Plug'n'Play, a file handle's own `sync` throws.
    await promisify(fsync)(directory.fd).catch(() => {});
    await directory.close();
  }

  function close(): Promise<void> {
    clearInterval(commits);
    return committed;
  }
}

function adminPath(): string {
  return `${process.env['PATH'] ?? ''}:/usr/sbin:/sbin`;
}

function appendUntilFull(file: string, bytes: Uint8Array): void {
  try {
    for (;;) appendFileSync(file, bytes);
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === 'ENOSPC')) throw error;
  }
}

function sumFileBytes(folder: string): number {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => name !== FILLER);
  const files = names.map((name) => lstatSync(join(folder, name)));
  return files.reduce((sum, stat) => sum + (stat.isFile() ? stat.size : 0), 0);
}

async function command(file: string, args: readonly string[]): Promise<void> {
  const { exitCode, stderr } = await loadExeca()(file, args, { reject: false, stdin: 'ignore', env: { PATH: adminPath() } });
  if (exitCode === 0) return;
  throw new FaultlineError(
    'no-disk-image',
    `A node needs a disk of its own, to lose power. Expected \`${file} ${args.join(' ')}\` to succeed; got: ${stderr}`,
  );
}
