import pg from 'pg';

export const settings = { connectionString: process.env.DB, connectionTimeoutMillis: 2000, query_timeout: 2000 };

/** A pool that connects on demand, and survives the loss of its connections. */
export function openPool(options = {}) {
  const pool = new pg.Pool({ ...settings, ...options });
  pool.on('error', (error) => console.log(`idle connection: ${error.message}`));
  // A connection that is in use reports its error to the query too.
  pool.on('connect', (client) => client.on('error', () => {}));
  return pool;
}
