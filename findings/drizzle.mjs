import { createServer } from 'node:http';
import { sql } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/node-postgres';
import pg from 'pg';

const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL });
pool.on('error', console.error).on('connect', (client) => client.on('error', console.error));
const db = drizzle(pool);
await db.execute(sql`create table if not exists orders (id bigint)`);

createServer(async ({ url }, response) => {
  try {
    await db.transaction((transaction) => transaction.execute(sql`insert into orders values (${url.slice(1)})`));
    response.end();
  } catch {
    response.writeHead(500).end();
  }
}).listen(process.env.PORT, '127.0.0.1');
