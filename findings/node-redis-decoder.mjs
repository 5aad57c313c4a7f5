// A connection ends within an array. node-redis 4 keeps that array, and never returns the next one.
import { once } from 'node:events';
import { createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { createClient } from 'redis';

const server = createServer((socket) => {
  socket.on('data', (chunk) => {
    for (const command of String(chunk).split(/^\*/m).slice(1)) {
      if (command.includes('first')) socket.end('*2\r\n$3\r\nold\r\n');
      else socket.write(command.includes('second') ? '*1\r\n$3\r\nnew\r\n' : '+OK\r\n');
    }
  });
}).listen(0, '127.0.0.1');
await once(server, 'listening');

const client = createClient({ url: `redis://127.0.0.1:${server.address().port}` });
client.on('error', () => {});
await client.connect();
await client.lRange('first', 0, -1).catch((error) => console.log(`first: ${error.message}`));
console.log('second, expected [ new ]:', await Promise.race([client.lRange('second', 0, -1), sleep(3000, 'no answer')]));
process.exit(0);
