import { createServer } from 'node:http';

async function record(id) {
  for (let attempt = 1; attempt <= 3; attempt += 1) {
    try {
      const reply = await fetch(`${process.env.LEDGER}/entries/${id}`, { method: 'POST', signal: AbortSignal.timeout(500) });
      if (reply.ok) return true;
    } catch {
      // The connection broke, or the ledger was too slow. Try again.
    }
  }
  return false;
}

createServer(async (request, response) => {
  const id = request.url.split('/')[2];
  response.statusCode = (await record(id)) ? 200 : 503;
  response.end();
}).listen(Number(process.env.PORT), '127.0.0.1');
