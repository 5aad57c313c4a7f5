/** Correct services whose queries mislead, each beside a wrong service that looks much the same. */
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { runCli } from '../support/cli.ts';
import { makeProject } from '../support/own-project.ts';

const project = makeProject();
cpSync(new URL('./fixtures', import.meta.url), project.path, { recursive: true });
afterAll(() => project.remove());

const get = (path: string, select?: string) => ({ service: 'book', request: `GET ${path}`, select });
const listed = { once: 'sign', query: get('/entries') };
const byId = { once: 'sign', query: get('/entries/{id}') };
const picked = { once: 'sign', query: get('/entries', '$[?@.id == {id}]') };
const rated = { always: get('/entries', '$[?@.stars < 0]') };
const declared = { once: 'sign', query: { ...listed.query, whole: true } };
const drained = { eventually: get('/drafts') };

const calm = {};
const generated = { timeLimit: '8s', nemesis: { faults: ['pause', 'kill'] } };
const schedule = (...steps: object[]) => ({
  nemesis: { schedule: steps.map((step, i) => ({ at: `${1 + i}s`, for: '900ms', ...step })) },
});
const kill = schedule({ kind: 'kill', target: 'book' });
const lateKill = schedule({ kind: 'kill', target: 'book', at: '3500ms', for: '100ms' });
const pause = schedule({ kind: 'pause', target: 'book' });
const partition = schedule({ kind: 'partition', between: ['printer', 'book'] });

const reset = schedule({ kind: 'reset', between: ['desk', 'book'], loses: 'reply' });
// Faults at a desk that loses nothing, so frequent that one of them meets the end of any page.
const resets = { nemesis: { faults: ['reset'] } };

let count = 0;

async function expectVerdict(_: string, quirks: object, rule: object, keys: object, code: number, message: RegExp) {
  count += 1;
  const QUIRKS = JSON.stringify(quirks);
  const book = { command: 'node guestbook.mjs', env: { PORT: '{port}', DATA: '{data}', QUIRKS } };
  const printer = { command: 'node guestbook.mjs printer', needs: ['book'], env: { BOOK: '{book.url}', QUIRKS } };
  const desk = { command: 'node guestbook.mjs desk', needs: ['book'], env: { ...book.env, BOOK: '{book.url}' } };
  const system = {
    name: 'guestbook',
    services: { book, ...('hasPrinter' in quirks && { printer }), ...('hasDesk' in quirks && { desk }) },
    actions: { sign: { service: 'hasDesk' in quirks ? 'desk' : 'book', request: 'POST /entries/{id}', refused: [409] } },
    invariants: { rule },
  };
  const suite = { name: 'guests', system: `./book-${count}.yaml`, timeLimit: '4s', rate: 20, limits: { minOkDuringFaults: 0 }, ...keys };
  writeFileSync(join(project.path, suite.system), JSON.stringify(system));
  writeFileSync(join(project.path, 'suite.yaml'), JSON.stringify(suite));
  const result = await runCli(project.path, 'run', 'suite.yaml', '--world', 'simulated', '--seed', '1');
  expect(result.stdout + result.stderr).toMatch(message);
  expect(result.code, result.stdout).toBe(code);
}

type Row = Parameters<typeof expectVerdict>;

