import { describe, expect, it } from 'vitest';
import { inSimulation, onNode, type Script } from '../test-support/programs.ts';

/** Each script prints only what Node and TCP guarantee, so every seed must print what real Node prints. */
function likeNode(scripts: Record<string, Script>) {
  it.each(Object.entries(scripts))('%s', async (_name, script) => {
    const expected = await onNode(script);
    expect(expected.filter((line) => !line.startsWith('exit code'))).not.toEqual([]);
    for (const seed of [1, 2, 3, 4, 5]) expect(await inSimulation(script, seed)).toEqual(expected);
  });
}

const queues = `
  setImmediate(() => { log('immediate'); process.nextTick(log, 'its tick'); Promise.resolve('its job').then(log); });
  setImmediate(log, 'second immediate');
  Promise.resolve().then(() => { log('job'); process.nextTick(log, 'tick of job'); queueMicrotask(() => log('job of job')); });
  process.nextTick(() => { log('tick'); Promise.resolve('job of tick').then(log); process.nextTick(log, 'tick of tick'); });
  function log(text) { console.log(text); }`;

describe('the order of callbacks is as on real Node', () => {
  likeNode({
    'queues in an ES module': queues,
    'queues in CommonJS': { 'main.cjs': queues },
    'the symbols of timers': `
      setTimeout(console.log, 1, 'never')[Symbol.dispose]();
      setImmediate(console.log, 'never')[Symbol.dispose]();
      clearTimeout(setTimeout(console.log, 1, 'never')[Symbol.toPrimitive]());
      clearTimeout(String(setTimeout(console.log, 1, 'never')));
      console.log('cleared');`,
    timers: `
      import { setTimeout as sleep, setInterval as every } from 'node:timers/promises';
      import { promisify } from 'node:util';
      setTimeout(() => { console.log('a'); setTimeout(console.log, 0, 'timer'); setImmediate(console.log, 'immediate first'); }, 1);
      await sleep(60); await sleep(5);
      const cleared = setTimeout(console.log, 1, 'never'); clearTimeout(+cleared);
      let count = 0;
      await new Promise((done) => setInterval(function () { if (++count === 3) done(clearInterval(this)); }, 2));
      for await (const value of every(1, 'v')) { console.log(count, value); break; }
      console.log(await promisify(setTimeout)(1, 'promised'));
      await sleep(9999, 0, { signal: AbortSignal.timeout(2) }).catch((error) => console.log(error.code, error.cause.name));
      console.log(setTimeout(console.log, 99999, 'unreferenced').unref().hasRef());
      try { setTimeout('text'); } catch (error) { console.log(error.code, error instanceof TypeError); }
      process.on('beforeExit', (code) => console.log('beforeExit', code));
      process.on('exit', (code) => console.log('exit', code));`,
    'process.exit inside try': `try { console.log('before'); process.exit(3); } catch { console.log('caught'); } finally { console.log('finally'); }`,
    'an unhandled rejection': `console.log('a'); Promise.reject(new Error('x')); setTimeout(console.log, 20, 'never');`,
    'handlers of errors': `
      process.on('uncaughtException', (error, origin) => console.log(error.message, origin));
      setTimeout(() => { process.nextTick(() => { throw new Error('tick'); }); }, 1);
      setTimeout(() => Promise.reject(new Error('rejected')), 30);
      setTimeout(() => { process.exitCode = 4; }, 60);`,
    signals: `
      process.once('SIGTERM', (name) => { console.log(name); process.kill(process.pid, 'SIGINT'); });
      process.kill(process.pid); setTimeout(() => {}, 5000);`,
    'a top-level await that never ends': `console.log('a'); await new Promise(() => {});`,
    AsyncLocalStorage: `
      import { AsyncLocalStorage } from 'node:async_hooks';
      const storage = new AsyncLocalStorage();
      for (const name of ['a', 'b']) storage.run(name, () => setTimeout(async () => { await 0; process.nextTick(() => console.log(storage.getStore())); }, 1));`,
    'objects of built-in modules': `
      import { EventEmitter, once } from 'node:events';
      import { parseArgs, isDeepStrictEqual } from 'node:util';
      const emitter = new EventEmitter();
      class Own extends Error {}
      try { emitter.emit('error', new Own('own')); } catch (error) { console.log(error instanceof Own, new Error() instanceof Own); }
      console.log(Buffer.alloc(1) instanceof Uint8Array, once(emitter, 'x') instanceof Promise, structuredClone({ a: [1] }).a.constructor === Array);
      console.log(isDeepStrictEqual(parseArgs({ args: ['a'], allowPositionals: true }).positionals, ['a']));
      (await import('node:assert')).strict.deepEqual(parseArgs({ args: [] }).positionals, []);
      globalThis.x = 1; console.log(x, global === globalThis, new Function('return process')() === process);`,
  });
});

