/**
 * Closes tickets after each message, and after each reconnect, since messages may have been
 * missed. The buggy version hangs when it subscribes again.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { connectRedis } from '../../applications/shared/redis.mjs';
import { load, logError } from '../shared/package.mjs';
import { wakeable } from '../shared/wakeable.mjs';

const store = connectRedis();
const wake = wakeable(() => store.sunionstore('closed', 'tickets'));

const client = load('under-test').createClient({
  url: process.env.REDIS,
  socket: { connectTimeout: 1000, reconnectStrategy: () => 100 },
});
client.on('error', logError);
await client.connect();
client.on('ready', wake);
while (!(await subscribe())) await delay(200);
wake();

function subscribe() {
  return client.subscribe('opened', wake).then(() => true, logError);
}
