/** Opens a host for the length of one connection. */
import { Connection } from './connection.ts';
import { ContainerHost } from './container-host.ts';
import { hostLost, type Loss } from './errors.ts';
import { AgentHost } from './host.ts';
import { Jobs } from './jobs.ts';
import { startAgent } from './opening.ts';
import type { Host, HostSettings } from './types.ts';

/** Checks the mark, takes the lock, and finishes what an earlier run has left. If it rejects, `lost` is never called. */
export function openHost(settings: HostSettings): Promise<Host> {
  return connectAgent(settings, (loss) => settings.lost(hostLost(settings, loss)));
}

/** Like `openHost`, but with `lost` in place of that of the settings. */
export async function connectAgent(settings: HostSettings, lost: (loss: Loss) => void): Promise<AgentHost> {
  const connection = new Connection(settings);
  try {
    if (connection.pid !== undefined) settings.started?.(connection.pid);
    const opening = await startAgent(connection, settings);
    connection.beginLease();
    const { container } = settings;
    const jobs = new Jobs(connection, settings);
    const host = container === undefined ? new AgentHost(jobs, settings, opening) : new ContainerHost(jobs, settings, opening, container);
    await host.inspect();
    connection.onLoss(lost);
    return host;
  } catch (error) {
    await connection.end();
    throw error;
  }
}
