import { JetStreamApiError } from '@nats-io/jetstream';
import { expect, it } from 'vitest';
import type { Json } from '../../../src/core/index.ts';
import { isOutdated } from './bucket.ts';
import { describeStream, type Report, readStatus } from './status.ts';
import { nats } from './system.ts';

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

function reportWith(leader: string, others: readonly string[]): Report {
  const cluster = { leader, replicas: others.map((name) => ({ name })) };
  return { account_details: [{ stream_detail: [{ name: 'KV_tested', state: { messages: 1, last_seq: 1 }, cluster }] }] };
}

it('counts a replica among its own voters, once', () => {
  const expected = { role: 'follower', leads: false, hasReplica: true, voters: ['n1', 'n2', 'n4'] };
  expect(readStatus(describeStream(reportWith('n1', ['n1', 'n4']), 'n2', true))).toEqual(expected);
  expect(readStatus(describeStream(reportWith('', ['n1', 'n2', 'n4']), 'n2', true))).toEqual(expected);
});

it('reports no voters while the name of one is unknown', () => {
  const report = reportWith('n2', ['n1', 'Server name unknown at this time (peerID: BXScrY9i)']);
  expect(readStatus(describeStream(report, 'n2', true))).toEqual({ role: 'leader', leads: true, hasReplica: true });
});

it('says that a node has no replica only once the stream exists', () => {
  expect(readStatus(describeStream({}, 'n4', false))).not.toHaveProperty('hasReplica');
  expect(readStatus(describeStream({}, 'n4', true))).toMatchObject({ hasReplica: false });
  expect(readStatus(describeStream({ disabled: true }, 'n4', true))).toMatchObject({ halted: true });
});

it.each([
  ['complete', true],
  ['stalled', false],
  ['completed, but requested sequence 9 was larger then current state', false],
])('takes "%s" for a finished catch-up: %s', (ending, isFinished) => {
  expect(nats.snapshotPattern?.test(`Catchup for stream '$G > KV_tested' ${ending}`)).toBe(isFinished);
});
