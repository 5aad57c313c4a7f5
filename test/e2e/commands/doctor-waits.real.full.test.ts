/** What `doctor` waits for and tolerates, each beside the mistake that it must still report. */
import { afterAll, expect, it } from 'vitest';
import { makeFolder } from '../support/cli.ts';
import { doctorIn, inMemory } from './support/doctor.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const doctor = doctorIn.bind(undefined, folder.path);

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

it('does not blame the module if a write becomes visible late', async () => {
  const atOperation = `if (store.size > 0 && request.url.includes('%22read%22') && staleCount++ < 2) return response.end('{"value":null}')`;
  const { code, output } = await doctor({ atStart: 'let staleCount = 0', atOperation });
  expect(output).toMatch(/the first read after `write` was stale\n +It returned null/);
  expect(code, output).toBe(0);
});

it('blames the module if a write never becomes visible', async () => {
  const { code, output } = await doctor({ atOperation: `if (request.url.includes('%22read%22')) return response.end('{"value":null}')` });
  expect(output).toContain('but the value is wrong then');
  expect(code, output).toBe(255);
});

it('repeats a write after a 503 in text, and names the declaration', async () => {
  const atOperation = `if (request.url.includes('%22write%22') && refusedCount++ < 2) return response.writeHead(503).end('starting')`;
  const fields = `${inMemory}, client: httpClient({
    request: (operation) => ({ method: 'POST', path: '/' + encodeURIComponent(JSON.stringify(operation)) }),
    result: (_, { status, body }) => (status === 200 ? ok(body.value) : { type: 'error', error: 'no-leader' }),
  })`;
  const { code, output } = await doctor({ atStart: 'let refusedCount = 0', atOperation, fields });
  expect(output).toContain('acceptsText: true');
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

it('reports a store that never replays its log', async () => {
  const { code, output } = await doctor({ atStart: withLog, fields: "tolerates: (kind) => kind === 'kill'" }, { convergence: '1s' });
  expect(output).toMatch(/^no +the data has survived the kill/m);
  expect(code, output).toBe(255);
});
