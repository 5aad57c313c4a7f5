import { once } from 'node:events';
import { tmpdir } from 'node:os';
import { duplexPair } from 'node:stream';
import { connect } from 'node:tls';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import type { CallEvent, CallLogLine, ConnectionTap } from '../../core/index.ts';
import { createLinkTable } from '../../network/index.ts';
import { CallIds } from './call-ids.ts';
import { CallRecorder, STORIES_MAX } from './call-recorder.ts';
import { LINK_MESSAGES_MAX } from './call-search.ts';
import { Capture } from './capture.ts';
import { LOG_LINES_MAX } from './nearby-logs.ts';

const ID = 1_000_001;
const OTHER = 1_000_002;
const call = { invoke: 5, id: ID, client: 'c0', startMs: 0, endMs: 100 };
const ids = new CallIds();
ids.add(ID);
ids.add(OTHER);

function openRecording(bytesMax?: number) {
  const time = { nowMs: 0 };
  const table = createLinkTable({ seed: 1, now: () => time.nowMs, after: () => {} });
  const recorder = new CallRecorder(new Capture(tmpdir(), () => time.nowMs, bytesMax), table);
  const result = (logLines: CallLogLine[] = [], calls = [call]) => recorder.stories({ calls, ids, logLines, secrets: undefined });
  const dial = (to = 'db') => table.converse({ from: 'api', to }).tap as ConnectionTap;
  return { time, recorder, result, dial, lines: () => result().stories[0]?.events.map(lineOf) };
}

function lineOf(event: CallEvent): string {
  if (event.type === 'disconnect') return `${event.fault ?? 'closed'}${event.isUnanswered ? ', unanswered' : ''}`;
  const { role, text, delivery } = event;
  return `${role}: ${text}${delivery === undefined || delivery.atMs !== undefined ? '' : ` (${delivery.deliveredBytes} delivered)`}`;
}

function pass(tap: ConnectionTap, way: 'forward' | 'back', content: string | Buffer, deliveredBytes = content.length): void {
  tap.sent(way, Buffer.from(content));
  if (deliveredBytes > 0) tap.delivered(way, deliveredBytes);
}

function ask(tap: ConnectionTap, request: string | Buffer, reply: string, deliveredBytes?: number): void {
  pass(tap, 'forward', request);
  pass(tap, 'back', reply, deliveredBytes);
}

it('shows the lost reply to a commit, and nothing of the next call on the connection', () => {
  const { dial, lines } = openRecording();
  const first = dial();
  ask(first, `insert ${ID}`, 'done');
  ask(first, 'commit', 'committed', 0);
  first.disconnected('f1');
  const second = dial();
  ask(second, `insert ${ID}`, 'done');
  ask(second, `insert ${OTHER}`, 'done');
  ask(second, 'commit', 'committed', 0);
  second.disconnected('f2');
  const insert = [`id: insert ${ID}`, 'reply: done'];
  expect(lines()).toEqual([...insert, 'follow-up: commit', 'follow-up: committed (0 delivered)', 'f1', ...insert]);
});

it('takes nothing for a reply that was sent before the request arrived', () => {
  const { dial, lines } = openRecording();
  const tap = dial();
  pass(tap, 'forward', `${ID}`, 0);
  pass(tap, 'back', 'earlier');
  tap.delivered('forward', 7);
  ask(tap, `${OTHER}`, 'both', 2);
  expect(lines()).toEqual([`id: ${ID}`, 'reply: both (2 delivered)']);
});

it('shows a caller that gives up, but neither later work nor the end of an idle connection', () => {
  const { dial, lines, time } = openRecording();
  const first = dial();
  pass(first, 'forward', `${ID}`);
  first.disconnected();
  const second = dial();
  ask(second, `${ID}`, 'done');
  time.nowMs = call.endMs + 1;
  ask(second, 'ping', 'pong');
  second.disconnected('f1');
  expect(lines()).toEqual([`id: ${ID}`, 'closed, unanswered', `id: ${ID}`, 'reply: done']);
});

