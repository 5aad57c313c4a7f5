/** Systems that are loaded when they are first used, so that a new system does not slow the commands that do not name it. */
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { packageUrl, type System } from '../core/index.ts';

/** `keys` and `has` load no system, `get` loads one, and an iteration loads all. */
export function lazySystems<T>(keys: Iterable<string>, load: (key: string) => T | undefined): ReadonlyMap<string, T> {
  const known = new Set(keys);
  const get = (key: string): T | undefined => (known.has(key) ? load(key) : undefined);
  const all = (): Map<string, T> => new Map([...known].map((key) => [key, load(key) as T]));
  return {
    size: known.size,
    keys: () => known.keys(),
    has: (key) => known.has(key),
    get,
    values: () => all().values(),
    entries: () => all().entries(),
    forEach: (visit) => all().forEach(visit),
    [Symbol.iterator]: () => all().entries(),
  };
}

/**
 * The built-in systems as the bundled program has them: `scripts/bundle.mjs` puts this in place of `nodes/index.ts`. Systems are looked up
 * by synchronous code, so they are loaded with `require`. `folders` has the folder of each system, by its name.
 */
export async function bundledSystems(folders: Readonly<Record<string, string>>): Promise<ReadonlyMap<string, System>> {
  const names = Object.keys(folders);
  const urlOf = (name: string): URL => packageUrl(`dist/${folders[name]}/system.js`);
  const require = createRequire(import.meta.url);
  const modules = new Map<string, object>();
  // Node 21 and Node 22 before 22.12 cannot require an ES module, so they load all systems at the start.
  if (!process.features.require_module) for (const name of names) modules.set(name, await import(urlOf(name).href));
  return lazySystems(names, (name) => {
    const exported: object = modules.get(name) ?? require(fileURLToPath(urlOf(name)));
    modules.set(name, exported);
    return Object.values(exported).find((each) => each?.name === name);
  });
}
