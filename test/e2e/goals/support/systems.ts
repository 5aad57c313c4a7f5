/** Simulated runs of the systems in `fixtures`, with the default suites. */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Goal, Plan, RunVerdict } from '../../../../src/core/index.ts';
import { type CliResult, runCli } from '../../support/cli.ts';
import { makeProject } from '../../support/own-project.ts';

export interface GoalRun extends CliResult {
  readonly verdict: RunVerdict;
  readonly plan: Plan;
  goal(what: string): Goal | undefined;
}

export class GoalSystems {
  readonly #project = makeProject();
  readonly folder: string = this.#project.path;
  #count = 0;

  constructor() {
    cpSync(new URL('../fixtures', import.meta.url), this.folder, { recursive: true });
  }

  /** `env` goes to every service. */
  shop(env: Readonly<Record<string, string>> = {}, workerCount = 1): string {
    const role = (name: string, more: object) => ({ command: 'node shop.mjs', env: { ROLE: name, ...more, ...env } });
    const server = { PORT: '{port}', DATA: '{data}' };
    const system = {
      name: 'shop',
      services: {
        store: role('store', server),
        api: { ...role('api', { ...server, STORE: '{store.url}' }), needs: ['store'] },
        worker: {
          ...role('worker', { STORE: '{store.url}', ...('BUSY_FROM_ID' in env && { API: '{api.url}' }) }),
          needs: 'BUSY_FROM_ID' in env ? ['store', 'api'] : ['store'],
          replicas: workerCount,
        },
      },
      actions: { order: { service: 'api', request: 'POST /order/{id}' }, look: { service: 'api', request: 'GET /look' } },
      invariants: {
        'ordered once': { once: 'order', query: { service: 'store', request: 'GET /orders' } },
        'all shipped': { eventually: { service: 'store', request: 'GET /open' }, within: 'TIMER_MS' in env ? '15s' : '3s' },
      },
    };
    return this.#write('yaml', JSON.stringify(system));
  }

