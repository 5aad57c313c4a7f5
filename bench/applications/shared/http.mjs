/** JSON over HTTP, for servers and their callers. */
import { Agent, createServer, request } from 'node:http';
import { json, text } from 'node:stream/consumers';

const agent = new Agent({ keepAlive: true });

/** A handler that throws this answers with its status. A call throws it for every status but 200. */
export class StatusError extends Error {
  constructor(status) {
    super(`status ${status}`);
    this.status = status;
  }
}

/** A route like `POST /orders` gets the rest of the path and the body. An unexpected error is answered with 503. */
export function serve(routes, port = process.env.PORT) {
  const server = createServer(async (incoming, response) => {
    try {
      const [, name, ...path] = incoming.url.split('/');
      const handle = routes[`${incoming.method} /${name}`];
      if (handle === undefined) throw new StatusError(404);
      const body = await text(incoming);
      const answer = await handle(path, body === '' ? undefined : JSON.parse(body));
      response.end(JSON.stringify(answer ?? null));
    } catch (error) {
      response.statusCode = error instanceof StatusError ? error.status : 503;
      response.end(JSON.stringify(error.message));
    }
  });
  server.keepAliveTimeout = 120_000;
  server.listen(Number(port), process.env.HOST);
}

/** Sends one request, and never repeats it. After the timeout it rejects with an `AbortError`. */
export function call(method, url, body, timeoutMs = 2000) {
  return new Promise((resolve, reject) => {
    const outgoing = request(url, { method, agent, signal: AbortSignal.timeout(timeoutMs) }, (response) => {
      json(response).then(
        (answer) => (response.statusCode === 200 ? resolve(answer) : reject(new StatusError(response.statusCode))),
        reject,
      );
    });
    outgoing.on('error', reject);
    outgoing.end(JSON.stringify(body));
  });
}
