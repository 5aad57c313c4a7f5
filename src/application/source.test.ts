import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { type NodeLaunch, serviceOf } from '../core/index.ts';
import { builtInSystems } from '../registry/index.ts';
import { readApplication, resolveApplication } from './index.ts';

const folder = mkdtempSync(join(tmpdir(), 'faultline-source-'));
afterAll(() => rmSync(folder, { recursive: true }));

const shop = `name: shop
services:
  db: { use: postgres, config: { fsync: false, failoverDelayMs: 1500 } }
  web:
    command: [serve, '{files.web.conf}', '1.10', 'true']
    replicas: 2
    needs: [db]
    worker: false
    user: '1000'
    env: { MODE: '0755', SHARD: '12345678901234567890' }
    files:
      web.conf: |
        listen {port};
        upstream db { server {db.address}; }
actions:
  pay: { service: web, request: 'POST /op/{id}', refused: [409], weight: 1.5, body: { price: 1.1, count: '2', note: null } }
invariants:
  paid once: { once: pay, query: { service: db, sql: select id from debits } }
`;

function write(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

function changed(old: string | RegExp, replacement: string): string {
  expect(shop).toMatch(old);
  return shop.replace(old, () => replacement);
}

async function load(text: string) {
  const file = write('shop.yaml', text);
  return (await resolveApplication(readApplication(file), file, builtInSystems)).system;
}

async function commandOf(text: string) {
  const otherPorts = { clientPeers: { 'db-1': '127.0.0.1:9' }, clientAddresses: {}, statusAddresses: {} };
  const place = { node: 'web-2', dataFolder: '/run/web-2/data', ports: { client: 1, peer: 2, status: 3 }, otherPorts };
  const launch = { ...place, peers: {}, addresses: {}, sidecars: {}, config: {} };
  return serviceOf(await load(text), 'web-2').nodes.launch(launch as unknown as NodeLaunch);
}

const refusal = (words: string, place: object) =>
  expect.objectContaining({ exitCode: 254, place: expect.objectContaining(place), message: expect.stringContaining(words) });

describe('the spelling of a value', () => {
  const read = (text: string): unknown => readApplication(write('shop.yaml', text)).value;

  it.each([
    ['replicas: 2', 'replicas: "2"'],
    ['weight: 1.5', "weight: '1.5'"],
    ['worker: false', 'worker: no'],
    ['worker: false', 'worker: "False"'],
    ['needs: [db]', 'needs: db'],
    ['refused: [409]', 'refused: 409'],
    ["user: '1000'", 'user: 1000'],
    ["'1.10', 'true'", '1.10, true'],
    ["'0755'", '0755'],
    ["'12345678901234567890'", '12345678901234567890'],
    ['price: 1.1', 'price: 1.10'],
    ['    replicas: 2', '    replicas: 2\n    ready:'],
    ['services:\n  db: { use: postgres,', 'x-db: &db { use: postgres }\nservices:\n  db: { <<: *db,'],
  ])('%s may be %s', (old, other) => {
    expect(read(changed(old, other))).toEqual(read(shop));
  });

  it('gets a warning if a long duration has no unit', () => {
    const printed = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    onTestFinished(() => printed.mockRestore());
    read(changed('once: pay,', 'once: pay, within: 30,'));
    expect(printed).not.toHaveBeenCalled();
    read(changed('once: pay,', 'once: pay, within: 5000,'));
    expect(printed).toHaveBeenCalledWith(expect.stringMatching(/shop.yaml:18:\d+: 5000 without a unit means seconds/));
  });

  it('is kept in a body, where every type is possible', () => {
    expect(read(shop)).toMatchObject({ actions: { pay: { body: { price: 1.1, count: '2', note: null } } } });
  });

  it.each(['no', '"false"', 'Off'])('a setting may be %s', async (spelling) => {
    const system = await load(changed('fsync: false', `fsync: ${spelling}, binary: '${process.execPath}'`));
    const launch = {
      node: 'db-1',
      dataFolder: join(folder, 'data'),
      ports: {},
      peers: {},
      addresses: {},
      sidecars: {},
      config: {},
      args: [],
    };
    expect(serviceOf(system, 'db-1').nodes.launch(launch as unknown as NodeLaunch).args).toContain('fsync=off');
  });

  it.each([
    ['replicas: 2', 'replicas: two', 6, 'got "two"'],
    ['replicas: 2', 'replicas: "2.5"', 6, 'expected a whole number'],
    ['fsync: false', 'fsync: never', 3, 'expected true or false'],
    ['failoverDelayMs: 1500', 'failoverDelayMs: 2s', 3, 'expected a number'],
    ["MODE: '0755'", 'MODE:0755', 10, 'a colon and a space'],
    ["MODE: '0755'", 'MODE=0755', 10, 'a colon and a space'],
    ['price: 1.1', 'price:1', 16, 'a colon and a space'],
  ])('%s may not be %s', async (old, other, line, words) => {
    await expect(load(changed(old, other))).rejects.toThrow(refusal(words, { line }));
  });
});

describe('the files of a service', () => {
  const withTemplate = (text: string): string => {
    write('web.tmpl', text);
    return changed(/\|\n.*\n.*\n/, '{ template: web.tmpl }\n');
  };

  it('are filled in for each node, and give it a port', async () => {
    const text = changed('    worker: false\n', '');
    expect(await commandOf(text)).toMatchObject({
      args: ['/run/web-2/files/web.conf', '1.10', 'true'],
      files: { '/run/web-2/files/web.conf': 'listen 1;\nupstream db { server 127.0.0.1:9; }\n' },
    });
    expect(serviceOf(await load(text), 'web-1').layout.runs).toBe('server');
  });

  it('keep the braces of their own language', async () => {
    const foreign = `a{b} {{c}} {{ .Values.d }} $\{port} $\{{e}} {http.request.host} ~ ^/\\d{2,3}$ {"f":{"g":{}}}`;
    const { files } = await commandOf(withTemplate(`${foreign} {{port}} {node} {"p":{port}} {files.web.conf}`));
    expect(Object.values(files ?? {})).toEqual([`${foreign} {port} web-2 {"p":1} /run/web-2/files/web.conf`]);
  });

  it.each([
    ['{db.address}', '{db.adress}', 14, 'did you mean "db.address"'],
    ['needs: [db]', 'needs: []', 14, 'add db to `needs`'],
    ['{files.web.conf}', '{files.web.cnf}', 5, 'did you mean "files.web.conf"'],
    ['      web.conf: |', "      ../other: ''\n      web.conf: |", 12, 'without a folder'],
    ['      web.conf: |', '      other: { template: absent }\n      web.conf: |', 12, 'expected a text file'],
    ['      web.conf: |', '      other: shop.yaml\n      web.conf: |', 12, 'write { template: shop.yaml }'],
    ['use: postgres,', "use: postgres, files: { a: '' },", 3, 'either `use` or `files`'],
  ])('refuse %s changed to %s, with its line', async (old, other, line, words) => {
    await expect(load(changed(old, other))).rejects.toThrow(refusal(words, { line }));
  });

  it('refuse a mistake in a template with its place there', async () => {
    const place = { file: join(folder, 'web.tmpl'), line: 2, column: 8 };
    await expect(load(withTemplate('listen {port};\nserver {db.hots};'))).rejects.toThrow(refusal('got {db.hots}', place));
  });
});
