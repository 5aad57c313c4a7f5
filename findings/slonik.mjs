import { createServer } from 'node:http';
import { createPool, sql } from 'slonik';

const pool = await createPool(process.env.DATABASE_URL);
await pool.query(sql.unsafe`create table if not exists orders (id bigint)`);

createServer(async ({ url }, response) => {
  try {
    await pool.query(sql.unsafe`insert into orders values (${url.slice(1)})`);
    response.end();
  } catch {
    response.writeHead(500).end();
  }
}).listen(process.env.PORT, '127.0.0.1');
