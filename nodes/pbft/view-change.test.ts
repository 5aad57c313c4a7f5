import { describe, expect, it } from 'vitest';
import type { Disk, Env } from '../../src/runtime/index.ts';
import { keyedHashes } from '../../src/runtime/signatures.ts';
import {
  buildClientRequest,
  type Checkpoint,
  type Message,
  type NewView,
  type Prepared,
  type Signed,
  statements,
  type ViewChange,
} from './messages.ts';
import { PbftNode } from './node.ts';
import { correctRules, defaultConfig } from './rules.ts';
import { type Electorate, isJustified, isProven, keptBatches, viewPrimary } from './view-change.ts';

const nodes = ['n1', 'n2', 'n3', 'n4'];
const electorate: Electorate = { nodes, signatures: keyedHashes(1, 'n4'), rules: correctRules, window: 10 };
const genesis: Checkpoint = { slot: 0, digest: '', proof: [] };
const sign = (node: string, text: string): Signed => ({ node, signature: keyedHashes(1, node).sign(text) });

/** A batch that the primary of the view and these backups have voted for. */
function prepared(view: number, slot: number, digest: string, ...backups: string[]): Prepared {
  const { signature } = sign(viewPrimary(electorate, view), statements.proposal(view, slot, digest));
  return { view, slot, digest, signature, prepares: backups.map((node) => sign(node, statements.prepare(view, slot, digest))) };
}

function change(node: string, view: number, certificates: readonly Prepared[], stable: Checkpoint = genesis): ViewChange {
  const report = { view, stable, prepared: certificates };
  return { ...report, ...sign(node, statements.viewChange(report)) };
}

function newView(view: number, changes: readonly ViewChange[], digests: readonly string[]): NewView {
  const proposals = digests.map((digest, i) => {
    const { signature } = sign(viewPrimary(electorate, view), statements.proposal(view, i + 1, digest));
    return { view, slot: i + 1, digest, signature };
  });
  return { view, changes, proposals };
}

/** The replica n4, whose disk answers at once. `accepted` gets the slot of each proposal that it votes for. */
function startReplica(accepted: number[], context: Partial<Env<Message>> = {}): PbftNode {
  const disk: Disk = {
    read: (_name, done) => done(undefined, undefined),
    append: (_name, _bytes, _about, done) => done(),
    sync: (_name, done) => done(),
    replace: (_name, _bytes, _about, done) => done(),
  };
  const env: Partial<Env<Message>> = {
    node: 'n4',
    peers: ['n1', 'n2', 'n3'],
    signatures: electorate.signatures,
    disk,
    timer: () => ({ id: 0 }),
    cancel: () => {},
    send: () => {},
    trace: (event, { slot }) => void (event === 'accept' && accepted.push(Number(slot))),
    ...context,
  };
  const replica = new PbftNode(env as Env<Message>, defaultConfig, correctRules);
  replica.start(() => {});
  return replica;
}

