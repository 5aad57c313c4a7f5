/** The operations of `register`, `kv` and `set` as reads and versioned writes of znodes. Values are stored as JSON. */
import { badInput, type Json, type System } from '../../../src/core/index.ts';
import { type AttemptResult, error, keyValueClient } from '../../../src/system/index.ts';
import { ANY_VERSION, Session } from './session.ts';

/**
 * A server answers reads from its own copy, which may be stale. The setting `beforeReads` chooses what a client does about that. ZooKeeper
 * promises a linearizable read only after a write: a leader answers `sync` without asking a quorum whether it still leads.
 */
const barriers: Readonly<Record<string, (session: Session) => Promise<unknown>>> = {
  write: (session) => session.set('/', '', ANY_VERSION),
  sync: (session) => session.sync('/'),
  zxid: async () => {},
  nothing: async () => {},
};

export const client: System['client'] = keyValueClient<Session, { value: Json; version?: number }>(({ config, nodes }) => {
  const { beforeReads, writesAt = '' } = config;
  const barrier = Object.hasOwn(barriers, String(beforeReads)) ? barriers[String(beforeReads)] : undefined;
  if (barrier === undefined)
    throw badInput('bad-config', `beforeReads: expected one of ${Object.keys(barriers).join(', ')}, got ${JSON.stringify(beforeReads)}`);
  const writer = nodes.find((node) => node === writesAt);
  if (writesAt !== '' && writer === undefined)
    throw badInput('bad-config', `writesAt: expected one of ${nodes.join(', ')}, got ${JSON.stringify(writesAt)}`);
  const onlyReading = new WeakSet<Session>();
  const mayUse = beforeReads === 'zxid' ? followSessions() : () => true;
  return {
    async open(address, node) {
      const session = await Session.open(address);
      if (writer !== undefined && node !== writer) onlyReading.add(session);
      return session;
    },
    read: (session, key) =>
      barrier(session)
        .then(() => session.get(znodePath(key)))
        .then((znode) => {
          if (!mayUse(session)) return error('temporarily-unavailable');
          return znode === undefined ? { value: null } : { value: JSON.parse(znode.data), version: znode.version };
        }, ifReset('refused')),
    async writeIf(session, key, value, { version }) {
      if (writer !== undefined && onlyReading.has(session)) return error('not-leader', { hint: writer });
      const path = znodePath(key);
      const data = JSON.stringify(value);
      return (version === undefined ? session.create(path, data) : session.set(path, data, version)).catch(ifReset('reset'));
    },
    close: (session) => session.close(),
  };
});

/**
 * ZooKeeper's own client has one connection, and a server refuses it if the client has seen a later zxid. A client thread has a connection to
 * each server, so it makes that comparison when it changes from one to another. Within a connection, the order is the server's promise.
 */
function followSessions(): (session: Session) => boolean {
  let current: Session | undefined;
  return (session) => {
    if (current !== undefined && session.zxid < current.zxid) return false;
    current = session;
    return true;
  };
}

function znodePath(key: string): string {
  return `/key-${encodeURIComponent(key)}`;
}

/** A server closes all connections when it loses its quorum. */
function ifReset(meaning: 'refused' | 'reset'): (cause: unknown) => AttemptResult {
  return (cause) => {
    if (Object(cause).code === 'ECONNRESET') return error(meaning);
    throw cause;
  };
}
