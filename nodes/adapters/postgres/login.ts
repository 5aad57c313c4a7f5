/** How clients and probes log in to a server that Faultline has not started. Settings of a run are stored, so credentials are none of them. */
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { type ConnectionOptions, checkServerIdentity } from 'node:tls';
import type { ClientConfig } from 'pg';
import { badInput } from '../../../src/core/index.ts';
import { superuser } from './server.ts';

/** The driver takes what is left out here from the user's PG* variables. */
export const localLogin: ClientConfig = { user: superuser, database: 'postgres', ssl: false, options: '-c search_path=public' };

/** `host`: the server's own. The driver itself reads PGPASSWORD and PGOPTIONS. */
export function attachedLogin(host: string, env: NodeJS.ProcessEnv = process.env): ClientConfig {
  return { user: env['PGUSER'] || superuser, database: env['PGDATABASE'] || 'postgres', ssl: tlsOptions(host, env) };
}

/** The modes mean what they do in libpq. The driver has other meanings, and would expect a certificate for the proxy that a client dials. */
function tlsOptions(host: string, env: NodeJS.ProcessEnv): ConnectionOptions | false {
  const mode = env['PGSSLMODE'] || 'disable';
  if (mode === 'disable') return false;
  if (!['require', 'verify-ca', 'verify-full'].includes(mode))
    throw badInput('bad-config', `PGSSLMODE: expected disable, require, verify-ca or verify-full, got "${mode}"`);
  const authority = env['PGSSLROOTCERT'];
  return {
    ...(authority && authority !== 'system' && { ca: readFileSync(authority) }),
    ...(isIP(host) === 0 && { servername: host }),
    rejectUnauthorized: mode !== 'require' || Boolean(authority),
    checkServerIdentity: (_dialled, certificate) => (mode === 'verify-full' ? checkServerIdentity(host, certificate) : undefined),
  };
}
