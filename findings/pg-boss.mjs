// The server ends the connection on which pg-boss 10 completes a job. The process crashes, in spite of its error listener.
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import PgBoss from 'pg-boss';

const url = process.argv[2];
const admin = new pg.Client(url);
await admin.connect();
const boss = new PgBoss(url).on('error', (error) => console.log(`handled: ${error.message}`));
await boss.start();
await boss.createQueue('jobs');
await boss.send('jobs', {});

// The lock keeps the completing statement open.
await boss.work('jobs', async () => void (await admin.query('begin; lock table pgboss.job')));
await sleep(4000);
await admin.query('select pg_terminate_backend(pid) from pg_locks where not granted; rollback');
await sleep(1000);
console.log('survived');
process.exit(0);
