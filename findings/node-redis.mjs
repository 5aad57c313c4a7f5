import { createServer } from 'node:http';
import { createClient } from 'redis';

const redis = await createClient({ url: process.env.REDIS_URL }).on('error', console.error).connect();

createServer(async ({ url }, response) => {
  try {
    await redis.sAdd('orders', url.slice(1));
    response.end();
  } catch {
    response.writeHead(500).end();
  }
}).listen(process.env.PORT, '127.0.0.1');