  /** `fields` is the source of further fields of the module. */
  replicas(bug: string, fields = ''): string {
    return this.#write(
      'mjs',
      `import { defineSystem, error, httpClient, majority, ok } from 'faultline/system';
      export default defineSystem({
        name: 'replicas', operations: ['read', 'write'], converged: () => true, ${fields}
        launch: ({ node, ports, peers, dataFolder }) => ({
          file: process.execPath,
          args: [${JSON.stringify(join(this.folder, 'replica.mjs'))}, node, String(ports.client), String(ports.peer), peers.n1 ?? '', dataFolder, '${bug}'],
          listens: { client: ports.client, peer: ports.peer },
        }),
        client: httpClient({
          request: (operation) => ({ method: 'POST', path: '/' + encodeURIComponent(JSON.stringify(operation)) }),
          result: (_, { status, body }) => (status === 200 ? ok(body.value) : error(status === 503 ? 'temporarily-unavailable' : 'internal')),
        }),
      });`,
    );
  }

  /** A sequentially consistent store, whose statuses do not show that its replicas lag. */
  lagging(flaw = ''): string {
    return this.#write(
      'mjs',
      `import { defineSystem, error, httpClient, ok } from 'faultline/system';
      export default defineSystem({
        name: 'lagging', operations: ['read', 'write'], keyConsistency: () => 'sequential',
        launch: ({ node, ports, peers, dataFolder }) => ({
          file: process.execPath,
          args: [${JSON.stringify(join(this.folder, 'lagging.mjs'))}],
          env: { NODE: node, PORT: String(ports.client), PEER_PORT: String(ports.peer), PRIMARY: peers.n1 ?? '', DATA: dataFolder, FLAW: '${flaw}' },
          listens: { client: ports.client, peer: ports.peer },
        }),
        client: httpClient(() => {
          let position = 0;
          return {
            request: (operation) => ({ method: 'POST', path: '/' + encodeURIComponent(JSON.stringify({ ...operation, position })) }),
            result(_, { body }) {
              position = Math.max(position, body.position ?? 0);
              return body.error === undefined ? ok(body.value) : error(body.error);
            },
          };
        }),
      });`,
    );
  }

  /** A store with snapshots and members. Its fault for members is that of the guide. */
  roster(flaw: string, fields = ''): string {
    const guide = readFileSync(new URL('../../../../docs/guides/snapshots-and-members.md', import.meta.url), 'utf8');
    const [snapshots, , members] = [...guide.matchAll(/```js\n(.*?)```/gs)].map(([, code]) => `({ ${code} })`);
    return this.#write(
      'mjs',
      `import { defineSystem, error, httpClient, majority, ok, sameStatus } from 'faultline/system';
      export default defineSystem({
        name: 'roster', operations: ['read', 'write'], converged: sameStatus('index'), whoServes: majority, config: { joins: false },
        faults: { snapshot: { ...${snapshots}.faults.snapshot, target: 'leader' }, ...${members}.faults },
        readStatus: (status) => ({ ...${members}.readStatus(status), installedSnapshots: status.installedSnapshots }),
        launch: ({ node, ports, peers, dataFolder, config }) => ({
          file: process.execPath,
          args: [${JSON.stringify(join(this.folder, 'roster.mjs'))}],
          env: {
            NODE: node, CLIENT_PORT: String(ports.client), PEER_PORT: String(ports.peer), LEADER: peers.n1 ?? '',
            DATA: dataFolder, FLAW: '${flaw}', JOINS: String(config.joins),
          },
          listens: { client: ports.client, peer: ports.peer },
        }),
        client: httpClient({
          request: ({ f, key, value }) => ({ method: 'POST', path: ['', f, key, encodeURIComponent(JSON.stringify(value))].join('/') }),
          result: (_, { status, body }) => (status === 200 ? ok(body.value) : error('not-leader')),
        }),
        ${fields}
      });`,
    );
  }

  /** A server that takes no write for this long after the first of its two scenarios. */
  sulking(sulkMs: number, fields = ''): string {
    return this.#write(
      'mjs',
      `import { defineSystem, error, httpClient, ok } from 'faultline/system';
      const scenario = (name, kind, forMs) => ({ name, uses: [kind], run: (_, { underLoad }) => underLoad({ kind, target: 'n1' }, forMs) });
      export default defineSystem({
        name: 'sulking', operations: ['read', 'write'], maxNodes: 1, ${fields}
        scenarios: [scenario('long-pause', 'pause', 6000), scenario('reboot', 'kill', 100)],
        launch: ({ ports, dataFolder }) => ({
          file: process.execPath,
          args: [${JSON.stringify(join(this.folder, 'sulking.mjs'))}],
          env: { PORT: String(ports.client), DATA: dataFolder, SULK_MS: '${sulkMs}' },
          listens: { client: ports.client, peer: ports.client },
        }),
        client: httpClient({
          request: ({ f, key, value }) => ({ method: 'POST', path: ['', f, key, encodeURIComponent(JSON.stringify(value))].join('/') }),
          result: (_, { status, body }) => (status === 200 ? ok(body.value) : error('temporarily-unavailable')),
        }),
      });`,
    );
  }

  /** Replicas with a bug that only their own scenario `lonely` triggers. */
  withLonelyReplica(): string {
    return this.replicas(
      'split-brain',
      `scenarios: [{ name: 'lonely', description: 'One replica is alone for long.', uses: ['partition'], places: () => ['n2'],
        *run(node, { view, inject, heal, until, sleep }) {
          const fault = yield* inject({ kind: 'partition', shape: 'isolate', target: node });
          yield* sleep(8000);
          yield* heal(fault);
          const healedMs = view.nowMs();
          yield* until(() => view.hasWrittenSince(healedMs, fault.nodes));
        } }],`,
    );
  }

  simulate(system: string, ...options: string[]): Promise<GoalRun> {
    return this.run(
      '--system',
      system,
      '--world',
      'simulated',
      '--explore',
      'random',
      '--rate',
      '20',
      ...(options.includes('--seed') ? [] : ['--seed', '1']),
      ...options,
    );
  }

  async run(...args: string[]): Promise<GoalRun> {
    const result = await runCli(this.folder, 'run', ...args);
    if (![0, 1, 2].includes(result.code ?? -1)) throw new Error(`expected a run, got:\n${result.stdout}${result.stderr}`);
    const read = (file: string) => JSON.parse(readFileSync(join(this.folder, 'results/latest', file), 'utf8'));
    const verdict: RunVerdict = read('verdict.json');
    return { ...result, verdict, plan: read('plan.json'), goal: (what) => verdict.goals?.find((goal) => goal.what === what) };
  }

  remove(): void {
    this.#project.remove();
  }

  #write(extension: string, text: string): string {
    this.#count += 1;
    const name = `./system-${this.#count}.${extension}`;
    writeFileSync(join(this.folder, name), text);
    return name;
  }
}
