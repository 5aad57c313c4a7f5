import { expect, it } from 'vitest';
import { type TraceEvent, TraceLines } from '../../core/index.ts';
import { makeRun } from '../test-support/runs/index.ts';
import { collectReport } from './index.ts';
import { type ScannedEvent, scanOf, type TraceTexts } from './trace-scan.ts';

function scanned(lines: readonly string[]): ScannedEvent[] {
  const events: ScannedEvent[] = [];
  scanOf(new Map([['n1', () => [lines.join('\n')]]]))((event) => events.push(event));
  return events;
}

const line = (seq: number, fields: object = {}): string => JSON.stringify({ node: 'n1', boot: 1, seq, at: 1.5, event: 'send', ...fields });

it('a scan finds the same events as the reader of the checkers', () => {
  const lines = [
    `\uFEFF${line(1)}`,
    line(2, { at: 1e21 }),
    line(3, { event: 'a "quoted" name' }),
    '{ "event": "other order", "at": -2, "seq": 4, "boot": 1, "node": "n1" }',
    line(4),
    line(5, { node: 'n2' }),
    line(0),
    'no JSON',
    line(6, { to: 'n2' }).slice(0, -3),
    '',
    line(1, { boot: 2, at: -0.25 }),
  ];
  const items = new TraceLines('n1').feed(Buffer.from(`${lines.join('\n')}\n`));
  const expected = items.flatMap((item) => (item.kind === 'event' ? [item.event] : []));
  const common = ({ node, boot, seq, at, event }: ScannedEvent | TraceEvent) => [node, boot, seq, at, event];
  expect(expected).toHaveLength(5);
  expect(scanned(lines).map(common)).toEqual(expected.map(common));
  expect(scanned(lines).map((event) => event.parse())).toEqual(expected);
});

it('a field has its value wherever it stands, and a nested one does not count', () => {
  const fields = [{ to: 'n2' }, { type: 'vote', to: 'n3' }, { to: 'a"b' }, { to: 7 }, { inner: { to: 'n4' } }, { type: 'to' }, {}];
  const events = scanned(fields.map((each, i) => line(i + 1, each)));
  expect(events.map((event) => event.field('to'))).toEqual(['n2', 'n3', 'a"b', 7, undefined, undefined, undefined]);
});

function textsOf(trace: readonly TraceEvent[], onRead: () => void = () => {}): TraceTexts {
  const read = (node: string) => (): string[] => {
    onRead();
    return trace.filter((event) => event.node === node).map((event) => JSON.stringify(event));
  };
  return new Map(trace.map(({ node }) => [node, read(node)]));
}

it('a report is the same from texts as from parsed events', () => {
  const run = makeRun({ operationCount: 200, outcome: 'violation' });
  const trace = run.trace.toSorted((a, b) => a.node.localeCompare(b.node) || a.boot - b.boot || a.seq - b.seq);
  const expected = collectReport({ ...run, trace });
  expect(expected.messages.count).toBeGreaterThan(0);
  expect(collectReport({ ...run, trace: textsOf(trace) })).toEqual(expected);
});

it('the trace of a long run without findings is read once, and its messages are only counted', () => {
  const trace = Array.from({ length: 31_000 }, (_, i) => ({ node: 'n1', boot: 1, seq: i + 1, at: i, event: 'send', to: 'n2' }));
  let readCount = 0;
  const texts = textsOf(trace, () => {
    readCount += 1;
  });
  const { messages } = collectReport({ ...makeRun({ operationCount: 10, outcome: 'pass' }), trace: texts });
  expect([readCount, messages.count, messages.omitted]).toEqual([1, 0, 31_000]);
});
