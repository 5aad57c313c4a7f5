import { serve } from '../shared/http.mjs';
import { openPool } from '../shared/postgres.mjs';

const pool = openPool();

serve({
  'POST /jobs': async ([id]) => {
    await pool.query("with job as (insert into jobs (id) values ($1) returning id) select pg_notify('jobs', '') from job", [id]);
  },
});
