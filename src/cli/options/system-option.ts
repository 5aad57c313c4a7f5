/** Loads the system of the `--system` option. This is not part of `options.ts`, because `--help` must not load any system. */
import { badInput, findSystem, type ResolvedSystem } from '../../core/index.ts';
import { builtInSystems, type OpenedSystems, openSystems, type SystemRef } from '../../run/index.ts';
import { isLikePath, isModulePath, moduleFrom } from '../../suite/index.ts';

/** Resolves `--system`: a name, or a path relative to the working folder. A module that cannot be loaded is bad usage. */
export async function systemNamed(text: string): Promise<SystemRef> {
  if (isLikePath(text)) throw badInput('unknown-system', `--system: expected a path to begin with ./ or ../, got "${text}"`);
  if (!isModulePath(text)) {
    if (builtInSystems.has(text)) return { name: text };
    const names = [...builtInSystems.keys()].join(', ');
    throw badInput('unknown-system', `--system: expected a system (${names}) or the path of a module, like ./mine.mjs, got "${text}"`);
  }
  const from = moduleFrom('', text);
  const opened = await openSystems([from]);
  requireModules(opened, '--system');
  return { name: opened.systems.get(from)?.name ?? text, from };
}

/** The loaded system that `--system` names. */
export async function openedSystem(text: string): Promise<ResolvedSystem> {
  const ref = await systemNamed(text);
  const { systems } = await openSystems(ref.from === undefined ? [] : [ref.from]);
  const system = findSystem(systems, ref);
  if (system === undefined) throw badInput('unknown-system', `--system: expected a system, got "${text}"`);
  return system;
}

/** For modules that options name: the first one that cannot be loaded is bad usage. */
function requireModules({ failures }: OpenedSystems, option: string): void {
  for (const { code, message } of failures.values()) throw badInput(code, `${option}: ${message}`);
}
