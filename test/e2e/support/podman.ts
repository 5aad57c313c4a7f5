/** A private Podman behind Docker's API. It needs root, reaches no other network, and ends with all its containers when this process does. */
import { chownSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { execa } from 'execa';
import { deadline, until } from '../../support/wait.ts';

export interface Podman {
  readonly socket: string;
  /** Runs its further arguments on the host of the engine, in `folder`. There `podman` and `docker-compose` need no options. */
  readonly enter: readonly string[];
  /** Runs `docker-compose` in this folder, and returns its output. */
  compose(cwd: string, ...args: string[]): Promise<string>;
  /** Without systemd, Podman runs a health check only when asked. Does nothing if the container does not run. */
  checkHealth(container: string): Promise<void>;
  stop(): Promise<void>;
}

/** The engine has each of `tags` of the OCI layout `folder/images` as `localhost/TAG`. */
export async function startPodman(folder: string, tags: readonly string[]): Promise<Podman> {
  const script = fileURLToPath(new URL('./podman.sh', import.meta.url));
  const namespaces = ['--net', '--mount', '--cgroup', '--pid', '--fork', '--kill-child', '--mount-proc'];
  const engine = execa('unshare', [...namespaces, 'sh', '-e', script, ...tags], { cwd: folder });
  const socket = join(folder, 'podman.sock');
  const ask = (path: string): Promise<boolean> =>
    new Promise((resolve) => {
      get({ socketPath: socket, path, agent: false }, (answer) => resolve(answer.resume().statusCode === 200)).on('error', () =>
        resolve(false),
      );
    });
  await Promise.race([engine, until('Podman to answer', async () => existsSync(socket) && (await ask('/_ping')))]);
  // The program under test runs as nobody.
  chownSync(socket, 65_534, 65_534);
  const env = { DOCKER_HOST: `unix://${socket}`, DOCKER_CONFIG: join(folder, 'docker'), DOCKER_BUILDKIT: '0' };
  // Podman refuses a DOCKER_CONFIG without this file.
  mkdirSync(env.DOCKER_CONFIG, { recursive: true });
  writeFileSync(join(env.DOCKER_CONFIG, 'config.json'), '{}');
  const variables = Object.entries({ ...env, CONTAINERS_CONF: '/run/podman.conf' }).map((pair) => pair.join('='));
  const namespacesOfEngine = [`--target=${engine.pid}`, '--net', '--mount', '--cgroup', `--pid=/proc/${engine.pid}/ns/pid_for_children`];
  return {
    socket,
    enter: ['nsenter', ...namespacesOfEngine, 'env', `--chdir=${folder}`, ...variables],
    compose: async (cwd, ...args) => (await execa('docker-compose', args, { cwd, env, stdin: 'ignore', timeout: deadline.timeout })).stdout,
    checkHealth: async (container) => void (await ask(`/v4.0.0/libpod/containers/${container}/healthcheck`)),
    async stop() {
      engine.stdin.end();
      await engine;
    },
  };
}
