import { JetStreamApiError } from '@nats-io/jetstream';
import { expect, it } from 'vitest';
import type { Json } from '../../../src/core/index.ts';
import { isOutdated, nats } from './system.ts';

it('compares only the replicas of the stream, but all of them', () => {
  const replica = (last_seq: number): Json => ({ state: { messages: 1, last_seq }, replicas: ['n1', 'n2', 'n3'] });
  const none = { state: null };
  const converged = (...bodies: Json[]) => nats.converged(new Map(bodies.map((body, i) => [`n${i + 1}`, body])));
  expect(converged(none, none, none)).toBe(true);
  expect(converged(replica(7), replica(7), replica(7), none, none)).toBe(true);
  expect(converged(replica(7), replica(7), replica(6), none, none)).toBe(false);
  expect(converged(replica(7), replica(7), none, none, none)).toBe(false);
});

it('takes both codes for a wrong last sequence as a definite refusal, and no other', () => {
  const errors = [10_071, 10_164, 10_008].map((err_code) => new JetStreamApiError({ code: 400, err_code, description: 'refused' }));
  expect(errors.map(isOutdated)).toEqual([true, true, false]);
});

it.each([
  [3, 2, true],
  [5, 4, true],
  [5, 3, false],
])('of %i nodes, demands service of %i: %s', (nodeCount, upCount, mustServe) => {
  const nodes = Array.from({ length: nodeCount }, (_, i) => `n${i + 1}`);
  const up = nodes.slice(0, upCount);
  expect(nats.whoServes?.({ nodes, up, cuts: [] })).toEqual(mustServe ? [up] : []);
});
