/** A project folder with its own cache of images, in which the built program runs as an ordinary user if that is possible. */
import { spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { execa } from 'execa';
import { expect } from 'vitest';
import type { RunVerdict } from '../../../src/core/index.ts';
import { main, makeFolder } from './cli.ts';

const NOBODY = { uid: 65_534, gid: 65_534 };
const user = spawnSync(process.execPath, [main, '--version'], { ...NOBODY, cwd: '/' }).status === 0 ? NOBODY : {};
export const isOrdinaryUser: boolean = 'uid' in user || process.getuid?.() !== 0;

type Command = Promise<{ stdout: string; all: string; exitCode?: number }> & { readonly pid?: number | undefined };

export class Project {
  readonly #temporary = makeFolder('faultline images ');
  readonly folder: string = this.#temporary.path;

  /** Further variables of the program. */
  env: Readonly<Record<string, string>> = {};

  constructor() {
    chmodSync(this.folder, 0o777);
  }

  write(name: string, text: string): string {
    mkdirSync(dirname(join(this.folder, name)), { recursive: true });
    writeFileSync(join(this.folder, name), text);
    if ('uid' in user) spawnSync('chown', ['-R', '65534:65534', join(this.folder, name.split('/')[0] ?? '')]);
    return `./${name}`;
  }

  read(name: string): string {
    return readFileSync(resolve(this.folder, name), 'utf8');
  }

  faultline(...args: string[]): Command {
    const env = {
      HOME: this.folder,
      XDG_CACHE_HOME: join(this.folder, 'cache'),
      DOCKER_HOST: `unix://${this.folder}/no-engine`,
      LANG: 'xx_XX',
      ...this.env,
    };
    return execa(process.execPath, [main, ...args], { ...user, cwd: this.folder, env, detached: true, reject: false, all: true });
  }

  async run(...args: string[]): Promise<(RunVerdict & { readonly log: (node: string) => string })[]> {
    const { stdout, all } = await this.faultline('run', ...args, '--reporter', 'json');
    const runs: { dir: string; headline: string }[] = JSON.parse(stdout).runs;
    expect(runs.length, all).toBeGreaterThan(0);
    return runs.map((run) => ({
      ...run,
      ...JSON.parse(this.read(`${run.dir}/verdict.json`)),
      log: (node: string) => this.read(`${run.dir}/logs/${node}.log`),
    }));
  }

  remove(): void {
    this.#temporary.remove();
  }
}
