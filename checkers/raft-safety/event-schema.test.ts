import { readFileSync, writeFileSync } from 'node:fs';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Json, TraceEvent } from '../../src/core/index.ts';
import { fullKinds } from './declaration.ts';
import { problemIn, traceJsonSchema } from './event-schema.ts';
import { modelTrace } from './test-support/model-cluster.ts';
import { correctRules } from './test-support/model-rules.ts';
import { readEvent } from './trace.ts';

it('docs/raft-trace.schema.json is generated from the validator (FAULTLINE_WRITE_SCHEMA=1 writes it)', () => {
  const file = new URL('../../docs/raft-trace.schema.json', import.meta.url);
  if (process.env['FAULTLINE_WRITE_SCHEMA'] === '1') writeFileSync(file, `${JSON.stringify(traceJsonSchema(), null, 2)}\n`);
  expect(JSON.parse(readFileSync(file, 'utf8'))).toEqual(traceJsonSchema());
});

it('the fast reader and the validator accept the same events', () => {
  const envelope = { node: 'n1', boot: 1, seq: 1, at: 0, term: 1 };
  const samples = new Map<string, TraceEvent>([
    ['members', { ...envelope, event: 'members', index: 1, voters: ['n1'], formerVoters: null, learners: [] }],
    ['lease', { ...envelope, event: 'lease', leaseMs: 0.5 }],
    ['read-begin', { ...envelope, event: 'read-begin', id: 'r' }],
    ['reply', { ...envelope, event: 'reply', index: 1, entryTerm: 1 }],
    ['read-index-reply', { ...envelope, event: 'send', type: 'read-index-reply', to: 'n2', readIndex: 1 }],
  ]);
  for (let seed = 0; seed < 3; seed += 1)
    for (const item of modelTrace({ seed, nodeCount: 3, steps: 2000, rules: correctRules }))
      if (item.kind === 'event')
        samples.set(`${item.event.event} ${item.event['type']} ${Boolean(item.event['snapshot'])} ${seed}`, item.event);
  expect(new Set([...samples.values()].map(({ event }) => event))).toEqual(new Set(fullKinds));
  const wrong = fc.constantFrom<Json | undefined>(undefined, null, 0, 1, -1, 1.5, '', 'leader', true, [], [1], ['a'], {}, { a: 1 });
  const damaged = (value: Json | undefined, path: readonly number[], by: Json | undefined): Json | undefined => {
    const [step, ...rest] = path;
    const keys = typeof value === 'object' && value !== null ? Object.keys(value) : [];
    if (step === undefined || keys.length === 0) return by;
    const key = keys[step % keys.length] ?? '';
    const copy = structuredClone(value) as Record<string, Json | undefined>;
    copy[key] = damaged(copy[key], rest, by);
    return JSON.parse(JSON.stringify(copy));
  };
  fc.assert(
    fc.property(fc.constantFrom(...samples.values()), fc.array(fc.nat(100), { minLength: 1, maxLength: 3 }), wrong, (sample, path, by) => {
      const event = { ...(damaged({ ...sample, group: 'g' }, path, by) as TraceEvent), event: sample.event };
      expect(problemIn(event) === undefined, JSON.stringify(event)).toBe(readEvent(event) !== 'malformed');
    }),
    { numRuns: 2000 },
  );
});