describe('a list that lacks ids', () => {
  it.each<Row>([
    ['is a page of the newest rows', { pageSize: 17, order: 'newest' }, listed, calm, 2, /at 17 rows.*as on a page/],
    ['is a page of the oldest rows', { pageSize: 17 }, listed, calm, 2, /at 17 rows.*may be a page/],
    ['is a page in another order', { pageSize: 17, order: 'mixed' }, listed, kill, 2, /at 17 rows.*a page/],
    ['is a page that fills only after a fault', { pageSize: 50 }, listed, kill, 2, /at 50 rows.*may be a page/],
    ['is such a page of the newest rows', { pageSize: 50, order: 'newest' }, listed, generated, 2, /as on a page/],
    ['is a page from which each id is picked', { pageSize: 17, order: 'newest' }, picked, calm, 2, /as on a page/],
    ['belongs to a session', { isPrivate: true }, listed, calm, 2, /depends on the session/],
    ['belongs to a session, asked by id', { isPrivate: true }, byId, pause, 2, /depends on the session/],
    ['has lost them without a fault', { dropsEvery: 2 }, listed, calm, 1, /Lost write/],
    ['has lost a few, and each id is picked', { dropsEvery: 40 }, picked, calm, 1, /Lost write/],
    ['was emptied by a restart', { startsEmpty: true }, listed, kill, 1, /Lost write/],
    ['is being overwritten since a restart', { restartsNumbers: true }, listed, lateKill, 1, /Lost write/],
    ['has been stuck since a restart', { sticksAtRestart: true }, listed, kill, 1, /had no effect/],
  ])('%s', expectVerdict);
});

describe('a list that stops growing', () => {
  const desk = { hasDesk: true };
  const grown = /Missing effect.*is no page: it grew to \d+ once desk-1 had been restarted.*never reconnects/s;
  const unchanged = /did not grow after a restart of desk-1 either.*`whole: true`/;
  it.each<Row>([
    ['has a stuck sender', desk, listed, resets, 1, grown],
    ['has one, and a filter for bad rows', desk, rated, reset, 0, /a control restarted desk-1/],
    ['is a page behind a sender', { ...desk, pageSize: 17 }, listed, calm, 2, unchanged],
    ['is a page behind a sender that cannot start again', { ...desk, pageSize: 17, startsOnce: true }, listed, calm, 2, unchanged],
    ['is a page whose holder is never restarted', { pageSize: 17 }, listed, calm, 2, /at 17 rows, and lacks \d+ calls\. It may be a page/],
    ['is full, and the service turns nobody down', { room: 50, whenFull: 202 }, listed, lateKill, 2, /may be a page.*`whole: true`/],
    ['is full, and declared whole', { room: 50, whenFull: 202 }, declared, lateKill, 1, /Lost write/],
    ['is full without a fault', { room: 50, whenFull: 202 }, listed, calm, 2, /may be a page.*`whole: true`/],
    ['is full without a fault, and declared whole', { room: 50, whenFull: 202 }, declared, calm, 1, /Lost write/],
    ['is declared whole, and waits for a full batch', { fullBatch: 4 }, declared, calm, 2, /last \d calls, which may only be late/],
    ['is declared whole, and waits for a timer', { everyMs: 90_000 }, declared, calm, 2, /may only be late.*before any fault/],
    ['is full, and has a filter', { room: 50, whenFull: 202 }, rated, calm, 2, /stopped growing at 50 rows.*`whole: true`/],
    [
      'is full, and has a filter that is declared whole',
      { room: 50, whenFull: 202 },
      { always: { ...rated.always, whole: true } },
      calm,
      0,
      /PASS/,
    ],
    ['differs between clients, but is declared whole', { isPrivate: true }, declared, calm, 1, /Lost write/],
  ])('%s', expectVerdict);
});

describe('a service whose room the controls use up', () => {
  it.each<Row>([
    ['turns the load down', { room: 3, whenFull: 409 }, listed, calm, 0, /PASS/],
    ['fails from then on', { room: 3, whenFull: 500 }, listed, calm, 1, /book-1 did not serve again/],
    [
      'turns all calls down during a fault',
      { room: 3, whenFull: 409 },
      listed,
      { ...pause, limits: {} },
      2,
      /were turned down.*used up.*minOkDuringFaults/s,
    ],
    ['has no room at all', { room: 0, whenFull: 409 }, listed, calm, 2, /not one operation succeeded/],
    [
      'does not make up for a load of a given size',
      { room: 3, whenFull: 409 },
      listed,
      { limits: { minOk: 2 } },
      2,
      /limits.minOk asks for 2/,
    ],
  ])('%s', expectVerdict);
});

