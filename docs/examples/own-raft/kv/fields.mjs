/** The fields that the modules of both examples have in common. Their servers have the same flags and the same HTTP interface. */
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { error, httpClient, majority, ok, sameStatus } from 'faultline/system';

/** `module`: the URL of the system's module. The program `server` is in the same folder. */
export const commonFields = (module) => ({
  launch({ node, boot, addresses, ports, dataFolder, traceFile, variant = '', config }) {
    const file = fileURLToPath(new URL('server', module));
    if (!existsSync(file))
      throw new Error(`${file} is missing. In its folder, run: GO111MODULE=off GOPATH=/usr/share/gocode go build -o server`);
    const args = [
      ...['-node', node, '-boot', `${boot}`, '-data', dataFolder, '-trace', traceFile, '-bug', variant],
      ...['-client', `127.0.0.1:${ports.client}`, '-peer', `127.0.0.1:${ports.peer}`],
      ...Object.entries(addresses).flatMap(([name, address]) => ['-member', `${name}=${address}`]),
      ...Object.entries(config).map(([setting, value]) => `-${setting}=${value}`),
    ];
    return { file, args, listens: { client: ports.client, peer: ports.peer } };
  },

  operations: ['read', 'write', 'cas'],
  client: httpClient({
    request: ({ f, key, value }) => ({
      method: 'POST',
      path: '/command',
      body: f === 'cas' ? { f, key, expected: value[0], value: value[1] } : { f, key, value },
    }),
    result(_operation, { body }) {
      if (body.error === undefined) return ok(body.value);
      if (body.error === 'precondition-failed') return error(body.error, { seen: body.value });
      return error(body.error, body.hint === undefined ? {} : { hint: body.hint });
    },
  }),

  epochName: 'term',
  readStatus: ({ role, term, index, hash }) => ({ role, leads: role === 'leader', epoch: term, state: { index, hash } }),
  converged: sameStatus('index', 'hash'),
  whoServes: majority,
  timing: () => ({ roundMs: 50, failoverMs: [500, 1500] }),
});
