/** Connections to Redis, and the driver for the actions and queries of an application. */
import type { Redis, RedisOptions } from 'ioredis';
import type { Address, Driver } from '../../../src/core/index.ts';

export const driver: Driver = {
  language: 'redis',
  urlInImage(_env, command) {
    const password = command.includes('--requirepass') ? command[command.indexOf('--requirepass') + 1] : undefined;
    return password ? `redis://default:${encodeURIComponent(password)}@{address}` : 'redis://{address}';
  },
  async open(url) {
    const { hostname, port, username, password, pathname, searchParams } = new URL(url);
    const db = searchParams.get('db') ?? pathname.replace(/^\/|\/$/g, '');
    if (!/^\d*$/.test(db)) throw new Error(`expected the number of a database in the URL, got "${db}"`);
    const login = password === '' ? {} : { username: decodeURIComponent(username), password: decodeURIComponent(password) };
    // With protocol 3, the library takes the refusal of a server in protected mode for a harmless warning.
    const connection = await connect({ host: hostname, port: Number(port) }, { ...login, db: Number(db), protocol: 2 });
    return {
      // The library changes the replies to some commands, but only if their names are in lower case.
      query: ([name = '', ...args]) => replyTo(connection, name.toUpperCase(), args).catch((cause) => Promise.reject(withCode(cause))),
      isPrimary: async () => (await connection.role())[0] === 'master',
      meaningOf: (cause) =>
        Object(cause).code === 'READONLY' ? 'not-leader' : Object(cause).code === 'EXECABORT' ? 'rolled-back' : undefined,
      close: () => connection.disconnect(),
    };
  },
};

/** The commands that answer in pages, with the place of the cursor among their arguments. */
const cursorPlaces: Readonly<Record<string, number>> = { SCAN: 0, SSCAN: 1, HSCAN: 1, ZSCAN: 1 };

/** Redis sends fields and values, or members and scores, as one flat list. They become an object, or a list of pairs. */
async function replyTo(connection: Redis, name: string, args: readonly string[]): Promise<unknown> {
  const cursorPlace = cursorPlaces[name];
  const reply = cursorPlace === undefined ? await connection.call(name, ...args) : await allPages(connection, name, args, cursorPlace);
  if (name === 'EXEC' && reply === null) throw Object.assign(new Error('a watched key has changed'), { code: 'EXECABORT' });
  if (!Array.isArray(reply)) return reply;
  // A script may return an error among its results.
  const failure = reply.flat(Number.POSITIVE_INFINITY).find((each) => each instanceof Error);
  if (failure !== undefined) throw new Error(`the reply contains an error: ${failure.message}`);
  const hasOption = (option: string): boolean => args.slice(2).some((arg) => arg.toUpperCase() === option);
  const isHash = name === 'HGETALL' || name === 'CONFIG' || (name === 'HSCAN' && !hasOption('NOVALUES'));
  if (isHash) return Object.fromEntries(pairsOf(reply));
  // A scan may return an element several times.
  if (name === 'ZSCAN') return [...new Map(pairsOf(reply))];
  if (cursorPlace !== undefined) return [...new Set(reply)];
  const hasScores = /^Z(?:(?:REV)?RANGE(?:BYSCORE)?|RANDMEMBER|UNION|INTER|DIFF)$/.test(name) && hasOption('WITHSCORES');
  return hasScores || /^ZPOP(?:MIN|MAX)$/.test(name) || (name === 'HRANDFIELD' && hasOption('WITHVALUES')) ? pairsOf(reply) : reply;
}

/** One page would hide the other elements, and its cursor would look like one. */
async function allPages(connection: Redis, name: string, args: readonly string[], cursorPlace: number): Promise<unknown[]> {
  const pages: unknown[][] = [];
  for (let next = args; ; ) {
    const [cursor, page] = (await connection.call(name, ...next)) as [string, unknown[]];
    pages.push(page);
    if (cursor === '0') return pages.flat();
    next = args.map((arg, i) => (i === cursorPlace ? cursor : arg));
  }
}

function pairsOf(flat: readonly unknown[]): [unknown, unknown][] {
  return Array.from({ length: flat.length / 2 }, (_, i) => [flat[2 * i], flat[2 * i + 1]]);
}

/** In the protocol, the first word of an error is its kind: `WRONGTYPE`, `READONLY`, `ERR`. */
function withCode(cause: unknown): unknown {
  return cause instanceof Error && cause.name === 'ReplyError' ? Object.assign(cause, { code: cause.message.split(' ')[0] }) : cause;
}

export async function connect(
  { host, port }: Address,
  options: Pick<RedisOptions, 'username' | 'password' | 'db' | 'protocol'> = {},
): Promise<Redis> {
  // Loaded here, because no other system needs it.
  const library = await import('ioredis');
  const connection = new library.Redis({
    ...options,
    host,
    port,
    lazyConnect: true,
    disableClientInfo: true,
    enableReadyCheck: false,
    // Nothing is repeated: a repeated write would have a second effect.
    retryStrategy: () => null,
    maxRetriesPerRequest: 0,
    autoResendUnfulfilledCommands: false,
    enableOfflineQueue: false,
  });
  // Only this event says why a login has failed, or that the library has stayed in database 0. Later, each command reports its own error.
  let failure: unknown;
  const note = (cause: unknown): void => {
    failure ??= cause;
  };
  await connection.on('error', note).connect().catch(note);
  if (failure === undefined) return connection;
  if (connection.status !== 'end') connection.disconnect();
  throw failure;
}
