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
