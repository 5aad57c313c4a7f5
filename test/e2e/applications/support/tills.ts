/** Applications whose services all run fixtures/till.mjs. The fields of a service are given as source text, since many are functions. */
import { chmodSync, cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RunVerdict } from '../../../../src/core/index.ts';
import { type CliResult, runCli } from '../../support/cli.ts';
import { makeProject } from '../../support/own-project.ts';

export interface TillRun extends CliResult {
  readonly verdict: RunVerdict;
  /** A file of the run's folder. */
  read(file: string): string;
}

export interface TillOptions {
  /** The source of the module's top level. Default: sales at the service `b`. */
  readonly top?: string;
  /** Further keys of the suite. */
  readonly suite?: object;
}

/** Clients sell at this service, and each sale must be stored there. */
export function salesAt(service: string): string {
  return `actions: { sell: { service: '${service}', request: 'POST /sell/{id}' } },
    invariants: { stored: { once: 'sell', within: '500ms', query: { service: '${service}', request: 'GET /sales' } } },`;
}

/** The keys of a suite. A single power cut may happen to lose nothing. */
export function powerCutsOf(target: string): object {
  return {
    timeLimit: '3s',
    rate: 10,
    nemesis: { schedule: ['500ms', '1500ms', '2500ms'].map((at) => ({ kind: 'power-cut', target, at, for: '100ms' })) },
  };
}

export class Tills {
  readonly #project = makeProject();
  readonly folder: string = this.#project.path;
  #count = 0;

  constructor() {
    chmodSync(this.folder, 0o755);
    cpSync(new URL('../fixtures', import.meta.url), this.folder, { recursive: true });
    writeFileSync(join(this.folder, 'token'), 'open-sesame-0815');
  }

  /** Writes a module with these services in this order, and returns its path. Each has a new name, because a process loads a file once. */
  module(services: Readonly<Record<string, string>>, top: string = salesAt('b')): string {
    this.#count += 1;
    const file = join(this.folder, `tills-${this.#count}.mjs`);
    const listed = Object.entries(services).map(([name, fields]) => `${name}: till({ ${fields} })`);
    writeFileSync(
      file,
      `import { appendFileSync } from 'node:fs';
      const note = (text) => appendFileSync(${JSON.stringify(join(this.folder, 'notes'))}, text + '\\n');
      const till = ({ env, ...fields }) => ({ command: 'node till.mjs', env: { PORT: '{port}', DATA: '{data}', NODE: '{node}', ...env }, ...fields });
      let calls = 0;
      export default { name: 'tills', services: { ${listed.join(', ')} }, ${top} };`,
    );
    return file;
  }

  /** The lines that functions of modules have written with `note`. */
  notes(): string[] {
    return readFileSync(join(this.folder, 'notes'), 'utf8').trimEnd().split('\n');
  }

  /** Writes a suite with one second of load and no faults, and returns its path. */
  suite(services: Readonly<Record<string, string>>, { top, suite }: TillOptions = {}): string {
    const system = this.module(services, top);
    const keys = { name: 'tills', system, timeLimit: '1s', rate: 20, concurrency: 2, limits: { minOkDuringFaults: 0 }, ...suite };
    writeFileSync(`${system}.yaml`, JSON.stringify(keys));
    return `${system}.yaml`;
  }

  async simulate(services: Readonly<Record<string, string>>, options: TillOptions = {}): Promise<TillRun> {
    return this.runOf(await runCli(this.folder, 'run', this.suite(services, options), '--world', 'simulated', '--seed', '1'));
  }

  /** Adds the files of the last run to the result of its command. */
  runOf(result: CliResult): TillRun {
    const dir = /results\/tills\/[^/\s]+/.exec(result.stdout)?.[0];
    if (dir === undefined) throw new Error(`expected a run, got:\n${result.stdout}${result.stderr}`);
    const read = (file: string): string => readFileSync(join(this.folder, dir, file), 'utf8');
    return { ...result, read, verdict: JSON.parse(read('verdict.json')) };
  }

  remove(): void {
    this.#project.remove();
  }
}
