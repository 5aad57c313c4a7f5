import { expect, it } from 'vitest';
import type { CallStory } from '../../core/index.ts';
import type { FaultInterval } from '../data/index.ts';
import { describeGaps, diagramOf } from './call-diagram.ts';

function fault(id: string, kind: string, target: string, fromMs: number): FaultInterval {
  const operations = { ok: 0, fail: 0, info: 0 };
  const span = { fromMs, toMs: fromMs + 100 };
  return { id, kind, name: kind, label: kind, target: [target], span, state: 'in-force', cut: [], taken: [], forGood: false, operations };
}

it('draws only the faults that met a message or that the finding names', () => {
  const text = 'POST /orders\nhost: db\n\n{"id":1000001}';
  const events = [{ type: 'message', atMs: 50, from: 'api', to: 'db', role: 'id', text }] as const;
  const story: CallStory = { invoke: 1, id: 1_000_001, events, messagesOmitted: 0, logLines: [], logLinesOmitted: 0 };
  const faults = [
    fault('f1', 'kill', 'db', 200),
    fault('f2', 'pause', 'db', 0),
    fault('f3', 'pause', 'mail', 0),
    fault('f4', 'delay', 'api -> db', 0),
    fault('f5', 'reset', 'api -> db', 0),
    fault('f10', 'kill', 'db', 900),
  ];
  const { rows } = diagramOf(story, faults, 'pay was acknowledged, 850 ms before a kill of db (f10)');
  expect(rows.map((row) => (row.type === 'arrow' ? row.label : row.text))).toEqual([
    'f2: pause, until 0.100 s',
    'POST /orders {"id":1000001}',
    'f10: kill, until 1.000 s',
  ]);
});

it('says what the stories cannot show', () => {
  const complete = { format: 1, stories: [], omitted: [], opaqueLinks: [] } as const;
  expect(describeGaps(complete)).toEqual([]);
  const opaqueLinks = [{ from: 'api', to: 'db', reason: 'encrypted' }] as const;
  expect(describeGaps({ ...complete, opaqueLinks, stopped: { atMs: 2000, reason: 'it reached its bound' } })).toEqual([
    'Connections from api to db are encrypted with TLS, so their messages are not shown.',
    'Recording stopped at 2.000 s, because it reached its bound. Later messages are not shown.',
  ]);
});
