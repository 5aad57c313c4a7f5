import { expect, it } from 'vitest';
import { catalogue, lookUp } from '../../../src/cli/commands/list.ts';
import { runCli } from '../support/cli.ts';

it('every item has details, and can be looked up by its name and its rules', () => {
  for (const [list, items] of Object.entries(catalogue)) {
    for (const item of items()) {
      expect(item.more.length, item.name).toBeGreaterThan(0);
      for (const [heading, text] of item.more) expect(text, `${item.name}: ${heading}`).not.toBe('');
      for (const name of [item.name, ...(item.rules ?? [])]) expect(lookUp(name)).toContainEqual({ list, item });
    }
  }
});

it('`list NAME` prints the details of an item, and refuses an unknown name', async () => {
  const found = await runCli('.', 'list', 'stale-read');
  expect(found.code).toBe(0);
  expect(found.stdout).toContain('stale-read (bugs)');
  expect(found.stdout).toContain('npx faultline run --bug stale-read');
  const refused = await runCli('.', 'list', 'stale-reed');
  expect(refused.code).toBe(254);
  expect(refused.stderr).toContain('got "stale-reed"');
});
