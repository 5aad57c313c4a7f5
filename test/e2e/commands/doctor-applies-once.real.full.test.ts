/** `doctor` sends a write twice to a store that declares `appliesOnce`. */
import { afterAll, expect, it } from 'vitest';
import { makeFolder, runBuilt } from '../support/cli.ts';
import { doctorIn, inMemory } from './support/doctor.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const HOLDS = /ok {4}`appliesOnce`: an `\w+` that is sent twice takes effect once/;
const NOT_TRIED = 'ok    `appliesOnce` was not tried';

const kv = { name: 'kv', keys: 1, mix: { get: 50, append: 50 } };
const counter = { name: 'counter', keys: 1 };

const client = `httpClient({
  request: (operation, identity) => ({ method: 'POST', path: '/' + encodeURIComponent(JSON.stringify({ ...operation, ...identity })) }),
  result: (_, { body }) => (body.error === undefined ? ok(body.value) : { type: 'error', error: body.error }),
})`;

interface Store {
  /** JavaScript that runs if the store has seen the session and sequence of a write. Without it, the write is applied again. */
  readonly atRepeat?: string;
  /** How long after its answer a repeat is applied. Later writes wait for it. */
  readonly lagMs?: number;
  readonly fields?: string;
}

function doctor(workload: object, { atRepeat = '', lagMs = 0, fields = 'appliesOnce: true' }: Store): ReturnType<typeof doctorIn> {
  const atStart = 'const seen = new Set(); let applied = Promise.resolve()';
  const atOperation = `{
    const { f, key, value, session, sequence } = JSON.parse(decodeURIComponent(request.url.slice(1)));
    const isRepeat = seen.has(session + ' ' + sequence);
    seen.add(session + ' ' + sequence);
    if (f === 'append' || f === 'add') {
      if (isRepeat) { ${atRepeat} }
      if (isRepeat && ${lagMs} > 0) applied = applied.then(() => new Promise((resolve) => setTimeout(resolve, ${lagMs})));
      applied = applied.then(() => store.set(key, (store.get(key) ?? (f === 'add' ? 0 : '')) + value));
    }
  }`;
  return doctorIn(folder.path, { atStart, atOperation, fields: `${inMemory}, client: ${client}, ${fields}` }, { workload });
}

it.each([kv, counter])('accepts a store that recognizes the repeat, with the workload $name', async (workload) => {
  const { code, output } = await doctor(workload, { atRepeat: "return response.end('{}')" });
  expect(output).toMatch(HOLDS);
  expect(code, output).toBe(0);
});

it.each([kv, counter])('finds that a store applies the repeat, with the workload $name', async (workload) => {
  const { code, output } = await doctor(workload, {});
  expect(output).toContain('found `appliesOnce` does not hold');
  expect(output).toContain('took effect 2 times');
  expect(code, output).toBe(1);
});

it('is not misled by a read that does not show the repeat yet', async () => {
  const { code, output } = await doctor(kv, { lagMs: 500 });
  expect(output).toContain('found `appliesOnce` does not hold');
  expect(code, output).toBe(1);
});

it.each<[string, object, Store]>([
  ['a workload that hides a repeat', { name: 'register', mix: { read: 50, write: 50 } }, {}],
  ['a client that never repeats', kv, { fields: 'appliesOnce: true, singleAttempt: true' }],
  ['a repeat that fails', kv, { atRepeat: `return response.end('{"error":"bad-request"}')` }],
])('proves nothing by %s', async (_, workload, store) => {
  const { code, output } = await doctor(workload, store);
  expect(output).toContain(NOT_TRIED);
  expect(output).not.toMatch(HOLDS);
  expect(code, output).toBe(0);
});

it('repeats no write for a store that does not declare it', async () => {
  const { code, output } = await doctor(kv, { atRepeat: 'process.exit(1)', fields: '' });
  expect(output).not.toContain('appliesOnce');
  expect(code, output).toBe(0);
});

it('accepts the reference Raft, where the repeat goes to another node first', async () => {
  const { code, stdout } = await runBuilt(folder.path, 'doctor', '--system', 'raft', '--workload', 'kv');
  expect(stdout).toMatch(HOLDS);
  expect(code, stdout).toBe(0);
});
