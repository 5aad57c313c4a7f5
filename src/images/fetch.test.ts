import * as fs from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { describe, expect, it, vi } from 'vitest';
import { cleanImages, fetchImage, type Image, referenceFrom, userOf } from './index.ts';
import { JSON_BYTES_MAX, LAYER_COUNT_MAX, sha256Digest } from './manifests.ts';
import { fullName } from './references.ts';
import { contentsOf, useScratch } from './test-support/cache.ts';
import { buildImage, type Entry, ownArchitecture, tagImage, tarOf, writeBlob, writeIndex, writeManifest } from './test-support/images.ts';

const scratch = useScratch();
const saying = (content: string) => ({ layers: [[{ path: 'x', content }]] });
const textOf = async (reference: string) => contentsOf((await fetchImage(reference)).root)['x'];
const imageWith = async (config: Record<string, unknown>, ...layers: Entry[][]): Promise<Image> =>
  fetchImage(await buildImage(scratch('oci'), 't', { layers, config }));
const refusal = (code: string, text: string) => ({ code, exitCode: 254, message: expect.stringContaining(text) });

async function linesOf(reference: string): Promise<string[]> {
  const lines: string[] = [];
  await fetchImage(reference, { progress: (line) => lines.push(line) });
  return lines;
}

describe('the config', () => {
  it('is read as Docker reads it', async () => {
    const config = {
      Entrypoint: ['run'],
      Cmd: null,
      Env: ['A=1=2', 'B=', 'C', 'A2=x\ny'],
      WorkingDir: '/var/run/',
      User: '',
      Volumes: { '/data/': {}, '/none': {} },
      ExposedPorts: { '8080/tcp': {}, '53/udp': {}, '900': {}, '70-71/tcp': {} },
    };
    const lower = [
      { path: 'data', uid: 1 },
      { path: 'run', uid: 5, gid: 6 },
      { path: 'var/run', symlink: '/run' },
    ];
    const image = await imageWith(config, lower, [{ path: 'data', uid: 999, gid: 998 }]);
    expect(image).toStrictEqual({
      reference: `oci:${scratch('oci')}:t`,
      digest: JSON.parse(fs.readFileSync(scratch('oci/index.json'), 'utf8')).manifests[0].digest,
      root: expect.stringContaining(scratch('cache/faultline/images/')),
      entrypoint: ['run'],
      command: [],
      env: { A: '1=2', B: '', A2: 'x\ny' },
      workingDir: '/var/run',
      volumes: ['/data', '/none'],
      tcpPorts: [70, 71, 900, 8080],
      owners: { '/data': { uid: 999, gid: 998 }, '/var/run': { uid: 5, gid: 6 } },
    });
    expect(await fetchImage(image.reference)).toStrictEqual(image);
  });

  it('names the stop signal', async () => {
    const names = { 2: 'SIGINT', int: 'SIGINT', SIGQUIT: 'SIGQUIT', 37: 'SIGRTMIN+3', 'RTMIN+3': 'SIGRTMIN+3' };
    for (const [StopSignal, name] of Object.entries(names)) expect((await imageWith({ StopSignal })).stopSignal).toBe(name);
    await expect(imageWith({ StopSignal: 'NO' })).rejects.toMatchObject(refusal('bad-image', 'found "NO"'));
  });

  it.each([
    [{ Healthcheck: { Test: ['CMD-SHELL', 'a b'] } }, { command: ['/bin/sh', '-c', 'a b'], withinMs: 90_000 }],
    [
      { Shell: ['bash', '-c'], Healthcheck: { Test: ['CMD-SHELL', 'a'], Retries: 1 } },
      { command: ['bash', '-c', 'a'], withinMs: 30_000 },
    ],
    [{ Healthcheck: { Test: ['CMD', 'a'], Timeout: 45e9 } }, { command: ['a'], withinMs: 90_000, timeoutMs: 45_000 }],
    [{ Healthcheck: { Test: ['CMD', 'a'], Interval: 1e9, StartPeriod: 5e9, Retries: 0 } }, { command: ['a'], withinMs: 8000 }],
    [{ Healthcheck: { Test: ['NONE'] } }, undefined],
  ])('has the health check of %j', async (config, expected) => {
    expect((await imageWith(config)).healthCheck).toEqual(expected);
  });
});