describe('a filter for bad rows', () => {
  it.each<Row>([
    ['does not pass the first page', { pageSize: 17, badFrom: 30 }, rated, calm, 2, /stopped growing at 17 rows/],
    ['does not pass the last page', { pageSize: 17, order: 'newest' }, rated, calm, 2, /stopped growing at 17 rows/],
    ['finds them in the whole list', { badFrom: 30 }, rated, calm, 1, /Broken invariant/],
    [
      'finds them among values of the same type',
      { badFrom: 30 },
      { always: get('/entries', '$[?@.stars != 1]') },
      calm,
      1,
      /Broken invariant/,
    ],
    ['blames no row for its type', {}, { always: get('/entries', "$[?@.stars != '1']") }, calm, 2, /compares a number with a text/],
    ['passes a whole list that lags', { everyMs: 3000 }, rated, calm, 0, /PASS/],
    ['passes a list that a restart empties', { startsEmpty: true }, rated, kill, 0, /PASS/],
  ])('%s', expectVerdict);
});

describe('data of earlier runs', () => {
  const oldBlocks = [1_000_001, 2_000_001];
  it.each<Row>([
    ['is no duplicate in a list', { oldBlocks }, listed, calm, 0, /PASS/],
    ['is no duplicate by id', { oldBlocks }, byId, calm, 0, /PASS/],
    ['hides no loss', { oldBlocks, dropsEvery: 5 }, byId, calm, 1, /Lost write.*id 3000005/s],
    ['breaks no rule in this run', { oldBlocks, oldStars: -1 }, rated, calm, 2, /before any call was sent/],
    ['hides no new bad row', { oldBlocks, oldStars: -1, badFrom: 90 }, rated, calm, 1, /Broken invariant/],
  ])('%s', expectVerdict);
});

describe('work on a timer', () => {
  it.each<Row>([
    ['is not called lost', { everyMs: 90_000 }, listed, pause, 2, /may only be late.*before any fault/],
    ['is not called lost, asked by id', { everyMs: 90_000 }, byId, generated, 2, /may only be late.*before any fault/],
    ['is not called stuck', { everyMs: 90_000 }, drained, pause, 2, /may only be late.*before any fault/],
    ['passes with enough time', { everyMs: 90_000 }, { ...listed, within: '100s' }, pause, 0, /PASS/],
    ['shows its progress on a full page', { everyMs: 300, batchSize: 1, pageSize: 5 }, drained, calm, 0, /PASS/],
    ['is lost if later work is done', { everyMs: 2000, dropsEvery: 7 }, listed, calm, 1, /Lost write/],
  ])('%s', expectVerdict);
});

describe('a finding', () => {
  const stuck = { hasPrinter: true, givesUp: true };
  const blamed = /and printer-1 stopped working.*may be a partition between printer-1 and book-1 \(f1\)/s;
  const kills = schedule({ kind: 'kill', target: 'printer' }, { kind: 'kill', target: 'book' }, { kind: 'kill', target: 'book' });
  it.each<Row>([
    ['names the worker that has stopped', stuck, listed, partition, 1, blamed],
    ['names it for rows that are left', stuck, drained, partition, 1, blamed],
    ['is not made for one that goes on', { hasPrinter: true }, listed, partition, 0, /PASS/],
    ['lists the kills of the store', { hasPrinter: true, startsEmpty: true }, listed, kills, 1, / s, before a kill of book-1 \(f2, f3\)\n/],
    [
      'names what ended a service',
      { hasPrinter: true, failsAfterRestart: true },
      listed,
      kills,
      1,
      /book-1 did not.*since a kill of book-1\n/,
    ],
    ['has a duplicate that a restart repairs', { showsTwice: 1_000_010 }, listed, generated, 1, /Duplicate write/],
  ])('%s', expectVerdict);
});

describe('a read by id', () => {
  it.each<Row>([
    ['has its own timeout', { readMs: 150 }, byId, calm, 0, /PASS/],
    ['has no more than that', { readMs: 2500 }, byId, calm, 2, /not evaluated after the faults: timeout/],
  ])('%s', expectVerdict);
});
