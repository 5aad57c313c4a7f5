/** Carries out actions against an HTTP server in the test's own process. */
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';
import { type AttemptResult, badInput, type ClientContext } from '../../core/index.ts';
import { createClientConnection } from '../../network/index.ts';
import type { ActionDefinition, CallValues } from '../../system/index.ts';
import { createClient } from '../client.ts';
import type { Target } from '../sessions.ts';

type Act = (values?: CallValues) => Promise<AttemptResult>;

export async function serveAction(
  action: Omit<ActionDefinition, 'service'>,
  listener: RequestListener,
  login?: Target['login'],
): Promise<Act> {
  const server = createServer(listener);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  const context = {
    clock: { now: Date.now, timer: (afterMs: number, fire: () => void) => setTimeout(fire, afterMs) },
    connect: () => createClientConnection({ address, refused: () => false }),
  } as unknown as ClientContext;
  const target: Target = {
    nodes: ['api-1'],
    login,
    headers: {},
    folder: '.',
    driver: undefined,
    urlAt: String,
    credentialsFor: () => ({}),
  };
  const client = createClient(
    {
      actions: { act: { ...action, service: 'api' } },
      invariants: [],
      targets: new Map([['api', target]]),
      mistakeAt: (_path, expected) => badInput('bad-value', expected),
    },
    context,
  );
  return (values) =>
    new Promise((done) =>
      client.attempt('api-1', { f: 'act', readOnly: false, value: { id: 1, ...values } }, { session: 's', sequence: 1 }, done),
    );
}
