/** The bug: the orders whose mail is still to be sent are listed only in memory. The twin finds them in the database. */
import { forever } from '../shared/forever.mjs';
import { call, serve } from '../shared/http.mjs';
import { openPool } from '../shared/postgres.mjs';
import { hasBug } from '../shared/variant.mjs';

const pool = openPool();
const outbox = new Set();

serve({
  'POST /orders': async ([id]) => {
    await pool.query('insert into orders (id) values ($1)', [id]);
    outbox.add(id);
  },
});

await forever(250, async () => {
  const ids = hasBug ? [...outbox] : (await pool.query('select id from orders where not mailed')).rows.map(({ id }) => id);
  if (ids.length === 0) return;
  await call('PUT', `${process.env.MAILER}/records`, Object.fromEntries(ids.map((id) => [id, { id: Number(id) }])));
  await pool.query('update orders set mailed = true where id = any($1)', [ids]);
  for (const id of ids) outbox.delete(id);
});
