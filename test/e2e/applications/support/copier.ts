/** A project with the two services of `fixtures/copier.mjs`. */
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll } from 'vitest';
import { runCli } from '../../support/cli.ts';
import { makeProject } from '../../support/own-project.ts';

interface CopierProject {
  readonly path: string;
  /** Writes a system file, and returns its path. `fields` are added to the service `copier`. */
  system(quirks: object, fields?: object, within?: string): string;
  suite(system: string, keys: object): string;
  cli(...words: string[]): ReturnType<typeof runCli>;
}

export function copierProject(): CopierProject {
  const { path, remove } = makeProject();
  cpSync(new URL('../fixtures/copier.mjs', import.meta.url), join(path, 'copier.mjs'));
  afterAll(remove);
  let count = 0;
  const write = (content: object): string => {
    count += 1;
    writeFileSync(join(path, `${count}.yaml`), JSON.stringify(content));
    return `./${count}.yaml`;
  };
  return {
    path,
    system(quirks, fields = {}, within = undefined) {
      const source = { command: 'node copier.mjs', env: { PORT: '{port}', DATA: '{data}', QUIRKS: JSON.stringify(quirks) } };
      const env = { ...source.env, SOURCE_PORT: '{source.port}' };
      return write({
        name: 'copies',
        services: { source, copier: { ...source, needs: ['source'], env, ...fields } },
        actions: { add: { service: 'source', request: 'POST /ids/{id}' } },
        invariants: { copied: { once: 'add', within, query: { service: 'copier', request: 'GET /ids' } } },
      });
    },
    suite: (system, keys) => write({ name: 'copies', system, rate: 20, limits: { minOkDuringFaults: 0 }, ...keys }),
    cli: (...words) => runCli(path, ...words),
  };
}
