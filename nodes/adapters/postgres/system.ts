import { badInput, type Client, type ClientContext, isJsonObject, type Json, type System } from '../../../src/core/index.ts';
import { defineSystem, type ProbeFunction, sameStatus } from '../../../src/system/index.ts';
import { ask, attachedDatabase, database, schemaStatements } from './client.ts';
import { driver, url } from './driver.ts';
import { failover } from './failover.ts';
import { attachedLogin, localLogin } from './login.ts';
import { plans } from './plans.ts';
import { defaultConfig, designatedPrimary, findPostgresProgram, launch, setUp } from './server.ts';

/**
 * An unmodified PostgreSQL (12 or newer). The first node begins as the primary, and the others are its streaming standbys. PostgreSQL never
 * replaces a primary by itself: the fault `failover` does what an operator would.
 */
export const postgres: System = defineSystem({
  name: 'postgres',
  description: 'PostgreSQL, alone or with synchronous streaming standbys: the unmodified program `postgres` of your distribution.',
  logPatterns: [/\b(?:PANIC|TRAP): /, /was terminated by signal (?:4|6|7|8|11):/],
  // The line "database system is shut down" would not do, because it also follows a failed start.
  stopPattern: /\breceived (?:smart|fast|immediate) shutdown request\b/,
  config: { ...defaultConfig, ...database.config },
  consistency(settings) {
    const level = database.consistency(settings);
    if (level !== 'serializable' || !settings.readsFromStandbys) return level;
    throw badInput('bad-config', 'isolation: expected at most repeatable-read with readsFromStandbys, since standbys refuse serializable');
  },
  version: (settings) => ({ file: findPostgresProgram(settings, 'postgres'), args: ['--version'] }),
  // PostgreSQL refuses to run as root. Not every installation has a user `postgres`.
  user: 'nobody',
  // SIGTERM would wait until all clients have left.
  stopSignal: 'SIGINT',
  setUp,
  launch,
  ready: (node) => probe(node, 'select 1'),
  async bootstrap(cluster) {
    const address = { host: cluster.host, port: cluster.ports(designatedPrimary(cluster)).client };
    for (const statement of schemaStatements()) await ask(address, statement, cluster.signal);
  },
  prepare: (cluster) => attachedDatabase(cluster.keyPrefix ?? '', cluster.hosts).prepare?.(cluster),
  status: (node) => probe(node, statusQuery(node.keyPrefix)),
  converged: sameStatus('data'),
  epochName: 'timeline',
  readStatus(body) {
    if (!isJsonObject(body)) return undefined;
    return body['standby'] === true ? { role: 'standby', leads: false } : { role: 'primary', leads: true, epoch: Number(body['timeline']) };
  },
  operations: ['read', 'write', 'cas', 'get', 'put', 'append', 'delete', 'add', 'remove', 'txn', 'predicate-txn', 'transfer'],
  otherWorkloads: ['register', 'kv', 'set'],
  faults: { failover },
  defaultFaults: ['partition-isolate', 'kill', 'pause', 'failover', 'power-cut'],
  plans,
  client: openClient,
  transport: 'stream',
  url,
  driver,
});

function statusQuery(keyPrefix = ''): string {
  return `
    select pg_is_in_recovery() as standby,
      case when not pg_is_in_recovery() then ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end as timeline,
      (select md5(coalesce(string_agg(key || '=' || value, ',' order by key), ''))
        from (select key, value from ${keyPrefix}kv union all select k, v from ${keyPrefix}faultline) as rows) as data`;
}

function probe({ host, ports, signal, keyPrefix }: Parameters<ProbeFunction>[0], statement: string): Promise<Json> {
  return ask({ host, port: ports.client }, statement, signal, keyPrefix === undefined ? localLogin : attachedLogin(host));
}

function openClient(context: ClientContext): Client {
  const { keyPrefix, hosts, hide } = context;
  if (keyPrefix === undefined) return database.client(context);
  // No message of ours has the password, but the output of a server or of a fault's command may.
  hide?.(process.env['PGPASSWORD'] ?? '');
  return attachedDatabase(keyPrefix, hosts).client(context);
}
