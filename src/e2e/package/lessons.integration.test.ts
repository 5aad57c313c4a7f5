import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, it } from 'vitest';
import { makeFolder, runCli } from '../support/test-cli.ts';

const lessons = fileURLToPath(new URL('../../../docs/lessons/', import.meta.url));
const folder = makeFolder();
afterAll(() => folder.remove());

/** What a lesson says behind each of its commands, with the exit code that it promises. */
const endings: Readonly<Record<string, number>> = { passes: 0, violation: 1, outside: 2 };

describe.each(readdirSync(lessons).filter((name) => name.endsWith('.md') && name !== 'README.md'))('the lesson %s', (name) => {
  const text = readFileSync(join(lessons, name), 'utf8');
  const commands = [...text.matchAll(/^ {4}npx faultline (\S.*?) {2,}(\w+)$/gm)].map(([, command = '', ending = '']) => ({
    command,
    ending,
  }));

  it('has a run that passes, and one with a violation', () => {
    expect(commands.map(({ ending }) => ending)).toEqual(expect.arrayContaining(['passes', 'violation']));
    expect(commands.length).toBe([...text.matchAll(/^ {4}npx /gm)].length);
  });

  it.each(commands)('is right about: $command', async ({ command, ending }) => {
    const { code, stdout } = await runCli(folder.path, ...command.split(' ').map((word) => word.replace(/^docs\/lessons\//, lessons)));
    expect([code, stdout.slice(-2000)]).toEqual([endings[ending], expect.anything()]);
  });
});
