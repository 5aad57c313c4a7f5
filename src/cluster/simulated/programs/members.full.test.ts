import { builtinModules } from 'node:module';
import { describe, expect, it } from 'vitest';
import { inSimulation, onNode } from '../test-support/programs.ts';

/** Prints the names of all members, own and inherited, of what the expressions give. It reads only classes, because reading may be refused. */
const listing = (expressions: readonly string[]) => ({
  'main.cjs': `process.removeAllListeners('warning');
    const all = [${expressions.map((each) => `[${JSON.stringify(each)}, () => ${each}]`)}];
    for (const [name, get] of all) {
      const keys = new Set();
      for (let owner = get(); owner !== null && owner !== undefined; owner = Object.getPrototypeOf(owner))
        for (const key of Object.getOwnPropertyNames(owner)) if (key !== 'prototype') keys.add(key);
      for (const key of keys) {
        console.log(name, key);
        if (/^require.*\\)$/.test(name) && /^[A-Z][a-z]/.test(key)) all.push([name + '.' + key + '.prototype', () => get()[key]?.prototype]);
      }
    }`,
});

async function missingIn(expressions: readonly string[]) {
  const real = await onNode(listing(expressions));
  const simulated = new Set(await inSimulation(listing(expressions)));
  expect(real.length).toBeGreaterThan(expressions.length);
  return real.filter((line) => !simulated.has(line));
}

describe('a member of the running Node is simulated or refused, and never missing', () => {
  it.each(builtinModules.map((name) => name.replace(/^(node:)?/, 'node:')))('%s', async (name) => {
    const missing = await missingIn([`require('${name}')`]).catch((error) => {
      expect(error.message).toContain(`The module ${name} cannot be simulated`);
      return [];
    });
    expect(missing).toEqual([]);
  });

  it('among the globals and their members', async () => {
    const names = (await onNode(`for (const name of Object.getOwnPropertyNames(globalThis)) console.log(name)`)).filter(
      (name) => !/Storage$/.test(name),
    );
    const inner = ['crypto.subtle', 'process.report', 'process.hrtime', `require('fs').promises`, `require('tls').TLSSocket.prototype`];
    expect(await missingIn([...names, ...inner])).toEqual([]);
  });
});

describe('no state passes between processes', () => {
  const change = `
    const dc = require('diagnostics_channel'), events = require('events'), http = require('http'), stream = require('stream'), util = require('util');
    const { Worker, isMainThread } = require('worker_threads');
    const show = () => console.log(dc.hasSubscribers('a'), dc.tracingChannel('t').start.hasSubscribers, http.Server.prototype.emit.name, Buffer.x,
      events.defaultMaxListeners, stream.getDefaultHighWaterMark(true), util.inspect.defaultOptions.depth, http.STATUS_CODES[299]);
    show();
    if (isMainThread) {
      dc.subscribe('a', () => {}); dc.tracingChannel('t').subscribe({ start() {} });
      const { emit } = http.Server.prototype;
      http.Server.prototype.emit = function traced(...args) { return emit.apply(this, args); };
      Buffer.x = events.defaultMaxListeners = util.inspect.defaultOptions.depth = http.STATUS_CODES[299] = 99;
      stream.setDefaultHighWaterMark(true, 99);
      new Worker(__filename).on('exit', show);
    }`;

  it('neither within a run, nor to the next', async () => {
    const clean = 'false false emit undefined 10 16 2 undefined';
    const changed = 'true true traced 99 99 99 99 99';
    for (const _ of [1, 2]) expect(await inSimulation({ 'main.cjs': change })).toEqual([clean, clean, changed]);
  });

  it("but Node's own channels reach the process that they are about", async () => {
    const script = `import dc from 'node:diagnostics_channel'; import http from 'node:http';
      dc.subscribe('http.server.request.start', ({ request }, name) => console.log(name, request.url));
      const server = http.createServer((_, response) => response.end()).listen(0).unref();
      http.get({ port: server.address().port, path: '/a', agent: false }, (response) => response.resume());`;
    expect(await inSimulation(script)).toEqual(['http.server.request.start /a']);
  });
});

it('stamps events and files with virtual time', async () => {
  const lines = await inSimulation(`
    await new Promise((done) => setTimeout(done, 3_600_000));
    const made = [new Event('a'), new File([], 'a'), new File([], 'a', { lastModified: 5 })];
    await new Promise((done) => setTimeout(done, 3_600_000));
    console.log(Math.round(made[0].timeStamp / 1000), new Date(made[1].lastModified).toISOString().slice(0, 16), made[2].lastModified);
    const signal = AbortSignal.timeout(1000); setTimeout(() => {}, 2000);
    signal.onabort = ({ timeStamp }) => console.log(Math.round(timeStamp / 1000));`);
  expect(lines).toEqual(['3600 2030-01-01T01:00 5', '7201']);
});
