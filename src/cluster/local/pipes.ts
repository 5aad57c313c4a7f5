/**
 * Pipes for a node's standard input and output. Those of `child_process` are sockets, with which a program cannot open /dev/stdin or
 * /dev/stdout, as shell scripts often do.
 */
import { spawnSync } from 'node:child_process';
import { chownSync, closeSync, constants, openSync, rmSync } from 'node:fs';
import { Socket } from 'node:net';
import { join } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import type { NodeUser } from './node-user.ts';

const { O_RDONLY, O_WRONLY, O_NONBLOCK } = constants;

/** The harness's ends. */
export interface Pipes {
  readonly input: Writable;
  readonly output: Readable;
}

interface OpenedPipes extends Pipes {
  /** The node's ends. The caller closes them once the node has them. */
  readonly descriptors: readonly [input: number, output: number];
}

/** Their names exist in `folder` only during this call. Undefined if the platform or the file system has no named pipes that Node can poll. */
export function openPipes(folder: string, name: string, user: NodeUser | undefined): OpenedPipes | undefined {
  const inputPath = join(folder, `${name}.input`);
  const outputPath = join(folder, `${name}.output`);
  return withNamedPipes([inputPath, outputPath], user, () => {
    // An end can be opened for writing only while another is open for reading.
    const reader = openSync(inputPath, O_RDONLY | O_NONBLOCK);
    const input = new Socket({ fd: openSync(inputPath, O_WRONLY), readable: false, writable: true });
    const output = new Socket({ fd: openSync(outputPath, O_RDONLY | O_NONBLOCK), readable: true, writable: false });
    const descriptors = [openSync(inputPath, O_RDONLY), openSync(outputPath, O_WRONLY)] as const;
    closeSync(reader);
    return { input, output, descriptors };
  });
}

/** Makes pipes that exist at these paths while `open` runs. They belong to the user, who can then open them again through /proc. */
export function withNamedPipes<Opened>(paths: readonly string[], user: NodeUser | undefined, open: () => Opened): Opened | undefined {
  if (process.platform !== 'linux') return undefined;
  try {
    if (spawnSync('mkfifo', ['-m', '600', ...paths]).status !== 0) return undefined;
    if (user !== undefined) for (const path of paths) chownSync(path, user.uid, user.gid);
    return open();
  } finally {
    for (const path of paths) rmSync(path, { force: true });
  }
}
