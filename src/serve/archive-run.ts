import { closeSync, fstatSync, read } from 'node:fs';
import { pipeline, Readable } from 'node:stream';
import { promisify } from 'node:util';
import { createGzip } from 'node:zlib';
import { createTarPacker, type TarPackController } from 'modern-tar';
import { plural } from '../report/index.ts';
import { listRunFiles, openInside } from './runs/run-files.ts';
import type { ListedRun } from './runs/run-index.ts';

/** Files that are not in the archive. `running.json` names a process of this machine. */
const leftOut: readonly string[] = ['running.json'];
const CHUNK_BYTES = 64 * 1024;
const readAt = promisify(read);

/**
 * Packs a run into one `.tar.gz` while it is sent. Nothing is written to disk, and files of any size pass through a bounded buffer. If the
 * run is still in progress, each file has the length that it had when it was opened. `NOT-IN-THIS-ARCHIVE` says what else is missing.
 */
export function archiveRun(root: string, run: Pick<ListedRun, 'dir' | 'name'>): Readable {
  const { readable, controller } = createTarPacker();
  addRun(controller, root, run).catch((error: unknown) => controller.error(error));
  // The caller gets errors from the returned stream.
  return pipeline(Readable.from(readable, { objectMode: false }), createGzip({ level: 6 }), () => {});
}

async function addRun(tar: TarPackController, root: string, { dir, name }: Pick<ListedRun, 'dir' | 'name'>): Promise<void> {
  const { files, omitted, linkedCount } = listRunFiles(dir);
  for (const { path } of files) {
    const opened = leftOut.includes(path) ? undefined : openInside(root, dir, path);
    if (opened !== undefined) await addFile(tar, `${name}/${path}`, opened.fd, opened.bytes).finally(() => closeSync(opened.fd));
  }
  const missing = [
    ...(omitted ? ['There are more files than an archive may contain.'] : []),
    ...(linkedCount > 0 ? [`${plural(linkedCount, 'file')} with a second name (hard links) left out`] : []),
  ];
  if (missing.length > 0) {
    const note = Buffer.from(`${missing.join('\n')}\n`);
    const body = tar.add({ name: `${name}/NOT-IN-THIS-ARCHIVE`, size: note.length }).getWriter();
    await body.write(note);
    await body.close();
  }
  tar.finalize();
}

/** Writes exactly `size` bytes. If the file has become shorter, zeros fill the rest. Rejects if the client disconnects. */
async function addFile(tar: TarPackController, name: string, fd: number, size: number): Promise<void> {
  const body = tar.add({ name, size, mtime: fstatSync(fd).mtime }).getWriter();
  for (let position = 0; position < size; position += CHUNK_BYTES) {
    const chunk = Buffer.alloc(Math.min(CHUNK_BYTES, size - position));
    await readAt(fd, chunk, 0, chunk.length, position);
    await body.write(chunk);
  }
  await body.close();
}
