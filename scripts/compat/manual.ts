/** The files of a release that its users read and copy. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export interface TextFile {
  /** Relative to the checkout. */
  readonly path: string;
  readonly text: string;
}

export function pagesOf(checkout: string): TextFile[] {
  return filesOf(checkout, /(?<!CHANGELOG)\.md$/);
}

/** Without what was installed or built, and without the fixtures of earlier releases. */
export function filesOf(checkout: string, pattern: RegExp, folder = ''): TextFile[] {
  return readdirSync(join(checkout, folder), { withFileTypes: true }).flatMap((entry): TextFile[] => {
    const path = join(folder, entry.name);
    if (entry.isDirectory())
      return ['node_modules', 'dist', 'results', 'releases'].includes(entry.name) ? [] : filesOf(checkout, pattern, path);
    return entry.isFile() && pattern.test(path) ? [{ path, text: readFileSync(join(checkout, path), 'utf8') }] : [];
  });
}
