/** What `doctor` makes of the statuses and answers of a store. */
import { afterAll, expect, it } from 'vitest';
import { makeFolder } from '../support/cli.ts';
import { doctorIn, inMemory } from './support/doctor.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const doctor = doctorIn.bind(undefined, folder.path);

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