describe('the user', () => {
  const files = [
    { path: 'etc/passwd', symlink: '/users' },
    { path: 'users', content: 'root:x:0:0::/root:/bin/sh\n\ndb:x:999:998::/home/db:/bin/sh\n' },
    { path: 'etc/group', content: 'staff:x:50:\n' },
    { path: 'data', uid: 999, gid: 0 },
    { path: 'app', uid: 7, gid: 8 },
  ];

  it('follows the rule', async () => {
    const config = { Volumes: { '/etc': {}, '/data': {} }, WorkingDir: '/app' };
    const db = { uid: 999, gid: 998, name: 'db', home: '/home/db' };
    const named = await imageWith({ ...config, User: 'root' }, files);
    expect(userOf(named)).toMatchObject({ uid: 0, home: '/root', why: 'the user that its image names' });
    expect(['db', '999', 'db:staff', '5:6', '5'].map((given) => userOf(named, given))).toMatchObject([
      db,
      db,
      { ...db, gid: 50 },
      { uid: 5, gid: 6, home: '/' },
      { uid: 5, gid: 0 },
    ]);
    expect(userOf(await imageWith(config, files))).toEqual({ ...db, why: 'the owner of its volume /data' });
    expect(userOf(await imageWith({ WorkingDir: '/app' }, files))).toEqual({
      uid: 7,
      gid: 8,
      home: '/',
      why: 'the owner of its working folder /app',
    });
    expect(userOf(await imageWith({}))).toMatchObject({ uid: 0, gid: 0, home: '/' });
    expect(() => userOf(named, 'dbs')).toThrow('did you mean "db"?');
    expect(() => userOf(named, 'db:none')).toThrow('"none" in /etc/group');
  });

  it('is not the owner of a folder that a later layer removed', async () => {
    const image = await imageWith(
      { Volumes: { '/data': {} } },
      files,
      [{ path: '.wh.data', content: '' }],
      [{ path: 'data/x', content: '' }],
    );
    expect(userOf(image).uid).toBe(0);
  });
});

describe('references', () => {
  it('are made absolute only if they are paths', () => {
    const paths = ['./a.tar', '../a', '/a', 'oci:a:t', 'oci-archive:/a', 'docker-archive:./a.tar:x/y:1'];
    const absolute = ['/p/q/a.tar', '/p/a', '/a', 'oci:/p/q/a:t', 'oci-archive:/a', 'docker-archive:/p/q/a.tar:x/y:1'];
    const names = ['app:1', 'x/y', 'docker://app', 'docker-daemon:app:1'];
    expect([...paths, ...names].map((reference) => referenceFrom(reference, '/p/q'))).toEqual([...absolute, ...names]);
  });

  it('are completed as Docker completes them', () => {
    const full = ['docker.io/library/a:latest', 'docker.io/x/a:1', 'localhost:5000/a:latest', 'docker.io/library/a@sha256:1'];
    expect(['a', 'x/a:1', 'localhost:5000/a', 'a:1@sha256:1'].map(fullName)).toEqual(full);
  });

  it('choose by tag, also in a folder with a colon, and follow a tag that moves', async () => {
    const reference = await buildImage(scratch('a:b'), 'one', saying('1'));
    expect(await textOf(scratch('a:b'))).toBe('1');
    expect(await textOf(await buildImage(scratch('a:b'), 'x:two', saying('2')))).toBe('2');
    await expect(fetchImage(scratch('a:b'))).rejects.toMatchObject(refusal('ambiguous-image', 'one, x:two'));
    await expect(fetchImage(`${reference}s`)).rejects.toMatchObject(refusal('no-image', 'named ones, found one, x:two'));
    await buildImage(scratch('a:b'), 'one', saying('3'));
    expect(await textOf(reference)).toBe('3');
  });

  it('say how to build what is no image', async () => {
    fs.writeFileSync(scratch('Dockerfile'), 'FROM scratch\n');
    fs.writeFileSync(scratch('export.tar'), await tarOf([{ path: 'bin' }]));
    for (const path of [scratch(), scratch('Dockerfile'), scratch('export.tar'), `oci:${scratch('none')}:t`]) {
      await expect(fetchImage(path)).rejects.toMatchObject(refusal('no-image', 'docker build -t NAME .'));
    }
    await expect(fetchImage('app:1', { isOffline: true })).rejects.toMatchObject(refusal('image-not-cached', 'app:1'));
  });
});