describe('modules are loaded as on real Node', () => {
  likeNode({
    'live bindings, cycles and re-exports': {
      'main.mjs': `import fallback, { count, bump, renamed, all } from './b.mjs'
        import * as b from './b.mjs'
        export function hoisted() { return 'hoisted' }
        export const late = 'late'
        bump(); console.log(count, b.count, renamed, all.value, fallback(), Object.keys(b))
        console.log((await import('./slow.mjs')).default, import.meta.url.endsWith('/main.mjs'))`,
      'b.mjs': `import { hoisted, late } from './main.mjs';
        export let count = 0; export const bump = () => { count++; [count] = [count + 1]; };
        export { value as renamed } from './c.mjs'; export * as all from './c.mjs'; export * from './c.mjs';
        console.log(hoisted());
        export default () => late`,
      'c.mjs': `#!/usr/bin/env node\nexport const { value, other = 2 } = { value: await Promise.resolve(1) };`,
      'slow.mjs': `await new Promise((done) => setTimeout(done, 5)); export default 'slow';`,
    },
    'CommonJS, JSON and packages': {
      'main.js': `const name = ['./da', 'ta.json'].join('');
        console.log(require(name), require('dual'), require.main === module, require('./esm.mjs').value);
        import('dual').then(({ default: kind }) => console.log(kind));
        try { require('missing'); } catch (error) { console.log(error.code); }`,
      'data.json': '\uFEFF{ "a": 1 }',
      'esm.mjs': `import { createRequire } from 'node:module'; import cjs, { named } from './named.cjs';
        const require = createRequire(import.meta.url); export const value = [require('dual'), cjs.named, named];`,
      'named.cjs': 'exports.named = 7;',
      'node_modules/dual/package.json': '{ "exports": { "import": "./a.mjs", "require": "./b.js" } }',
      'node_modules/dual/a.mjs': 'export default "imported";',
      'node_modules/dual/b.js': 'module.exports = "required";',
    },
    'lines and columns in stack traces': `import {
        join } from 'node:path';
      export const where = () => new Error().stack.split('\\n')[1].replace(/.*\\//, '');
      console.log(where());`,
  });
});

const sockets = (body: string) => `
  import net from 'node:net'; import http from 'node:http'; import { once } from 'node:events';
  import { setTimeout as sleep } from 'node:timers/promises';
  const listen = async (server) => { await once(server.listen(0, '127.0.0.1'), 'listening'); return server.address().port; };
  const watch = (socket) => new Promise((done) => {
    const seen = []; let text = '';
    for (const event of ['connect', 'ready', 'end', 'finish', 'timeout']) socket.on(event, () => seen.push(event));
    socket.on('data', (chunk) => { text += chunk; }).on('error', (error) => seen.push(error.code + ' ' + error.syscall));
    socket.on('close', (hadError) => done([...seen, hadError, text].join()));
  });
  async function pair(options = {}) {
    const server = net.createServer(options);
    const client = net.connect({ port: await listen(server), host: '127.0.0.1', ...options });
    const [[accepted]] = await Promise.all([once(server, 'connection'), once(client, 'connect')]);
    server.close();
    return [client, accepted];
  }
  ${body}`;