describe('a view change', () => {
  // After a power cut only one replica had executed the last batches, and no client asked for them again.
  it('is wanted by a replica that has accepted a batch which is never decided, although no client waits', () => {
    const timers: (() => void)[] = [];
    const sent = new Set<string>();
    const accepted: number[] = [];
    const replica = startReplica(accepted, {
      timer: (_ms, fire) => ({ id: timers.push(fire) }),
      send: (_node, { type }) => void sent.add(type),
    });
    const digest = electorate.signatures.digest('[]');
    const { signature } = sign('n1', statements.proposal(0, 1, digest));
    replica.message('n1', { type: 'pre-prepare', view: 0, slot: 1, digest, signature, requests: [] });
    expect([accepted, sent.has('view-change')]).toEqual([[1], false]);
    for (const fire of [...timers]) fire();
    expect(sent.has('view-change')).toBe(true);
  });

  it('reopens no slot that is decided, not even for a replica that lags behind', () => {
    const accepted: number[] = [];
    const replica = startReplica(accepted);
    const proof = ['n1', 'n2', 'n3'].map((node) => sign(node, statements.checkpoint(5, 's')));
    const changes = ['n1', 'n2', 'n3'].map((node) => change(node, 1, [], { slot: 5, digest: 's', proof }));
    replica.message('n2', { type: 'new-view', view: 1, changes, proposals: [] });
    for (const slot of [5, 6]) {
      const digest = electorate.signatures.digest('[]');
      const { signature } = sign('n2', statements.proposal(1, slot, digest));
      replica.message('n2', { type: 'pre-prepare', view: 1, slot, digest, signature, requests: [] });
    }
    expect(accepted).toEqual([6]);
  });

  it.each([
    { begunAfter: 0, proposed: [1] },
    { begunAfter: 5, proposed: [] },
  ])('after slot $begunAfter lets a restarted primary without a state propose $proposed', ({ begunAfter, proposed }) => {
    const written: Uint8Array[] = [];
    const disk: Disk = {
      read: (_name, done) => done(undefined, written.length === 0 ? undefined : Buffer.concat(written)),
      append(_name, bytes, _about, done) {
        written.push(Uint8Array.from(bytes));
        done();
      },
      sync: (_name, done) => done(),
      replace(_name, bytes, _about, done) {
        written.splice(0, written.length, Uint8Array.from(bytes));
        done();
      },
    };
    const proof = ['n1', 'n2', 'n3'].map((node) => sign(node, statements.checkpoint(begunAfter, 's')));
    const changes = ['n1', 'n2', 'n3'].map((node) => change(node, 3, [], { slot: begunAfter, digest: 's', proof }));
    startReplica([], { disk }).message('n1', { type: 'new-view', view: 3, changes, proposals: [] });

    const accepted: number[] = [];
    const restarted = startReplica(accepted, { disk });
    expect(restarted.status()).toMatchObject({ view: 3, primary: 'n4', isActive: true, stableCheckpoint: 0 });
    const requests = [buildClientRequest({ session: 'a', sequence: 1 }, { method: 'PUT', path: '/kv/a', body: { value: 1 } })];
    for (const node of ['n1', 'n2']) restarted.message(node, { type: 'request', requests });
    expect(accepted).toEqual(proposed);
  });

  it('reports only what a quorum has voted for', () => {
    expect(isProven(electorate, change('n3', 1, [prepared(0, 1, 'a', 'n2', 'n3')]))).toBe(true);
    expect(isProven(electorate, change('n3', 1, [prepared(0, 1, 'a', 'n2')]))).toBe(false);
    expect(isProven(electorate, change('n3', 1, [prepared(0, 1, 'a', 'n2', 'n2')]))).toBe(false);
    // The proposal is the vote of the primary, which counts once.
    expect(isProven(electorate, change('n3', 1, [prepared(0, 1, 'a', 'n1', 'n2')]))).toBe(false);
    expect(isProven(electorate, change('n3', 1, [prepared(1, 1, 'a', 'n3', 'n4')]))).toBe(false);
    expect(isProven(electorate, change('n3', 1, [prepared(0, 11, 'a', 'n2', 'n3')]))).toBe(false);
    expect(isProven(electorate, { ...change('n3', 1, []), node: 'n2' })).toBe(false);
  });

  it('needs the signatures of a quorum for a stable checkpoint', () => {
    const stable = (...signers: string[]): Checkpoint => ({
      slot: 5,
      digest: 's',
      proof: signers.map((node) => sign(node, statements.checkpoint(5, 's'))),
    });
    expect(isProven(electorate, change('n3', 1, [], stable('n1', 'n2', 'n3')))).toBe(true);
    expect(isProven(electorate, change('n3', 1, [], stable('n1', 'n2', 'n2')))).toBe(false);
  });

  it('keeps the batch that was prepared last, and fills gaps', () => {
    const changes = [
      change('n1', 3, [prepared(0, 1, 'old', 'n2', 'n3'), prepared(0, 3, 'c', 'n2', 'n3')]),
      change('n2', 3, [prepared(1, 1, 'new', 'n1', 'n3')]),
      change('n3', 3, []),
    ];
    const empty = electorate.signatures.digest('[]');
    expect(keptBatches(electorate, changes)).toEqual([
      { slot: 1, digest: 'new' },
      { slot: 2, digest: empty },
      { slot: 3, digest: 'c' },
    ]);
    expect(isJustified(electorate, newView(3, changes, ['new', empty, 'c']))).toBe(true);
    expect(isJustified(electorate, newView(3, changes, ['old', empty, 'c']))).toBe(false);
    expect(isJustified(electorate, newView(3, changes, ['new', empty]))).toBe(false);
    expect(isJustified(electorate, newView(3, changes.slice(1), ['new']))).toBe(false);
    expect(isJustified(electorate, newView(3, [...changes.slice(1), ...changes.slice(2)], ['new']))).toBe(false);
  });
});