describe('indexes', () => {
  const on = async (architecture: string, text: string, more = {}) => ({
    ...(await writeManifest(scratch('oci'), { ...saying(text), architecture })),
    platform: { os: 'linux', architecture, ...more },
  });

  it('lead to this platform', async () => {
    const own = await on(ownArchitecture, 'own');
    const others = [await on('unknown', '', { os: 'unknown' }), await on('mips', ''), await on(ownArchitecture, '', { variant: 'v9' })];
    const nested = [writeIndex(scratch('oci'), others.slice(0, 2)), writeIndex(scratch('oci'), [...others, own])];
    expect((await fetchImage(tagImage(scratch('oci'), 't', writeIndex(scratch('oci'), nested)))).digest).toBe(own.digest);
    fs.writeFileSync(scratch('oci/index.json'), JSON.stringify({ manifests: [...others, own] }));
    expect(await textOf(scratch('oci'))).toBe('own');
  });

  it('and images without it are refused', async () => {
    const foreign = await on('mips', '');
    const { platform: _, ...bare } = foreign;
    for (const image of [bare, writeIndex(scratch('oci'), [foreign])]) {
      await expect(fetchImage(tagImage(scratch('oci'), 't', image))).rejects.toMatchObject(refusal('image-platform', 'found linux/mips'));
    }
  });
});

describe('archives', () => {
  async function oldSave(text: string, actual = text): Promise<{ entries: Entry[]; digest: string }> {
    const diffId = sha256Digest(await tarOf([{ path: 'x', content: text }]));
    const config = JSON.stringify({ os: 'linux', architecture: ownArchitecture, rootfs: { diff_ids: [diffId, diffId] } });
    const Config = `${sha256Digest(config).slice(7)}.json`;
    const entries = [
      { path: '1/layer.tar', content: await tarOf([{ path: 'x', content: actual }]) },
      { path: '2/layer.tar', symlink: '../1/layer.tar' },
      { path: Config, content: config },
      { path: 'manifest.json', content: JSON.stringify([{ Config, RepoTags: ['app:1'], Layers: ['1/layer.tar', '2/layer.tar'] }]) },
    ];
    return { entries, digest: sha256Digest(config) };
  }

  it('of old Docker are read once, also gzipped, and again after a change', async () => {
    const { entries, digest } = await oldSave('1');
    fs.writeFileSync(scratch('a.tgz'), gzipSync(await tarOf(entries)));
    expect(await linesOf(scratch('a.tgz'))).toHaveLength(3);
    expect(await linesOf(scratch('a.tgz'))).toEqual([]);
    for (const tag of [':docker.io/library/app:1', ':@0']) {
      expect((await fetchImage(`docker-archive:${scratch('a.tgz')}${tag}`)).digest).toBe(digest);
    }
    fs.writeFileSync(scratch('a.tgz'), await tarOf((await oldSave('2')).entries));
    expect(await textOf(scratch('a.tgz'))).toBe('2');
  });

  it('of new Docker have the digest of the manifest', async () => {
    const named = async (name: string) => ({
      ...(await writeManifest(scratch('oci'), saying(name))),
      annotations: { 'io.containerd.image.name': `docker.io/library/${name}:latest`, 'org.opencontainers.image.ref.name': 'latest' },
    });
    const manifests = [await named('a'), await named('b')];
    fs.writeFileSync(scratch('oci/index.json'), JSON.stringify({ manifests }));
    fs.writeFileSync(scratch('a.tar'), await tarOf(scratch('oci')));
    expect((await fetchImage(`docker-archive:${scratch('a.tar')}:b`)).digest).toBe(manifests[1]?.digest);
    await expect(fetchImage(`oci-archive:${scratch('a.tar')}:latest`)).rejects.toMatchObject({ code: 'ambiguous-image' });
  });

  it('are refused if they are damaged', async () => {
    const good = await tarOf((await oldSave('1')).entries);
    const damaged: [Uint8Array | string, string][] = [
      [await tarOf((await oldSave('1', '2')).entries), 'diff_id'],
      [gzipSync(good).subarray(0, 300), 'unexpected end of file'],
      [good.subarray(0, 1024), 'ends inside'],
      ['<html>Not found</html>\n'.repeat(40), 'valid tar archive'],
    ];
    for (const [bytes, text] of damaged) {
      fs.writeFileSync(scratch('a.tar'), bytes);
      await expect(fetchImage(scratch('a.tar'))).rejects.toMatchObject(refusal('bad-image', text));
    }
  });
});

