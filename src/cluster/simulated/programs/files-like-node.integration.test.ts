import { existsSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { inSimulation, onNode, type Script } from '../test-support/programs.ts';

/** `show` prints what each function returns or throws, in the script's own data folder. */
const prelude = `
  import fs from 'node:fs';
  import fsp from 'node:fs/promises';
  import crypto from 'node:crypto';
  import dgram from 'node:dgram';
  import zlib from 'node:zlib';
  import { once } from 'node:events';
  import { Readable } from 'node:stream';
  import { pipeline } from 'node:stream/promises';
  import { buffer, text } from 'node:stream/consumers';
  import { promisify } from 'node:util';
  process.chdir(process.argv[2]);
  async function show(...acts) {
    for (const act of acts) {
      try { console.log(String(act), JSON.stringify(await act())); }
      catch (error) { console.log(String(act), error.name, error.code, error.errno < 0 ? error.errno + ' ' + error.message : ''); }
    }
  }`;

function likeNode(scripts: Record<string, string>) {
  it.each(Object.entries(scripts))('%s', async (_name, body) => {
    const script: Script = prelude + body;
    const expected = await onNode(script);
    expect(expected.length).toBeGreaterThan(2);
    expect(expected.at(-1)).not.toMatch(/^exit code/);
    for (const seed of [1, 2]) expect(await inSimulation(script, seed)).toEqual(expected);
  });
}

/** The same calls, with `f` in each of the three forms. */
function inEachForm(name: string, body: string): Record<string, string> {
  const forms = { synchronous: "fs[name + 'Sync']", callbacks: 'promisify(fs[name])', promises: 'fsp[name] ?? promisify(fs[name])' };
  return Object.fromEntries(
    Object.entries(forms).map(([form, get]) => [`${name}: ${form}`, `const f = new Proxy({}, { get: (_, name) => ${get} }); ${body}`]),
  );
}

// On real Node the threads decide whether the pieces mix, so only the simulation runs this.
it.each([
  ['fsp.appendFile', 'true'],
  ["(async (name, data) => (await fsp.open(name, 'a')).appendFile(data))", 'true'],
  ['promisify(fs.appendFile)', 'false'],
])('long appends with %s can interleave: %s', async (append, interleaves) => {
  const body = `
    await Promise.all([1, 2, 3].map((byte) => ${append}('log', Buffer.alloc(2e6, byte))));
    const log = fs.readFileSync('log');
    console.log(log.length, new Set(log.subarray(0, 2e6)).size > 1);`;
  expect(await inSimulation(prelude + body)).toEqual([`6000000 ${interleaves}`]);
});

describe('files behave as on real Node', () => {
  likeNode({
    ...inEachForm(
      'whole files',
      `await show(
        () => f.writeFile('a', 'héllo'), () => f.appendFile('a', Buffer.from('!')), () => f.readFile('a', 'utf8'), () => f.readFile('a'),
        () => f.writeFile('a', '6869', { encoding: 'hex', flush: true }), () => f.readFile(Buffer.from('a'), { encoding: 'base64' }),
        () => f.writeFile('a', 'x', { flag: 'wx' }), () => f.readFile('missing'), () => f.readFile('.'), () => f.writeFile('.', ''),
        () => f.writeFile('no/b', ''), () => f.writeFile('a/b', ''), () => f.readFile('a/'), () => f.readFile(''), () => f.readFile('x'.repeat(300)),
        () => f.writeFile('a', 5), () => f.readFile({}), () => f.readFile('a\\0'), () => f.readFile('a', 'klingon'), () => f.readFile('a', { flag: 'q' }),
        () => f.truncate('a', 4), () => f.readFile('a'), () => f.copyFile('a', 'b'), () => f.copyFile('a', 'b', fs.constants.COPYFILE_EXCL),
        () => f.copyFile('missing', 'b'), () => f.copyFile('b', 'b'), () => f.readFile('b'), () => f.access('b'), () => f.access('missing'),
        () => f.chmod('b', 0o600), () => f.access('b', fs.constants.X_OK), () => f.utimes('b', 5, new Date(7000)),
        async () => { const s = await f.stat('b'); return [s.mode, s.size, s.nlink, s.isFile(), s.isDirectory(), s.atimeMs, s.mtime, s instanceof fs.Stats]; },
        async () => String((await f.stat('b', { bigint: true })).mtimeNs), () => f.stat('missing'),
        async () => (await f.readFile(process.argv[1], 'utf8')).length, () => f.writeFile('/dev/null', 'x'), () => f.readFile('/dev/null'),
      );`,
    ),
    ...inEachForm(
      'names',
      `await show(
        () => f.mkdir('d'), () => f.mkdir('d'), () => f.mkdir('x/y'), async () => typeof await f.mkdir('d/e/g', { recursive: true }),
        () => f.mkdir('d/e', { recursive: true }), () => f.writeFile('d/a', 'a'), () => f.mkdir('d/a', { recursive: true }), () => f.mkdir('t/'),
        () => f.readdir('d'), async () => (await f.readdir('d', { recursive: true })).sort(), () => f.readdir('d/a'), () => f.readdir('missing'),
        async () => (await f.readdir('d', { withFileTypes: true })).map((e) => [e.name, e.parentPath, e.isFile(), e.isDirectory()]),
        async () => { const names = []; for await (const { name } of await f.opendir('d')) names.push(name); return names.sort(); },
        () => f.rmdir('d'), () => f.rmdir('d/a'), () => f.unlink('d'), () => f.unlink('missing'), () => f.rename('missing', 'b'),
        () => f.rename('d', 'd/e/h'), () => f.rename('d/a', 't'), () => f.rename('t', 'd/a'), () => f.rename('t', 'd'), () => f.rename('d/e', 't'),
        () => f.readdir('t'), () => f.link('d/a', 'hard'), () => f.link('d/a', 'hard'), async () => (await f.stat('hard')).nlink,
        () => f.rename('hard', 'd/a'), () => f.symlink('d/a', 'soft'), () => f.readlink('soft'), () => f.readlink('hard'), () => f.readFile('soft', 'utf8'),
        async () => (await f.lstat('soft')).isSymbolicLink(), async () => (await f.realpath('t/../soft')).split('/').slice(-2),
        () => f.symlink('loop', 'loop'), () => f.readFile('loop'), () => f.symlink('later', 'early'), () => f.writeFile('early', 'l'), () => f.readFile('later', 'utf8'),
        () => f.cp('d', 'copy/d', { recursive: true }), () => f.readFile('copy/d/a', 'utf8'), async () => (await f.mkdtemp('t/m-')).length,
        () => f.rm('missing', { force: true }), () => f.rm('t', { recursive: true }), () => f.readdir('.'),
        async () => { try { await f.rm('d'); } catch ({ code }) { return code; } }, async () => { try { await f.rm('missing'); } catch ({ code }) { return code; } },
      );`,
    ),
    descriptors: `
      const fd = fs.openSync('a', 'w+'), into = Buffer.alloc(6, '.'), all = () => fs.readFileSync('a', 'latin1');
      await show(
        () => fs.writeSync(fd, 'abcdef'), () => fs.writeSync(fd, 'X', 1), () => fs.writeSync(fd, Buffer.from('012'), 1, 2), () => fs.writeSync(fd, 'Z', 11), all,
        () => fs.writevSync(fd, [Buffer.from('p'), Buffer.from('q')], 0), () => fs.readSync(fd, into, 1, 3, 0), () => String(into),
        () => fs.readSync(fd, into), () => fs.readSync(fd, into), () => fs.readSync(fd, into, { position: 2n, length: 1 }), () => fs.readvSync(fd, [into], 3), () => String(into),
        () => fs.readSync(fd, into, 2, 9, 0), () => fs.writeSync(fd, 7), () => fs.ftruncateSync(fd, 2), () => fs.writeSync(fd, '!'), all,
        () => fs.fsyncSync(fd), () => fs.fdatasyncSync(fd), () => fs.unlinkSync('a'), () => [fs.existsSync('a'), fs.existsSync({}), fs.fstatSync(fd).nlink],
        () => promisify(fs.read)(fd, into, 0, 2, 0), () => promisify(fs.write)(fd, 'é'), () => promisify(fs.exists)('a'),
        () => new Promise((done) => fs.read(fd, { position: 0, length: 2 }, (error, count, bytes) => done([error, count, bytes.length]))),
        () => fs.closeSync(fd), () => fs.closeSync(fd), () => fs.fsyncSync(fd), () => fs.writeSync(fd, 'x'), () => fs.closeSync(-1), () => fs.closeSync('1'),
        () => { const log = fs.openSync('a', 'as'); fs.writeSync(log, 'one'); fs.writeSync(log, 'two', 0); return all(); },
        () => fs.readSync(fs.openSync('a', 'a'), into), () => fs.writeSync(fs.openSync('a'), 'x'), () => fs.ftruncateSync(fs.openSync('a')),
        () => fs.fsyncSync(fs.openSync('.')), () => fs.openSync('.', 'r+'), () => fs.statSync('b', { throwIfNoEntry: false }), () => fs.readFile('a'),
      );`,
    'file handles': `
      const handle = await fsp.open('a', 'w+');
      await show(
        () => handle.write('one\\n'), () => handle.writeFile('two\\n'), () => handle.appendFile('three'), () => handle.sync(), () => handle.datasync(),
        () => handle.read(Buffer.alloc(3), 0, 3, 4), async () => (await handle.read({ position: 0 })).bytesRead, async () => (await handle.stat()).size,
        () => handle.truncate(10), () => Promise.all([handle.write('!', 0), handle.close()]), () => handle.fd, () => handle.stat(), () => handle.close(),
        async () => { const lines = []; for await (const line of (await fsp.open('a')).readLines()) lines.push(line); return lines; },
        () => fsp.writeFile('b', Readable.from(['x', Buffer.from('y')])), () => fsp.appendFile('b', ['z']), () => fsp.readFile('b', 'utf8'),
        () => fsp.writeFile('b', 'no', { signal: AbortSignal.abort() }), () => fsp.readFile('b', { signal: AbortSignal.abort() }), () => fsp.open('missing'),
      );`,
    'streams and the order of their events': `
      const events = (stream) => new Promise((done) => {
        const seen = [];
        for (const name of ['open', 'ready', 'data', 'end', 'finish', 'error']) stream.on(name, (value) => seen.push(name === 'data' ? String(value) : name));
        stream.on('close', () => done(seen));
      });
      await show(
        () => { const out = fs.createWriteStream('a', { flush: true }); out.write('abc'); out.write('def'); return events(out.end('g')); },
        () => events(fs.createReadStream('a', { highWaterMark: 2, start: 1, end: 5 })), () => events(new fs.ReadStream('missing')),
        () => pipeline(fs.createReadStream('a'), zlib.createGzip(), fs.createWriteStream('b', { flags: 'a' })),
        () => text(fs.createReadStream('b').pipe(zlib.createGunzip())), async () => text((await fsp.open('a')).createReadStream()),
        () => new Promise((done) => {
          const order = [];
          fs.stat('a', () => { order.push('stat'); setTimeout(() => done([...order, 'timer'])); setImmediate(() => order.push('immediate')); process.nextTick(() => order.push('tick')); });
          process.nextTick(() => order.push('first'));
        }),
      );`,
  });

  it('changes no real file, and reads its own changes', async () => {
    const lines = await inSimulation(`${prelude}
      const own = new URL(import.meta.url), beside = new URL('../faultline-never-written', own);
      fs.writeFileSync(beside, 'new'); fs.appendFileSync(own, '!');
      console.log(beside.pathname); console.log(fs.readFileSync(own, 'utf8').at(-1));
      fs.unlinkSync(own); console.log(fs.existsSync(own));`);
    expect(lines.slice(1)).toEqual(['!', 'false']);
    expect(existsSync(lines[0] ?? '')).toBe(false);
  });

  it('completes calls that nobody waits for in an order that the seed chooses', async () => {
    const script = `${prelude} await Promise.all([...'abc'].map((text) => fsp.appendFile('a', text))); console.log(fs.readFileSync('a', 'utf8'));`;
    const orders = await Promise.all([1, 1, 2, 3, 4, 5].map(async (seed) => String(await inSimulation(script, seed))));
    expect(orders[1]).toBe(orders[0]);
    expect(new Set(orders).size).toBeGreaterThan(1);
  });
});

describe('the thread pool and UDP behave as on real Node', () => {
  likeNode({
    zlib: `
      const large = Buffer.alloc(100_000, 'faultline');
      await show(
        async () => (await promisify(zlib.gunzip)(await promisify(zlib.gzip)(large))).equals(large), () => promisify(zlib.deflateRaw)('abc'),
        async () => String(await promisify(zlib.brotliDecompress)(await promisify(zlib.brotliCompress)('abc'))),
        () => promisify(zlib.gunzip)(Buffer.from('not gzip')), () => promisify(zlib.inflate)(zlib.deflateSync(large).subarray(0, 20)), () => zlib.inflateSync('bad'),
        async () => { const stream = zlib.createDeflateRaw(); stream.write('abc'); await new Promise((done) => stream.flush(done)); return stream.read(); },
        async () => { const stream = zlib.createGzip(); stream.write(large); await once(stream.destroy(), 'close'); },
      );`,
    crypto: `
      const pair = await promisify(crypto.generateKeyPair)('ed25519');
      await show(
        () => promisify(crypto.pbkdf2)('a', 'b', 3, 8, 'sha256'), () => promisify(crypto.scrypt)('a', 'b', 8, { N: 4 }), () => promisify(crypto.pbkdf2)('a', 'b', 3, 8, 'no'),
        async () => Buffer.from(await promisify(crypto.hkdf)('sha1', 'a', 'b', 'c', 4)), () => crypto.createHmac('sha1', 'k').update('a').digest('hex'),
        async () => [crypto.randomBytes(0).length, (await promisify(crypto.randomBytes)(5)).length, crypto.randomInt(3, 4), await promisify(crypto.randomInt)(1)],
        () => crypto.randomBytes(-1), () => crypto.randomInt(2, 1), () => crypto.getRandomValues(new Float32Array(1)),
        () => crypto.randomFillSync(new Uint32Array(4), 1, 2).map((value) => value > 0), async () => (await promisify(crypto.randomFill)(Buffer.alloc(3))).length,
        () => /^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/.test(globalThis.crypto.randomUUID()),
        async () => crypto.verify(null, Buffer.from('a'), pair.publicKey, await promisify(crypto.sign)(null, Buffer.from('a'), pair.privateKey)),
        () => { const [a, b] = [1, 2].map(() => crypto.createECDH('prime256v1')); const [x, y] = [a.generateKeys(), b.generateKeys()]; return a.computeSecret(y).equals(b.computeSecret(x)); },
        () => crypto.generateKeySync('aes', { length: 128 }).export().length,
      );`,
    'crypto.subtle': `
      const { subtle } = globalThis.crypto, data = Buffer.from('data'), iv = Buffer.alloc(16), hex = async (bytes) => Buffer.from(await bytes).toString('hex');
      const key = (algorithm, ...usages) => subtle.importKey('raw', iv, algorithm, false, usages);
      const hmac = await key({ name: 'HMAC', hash: 'SHA-256' }, 'sign', 'verify'), pair = await subtle.generateKey('Ed25519', true, ['sign', 'verify']);
      const pbkdf2 = { name: 'PBKDF2', hash: 'SHA-1', salt: iv, iterations: 2 };
      for (const algorithm of [{ name: 'AES-GCM', iv, additionalData: data }, { name: 'AES-CBC', iv }, { name: 'AES-CTR', counter: iv, length: 64 }]) {
        const aes = await key(algorithm.name, 'encrypt', 'decrypt'), secret = await subtle.encrypt(algorithm, aes, data);
        await show(() => hex(secret), () => hex(subtle.decrypt(algorithm, aes, secret)), () => hex(subtle.decrypt(algorithm, aes, Buffer.alloc(32))));
      }
      await show(
        () => hex(subtle.digest('sha-256', data)), () => subtle.digest('MD5', data), () => subtle.digest('SHA-1', 'text'), () => hex(subtle.sign('HMAC', hmac, data)),
        () => subtle.verify('HMAC', hmac, data, data), () => subtle.encrypt({ name: 'AES-CBC', iv }, hmac, data),
        async () => subtle.verify('Ed25519', pair.publicKey, await subtle.sign('Ed25519', pair.privateKey, data), data),
        async () => (await subtle.exportKey('raw', pair.publicKey)).byteLength, async () => (await subtle.exportKey('jwk', pair.privateKey)).crv,
        async () => hex(subtle.exportKey('raw', await subtle.deriveKey(pbkdf2, await key('PBKDF2', 'deriveKey'), { name: 'AES-GCM', length: 128 }, true, ['encrypt']))),
        async () => hex(subtle.deriveBits({ name: 'HKDF', hash: 'SHA-1', salt: iv, info: data }, await key('HKDF', 'deriveBits'), 64)),
      );`,
    dgram: `
      const [server, client, third] = [1, 2, 3].map(() => dgram.createSocket('udp4'));
      await once(server.bind(0, '127.0.0.1'), 'listening');
      const { port } = server.address(), send = promisify(client.send.bind(client));
      const received = async (sent) => { const [[message, from]] = await Promise.all([once(server, 'message'), sent]); return [String(message), from.address, from.family, from.size, from.port === client.address().port]; };
      await show(
        () => client.address(), () => received(send('one', port)), () => received(send(Buffer.from('a two b'), 2, 3, port, 'localhost')), () => received(send(['a', Buffer.from('b')], port, '127.0.0.1')),
        () => received(send('', port)), () => send(Buffer.alloc(70_000), port).catch(({ code }) => code), () => send('a', 0), () => send(5, port), () => send('a'), () => server.bind(0),
        () => once(third.bind(port), 'listening').catch(({ code, syscall }) => [code, syscall]), () => dgram.createSocket('tcp'), () => client.remoteAddress(),
        () => { client.connect(port); return once(client, 'connect'); }, () => received(send('three')), () => client.connect(port),
        () => once(server.close(), 'close'), () => server.close(), async () => { client.send('a'); return (await once(client, 'error'))[0].code; },
        () => { client.unref(); third.close(); },
      );`,
  });

  it('takes random bytes and keys from the seed', async () => {
    const script = `${prelude} await show(() => crypto.randomUUID(), () => crypto.randomBytes(8), () => crypto.randomInt(2 ** 40),
      () => crypto.getRandomValues(new Uint8Array(8)), () => crypto.generateKeyPairSync('ed25519').publicKey.export({ format: 'jwk' }),
      async () => { await promisify(zlib.gzip)('a'); await crypto.subtle.digest('SHA-1', Buffer.alloc(1)); return performance.now(); });`;
    const [first = [], again, other = []] = await Promise.all([1, 1, 2].map((seed) => inSimulation(script, seed)));
    expect(again).toEqual(first);
    expect(first.filter((line) => line.includes('=>') && other.includes(line))).toEqual([]);
  });

  it.each([
    ["fs.watch('.')", 'fs.watch'],
    ["fs.existsSync('/proc/self/smaps')", 'The file /proc/self/smaps'],
    ["fs.writeFileSync('a', ''); fs.truncateSync('a', 2 ** 30)", 'A file of more than 256 MiB'],
    ["crypto.generateKeyPairSync('rsa', { modulusLength: 512 })", 'Generating a key pair of the type rsa'],
    ["crypto.publicEncrypt('', '')", 'crypto.publicEncrypt'],
    ["dgram.createSocket('udp4').addMembership('224.0.0.1')", 'Multicast (addMembership)'],
  ])('refuses %s, even if the program catches the error', async (call, api) => {
    await expect(inSimulation(`${prelude} try { ${call}; } catch {}`)).rejects.toThrow(`${api} cannot be simulated; node n1 uses it at `);
  });
});
