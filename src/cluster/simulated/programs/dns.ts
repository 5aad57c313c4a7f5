/** Name look-ups. All simulated nodes are on one machine, as real ones are, so only its names exist. */

import { isIP } from 'node:net';
import { promisify } from 'node:util';
import { LOOPBACK } from './layout.ts';
import { completed, refusing } from './refusals.ts';
import type { RunningProcess } from './running-process.ts';
import { realModule } from './shared-objects.ts';

const LOOKUP_US = 200;

interface LookupOptions {
  readonly all?: boolean;
  readonly family?: number;
}

type Found = (error: Error | null, address?: unknown, family?: number) => void;

export function createDns(boot: RunningProcess): object {
  const withCallback = (name: string, options: LookupOptions | number | Found, done?: Found): void => {
    if (typeof options === 'function') lookup(boot, name, {}, options);
    else if (done !== undefined) lookup(boot, name, typeof options === 'number' ? { family: options } : (options ?? {}), done);
  };
  const withPromise = (name: string, options: LookupOptions | number = {}): Promise<unknown> =>
    new Promise((resolve, reject) =>
      withCallback(name, options, (error, address, family) =>
        error === null ? resolve(family === undefined ? address : { address, family }) : reject(error),
      ),
    );
  // Libraries create a resolver in case they need one. Its queries are refused.
  class Resolver {
    getServers(): string[] {
      return [LOOPBACK];
    }

    setServers(): void {}

    cancel(): void {}
  }
  completed(boot, 'dns.Resolver', Reflect.get(realModule('dns'), 'Resolver').prototype, Resolver.prototype);
  const common = {
    Resolver,
    getServers: Resolver.prototype.getServers,
    setDefaultResultOrder() {},
    getDefaultResultOrder: () => 'verbatim',
  };
  return refusing(boot, 'dns', realModule('dns'), {
    ...common,
    lookup: Object.assign(withCallback, { [promisify.custom]: withPromise }),
    promises: refusing(boot, 'dns.promises', realModule('dns/promises'), { ...common, lookup: withPromise }),
  });
}

/** A name that could exist in the real world is refused: whatever the simulation answered could be wrong. */
export function lookup(boot: RunningProcess, name: string, { all, family }: LookupOptions, done: Found): void {
  const answer = (address: string) => (): void =>
    all === true ? done(null, [{ address, family: isIP(address) }]) : done(null, address, isIP(address));
  if (isIP(name) !== 0) return process.nextTick(answer(name));
  if (/(^|\.)localhost\.?$/i.test(name)) return boot.complete(LOOKUP_US, answer(family === 6 ? '::1' : LOOPBACK));
  if (!/\.(invalid|test|example)\.?$/i.test(name)) boot.refuse(`A look-up of the host ${name}`, outsideAdvice);
  const fields = { errno: -3008, code: 'ENOTFOUND', syscall: 'getaddrinfo', hostname: name };
  boot.complete(LOOKUP_US, () => done(Object.assign(new Error(`getaddrinfo ENOTFOUND ${name}`), fields)));
}

export const outsideAdvice = 'The simulated network has only the nodes, at the addresses that `launch` gets.';
