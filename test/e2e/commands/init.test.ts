import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { makeFolder, runCli } from '../support/test-cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

it.each(['my app', "it's $HOME & more", '-dash', join(folder.path, 'absolute')])(
  'prints commands that a shell can run for %s',
  async (name) => {
    for (const [i, flags] of [[], ['--own', '--speaks', 'http'], ['--own', '--speaks', 'command']].entries()) {
      const { stdout } = await runCli(folder.path, 'init', ...flags, '--', `${name}${i}`);
      const printed = [...stdout.matchAll(/^ {2}npx faultline (?:run|doctor --system) (.*)$/gm)];
      expect(printed).toHaveLength(2);
      for (const [, args] of printed) {
        const file = execFileSync('sh', ['-c', `set -- ${args}\nprintf %s "$1"`], { encoding: 'utf8' });
        expect(file).toMatch(/^[^-].*\.(?:yaml|mjs)$/);
        expect(existsSync(resolve(folder.path, file)), file).toBe(true);
      }
    }
  },
);
