/** A service that has a driver: how its nodes are asked who leads, and how its database and schema are created. */
import { resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import {
  badInput,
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
import { readInputFile } from '../suite/index.ts';
import type { ServiceDefinition } from '../system/index.ts';
import { type Place, serviceUrl, splitAddress } from './addresses.ts';
import { fill, splitCommandWords } from './templates.ts';

const RETRY_MS = 100;
/** In the state of the run: the service's database exists. */
const PREPARED = 'faultline.prepared';

/** The second URL is tried if the first cannot be opened. */
type Urls = readonly [string, string?];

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
    this.#schema = service.schema === undefined ? undefined : readSchema(resolve(folder, service.schema));
  }

  /** For a program that `speaks` a shipped database: its status says whether a node is the primary, and one of them must be. */
  probes(): Partial<System> {
    const leads = (body: Json): boolean => isJsonObject(body) && body['primary'] === true;
    const { replicas = 1 } = this.#service;
    return {
      status: async ({ host, ports, signal, state }) => {
        try {
          return { primary: await this.#isPrimary(`${host}:${ports.client}`, signal, state?.[PREPARED] === true) };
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
    await this.#create(address, signal);
    cluster.state[PREPARED] = true;
    if (this.#schema === undefined) return;
    const commands = commandsIn(this.#schema, this.#driver);
    try {
      await this.#inSession([this.#urlAt(address)], signal, async (session) => {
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
        if (await this.#isPrimary(address, signal, false)) return { node, address };
        await delay(RETRY_MS, undefined, { signal });
      }
  }

  /** Before `prepare`, the service's own database may be missing. A pooler may know no other one. */
  #isPrimary(address: string, signal: AbortSignal, isPrepared: boolean): Promise<boolean> {
    const creation = this.#creation();
    const own = this.#urlAt(address);
    const other = creation && fill(creation.url, splitAddress(address));
    const urls: Urls = other === undefined ? [own] : isPrepared ? [own, other] : [other, own];
    return this.#inSession(urls, signal, (session) => session.isPrimary());
  }

  /** The database exists already behind a pooler, or if the program has created it. */
  async #create(address: string, signal: AbortSignal): Promise<void> {
    const creation = this.#creation();
    if (creation === undefined) return;
    const { url, statement, unless } = creation;
    await this.#inSession([fill(url, splitAddress(address)), this.#urlAt(address)], signal, async (session, opened) => {
      if (opened === this.#urlAt(address)) return;
      const found = unless === undefined ? [] : await session.query([unless]);
      if (!Array.isArray(found) || found.length === 0) await session.query([statement]);
    });
  }

  /** How the driver creates the database. A service with its own `url` names one that exists. */
  #creation(): Driver['create'] {
    return this.#service.url === undefined ? this.#driver.create : undefined;
  }

  #urlAt(address: string): string {
    return serviceUrl(this.#service, this.#shipped, address);
  }

  async #inSession<Result>(
    [url, other]: Urls,
    signal: AbortSignal,
    act: (session: DriverSession, url: string) => Promise<Result>,
  ): Promise<Result> {
    let opened = url;
    const session = await this.#driver.open(url).catch((error: unknown) => {
      if (other === undefined || signal.aborted) throw error;
      opened = other;
      return this.#driver.open(other);
    });
    signal.addEventListener('abort', session.close);
    try {
      signal.throwIfAborted();
      return await act(session, opened);
    } finally {
      signal.removeEventListener('abort', session.close);
      session.close();
    }
  }
}

function readSchema(file: string): string {
  try {
    return readInputFile(file);
  } catch (error) {
    throw badInput('unreadable', `expected a schema that can be read: ${messageOf(error)}`, { file });
  }
}

/** A SQL server takes a whole file at once. Any other schema has one command on each line, or a comment. */
function commandsIn(schema: string, { language }: Driver): string[][] {
  if (language === 'sql') return [[schema]];
  const lines = schema.split('\n').map(splitCommandWords);
  return lines.filter((words) => words[0]?.startsWith('#') === false);
}
