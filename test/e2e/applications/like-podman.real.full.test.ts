/** Runs the same Compose files under Podman and under Faultline, and compares what their programs see. */
import { once } from 'node:events';
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { buildImage } from '../../../src/images/test-support/images.ts';
import { until } from '../../support/wait.ts';
import { Project } from '../support/containers.ts';
import { type Podman, startPodman } from '../support/podman.ts';
import { composeOf, type Probe, probeImages, probes } from './support/probes.ts';

type Seen = Record<string, string>;

/** Each is a row of "Differences from Docker" in the guide to images, unless Podman is the one that differs from Docker. */
const differences: Readonly<Record<string, Record<string, { podman: string; faultline: string }>>> = {
  init: { terminal: { podman: '0', faultline: '1' } },
  user: { 'write-folder-of-root': { podman: 'no', faultline: 'yes' }, owner: { podman: '0', faultline: '70' } },
  root: { 'new-owner': { podman: '70', faultline: '0' }, 'random-host-name': { podman: 'yes', faultline: 'no' } },
  folders: { 'user-of-volume': { podman: '0', faultline: '70' } },
  names: {
    'other-network': { podman: 'no', faultline: 'yes' },
    'name-in-hosts': { podman: 'no', faultline: 'yes' },
    // Docker resolves NAME.NETWORK.
    'name-with-network': { podman: 'no', faultline: 'yes' },
    // Docker has its resolver at this address.
    resolver: { podman: 'no', faultline: 'yes' },
  },
};

const system = `name: probe
compose: compose.yaml
actions: { get: { service: probe, request: GET /hostname } }
invariants: { none: { always: { service: probe, exec: 'true' } } }
`;
const project = new Project();
afterAll(() => project.remove());

const canCompare = process.getuid?.() === 0 && hasProgram('busybox', ['true']) && hasProgram('podman') && hasProgram('docker-compose');

describe.skipIf(!canCompare)('compared with Podman', () => {
  let podman: Podman;
  beforeAll(async () => {
    const folder = mkdtempSync(join(tmpdir(), 'faultline-podman-'));
    chmodSync(folder, 0o755);
    const images = probeImages();
    for (const [tag, spec] of Object.entries(images)) await buildImage(join(folder, 'images'), tag, spec);
    podman = await startPodman(folder, Object.keys(images));
    return async () => {
      await podman.stop();
      rmSync(folder, { recursive: true });
    };
  });

  it.each(Object.entries(probes))('a program sees the same: %s', async (name, probe) => {
    const [reference, own] = await Promise.all([underPodman(name, probe), underFaultline(name, probe)]);
    expect(Object.keys(own)).toEqual(Object.keys(reference));
    expect(Object.keys(own).length).toBeGreaterThanOrEqual(probe.script.match(/\b(?:see|can) /g)?.length ?? 1);
    const differing = Object.keys(own).filter((key) => own[key] !== reference[key]);
    const found = differing.map((key) => [key, { podman: reference[key], faultline: own[key] }]);
    expect(Object.fromEntries(found)).toEqual(differences[name] ?? {});
  });

  it.each(['unix', 'tcp'])('an image of `docker-compose build` is found over %s', async (scheme) => {
    project.write(`${scheme}/Dockerfile`, `FROM localhost/plain\nCMD see built 'echo ${scheme}'; serve\n`);
    project.write(`${scheme}/compose.yaml`, 'services: { probe: { build: ., expose: [80] } }');
    await podman.compose(join(project.folder, scheme), 'build');
    // Podman has a network of its own.
    const relay = createServer((socket) => pipeline(socket, connect(podman.socket), socket, () => {})).listen(0, '127.0.0.1');
    onTestFinished(() => void relay.close());
    await once(relay, 'listening');
    const address = scheme === 'unix' ? podman.socket : `127.0.0.1:${(relay.address() as AddressInfo).port}`;
    expect(await runIn(scheme, `${scheme}://${address}`, 'none')).toEqual({ built: scheme });
  });

  async function underPodman(name: string, probe: Probe): Promise<Seen> {
    const compose = podman.compose.bind(podman, join(project.folder, write(`podman/${name}`, probe)));
    let isUp = false;
    const up = compose('up', '--detach', '--pull=never').finally(() => {
      isUp = true;
    });
    const checkHealth = async (): Promise<boolean> => {
      if (probe.checked !== undefined) await podman.checkHealth(`${name}-${probe.checked}-1`);
      return isUp;
    };
    await Promise.all([up, until('the project to start', checkHealth)]);
    let log = '';
    const hasServed = (count: number) => async (): Promise<boolean> => {
      log = await compose('logs', '--no-log-prefix', 'probe');
      return log.match(/^serving/gm)?.length === count;
    };
    await until('the report', hasServed(1));
    if (probe.isRestarted) {
      await compose('restart', '--timeout=60', 'probe');
      await until('the second report', hasServed(2));
    }
    return seenIn(log);
  }

  async function underFaultline(name: string, probe: Probe): Promise<Seen> {
    const nemesis = probe.isRestarted ? '{ schedule: [{ kind: restart, target: probe, at: 0s, for: 100ms }] }' : 'none';
    const seen = await runIn(write(name, probe), `unix://${podman.socket}`, nemesis);
    for (const [file, text] of Object.entries(probe.files ?? {})) expect(project.read(`${name}/${file}`)).toBe(text);
    return seen;
  }
});

function write(folder: string, probe: Probe): string {
  for (const [file, text] of Object.entries({ ...probe.files, 'compose.yaml': composeOf(probe) })) project.write(`${folder}/${file}`, text);
  return folder;
}

async function runIn(folder: string, engine: string, nemesis: string): Promise<Seen> {
  project.env = { DOCKER_HOST: engine };
  project.write(`${folder}/system.yaml`, system);
  const suite = `name: probe\nsystem: ./system.yaml\nstopTimeout: 60s\nconcurrency: 1\nrate: 20\ntimeLimit: 300ms\nnemesis: ${nemesis}`;
  const [run] = await project.run(project.write(`${folder}/suite.yaml`, suite));
  expect(run?.outcome, run?.reason).not.toBe('broken');
  return seenIn(run?.log('probe-1') ?? '');
}

function seenIn(log: string): Seen {
  return Object.fromEntries([...log.matchAll(/^seen (\S+):(.*)$/gm)].map(([, name, value = '']) => [name, value.trim()]));
}
