#!/usr/bin/env zx
/**
 * npm run bench -- images [--rounds 9 --images 10 --only etcd,busybox]: how long three nodes take to start from a cached image, and as the same program of this machine,
 * both in the world namespaces. The set-up is the run's time until its load begins; the command's time includes the start of Faultline
 * and the look-up of the image. Medians of alternating runs. Then the space in the cache of many images on one base, and of one.
 * Needs etcd, Redis and BusyBox. Build first (`npm run build`).
 */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { tsImport } from 'tsx/esm/api';

const { buildImage, programLayer } = await tsImport('../src/images/test-support/images.ts', import.meta.url);
const rounds = Number(argv.rounds ?? 9);
const imageCount = Number(argv.images ?? 10);
const program = fileURLToPath(new URL('../dist/src/cli/main.js', import.meta.url));
const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'faultline-images-'));
const env = { ...process.env, XDG_CACHE_HOME: path.join(folder, 'cache') };
const calls = `actions: { get: { service: s, command: 'true' } }\ninvariants: { none: { always: { service: s, command: 'true' } } }`;
const systems = {
  etcd: (image) => `services: { s: { ${image}use: etcd, replicas: 3, clients: true } }`,
  'redis-server': (image) =>
    `services: { s: { ${image}command: redis-server --protected-mode no --save '', ports: 6379, replicas: 3 } }\n${calls}`,
  // It starts in no time, so all that is measured is Faultline's.
  busybox: (image) => `services: { s: { ${image}command: busybox httpd -f, ports: 80, replicas: 3 } }\n${calls}`,
};

try {
  const names = argv.only?.split(',') ?? Object.keys(systems);
  const image = await buildImage(path.join(folder, 'oci'), 'all', { layers: [programLayer(names)] });
  for (const name of names) {
    const plain = systems[name]('');
    const withImage = systems[name](`image: '${image}', `);
    measure(withImage);
    const pairs = Array.from({ length: rounds }, () => [measure(plain), measure(withImage)]);
    for (const what of ['set-up', 'command']) {
      const [without, within] = [0, 1].map((side) => median(pairs.map((pair) => pair[side][what])));
      const [leastWithout, leastWithin] = [0, 1].map((side) => Math.min(...pairs.map((pair) => pair[side][what])));
      const ratios = `${(within / without).toFixed(2)}; of the fastest runs: ${(leastWithin / leastWithout).toFixed(2)}`;
      echo(`${name}, ${what}: ${within.toFixed(0)} ms with an image, ${without.toFixed(0)} ms without: ${ratios}`);
    }
  }
  await measureSpace();
} finally {
  fs.rmSync(folder, { recursive: true, force: true });
}

async function measureSpace() {
  fs.rmSync(env.XDG_CACHE_HOME, { recursive: true });
  const base = programLayer(Object.keys(systems));
  const sizesKiB = [];
  for (let i = 0; i < imageCount; i += 1) {
    const own = [{ path: 'app', content: `${i}`.repeat(100_000) }];
    measure(systems.busybox(`image: '${await buildImage(path.join(folder, 'oci'), `app${i}`, { layers: [base, own] })}', `));
    sizesKiB.push(Number.parseInt(spawnSync('du', ['-sk', env.XDG_CACHE_HOME]).stdout, 10));
  }
  const one = sizesKiB[0];
  const all = sizesKiB.at(-1);
  echo(`cache: ${all} KiB for ${imageCount} images on one base, ${one} KiB for one: ${(all / one).toFixed(2)}`);
}

function measure(system) {
  fs.writeFileSync(path.join(folder, 'system.yaml'), `name: started\n${system}\n`);
  const args = ['run', '--system', './system.yaml', '--world', 'namespaces', '--nemesis', 'none', '--time-limit', '100ms'];
  const beganMs = Date.now();
  const { stdout, stderr } = spawnSync('node', [program, ...args, '--reporter', 'json'], { cwd: folder, env, encoding: 'utf8' });
  const [run] = JSON.parse(stdout).runs;
  if (run === undefined || run.outcome === 'broken') throw new Error(run?.explanation ?? stderr);
  const read = (name) => fs.readFileSync(path.resolve(folder, run.dir, name), 'utf8');
  const load = read('history.jsonl')
    .split('\n')
    .find((line) => line.includes('"safety"'));
  const setUpMs = JSON.parse(load).time / 1e6;
  return { 'set-up': setUpMs, command: Date.parse(JSON.parse(read('verdict.json')).startedAt) - beganMs + setUpMs };
}

function median(numbers) {
  return numbers.toSorted((a, b) => a - b)[numbers.length >> 1];
}