describe('the cache', () => {
  it('takes no image of which a blob is changed or missing', async () => {
    const reference = await buildImage(scratch('oci'), 't', { ...saying('1'), compression: 'gzip' });
    for (const name of fs.readdirSync(scratch('oci/blobs/sha256'))) {
      const file = scratch('oci/blobs/sha256', name);
      const bytes = fs.readFileSync(file);
      fs.appendFileSync(file, ' ');
      await expect(fetchImage(reference)).rejects.toMatchObject(refusal('bad-image', `the digest sha256:${name}`));
      fs.rmSync(file);
      await expect(fetchImage(reference)).rejects.toMatchObject(refusal('bad-image', `${name} in the image, found none`));
      fs.writeFileSync(file, bytes);
    }
    expect(contentsOf(scratch('cache/faultline/images'))).toEqual({ names: '/', work: '/' });
  });

  it('takes no image beyond the limits', async () => {
    const config = writeBlob(scratch('oci'), '', '{}');
    const manifests = [
      { layers: Array(LAYER_COUNT_MAX + 1).fill(config) },
      { layers: [{ ...config, size: 2 ** 40 }] },
      { x: ' '.repeat(JSON_BYTES_MAX) },
    ];
    for (const manifest of manifests) {
      const reference = tagImage(scratch('oci'), 't', writeBlob(scratch('oci'), '', JSON.stringify({ config, ...manifest })));
      await expect(fetchImage(reference)).rejects.toMatchObject({ code: 'image-too-large' });
    }
  });

  it('is private, quiet once it has an image, repaired, and emptied', async () => {
    expect(cleanImages()).toEqual({ count: 0, bytes: 0 });
    const reference = await buildImage(scratch('oci'), 't', {
      layers: [
        [
          { path: 'x', content: 'x'.repeat(9000) },
          { path: 'y', hardLink: 'x' },
        ],
      ],
    });
    const [image, twin] = await Promise.all([fetchImage(reference), fetchImage(reference)]);
    expect(twin).toEqual(image);
    expect(fs.statSync(scratch('cache/faultline/images')).mode & 0o777).toBe(0o700);
    expect(await linesOf(reference)).toEqual([]);
    fs.rmSync(image.root, { recursive: true });
    expect(await linesOf(reference)).toHaveLength(1);
    const layer = fs.readdirSync(scratch('cache/faultline/images')).find((name) => name.startsWith('layer-')) ?? '';
    const indexes = [join(image.root, '../image.json'), scratch('cache/faultline/images', layer, 'index.json')];
    const bytes = indexes.reduce((sum, file) => sum + fs.statSync(file).size, 9000);
    expect(cleanImages()).toEqual({ count: 1, bytes });
    expect(fs.readdirSync(scratch('cache/faultline'))).toEqual([]);
  });

  it('has the files of a layer once for all its images, except those in /etc', async () => {
    const base = [
      { path: 'bin/tool', content: 'tool' },
      { path: 'etc/crontab', content: 'jobs' },
      { path: 'x', content: 'base' },
    ];
    const first = await fetchImage(await buildImage(scratch('one'), 't', { layers: [base] }));
    const second = await fetchImage(await buildImage(scratch('two'), 't', { layers: [base, [{ path: 'x', content: 'own' }]] }));
    const statOf = ({ root }: Image, path: string) => fs.statSync(join(root, path));
    expect(statOf(second, 'bin/tool')).toMatchObject({ ino: statOf(first, 'bin/tool').ino, mtimeMs: statOf(first, 'x').mtimeMs });
    expect(statOf(second, 'etc/crontab').nlink).toBe(1);
    expect(contentsOf(second.root)).toEqual({ ...contentsOf(first.root), x: 'own' });
    expect(contentsOf(first.root)['x']).toBe('base');
  });

  it('names XDG_CACHE_HOME if it cannot be written', async () => {
    const reference = await buildImage(scratch('oci'), 't', saying('1'));
    vi.stubEnv('XDG_CACHE_HOME', scratch('oci/index.json'));
    await expect(fetchImage(reference)).rejects.toMatchObject(refusal('image-cache', 'XDG_CACHE_HOME'));
  });
});