it('finds each form of the id, however the bytes are chunked', () => {
  const forms = fc.constantFrom([`${ID}`, `${ID}`], ['\x00\x0f\x42\x41', `<int ${ID}>`], ['\x41\x42\x0f\x00', `<int ${ID}>`]);
  fc.assert(
    fc.property(forms, fc.integer({ min: 1, max: 30 }), ([form, shown], chunkBytes) => {
      const { dial, lines } = openRecording();
      const tap = dial();
      const bytes = Buffer.from(`é ${form} token=abc`);
      for (let at = 0; at < bytes.length; at += chunkBytes) pass(tap, 'forward', bytes.subarray(at, at + chunkBytes));
      expect(lines()).toEqual([`id: é ${shown} token=***`]);
    }),
  );
});

it('finds the same ids as a search for whole numbers', () => {
  fc.assert(
    fc.property(fc.array(fc.constantFrom(`${ID}`, `${OTHER}`, '1000003', '7', '0', ' ', 'k', '\n')), (parts) => {
      const text = parts.join('');
      const expected = (text.match(/\d+/g) ?? []).map(Number).filter((number) => number === ID || number === OTHER);
      expect(ids.foundIn(Buffer.from(text))).toEqual(new Set(expected));
    }),
  );
});

it('names the links that are encrypted, hide the ids, or bypass the proxies', async () => {
  const [near, far] = duplexPair();
  const socket = connect({ socket: near }).on('error', () => {});
  const [clientHello] = await once(far, 'data');
  socket.destroy();
  const { dial, recorder, result } = openRecording();
  const upgraded = dial('db');
  ask(upgraded, 'starttls', 'go on');
  pass(upgraded, 'forward', clientHello);
  ask(dial('queue'), btoa(`${ID}`), 'done');
  ask(dial('cache'), `${OTHER}`, 'done');
  recorder.unproxied([{ from: 'api', to: 'mail' }]);
  expect(result().opaqueLinks.map(({ to, reason }) => `${to} ${reason}`)).toEqual(['db encrypted', 'queue no-ids', 'mail unproxied']);
});

it('calls no message lost whose delivery came after the capture was full', () => {
  const { dial, lines, result } = openRecording(60);
  ask(dial(), `${ID}`, 'done');
  expect(lines()).toEqual([`id: ${ID}`]);
  expect(result().stopped?.reason).toContain('bound');
});

it('bounds stories and the messages of a link, and leaves room for other links', () => {
  const { dial, lines, result } = openRecording();
  for (let i = 0; i < LINK_MESSAGES_MAX + 3; i += 1) ask(dial(), 'list', `${ID}`);
  pass(dial('mail'), 'forward', `send ${ID}`);
  expect(lines()?.slice(LINK_MESSAGES_MAX)).toEqual([`id: send ${ID}`]);
  expect(result().stories[0]?.messagesOmitted).toBe(3);
  const many = Array.from({ length: STORIES_MAX + 1 }, (_, invoke) => ({ ...call, invoke }));
  expect(result([], many).omitted).toEqual([STORIES_MAX]);
});

it('prefers log lines with the id or near the call to those of other calls', () => {
  const at = (atMs: number, text: string): CallLogLine => ({ node: 'api', line: 1, atMs, text });
  const others = Array.from({ length: LOG_LINES_MAX }, () => at(1, `paid ${OTHER}`));
  const [story] = openRecording().result([...others, at(400, 'ECONNRESET'), at(5000, 'idle'), at(9000, `gave up ${ID}`)]).stories;
  expect(story?.logLines.slice(-2).map(({ text }) => text)).toEqual(['ECONNRESET', `gave up ${ID}`]);
  expect(story?.logLinesOmitted).toBe(2);
});
