import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { createTestAuthority } from '../../../runtime/test-support/certificates.ts';
import { inSimulation, onNode, type Script, type Start } from '../test-support/programs.ts';
import { nodeCommandOf } from './command.ts';

const folder = mkdtempSync(join(tmpdir(), 'faultline-deployed-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function likeNode(scripts: Record<string, Script>, start?: Start) {
  it.each(Object.entries(scripts))('%s', async (_name, script) => {
    const expected = await onNode(script, start);
    expect(expected.filter((line) => !line.startsWith('exit code'))).not.toEqual([]);
    for (const seed of [1, 2, 3]) expect(await inSimulation(script, seed, start)).toEqual(expected);
  });
}

describe('TypeScript is compiled as by tsx', () => {
  const fields = `class Base { constructor(data: object) { Object.assign(this, data); } }
    class Row extends Base { value!: number; }
    console.log(new Row({ value: 1 }).value);`;
  const options = (compilerOptions: object) => JSON.stringify({ compilerOptions });
  likeNode(
    {
      'fields before ES2022': { 'main.ts': fields, 'tsconfig.json': options({ target: 'ES2021' }) },
      'fields from ES2022 on, in a file that is extended': {
        'main.ts': fields,
        'tsconfig.json': '\uFEFF{ // comment\n"extends": "./base.json", }',
        'base.json': options({ target: 'ES2022' }),
      },
      'decorators, namespaces, paths and the lines of the source': {
        'main.ts': `import { Store } from '@app/store';
          interface Unused {
            gone: true;
          }
          const named = (target: object, key?: string, index?: unknown) => console.log(key, typeof index);
          @named class Service { @named get(@named id: string) {} }
          namespace Limits { export const most = 3; }
          console.log(Store.name, Service.name, Limits.most, new Error().stack!.match(/main.ts:\\d+/)![0]);
          try { Buffer.alloc(-1); } catch (error) { console.log(error.stack.match(/main.ts:\\d+/)[0]); }`,
        'lib/store/index.ts': 'export class Store {}',
        'tsconfig.json': options({ experimentalDecorators: true, paths: { '@app/*': ['./lib/*'] } }),
      },
    },
    { options: ['--import', 'tsx'] },
  );

  it('is refused if the compiler is missing and a tsconfig.json would matter', async () => {
    const run = inSimulation({ 'main.ts': fields, 'tsconfig.json': '{}' }, 1, { options: ['-r', 'ts-node/register'], hasPackages: false });
    await expect(run).rejects.toThrow('ts-node is not installed in the project');
  });
});

describe('hooks on require work as on real Node', () => {
  likeNode({
    'require, _load, _resolveFilename and extensions': {
      'main.cjs': `const Module = require('node:module');
        const { require: original } = Module.prototype;
        Module.prototype.require = function (id) { console.log('require', id, this.filename.endsWith('.cjs')); return original.call(this, id); };
        const { _resolveFilename: resolve, _load: load } = Module;
        Module._resolveFilename = (id, ...rest) => resolve(id === 'alias' ? './b.cjs' : id, ...rest);
        Module._load = (id, ...rest) => (id === 'mock' ? 'mocked' : load(id, ...rest));
        require.extensions['.upper'] = (module, file) => module._compile(require('fs').readFileSync(file, 'utf8').toLowerCase(), file);
        console.log(require('alias'), require('mock'), require('./c.upper'), require.main === module, module instanceof Module);
        console.log(module.children.length, Module.Module === Module, require.cache === Module._cache);`,
      'b.cjs': `module.exports = require('path').basename(module.parent.filename)`,
      'c.upper': 'MODULE.EXPORTS = 3',
    },
  });
});

describe('plain data of built-ins belongs to the program', () => {
  likeNode({
    'by its constructor': `
      import { json, arrayBuffer } from 'node:stream/consumers';
      import { Readable } from 'node:stream';
      import { once, EventEmitter } from 'node:events';
      import fs from 'node:fs'; import http from 'node:http'; import os from 'node:os'; import path from 'node:path'; import v8 from 'node:v8';
      import { parse } from 'node:querystring';
      const emitter = new EventEmitter(); setImmediate(() => emitter.emit('x'));
      const server = http.createServer((request, response) => response.end(String(request.headers.constructor === Object))).listen(0);
      const values = [
        await once(emitter, 'x'), await json(Readable.from(['{"a":[1]}'])), (await json(Readable.from(['{"a":[1]}']))).a,
        await arrayBuffer(Readable.from([Buffer.from('a')])), await new Request('http://a', { method: 'POST', body: '{}' }).json(),
        await new Response('a').arrayBuffer(), await new Blob(['a']).arrayBuffer(), new TextEncoder().encode('a'),
        new TextEncoder().encode('a').buffer, v8.deserialize(v8.serialize(new Map([[1, {}]]))).get(1), structuredClone(new Float64Array(1)),
        fs.readdirSync(process.argv[2]), await fs.promises.readdir(process.argv[2]),
        await new Promise((done) => fs.readdir(process.argv[2], (_, names) => done(names))),
        path.parse('/a'), os.cpus(), parse('a=1&a=2').a, Buffer.from('a').toJSON(), process.argv, process.memoryUsage(),
      ];
      for (const value of values) console.log(value.constructor.name, value.constructor === globalThis[value.constructor.name]);
      console.log(await (await fetch('http://localhost:' + server.address().port)).text());
      server.close(); server.closeAllConnections();`,
  });
});

describe('harmless probes', () => {
  likeNode({
    'get the answer of a plain machine': {
      'main.cjs': `const fs = require('fs'), tls = require('tls'), { PassThrough } = require('stream');
        console.log(/Max open files +\\d+ +\\d+/.test(fs.readFileSync('/proc/self/limits', 'utf8')), fs.readdirSync('/proc/self/fd').includes('1'));
        console.log(/VmRSS:\\s+\\d+ kB/.test(fs.readFileSync('/proc/self/status', 'utf8')), fs.existsSync('/sys/fs/cgroup/none'));
        try { require('./addon.node'); } catch (error) { console.log(error.code); }
        console.log(typeof new tls.TLSSocket(new PassThrough())._handle._parentWrap.constructor, typeof new (require('dns').Resolver)().resolve4);
        console.log(process.memoryUsage().rss > 0, require('v8').getHeapStatistics().heap_size_limit > 0, 'header' in process.report.getReport());`,
      'addon.node': '',
    },
    'see marks and measures': `
      const seen = new Promise((done) => new PerformanceObserver((list) => done(list.getEntries())).observe({ entryTypes: ['measure', 'gc'] }));
      performance.mark('a', { startTime: 2 }); performance.mark('b', { startTime: 7 }); performance.measure('ab', 'a', 'b');
      console.log((await seen).filter(({ name }) => name === 'ab').map(({ startTime, duration }) => [startTime, duration]).join());
      performance.clearMarks('a'); console.log(performance.getEntriesByType('mark').map(({ name }) => name).join());`,
  });

  it('end the run as not simulated if the program needed the addon or the server', async () => {
    const addon = inSimulation({ 'main.cjs': `\ntry { require('./addon.node'); } catch { process.exit(1); }`, 'addon.node': '' });
    await expect(addon).rejects.toThrow(/addon\.node cannot be simulated; node n1 uses it at \S+main\.cjs:2\./);
    await expect(inSimulation(`(await import('net')).connect(5432)`)).rejects.toThrow(
      /dials port 5432.*\n.*cannot reach servers of the host/,
    );
  });

  it('blame an addon for a later crash only if the crash quotes its error', async () => {
    const failing = (how: string) =>
      inSimulation({
        'main.cjs': `try { require('./addon.node'); } catch (error) { setTimeout(() => { ${how} }, 500); }`,
        'addon.node': '',
      });
    expect(await failing('process.exit(1)')).toEqual(['exit code 1']);
    await expect(failing('throw error')).rejects.toThrow(/addon\.node cannot be simulated/);
  });

  it('do not excuse a crash for another reason', async () => {
    const script = `(await import('net')).connect(4318).on('error', () => { throw new Error('own mistake'); })`;
    expect(await inSimulation(script)).toEqual(['exit code 1']);
  });
});

describe('workers are as on real Node', () => {
  const threads = `import { Worker, isMainThread, parentPort, workerData, threadId, MessageChannel, receiveMessageOnPort } from 'node:worker_threads';
    import { once } from 'node:events'; const self = new URL(import.meta.url);`;
  likeNode({
    'messages, data, ports and exit codes': `${threads}
      if (isMainThread) {
        const { port1, port2 } = new MessageChannel();
        const worker = new Worker(self, { workerData: { port: port2, list: [1] }, transferList: [port2], env: { A: 'a' } });
        worker.on('online', () => console.log('online')).on('message', (value) => console.log(value, value.constructor === Object));
        worker.postMessage(new Map([[1, 2]]));
        console.log(await once(worker, 'exit'), receiveMessageOnPort(port1));
      } else parentPort.once('message', (map) => {
        workerData.port.postMessage('by port');
        parentPort.postMessage({ threadId, size: map.size, list: workerData.list, env: process.env.A });
        process.exit(4);
      });`,
    'errors, termination and references': `${threads}
      if (isMainThread) {
        const failing = new Worker(self, { workerData: 'throw' }).on('error', ({ message }) => console.log(message));
        console.log(await new Promise((done) => failing.on('exit', done)));
        const waiting = new Worker(self); await once(waiting, 'message');
        console.log(await waiting.terminate());
        new Worker(self).unref();
      } else if (workerData === 'throw') throw new Error('in the worker');
      else { setInterval(() => {}, 10); parentPort.postMessage(1); }`,
    'shared memory': `${threads}
      if (isMainThread) {
        const cells = new Int32Array(new SharedArrayBuffer(4));
        const { value } = Atomics.waitAsync(cells, 0, 0); const keep = setInterval(() => {}, 10);
        new Worker(self, { workerData: cells });
        console.log(await value, cells[0]); clearInterval(keep);
      } else { Atomics.store(workerData, 0, 7); Atomics.notify(workerData, 0); }`,
  });
});

describe("pino's wait for the worker of its transport", () => {
  const files = (main: string) => ({
    'main.cjs': `const worker = new (require('worker_threads').Worker)(__dirname + '/idle.cjs'); const flush = require('thread-stream'); ${main}`,
    'idle.cjs': 'setInterval(() => {}, 10)',
    'node_modules/thread-stream/index.js': 'module.exports = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1000)',
  });

  it('is left out at the exit, and refused before', async () => {
    const atExit = `process.on('exit', flush).on('exit', () => console.log('next listener')); process.exit(3);`;
    expect(await inSimulation(files(atExit))).toEqual(['next listener', 'exit code 3']);
    const atEnd = `worker.unref(); process.on('beforeExit', () => { worker.ref(); flush(); }).on('exit', () => console.log('exit'));`;
    expect(await inSimulation(files(atEnd))).toEqual(['exit']);
    await expect(inSimulation(files('flush()'))).rejects.toThrow("A synchronous flush of pino's transport cannot be simulated");
  });
});

describe('TLS is as on real Node', async () => {
  const authority = await createTestAuthority(folder, 'ca');
  const other = await createTestAuthority(folder, 'other');
  const files = { ...(await authority.sign('server')), ca: authority.ca, otherCa: other.ca };
  const prelude = `import tls from 'node:tls'; import https from 'node:https'; import http from 'node:http'; import net from 'node:net';
    import { once } from 'node:events'; import { text } from 'node:stream/consumers';
    const { key, cert, ca, otherCa } = ${JSON.stringify(Object.fromEntries(Object.entries(files).map(([name, file]) => [name, readFileSync(file, 'utf8')])))};
    const host = '127.0.0.1';
    const portOf = async (server) => { await once(server.listen(0, host).unref(), 'listening'); return server.address().port; };`;
  likeNode({
    'https, and certificates that are not trusted or of another host': `${prelude}
      const port = await portOf(https.createServer({ key, cert }, async (request, response) => response.end(request.socket.encrypted + await text(request))));
      const ask = (options) => new Promise((done) =>
        https.request({ host, port, method: 'PUT', agent: false, ...options }, async (response) => done(await text(response))).on('error', ({ code }) => done(code)).end('x'.repeat(9)));
      for (const options of [{ ca }, {}, { ca: otherCa }, { ca, servername: 'wrong.test' }, { rejectUnauthorized: false }]) console.log(await ask(options));
      console.log(await fetch('https://127.0.0.1:' + port).catch(({ cause }) => cause.code));
      console.log(await new Promise((done) => http.get({ host, port }).on('error', ({ code }) => done(code))));`,
    'client certificates and protocols': `${prelude}
      const options = { key, cert, ca, requestCert: true, rejectUnauthorized: false, ALPNProtocols: ['b', 'a'] };
      const port = await portOf(tls.createServer(options, (socket) => socket.end([socket.authorized, socket.getPeerCertificate().subject?.CN, socket.alpnProtocol].join())));
      for (const own of [{ key, cert, ALPNProtocols: ['a', 'b'] }, {}]) {
        const socket = tls.connect(port, host, { ca, ...own }, () => console.log(socket.authorized, socket.getPeerCertificate().issuer.CN));
        console.log(await text(socket));
      }`,
    'a client without the certificate that the server demands': `${prelude}
      const server = tls.createServer({ key, cert, ca, requestCert: true }, () => console.log('accepted'));
      tls.connect(await portOf(server), host, { ca }).on('error', () => {}).resume();
      console.log((await once(server, 'tlsClientError'))[0].code);`,
    'an upgrade of a plain connection': `${prelude}
      const port = await portOf(net.createServer((plain) => plain.once('data', () => {
        plain.write('S');
        const secure = new tls.TLSSocket(plain, { isServer: true, secureContext: tls.createSecureContext({ key, cert }) });
        secure.pipe(secure);
      })));
      const socket = net.connect(port, host); socket.write('start'); await once(socket, 'data');
      console.log(await text(tls.connect({ socket, ca, host }).end('echo')));`,
  });
});

describe('npm and files of variables in a launch command', () => {
  const commandOf = (scripts: object, ...args: string[]) => {
    writeFileSync(join(folder, 'package.json'), `\uFEFF${JSON.stringify({ name: 'service', scripts })}`);
    writeFileSync(join(folder, '.env'), 'A=file\r\nB="from file"\r\n');
    return nodeCommandOf({ file: 'npm', args: ['--prefix', folder, ...args], env: { A: 'launch', PORT: '1' } });
  };

  it('follows scripts to Node', () => {
    const scripts = { start: 'npm run -s serve -- --one', serve: `cross-env C=3 node --env-file=.env 'my server.js' --port $PORT` };
    expect(commandOf(scripts, 'start', '--', '--two')).toMatchObject({
      script: join(folder, 'my server.js'),
      folder,
      args: ['--port', '1', '--one', '--two'],
      env: { A: 'launch', B: 'from file', C: '3', npm_package_name: 'service', npm_lifecycle_event: 'serve' },
    });
  });

  it.each([
    [{ start: 'tsc && node a.js' }, 'more than one command'],
    [{ start: 'node $(cat name)' }, 'more than one command'],
    [{ start: 'node a.js', prestart: 'tsc' }, '"prestart"'],
    [{ start: 'nodemon a.js' }, 'starts nodemon'],
    [{ start: 'npm start' }, 'run each other'],
    [{ start: 'node --env-file none a.js' }, 'does not exist'],
    [{}, 'has no script "start"'],
  ])('says why it cannot follow %j', (scripts, why) => expect(commandOf(scripts, 'start')).toContain(why));
});