describe('sockets behave as on real Node', () => {
  likeNode({
    'an echo, with a write before the connection': sockets(`
      const server = net.createServer((socket) => socket.pipe(socket));
      const client = net.connect(await listen(server), '127.0.0.1');
      client.write('a'); client.write('62', 'hex'); client.end('c');
      console.log(client.connecting, await watch(client), client.bytesRead, client.bytesWritten);
      server.close(() => console.log('closed', server.listening));`),
    'errors of connect and listen': sockets(`
      const server = net.createServer(); const port = await listen(server);
      const [taken] = await once(net.createServer().listen(port, '127.0.0.1'), 'error');
      console.log(taken.code, taken.syscall, taken.errno, taken.message.replace(port, 'P'));
      server.close();
      const socket = net.connect(port, '127.0.0.1');
      socket.on('error', (error) => console.log(error.message.replace(port, 'P'), error.errno, error instanceof Error));
      console.log(await watch(socket), await watch(socket.connect(port, '127.0.0.1')));
      try { net.connect(70000); } catch (error) { console.log(error.code); }`),
    'half-open connections': sockets(`
      const [client, accepted] = await pair({ allowHalfOpen: true });
      console.log(client.localPort === accepted.remotePort, accepted.remoteAddress, client.remoteFamily);
      accepted.on('end', () => setTimeout(() => accepted.end('late'), 5));
      const both = [watch(client), watch(accepted)];
      client.end('bye'); console.log(await Promise.all(both));`),
    'a reset': sockets(`const [client, accepted] = await pair(); accepted.resetAndDestroy(); console.log(await watch(client));`),
    'a destroyed peer': sockets(`
      const [client, accepted] = await pair({ allowHalfOpen: true }); const seen = watch(client);
      accepted.destroy(); await once(client, 'end');
      while (!client.destroyed) { client.write('x'); await sleep(5); }
      console.log(await seen);`),
    'a write after the end': sockets(`
      const [client, accepted] = await pair(); accepted.end(); accepted.resume(); await watch(client);
      client.write('x', (error) => console.log(error.code));`),
    'an idle timeout': sockets(`
      const [client, accepted] = await pair(); accepted.resume();
      client.setTimeout(10, () => client.destroy()); console.log(await watch(client));`),
    backpressure: sockets(`
      const [client, accepted] = await pair(); let isWritten = false; let count = 0;
      console.log(client.write(Buffer.alloc(24e6), () => { isWritten = true; }));
      await sleep(50); console.log(isWritten, client.writableNeedDrain);
      client.once('drain', () => client.end());
      for await (const chunk of accepted) count += chunk.length;
      console.log(isWritten, count);`),
    'node:http with keep-alive': sockets(`
      let connections = 0;
      const server = http.createServer((request, response) => request.pipe(response)).on('connection', () => connections++);
      const port = await listen(server);
      for (const body of ['one', 'two']) {
        const [response] = await once(http.request({ host: '127.0.0.1', port, method: 'POST' }).end(body), 'response');
        console.log(response.statusCode, Object.keys(response.headers), (await response.toArray()).join(''), connections);
        await sleep(1);
      }
      console.log(await watch(net.connect(port, '127.0.0.1').on('connect', function () { this.write('nonsense\\r\\n\\r\\n'); })));
      server.close(() => console.log('closed'));`),
    fetch: sockets(`
      const server = http.createServer(async (request, response) => {
        if (request.url === '/moved') return response.writeHead(307, { location: '/echo' }).end();
        if (request.url === '/broken') return request.socket.destroy();
        if (request.url === '/half') return response.write('a', () => setTimeout(() => response.destroy(), 20));
        if (request.url === '/echo') response.end(JSON.stringify([request.method, request.headers['content-type'], (await request.toArray()).join('')]));
      });
      const base = 'http://127.0.0.1:' + await listen(server);
      const failure = (error) => console.log(error.name, error.message, error.cause?.code);
      const response = await fetch(base + '/moved', { method: 'PUT', body: 'text' });
      console.log(response.ok, response.redirected, response.url.slice(base.length), await response.json());
      console.log(await (await fetch(new Request(base + '/echo', { method: 'POST', body: new URLSearchParams({ a: 1 }) }))).text());
      await fetch(base + '/broken').catch(failure);
      await (await fetch(base + '/half')).text().catch(failure);
      await fetch(base + '/silent', { signal: AbortSignal.timeout(20) }).catch(failure);
      server.closeAllConnections(); server.close(); await sleep(20);
      await fetch(base).catch(failure);`),
    'fetch with redirects and forbidden headers': sockets(`
      let count = 0;
      const serve = async () => 'http://127.0.0.1:' + await listen(http.createServer(({ url, headers }, response) => {
        count++;
        if (url !== '/') return response.writeHead(Number(url.slice(1)), { location: leader }).end();
        response.end(JSON.stringify([headers.authorization, headers.cookie, headers['content-type'], headers.host === 'other']));
      }));
      const [leader, follower] = [await serve(), await serve()];
      const post = (url, init) => fetch(url, { method: 'POST', body: 'a', ...init })
        .then((response) => response.text(), (error) => [error.message, error.cause.code]).then((result) => console.log(result, count));
      for (const url of [leader + '/307', follower + '/307', follower + '/303', follower + '/421'])
        await post(url, { headers: { authorization: 'token', cookie: 'a=b', host: 'other' } });
      await post(follower + '/307', { body: new Blob(['a']).stream(), duplex: 'half' });
      for (const name of ['transfer-encoding', 'keep-alive', 'upgrade', 'expect']) await post(leader, { headers: { [name]: '9' } });
      await fetch(leader, { method: 'POST', body: 'a', headers: { 'content-length': '9' } }).catch((error) => console.log(error.cause.code));
      process.exit();`),
    'fetch with streams': sockets(`
      const { gzipSync } = await import('node:zlib');
      let closed;
      const base = 'http://127.0.0.1:' + await listen(http.createServer(async (request, response) => {
        if (request.url === '/first') return request.once('data', (chunk) => response.end(chunk));
        if (request.url === '/proxy') return response.end(await send('/all', request));
        if (request.url === '/all') return response.setHeader('content-encoding', 'gzip').end(gzipSync(Buffer.concat(await request.toArray())));
        if (request.url === '/events') return response.setHeader('content-encoding', 'gzip').write(gzipSync('e', { finishFlush: 2 }));
        closed = once(request.socket, 'end');
        request.socket.write('HTTP/1.1 200 OK\\r\\nconnection: close\\r\\ncontent-length: 1\\r\\n\\r\\na');
      }));
      const send = async (path, body) => (await fetch(base + path, { method: 'POST', body, duplex: 'half' })).text();
      console.log(await send('/first', new ReadableStream({ start: (controller) => controller.enqueue(Buffer.from('a')) })));
      const long = Array.from({ length: 50000 }, (_, i) => i).join();
      console.log(await send('/proxy', long) === long);
      console.log((await (await fetch(base + '/events')).body.getReader().read()).value[0]);
      const aborting = new AbortController();
      const unread = await fetch(base, { signal: aborting.signal });
      await closed;
      aborting.abort();
      console.log(await unread.text().catch(() => 'aborted'));
      process.exit();`),
    'look-ups': `
      import dns from 'node:dns';
      console.log(await dns.promises.lookup('localhost', 4), await dns.promises.lookup('127.0.0.9', { all: true }));`,
  });
});
