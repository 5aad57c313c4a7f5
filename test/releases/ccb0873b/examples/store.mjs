import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';

const [clientPort, peerPort, folder, primary] = process.argv.slice(2);
const isFollower = primary !== undefined;
const log = `${folder}/log`;

// A record is "key=value;". One that a crash has cut short lacks the semicolon, and is ignored.
let data = {};
if (existsSync(log)) for (const [, key, value] of readFileSync(log, 'utf8').matchAll(/^(\w+)=([\w.]+);/gm)) data[key] = value;

async function handle({ method, url }) {
  const [, key, value] = url.split('/');
  if (key === 'all') return data;
  if (isFollower && method === 'PUT') return askPrimary(method, url);
  if (method === 'PUT') {
    appendFileSync(log, `\n${key}=${value};`);
    data[key] = value;
  }
  return data[key] ?? null;
}

async function askPrimary(method, url) {
  const reply = await fetch(`http://${primary}${url}`, { method, signal: AbortSignal.timeout(500) });
  return reply.json();
}

async function follow() {
  data = await askPrimary('GET', '/all').catch(() => data);
  setTimeout(follow, 100);
}

function serve(request, response) {
  handle(request).then(
    (result) => response.end(JSON.stringify(result)),
    () => response.writeHead(502).end('null'),
  );
}

for (const port of [clientPort, peerPort]) createServer(serve).listen(Number(port), '127.0.0.1');
if (isFollower) follow();
