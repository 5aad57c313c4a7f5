import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { inSimulation } from '../test-support/programs.ts';
import { nodeCommandOf } from './command.ts';
import { lookup } from './dns.ts';
import { isLocal } from './sockets.ts';

afterEach(() => vi.unstubAllEnvs());

describe('the real world does not show in a simulated process', () => {
  it('has virtual time in every clock', async () => {
    const lines = await inSimulation(`
      import http from 'node:http';
      const [before, started] = [performance.now(), process.hrtime()];
      await new Promise((done) => setTimeout(done, 3_600_000));
      console.log(new Date().toISOString().slice(0, 19), Date().slice(0, 33), new Function('return Date')() === Date);
      console.log(Math.round((performance.now() - before) / 1000), process.hrtime(started)[0], Math.round(process.uptime()));
      console.log(new Intl.DateTimeFormat().format(), Intl.DateTimeFormat().formatToParts()[4].value);
      const server = http.createServer((_, response) => response.end()).listen(0).unref();
      console.log((await fetch('http://localhost:' + server.address().port)).headers.get('date'));
      server.closeAllConnections();`);
    expect(lines).toEqual([
      '2030-01-01T01:00:00 Tue Jan 01 2030 01:00:00 GMT+0000 true',
      '3600 3600 3600',
      '1/1/2030 2030',
      'Tue, 01 Jan 2030 01:00:00 GMT',
    ]);
  });

  it('is in UTC in every time zone', async () => {
    vi.stubEnv('TZ', 'Asia/Kathmandu');
    const dates = `[new Date(2030, 0, 1, 5), new Date('2030-01-01T05:00'), new Date('Jan 1 2030 05:00'), new Date('2030-01-01T06:00+01:00')]`;
    const lines = await inSimulation(`for (const date of ${dates}) console.log(+date, date.getHours(), date.toLocaleTimeString('de'));`);
    expect(lines).toEqual(Array(4).fill(`${Date.UTC(2030, 0, 1, 5)} 5 05:00:00`));
  });

  it('draws random numbers from the seed', async () => {
    const [first, again, other] = await Promise.all(
      [1, 1, 2].map((seed) => inSimulation('console.log(Math.random(), Math.random())', seed)),
    );
    expect(again).toEqual(first);
    expect(other).not.toEqual(first);
  });

  it('keeps neither globals nor changed prototypes', async () => {
    const script = `console.log(globalThis.x, [].x, Buffer.x, Buffer.alloc(0).x); x = Array.prototype.x = Buffer.x = Buffer.prototype.x = 1;`;
    for (const _ of [1, 2]) expect(await inSimulation({ 'main.cjs': script })).toEqual(['undefined undefined undefined undefined']);
  });

  it('lets time pass for loops that wait for it', async () => {
    const lines = await inSimulation(`
      const end = Date.now() + 50; while (Date.now() < end);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1000);
      let isOver = false; setTimeout(() => { isOver = true; }, 2000);
      while (!isOver) await new Promise(setImmediate);
      console.log(Math.floor(performance.now() / 100));`);
    expect(lines).toEqual(['30']);
  });

  it('splits and joins the writes to a stream as the seed says', async () => {
    const script = `
      import net from 'node:net';
      const server = net.createServer((socket) => { server.close(); socket.on('data', (chunk) => console.log(String(chunk))); }).listen(0);
      const client = net.connect(server.address().port);
      for (let i = 0; i < 20; i++) { client.write('abcd'); if (i % 2) await new Promise((done) => setTimeout(done, 5)); }
      client.end();`;
    const runs = await Promise.all([1, 2, 3, 4, 5, 6, 7, 8].map((seed) => inSimulation(script, seed)));
    for (const chunks of runs) expect(chunks.join('')).toBe('abcd'.repeat(20));
    expect(runs.flat()).toContain('abcdabcd');
    expect(runs.flat().some((chunk) => chunk.length % 4 !== 0)).toBe(true);
  });
});

