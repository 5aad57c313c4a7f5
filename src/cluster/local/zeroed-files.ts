/** Keeps copies of files in which a power cut has left zeros. A recovery that misreads them usually changes the file too. */
import { lstatSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { defined, orUndefined } from '../../core/index.ts';
import type { NodeLoss } from '../capabilities.ts';
import type { DiskOwner } from './node-disks.ts';

const FOLDER = 'zeroed';
const RUN_BYTES_MAX = 4 * 2 ** 20;
/** With the number and the node before it, a name stays below the limit of file systems. */
const NAME_CHARS_MAX = 150;

export class ZeroedFiles {
  readonly #runFolder: string;
  #count = 0;
  #bytes = 0;

  constructor(runFolder: string) {
    this.#runFolder = runFolder;
  }

  /** Returns the loss with the paths of the copies. A file that cannot be copied gets none, and the run goes on. */
  keep(owner: DiskOwner, loss: NodeLoss): NodeLoss {
    const files = loss.files?.map((lost) => {
      const copy = lost.hasZeros ? orUndefined(() => this.#copy(owner, lost.file)) : undefined;
      return { ...lost, ...defined({ copy }) };
    });
    return { ...loss, ...defined({ files }) };
  }

  #copy({ node, dataFolder }: DiskOwner, file: string): string | undefined {
    const source = join(dataFolder, file);
    const stats = lstatSync(source);
    if (!stats.isFile() || this.#bytes + stats.size > RUN_BYTES_MAX) return undefined;
    this.#count += 1;
    this.#bytes += stats.size;
    const copy = join(FOLDER, `${this.#count}-${node}-${portableName(file)}`);
    mkdirSync(join(this.#runFolder, FOLDER), { recursive: true });
    writeFileSync(join(this.#runFolder, copy), readFileSync(source));
    return copy;
  }
}

/** A colon, or another character that NTFS forbids, would fail the upload of the whole results as a CI artifact. */
function portableName(file: string): string {
  return basename(file)
    .replace(/[^\w.+=@-]/g, '_')
    .slice(-NAME_CHARS_MAX);
}
