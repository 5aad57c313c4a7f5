/** A command whose runs need private namespaces starts again inside them. This process then only passes on signals and the exit code, and fetches images. */
import { spawn } from 'node:child_process';
import { canUseNamespaces, commandInNamespaces, isInNamespaces, namespacesUnavailable } from '../cluster/namespaces/index.ts';
import { type WorldName, worldNamed } from '../core/index.ts';
import { fetchingFor } from '../images/index.ts';
import { standInFor } from './start-again.ts';

/** Returns only if this process can run these worlds itself. Call it before the command prints or writes anything. */
export async function enterWorld(...worlds: readonly (WorldName | undefined)[]): Promise<void> {
  if (!worlds.some((world) => worldNamed(world).privateNamespaces) || isInNamespaces()) return;
  const possible = canUseNamespaces();
  if (possible !== true) throw namespacesUnavailable(possible);
  const { file, args } = commandInNamespaces([process.execPath, ...process.execArgv, ...process.argv.slice(1)]);
  // The `ipc` channel closes when this process ends, for whatever reason; the command then ends cleanly.
  const child = fetchingFor((variables) =>
    spawn(file, args, { stdio: ['inherit', 'inherit', 'inherit', 'ipc'], env: { ...process.env, ...variables } }),
  );
  await standInFor(child);
}
