// Passes each payment on to the ledger, and tries again if the connection breaks.
import { createServer } from 'node:http';

const { PORT, LEDGER } = process.env;
const ATTEMPTS = 3;

async function record(id) {
  for (let attempt = 1; attempt <= ATTEMPTS; attempt += 1) {
    try {
      const response = await fetch(`${LEDGER}/entries/${id}`, { method: 'POST', signal: AbortSignal.timeout(500) });
      await response.text();
      if (response.ok) return true;
    } catch {
      // The ledger may or may not have stored it.
    }
  }
  return false;
}

createServer(async (request, response) => {
  const [, route, id] = request.url.split('/');
  if (route === 'payments' && !(await record(id))) response.statusCode = 503;
  response.end();
}).listen(Number(PORT), '127.0.0.1');
