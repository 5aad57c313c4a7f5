/** What `doctor` makes of the statuses and answers of a store. */
import { afterAll, expect, it } from 'vitest';
import { makeFolder, runBuilt } from '../support/test-cli.ts';
import { writeSmallSystem } from '../support/test-small-system.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const inMemory = 'tolerates: () => false';

async function doctor(system: Parameters<typeof writeSmallSystem>[2], suite: object = {}) {
  writeSmallSystem(folder.path, 'mine', { fields: inMemory, ...system }, suite);
  const { code, stdout, stderr } = await runBuilt(folder.path, 'doctor', 'mine.yaml');
  return { code, output: stdout + stderr };
}

it.each([
  ['store.size', false],
  ['0', true],
])('compares the whole of a long status that ends with %s', async (end, isConstant) => {
  const atOperation = `if (request.url === '/long') return response.end(JSON.stringify([...Array(400).keys(), ${end}]))`;
  const { code, output } = await doctor({ atOperation, fields: `${inMemory}, status: '/long'` });
  expect(output.includes('is the same as before the first change'), output).toBe(isConstant);
  expect(code, output).toBe(0);
});

it.each([
  ['an error page', 'write', "response.writeHead(500).end('No space')", 'the status 500 and the body "No space".'],
  ['JSON without the value', 'read', 'response.end(JSON.stringify({ data: 1 }))', 'the status 200 and the body {"data":1}.'],
  ['JSON at which result throws', 'write', "response.end('null')", 'the status 200 and the body null.'],
  ['a text without a length', 'write', "request.socket.end('HTTP/1.0 200 OK\\r\\n\\r\\nSto')", '"Sto". It had no Content-Length'],
])('shows an answer that it cannot use: %s', async (_, f, answer, shown) => {
  const { code, output } = await doctor({ atOperation: `if (request.url.includes('%22${f}%22')) return ${answer}` });
  expect(output).toContain(shown);
  expect(code, output).toBe(255);
});

it.each([
  ['null', /^ok +a cas from null sets a key/m, 0],
  ['undefined', /^no +a cas from null sets a key.*\n.*precondition-failed.*\n.*the status 409/m, 255],
])('tries a cas from null on a store whose missing keys are %s', async (missing, shown, exitCode) => {
  const atOperation = `const sent = JSON.parse(decodeURIComponent(request.url.slice(1)));
    if (sent.f === 'cas' && (store.get(sent.key) ?? ${missing}) !== sent.value[0]) return response.writeHead(409).end('differs');
    if (sent.f === 'cas') store.set(sent.key, sent.value[1])`;
  const fields = `${inMemory}, client: httpClient({
    request: (operation) => ({ method: 'POST', path: '/' + encodeURIComponent(JSON.stringify(operation)) }),
    result: (_, { status, body }) => (status === 200 ? ok(body.value) : { type: 'error', error: 'precondition-failed' }),
  })`;
  const { code, output } = await doctor({ atOperation, fields }, { workload: 'register' });
  expect(output).toMatch(shown);
  expect(code, output).toBe(exitCode);
});

it('gives each operation an identity of its own', async () => {
  const atOperation = `if (seen.has(request.headers.identity)) return response.end('{"value":"repeat"}');
    seen.add(request.headers.identity)`;
  const fields = `${inMemory}, client: httpClient({
    request: (operation, identity) => ({
      method: 'POST',
      path: '/' + encodeURIComponent(JSON.stringify(operation)),
      headers: { identity: JSON.stringify(identity) },
    }),
    result: (_, { body }) => ok(body.value),
  })`;
  const { code, output } = await doctor({ atStart: 'const seen = new Set()', atOperation, fields });
  expect(code, output).toBe(0);
});

it('does not blame the module if a write becomes visible late', async () => {
  const atOperation = `if (store.size > 0 && request.url.includes('%22read%22') && staleCount++ < 2) return response.end('{"value":null}')`;
  const { code, output } = await doctor({ atStart: 'let staleCount = 0', atOperation });
  expect(output).toMatch(/the first read after `write` was stale\n +It returned null/);
  expect(code, output).toBe(0);
});

/** The server logs its writes. After a restart, it has its data only once it has called `replay`. */
const withLog = `const log = dataFolder + '/log';
  fs.appendFileSync(log, '');
  const pending = fs.readFileSync(log, 'utf8').split('\\n').filter(Boolean);
  const apply = store.set.bind(store);
  const replay = () => pending.splice(0).forEach((line) => apply(...JSON.parse(line)));
  store.set = (...pair) => { fs.appendFileSync(log, JSON.stringify(pair) + '\\n'); apply(...pair); }`;

it.each([
  ['after some reads', 'if (count > 3) replay()', true],
  ['at the next write', "if (request.url.includes('write')) replay()", true],
  ['before it serves reads', "if (count > 3) replay(); if (pending.length > 0) return response.writeHead(503).end('loading')", false],
])('waits for a store that replays its log %s', async (_, atOperation, isStale) => {
  const { code, output } = await doctor({ atStart: withLog, atOperation, fields: "tolerates: (kind) => kind === 'kill'" });
  expect(output).toContain('ok    the data has survived the kill');
  expect(/^found a read after the restart was stale\n +It returned null/m.test(output), output).toBe(isStale);
  expect(output).not.toContain('only in memory');
  expect(code, output).toBe(isStale ? 1 : 0);
});
