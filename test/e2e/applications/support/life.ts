/** Compose projects of small shell programs, with one action and its invariant. */
import { join } from 'node:path';
import { buildImage } from '../../../../src/images/test-support/images.ts';
import type { Project } from '../../support/containers.ts';
import { probeImages } from './probes.ts';

/** On a busy machine, a command takes seconds to start in a container. */
const patient = { concurrency: 2, attemptTimeout: '30s', operationTimeout: '30s' };

interface Options {
  readonly fault?: object;
  /** The `services` of the system file. */
  readonly changes?: object;
  /** What the action does after it has written the file `$1`. */
  readonly afterWrite?: string;
  /** The service whose folder /data is queried. */
  readonly reader?: string;
  /** What the action does before it writes. */
  readonly steps?: readonly object[];
  readonly convergence?: string;
}

/** The action writes files to /data of `db`. The image exposes the ports 79 and 80. */
export function writeLifeSuite(
  project: Project,
  services: Record<string, object>,
  { fault, changes, steps = [], afterWrite = 'sync $1 .', reader = 'db', convergence = '60s' }: Options = {},
): string {
  const withImage = Object.entries(services).map(([name, service]) => [name, { image: 'oci:images:app', ...service }]);
  project.write('compose.yaml', JSON.stringify({ services: Object.fromEntries(withImage), volumes: { data: {} } }));
  const script = `cd /data && echo x > $1 && ${afterWrite}`;
  const actions = { note: { service: 'db', steps: [...steps, { exec: ['sh', '-c', script, 'sh', '{id}'] }] } };
  const query = { service: reader, exec: ['sh', '-c', 'cd /data && (grep -ls x [0-9]* || true)'] };
  const invariants = { kept: { once: 'note', query } };
  project.write('system.yaml', JSON.stringify({ name: 'life', compose: 'compose.yaml', services: changes, actions, invariants }));
  const nemesis = fault === undefined ? 'none' : { schedule: [{ at: '2s', for: '100ms', ...fault }] };
  const times = { timeLimit: fault === undefined ? '2s' : '4s', convergence, limits: { minOkDuringFaults: 0, harnessLag: '60s' } };
  return project.write('suite.yaml', JSON.stringify({ name: 'life', system: './system.yaml', rate: 10, nemesis, ...times, ...patient }));
}

export async function buildAppImage(project: Project): Promise<void> {
  const { layers, config } = probeImages().plain;
  await buildImage(join(project.folder, 'images'), 'app', { layers, config: { ...config, ExposedPorts: { '79/tcp': {}, '80/tcp': {} } } });
}
