import { execFile, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { until } from '../../test/support/wait.ts';
import { orUndefined } from '../core/index.ts';
import { fetchImage } from './index.ts';
import { sha256Digest } from './manifests.ts';
import { contentsOf, detailsOf, useScratch } from './test-support/cache.ts';
import {
  buildImage,
  type Layer,
  ownArchitecture,
  programLayer,
  startRegistry,
  tagImage,
  writeIndex,
  writeManifest,
} from './test-support/images.ts';

const programs = ['skopeo', 'umoci', 'docker-registry', 'zstd', 'setpriv', 'tar'];
const hasPrograms = programs.every((name) => spawnSync('sh', ['-c', `command -v ${name}`]).status === 0);
const scratch = useScratch();
const saying = (content: string) => ({ layers: [[{ path: 'x', content }]] });

async function fetched(reference: string, isOffline = false): Promise<{ text: string | undefined; digest: string; lines: string[] }> {
  const lines: string[] = [];
  const { root, digest } = await fetchImage(reference, { isOffline, progress: (line) => lines.push(line) });
  return { text: contentsOf(root)['x'], digest, lines };
}

/** Puts a script in the place of skopeo. Its calls are logged to `calls`. */
function standIn(script: string): void {
  fs.mkdirSync(scratch('bin'), { recursive: true });
  fs.writeFileSync(scratch('bin/skopeo'), `#!/bin/sh\necho "$*" >>${scratch('calls')}\n${script}\n`, { mode: 0o755 });
  vi.stubEnv('PATH', `${scratch('bin')}:${process.env['PATH']}`);
}

/** A program that prints the root of the image in its argument, or cleans the cache without one. */
async function fetchProgram(): Promise<string> {
  const contents = `import { cleanImages, fetchImage } from './index.ts';
    console.log(process.argv[2] ? (await fetchImage(process.argv[2])).root : cleanImages().count);`;
  const stdin = { contents, resolveDir: fileURLToPath(new URL('.', import.meta.url)) };
  await build({ stdin, bundle: true, format: 'esm', platform: 'node', outfile: scratch('fetch.mjs') });
  return scratch('fetch.mjs');
}

describe.skipIf(!hasPrograms && process.env['FAULTLINE_REQUIRE_PROGRAMS'] !== '1')('images and real programs', () => {
  const layers = (): Layer[] => [
    programLayer(['/bin/sh', 'ls']),
    [
      { path: 'closed', mode: 0o555 },
      { path: 'closed/secret', content: 's', mode: 0o040 },
      { path: 'tmp', mode: 0o1777 },
      { path: 'su', content: 'su', mode: 0o4755 },
      ...['gone/x', 'opaque/old', 'opaque/sub/old', 'folder/x', 'file', 'run/old'].map((path) => ({ path, content: path })),
      { path: 'var/run', symlink: '/run' },
      { path: 'twin', hardLink: 'file' },
    ],
    [
      { path: 'opaque/sub' },
      ...['closed/new', '.wh.gone', 'opaque/sub/new', 'opaque/.wh..wh..opq', 'folder'].map((path) => ({ path, content: '' })),
      ...['var/run/new', 'var/run/.wh.old', `long/${'ü'.repeat(110)}`].map((path) => ({ path, content: '' })),
      { path: 'file' },
      { path: 'su2', hardLink: 'su' },
    ],
  ];

  it('unpacks what umoci unpacks, except that the owner may read all files and change all folders', async () => {
    const long = scratch('host', 'n'.repeat(150));
    fs.mkdirSync(long, { recursive: true });
    fs.writeFileSync(`${long}/file`, 'long');
    fs.linkSync(`${long}/file`, `${long}/twin`);
    fs.symlinkSync(long, scratch('host/link'));
    const tar = (format: string) =>
      execFileSync('tar', ['-c', `--format=${format}`, '--mtime=@1000', `--transform=s,^host,${format},`, '-C', scratch(), 'host']);
    const all = [...layers(), tar('gnu'), tar('pax')];
    await buildImage(scratch('oci'), 'gzip', { layers: all, compression: 'gzip' });
    execFileSync('umoci', ['insert', '--rootless', '--image', `${scratch('oci')}:gzip`, '--tag', 'more', `${long}/file`, '/inserted']);
    execFileSync('umoci', ['unpack', '--rootless', '--image', `${scratch('oci')}:gzip`, scratch('bundle')]);
    execFileSync('chmod', ['u+w', scratch('bundle/rootfs/closed')]);
    execFileSync('chmod', ['u+r', scratch('bundle/rootfs/closed/secret')]);
    const expected = detailsOf(scratch('bundle/rootfs'));
    for (const compression of ['gzip', 'zstd', 'none'] as const) {
      const { root } = await fetchImage(await buildImage(scratch('oci'), compression, { layers: all, compression }));
      expect(detailsOf(root)).toEqual(expected);
    }
    expect(contentsOf((await fetchImage(`oci:${scratch('oci')}:more`)).root)['inserted']).toBe('long');
  });

  it("reads skopeo's archives", async () => {
    const reference = await buildImage(scratch('oci'), 't', saying('1'));
    for (const archive of [`docker-archive:${scratch('d.tar')}:app:1`, `oci-archive:${scratch('o.tar')}:t`]) {
      execFileSync('skopeo', ['copy', '--quiet', reference, archive]);
      expect((await fetched(archive)).text).toBe('1');
    }
    execFileSync('zstd', ['--quiet', scratch('d.tar')]);
    expect((await fetched(scratch('d.tar.zst'))).text).toBe('1');
    fs.truncateSync(scratch('d.tar.zst'), 100);
    await expect(fetched(scratch('d.tar.zst'))).rejects.toMatchObject({ code: 'bad-image' });
  });

  it('follows a tag in a registry, and uses the last image only if the registry is gone', async () => {
    const registry = await startRegistry();
    onTestFinished(registry.stop);
    const name = `${registry.address}/app`;
    await registry.push(await buildImage(scratch('oci'), 't', saying('1')), 'app', ['--format=v2s2']);
    const first = await fetched(name);
    expect(first).toMatchObject({ text: '1', lines: [expect.stringContaining('fetching'), expect.stringContaining('layer 1 of 1')] });
    expect(await fetched(name)).toEqual({ ...first, lines: [] });

    const on = async (architecture: string) => ({
      ...(await writeManifest(scratch('oci'), { ...saying(architecture), architecture, compression: 'gzip' })),
      platform: { os: 'linux', architecture },
    });
    const own = await on(ownArchitecture);
    await registry.push(tagImage(scratch('oci'), 't', writeIndex(scratch('oci'), [await on('mips'), own])), 'app');
    expect((await fetched(name, true)).text).toBe('1');
    expect(await fetched(name)).toMatchObject({ text: ownArchitecture, digest: own.digest });
    const other = await registry.push(tagImage(scratch('oci'), 't', own), 'app:other');
    expect((await fetched(other)).lines).toEqual([]);
    await fetch(`http://${registry.address}/v2/app/manifests/${own.digest}`, { method: 'DELETE' });
    await expect(fetched(other)).rejects.toMatchObject({ code: 'no-image', message: expect.stringContaining('docker build') });

    await registry.stop();
    expect(await fetched(name)).toMatchObject({ digest: own.digest, lines: [expect.stringContaining('cannot be reached')] });
    expect(await fetched(`${name}:any@${first.digest}`)).toEqual({ ...first, lines: [] });
    await expect(fetched(`${name}:new`)).rejects.toMatchObject({ code: 'registry-unreachable' });
  });

  it('pulls in two processes at once, as an ordinary user', async () => {
    const registry = await startRegistry();
    onTestFinished(registry.stop);
    const reference = await registry.push(await buildImage(scratch('oci'), 't', { layers: layers(), compression: 'gzip' }), 'app:1');
    const program = await fetchProgram();
    fs.chmodSync(scratch(), 0o777);
    const nobody = { uid: 65_534, gid: 65_534 };
    // Only root can become nobody, and Node may be installed where nobody cannot reach it.
    const user = spawnSync(process.execPath, ['--version'], nobody).status === 0 ? nobody : {};
    const options = { ...user, cwd: scratch(), env: { ...process.env, HOME: scratch(), XDG_RUNTIME_DIR: scratch() } };
    const run = async (file: string, ...args: string[]) => (await promisify(execFile)(file, args, options)).stdout.trim();
    const [root, twin] = await Promise.all([run(process.execPath, program, reference), run(process.execPath, program, reference)]);
    expect(twin).toBe(root);
    expect(contentsOf(root)).toMatchObject({ 'closed/new': '', 'closed/secret': 's', su2: 'su' });
    await run('sh', '-c', 'cp -a "$0" copy && rm -rf copy && chmod -R a-w cache/faultline/images', root);
    expect(await run(process.execPath, program)).toBe('1');
    expect(fs.readdirSync(scratch('cache/faultline'))).toEqual([]);
  });

  it.each(['a socket', 'TCP', 'a context'])('prefers the image of the engine for a bare name, through %s', async (way) => {
    await buildImage(scratch('oci'), 't', saying('engine'));
    const saved = execFileSync('tar', ['-c', '-C', scratch('oci'), '.']);
    standIn(`echo 'manifest unknown' >&2; exit 1`);
    const Id = `sha256:${'1'.repeat(64)}`;
    const answers: Record<string, string | Buffer> = { '/images/app:1/json': JSON.stringify({ Id }), [`/images/${Id}/get`]: saved };
    const engine = createServer(({ url = '' }, response) => response.writeHead(url in answers ? 200 : 404).end(answers[url] ?? '{}'));
    await once(way === 'TCP' ? engine.listen(0, '127.0.0.1') : engine.listen(scratch('other.sock')), 'listening');
    onTestFinished(() => void engine.close());
    const Host = way === 'TCP' ? `tcp://127.0.0.1:${(engine.address() as AddressInfo).port}` : `unix://${scratch('other.sock')}`;
    vi.stubEnv('DOCKER_HOST', way === 'a context' ? '' : Host);
    vi.stubEnv('DOCKER_CONFIG', scratch());
    const meta = scratch('contexts/meta', sha256Digest('desktop').slice(7));
    fs.mkdirSync(meta, { recursive: true });
    fs.writeFileSync(`${meta}/meta.json`, JSON.stringify({ Endpoints: { docker: { Host } } }));
    fs.writeFileSync(scratch('config.json'), JSON.stringify({ currentContext: way === 'a context' ? 'desktop' : 'missing' }));
    expect((await fetched('app:1')).text).toBe('engine');
    expect(await fetched('docker-daemon:app:1')).toMatchObject({ text: 'engine', lines: [] });
    for (const name of ['other', 'docker-daemon:other']) await expect(fetched(name)).rejects.toMatchObject({ code: 'no-image' });
    for (const name of ['--help', 'app/', 'app 1']) await expect(fetched(name)).rejects.toMatchObject({ code: 'bad-image-name' });
    expect(fs.readFileSync(scratch('calls'), 'utf8').trim().split('\n')).toEqual(['inspect --raw docker://docker.io/library/other:latest']);
  });

  it.each(['unix:///no/such.sock', 'ssh://builder'])('says that the engine at %s was not asked before it asks a registry', async (host) => {
    standIn(`echo 'manifest unknown' >&2; exit 1`);
    vi.stubEnv('DOCKER_HOST', host);
    const lines: string[] = [];
    await expect(fetchImage('app:1', { progress: (line) => lines.push(line) })).rejects.toMatchObject({ code: 'no-image' });
    expect(lines).toEqual([expect.stringContaining(`the engine cannot be asked (${host}`)]);
    await expect(fetched('docker-daemon:app:1')).rejects.toMatchObject({ code: 'engine-unreachable' });
  });

  it('takes a registry that fails or limits requests for unreachable, but not one that refuses the user', async () => {
    let status = 0;
    const registry = createServer(({ url }, response) => response.writeHead(url === '/v2/' ? 200 : status, { 'Retry-After': '0' }).end());
    await once(registry.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void registry.close());
    const name = `127.0.0.1:${(registry.address() as AddressInfo).port}/denied/timeout`;
    const codes = { 401: 'no-image', 403: 'no-image', 404: 'no-image', 429: 'registry-unreachable', 503: 'registry-unreachable' };
    for (const [given, code] of Object.entries(codes)) {
      status = Number(given);
      await expect(fetched(name)).rejects.toMatchObject({ code });
    }
  });

  it('says how to do without skopeo and zstd', async () => {
    const reference = await buildImage(scratch('oci'), 't', { ...saying('1'), compression: 'zstd' });
    fs.symlinkSync(execFileSync('sh', ['-c', 'command -v setpriv'], { encoding: 'utf8' }).trim(), scratch('setpriv'));
    vi.stubEnv('PATH', scratch());
    await expect(fetched('127.0.0.1:1/app')).rejects.toThrow(/apt install skopeo.*docker save/);
    await expect(fetched(reference)).rejects.toThrow('apt install zstd');
  });

  it('leaves no skopeo after SIGKILL, and the next fetch sweeps', async () => {
    standIn(`case "$*" in *' copy '*) echo $$ >${scratch('pid')}; exec sleep 600;; *) echo '{}';; esac`);
    const child = spawn(process.execPath, [await fetchProgram(), 'containers-storage:app'], { stdio: 'ignore' });
    onTestFinished(() => void child.kill('SIGKILL'));
    const read = (file: string) => orUndefined(() => fs.readFileSync(file, 'utf8').trim()) ?? '';
    await until('skopeo to copy', () => read(scratch('pid')) !== '');
    const reference = await buildImage(scratch('oci'), 't', saying('1'));
    await fetchImage(reference);
    expect(fs.readdirSync(scratch('cache/faultline/images/work'))).toHaveLength(1);
    child.kill('SIGKILL');
    await once(child, 'exit');
    await until('skopeo to end', () => read(`/proc/${read(scratch('pid'))}/cmdline`) === '');
    await fetchImage(reference);
    expect(fs.readdirSync(scratch('cache/faultline/images/work'))).toEqual([]);
  });
});