describe('what cannot be simulated', () => {
  it.each([
    ['child_process.execSync', `require('node:child_process').execSync('true')`],
    ['vm.Script', `new (class extends require('vm').Script {})('1')`],
    ['The option eval of a Worker', `new (require('worker_threads').Worker)('1', { eval: true })`],
    ['cluster.fork', `require('cluster').fork()`],
    ['The option pfx of TLS', `require('tls').createSecureContext({ pfx: '' })`],
    ['http2.createServer', `require('http2').createServer()`],
    ['vm.runInThisContext', `require('vm').runInThisContext('1')`],
    ['dns.Resolver.resolve4', `new (require('dns/promises').Resolver)().resolve4('a')`],
    ['The loader hook ./a.mjs', `require('module').register('import-in-the-middle/hook.mjs'); require('module').register('./a.mjs')`],
    ['process.binding', `process.binding('fs')`],
    ['BroadcastChannel', 'new BroadcastChannel()'],
    ['process.moduleLoadList', 'process.moduleLoadList'],
    ['A Unix domain socket', `require('net').connect(__dirname + '/socket')`],
  ])('is refused with its name and line, even if the program catches the error: %s', async (api, code) => {
    const run = inSimulation({ 'main.cjs': `\ntry { ${code}; } catch {}` });
    await expect(run).rejects.toMatchObject({ code: 'cannot-simulate', message: expect.stringContaining(`${api} cannot be simulated`) });
    await expect(run).rejects.toThrow(/uses it at \S+main\.cjs:2\./);
  });

  it('includes every host but this machine', () => {
    const boot = { refuse: (api: string) => expect.fail(api) } as never;
    expect(() => lookup(boot, 'database', {}, () => {})).toThrow('A look-up of the host database');
    expect(['127.0.0.1', '::1', '::ffff:127.0.0.1', '192.0.2.1', '2001:db8::1'].map(isLocal)).toEqual([true, true, true, false, false]);
  });

  it('does not reach a real server', async () => {
    const accepted = vi.fn();
    const server = createServer(accepted);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const lines = await inSimulation(`await fetch('${url}').catch((error) => console.log(error.cause.code))`).finally(() => server.close());
    expect(lines).toEqual(['ECONNREFUSED']);
    expect(accepted).not.toHaveBeenCalled();
  });

  it('has no effect', async () => {
    const file = `/tmp/faultline-never-${process.pid}`;
    await expect(inSimulation(`(await import('child_process')).execSync('touch ${file}')`)).rejects.toThrow('execSync');
    expect(existsSync(file)).toBe(false);
  });

  it.each([
    'for (;;);',
    'for (;;) await null;',
    'const again = () => process.nextTick(again); again();',
    `import http from 'http'; http.get({ port: http.createServer(() => { for (;;); }).listen(0).address().port });`,
  ])('ends an endless loop: %s', async (script) => {
    vi.stubEnv('FAULTLINE_STEP_SECONDS', '0.2');
    await expect(inSimulation(script)).rejects.toMatchObject({ code: 'endless-loop', message: expect.stringContaining('node n1') });
    vi.unstubAllEnvs();
    expect(await inSimulation('await null; console.log(1)')).toEqual(['1']);
  });
});

describe('TypeScript', () => {
  it('runs with the lines of its source', async () => {
    const lines = await inSimulation({
      'main.ts': `import { type Shape, Kind, Box } from './shapes.js';
        import { Unused } from './shapes';
        const box: Shape | Unused = new Box(3);
        console.log(Kind[Kind.Round], box.size, typeof __dirname, new Error().stack!.match(/main.ts:\\d+/)![0]);`,
      'shapes.ts': `export interface Shape { size: number }
        export type Unused = never;
        export enum Kind { Flat, Round }
        export class Box { constructor(readonly size: number) {} }`,
    });
    expect(lines).toEqual(['Round 3 string main.ts:4']);
  });

  it('is refused if it has a namespace with values', async () => {
    await expect(inSimulation({ 'main.ts': 'namespace A {\n  export const a = 1;\n}' })).rejects.toThrow('namespace');
  });
});

describe('a launch command', () => {
  it.each([
    ['node /s.js a', []],
    ['/s.js a', []],
    ['npx tsx /s.js a', []],
    ['node --import tsx --no-warnings -r /first.js --import=/second.js /s.js a', ['/first.js', '/second.js']],
  ])('is understood: %s', (line, preloads) => {
    const [file = '', ...args] = line.split(' ');
    expect(nodeCommandOf({ file, args })).toMatchObject({ script: '/s.js', args: ['a'], preloads });
  });

  it.each([
    ['python3 s.py', 'starts python3'],
    ['node --expose-gc s.js', 'the option --expose-gc'],
    ['node', 'no script'],
  ])('is refused: %s', (line, why) => {
    const [file = '', ...args] = line.split(' ');
    expect(nodeCommandOf({ file, args })).toContain(why);
  });
});
