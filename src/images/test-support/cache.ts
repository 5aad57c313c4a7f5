import { once } from 'node:events';
import * as fs from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, vi } from 'vitest';
import { sha256Digest } from '../manifests.ts';

/** Gives each test of a file an empty folder with its own cache, and an engine without images in place of the machine's. */
export function useScratch(): (...names: string[]) => string {
  let folder = '';
  const engine = createServer((_, response) => response.writeHead(404).end('{}'));
  beforeEach(async () => {
    folder = fs.mkdtempSync(join(tmpdir(), 'faultline-images-'));
    vi.stubEnv('XDG_CACHE_HOME', join(folder, 'cache'));
    vi.stubEnv('DOCKER_HOST', `unix://${folder}/engine.sock`);
    await once(engine.listen(`${folder}/engine.sock`), 'listening');
  });
  afterEach(() => {
    vi.unstubAllEnvs();
    engine.close();
    fs.rmSync(folder, { recursive: true, force: true });
  });
  return (...names) => join(folder, ...names);
}

/** What each path below `root` is: `/` for a folder, `-> TARGET` for a link, or the text of a file. */
export function contentsOf(root: string): Record<string, string> {
  const textOf = (path: string, stats: fs.Stats) =>
    stats.isDirectory() ? '/' : stats.isSymbolicLink() ? `-> ${fs.readlinkSync(path)}` : fs.readFileSync(path, 'latin1');
  return Object.fromEntries(walk(root).map(([name, stats]) => [name, textOf(join(root, name), stats)]));
}

/** Also the modes, the times of files and links, and the first name of each inode. */
export function detailsOf(root: string): string[] {
  const contents = contentsOf(root);
  const all = walk(root);
  return all.map(([name, stats]) => {
    const firstName = all.find(([, other]) => other.ino === stats.ino)?.[0];
    return [name, stats.mode.toString(8), stats.isDirectory() ? '' : stats.mtimeMs, firstName, sha256Digest(contents[name] ?? '')].join(
      ' ',
    );
  });
}

function walk(root: string, folder = ''): [name: string, stats: fs.Stats][] {
  const names = fs.readdirSync(join(root, folder)).sort();
  return names.flatMap((child): [string, fs.Stats][] => {
    const name = join(folder, child);
    const stats = fs.lstatSync(join(root, name));
    return [[name, stats], ...(stats.isDirectory() ? walk(root, name) : [])];
  });
}
