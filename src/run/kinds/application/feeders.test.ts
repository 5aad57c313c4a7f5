import { expect, it } from 'vitest';
import { service } from '../../../nemesis/test-support/scripted-run.ts';
import { feedersOf } from './feeders.ts';

const services = [
  service('cache'),
  service('db'),
  service('api', 2, { needs: ['cache', 'db'] }),
  service('mailer', 1, { needs: ['db'] }),
  service('importer'),
];

function feeders(queried: string, links: object[] = [], intolerant = '') {
  const planned = { services, nodes: services.flatMap(({ nodes }) => nodes), config: {} };
  const tolerates = (name: string) => (kind: string) => name !== intolerant || kind !== 'kill';
  const resolved = services.map(({ name, nodes }) => ({ name, layout: { nodes }, promises: { tolerates: tolerates(name) } }));
  return feedersOf([queried], planned as never, { services: resolved } as never, links as never);
}

it('takes the services that dial others', () => {
  expect(feeders('db')).toEqual(['api-1', 'api-2', 'mailer-1']);
  expect(feeders('db', [{ from: 'importer-1', to: 'db-1' }])).toContain('importer-1');
});

it('leaves out the queried service, and all that it needs or dials', () => {
  expect(feeders('api')).toEqual(['mailer-1']);
  expect(feeders('api', [{ from: 'api-2', to: 'mailer-1' }])).toEqual([]);
});

it('leaves out a service that does not tolerate a restart', () => {
  expect(feeders('db', [], 'api')).toEqual(['mailer-1']);
});
