/**
 * A leader sends a diff from the last 500 transactions, which it has in memory, or from its log files. It sends a snapshot only if the files
 * after the first needed one are larger than a third of a snapshot (`LearnerHandler.syncFollower`). So this fault writes more than 500
 * transactions, and enough bytes to begin a new file, which has 1 MiB from the start. Other rejoins keep using both kinds of diff.
 */
import { setMaxListeners } from 'node:events';
import type { Json, ServiceFault } from '../../../src/core/index.ts';
import { inSession, type Server } from './commands.ts';
import { ANY_VERSION, type Session } from './session.ts';
import { LOG_SIZE_MAX_KIB } from './settings.ts';

const SESSION_COUNT = 20;
const WRITES_PER_SESSION = 30;
const TRANSACTIONS_IN_MEMORY = 500;
const FILLER_BYTES = Math.ceil((LOG_SIZE_MAX_KIB * 1024) / TRANSACTIONS_IN_MEMORY);

export const snapshot: ServiceFault = {
  description: 'overwrites a znode of its own until a server that is behind needs a snapshot',
  purpose: 'snapshot',
  isInstant: true,
  target: 'leader',
  timeoutMs: 60_000,
  begin: fillLog,
};

async function fillLog(server: Server & { readonly keyPrefix?: string }): Promise<Json> {
  // Each session listens to the signal, and Node warns of more than ten listeners.
  setMaxListeners(0, server.signal);
  const path = `/${server.keyPrefix ?? ''}faultline-filler`;
  await Promise.all(Array.from({ length: SESSION_COUNT }, () => inSession(server, (session) => writeFiller(session, path))));
  return { writes: SESSION_COUNT * WRITES_PER_SESSION };
}

async function writeFiller(session: Session, path: string): Promise<void> {
  const filler = 'x'.repeat(FILLER_BYTES);
  await session.create(path, '');
  for (let count = 0; count < WRITES_PER_SESSION; count += 1) await session.set(path, filler, ANY_VERSION);
}
