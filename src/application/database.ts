/** A service that has a driver: how its nodes are asked who leads, and how its database and schema are created. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import {
  type Driver,
  type DriverSession,
  FaultlineError,
  isJsonObject,
  type Json,
  messageOf,
  type RunningCluster,
  type System,
  type Systems,
} from '../core/index.ts';
import type { ServiceDefinition } from '../system/index.ts';
import { type Place, partsOf, urlOf } from './addresses.ts';
import { fill, wordsOf } from './templates.ts';

const RETRY_MS = 100;

export function driverOf({ use, speaks = use, driver }: ServiceDefinition, shipped: Systems): Driver | undefined {
  return driver ?? shipped.get(speaks ?? '')?.services[0].clients.driver;
}

export class Database {
  readonly #service: ServiceDefinition;
  readonly #driver: Driver;
  readonly #shipped: Systems;
  readonly #schema: string | undefined;

  constructor(service: ServiceDefinition, driver: Driver, { folder, shipped }: Place) {
    this.#service = service;
    this.#driver = driver;
    this.#shipped = shipped;
    this.#schema = service.schema === undefined ? undefined : readFileSync(resolve(folder, service.schema), 'utf8').replace(/^\uFEFF/, '');
  }

  /** For a program that `speaks` a shipped database: its status says whether a node is the primary, and one of them must be. */
  probes(): Partial<System> {
    const leads = (body: Json): boolean => isJsonObject(body) && body['primary'] === true;
    const { replicas = 1 } = this.#service;
    return {
      status: async ({ host, ports, signal }) => {
        try {
          return { primary: await this.#isPrimary(`${host}:${ports.client}`, signal) };
        } catch (error) {
          // An error with a `status` counts as the node's answer, and not as a mistake of this function.
          throw Object.assign(new Error(messageOf(error)), { status: 500 });
        }
      },
      converged: (bodies) => [...bodies.values()].some(leads),
      describeApart: () => 'no node is the primary',
      ...(replicas > 1 && { readStatus: (body) => ({ role: leads(body) ? 'primary' : 'replica', leads: leads(body) }) }),
    };
  }

  /** Waits for a primary, and creates the database and its schema there. */
  async prepare(cluster: RunningCluster): Promise<void> {
    const { signal } = cluster;
    const { node, address } = await this.#findPrimary(cluster);
    const creation = this.#creation();
    if (creation !== undefined) await this.#inSession(this.#firstUrl(address), signal, (session) => session.query([creation.statement]));
    if (this.#schema === undefined) return;
    const commands = commandsIn(this.#schema, this.#driver);
    try {
      await this.#inSession(urlOf(this.#service, this.#shipped, address), signal, async (session) => {
        for (const words of commands) await session.query(words);
      });
    } catch (error) {
      const failedNode = { node, what: `refused ${this.#service.schema}: ${messageOf(error)}`, lastLines: [] };
      throw new FaultlineError('bad-schema', `${node} ${failedNode.what}`, { failedNode });
    }
  }

  /** Asks the nodes in turn, until one is the primary or `signal` ends the set-up. */
  async #findPrimary({ nodes, hosts, ports, signal }: RunningCluster): Promise<{ readonly node: string; readonly address: string }> {
    for (;;)
      for (const node of nodes) {
        const address = `${hosts[node]}:${ports(node).client}`;
        if (await this.#isPrimary(address, signal)) return { node, address };
        await delay(RETRY_MS, undefined, { signal });
      }
  }

  #isPrimary(address: string, signal: AbortSignal): Promise<boolean> {
    return this.#inSession(this.#firstUrl(address), signal, (session) => session.isPrimary());
  }

  /** How the driver creates the database. A service with its own `url` names one that exists. */
  #creation(): Driver['create'] {
    return this.#service.url === undefined ? this.#driver.create : undefined;
  }

  /** The URL of a database that exists before `prepare`. */
  #firstUrl(address: string): string {
    const creation = this.#creation();
    return creation === undefined ? urlOf(this.#service, this.#shipped, address) : fill(creation.url, partsOf(address));
  }

  async #inSession<Result>(url: string, signal: AbortSignal, act: (session: DriverSession) => Promise<Result>): Promise<Result> {
    const session = await this.#driver.open(url);
    signal.addEventListener('abort', session.close);
    try {
      signal.throwIfAborted();
      return await act(session);
    } finally {
      signal.removeEventListener('abort', session.close);
      session.close();
    }
  }
}

/** A SQL server takes a whole file at once. Any other schema has one command on each line. */
function commandsIn(schema: string, { language }: Driver): string[][] {
  if (language === 'sql') return [[schema]];
  const lines = schema.split('\n').map(wordsOf);
  return lines.filter((words) => words.length > 0);
}
