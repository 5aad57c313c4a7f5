import { expect, it } from 'vitest';
import type { ServiceDefinition } from '../system/index.ts';
import { inferContainerPorts, type Member } from './container-ports.ts';

/** Each image runs `serve`, and exposes the ports 79 and 80. */
function member(name: string, digest: string, service: ServiceDefinition): Member {
  const empty = { reference: '', root: '', entrypoint: [], env: {}, volumes: [], owners: {} };
  return { name, service, calls: [], image: { ...empty, digest, command: ['serve'], tcpPorts: [79, 80] } };
}

it.each([
  ['another command in the image of a server', 'work', 'one', {}, true],
  ['other options', 'serve --follow', 'one', {}, false],
  ['only options', '--follow', 'one', {}, false],
  ['a command that names the port', 'admin 0.0.0.0:80', 'one', {}, false],
  ['a command that names the port of another', 'work web:80', 'one', {}, true],
  ['an address that another service has', 'admin', 'one', { URL: 'http://second:80/' }, false],
  ['an image of its own', 'work', 'other', {}, false],
])('tells whether a needed service is a worker if it has %s', (_, command, digest, env, worker) => {
  const second = member('second', digest, { command });
  expect(inferContainerPorts(second, [second, member('web', 'one', { exposed: [80], needs: ['second'], env })]).worker).toBe(worker);
});

it.each([
  ['amqp://broker:80', 'other', 80],
  ['80', 'other', 80],
  ['http://web:80', 'other', 79],
  ['10.0.0.80', 'other', 79],
  ['broker:80', 'same', 79],
])('waits for the port that %s names in the %s image', (value, digest, port) => {
  const broker = member('broker', 'same', {});
  expect(inferContainerPorts(broker, [broker, member('web', digest, { needs: ['broker'], env: { TO: value } })]).ports.client).toBe(port);
});
