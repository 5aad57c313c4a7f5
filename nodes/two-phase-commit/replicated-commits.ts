import { isJsonObject, type Json, type NodeId, type RequestId, type Response } from '../../src/runtime/index.ts';
import { correctRules, defaultRaftConfig, messageCodec, RaftNode } from '../raft/index.ts';
import type { Commit, NodeContext, TransactionId } from './messages.ts';

/**
 * What became of a transaction whose participants all voted yes. `aborted`: somebody took the coordinator for dead and asked for the outcome
 * first. `repeated`: an earlier transaction with the same request name was committed. `unknown`: this node no longer leads.
 */
export type StoredOutcome = 'committed' | 'aborted' | 'repeated' | 'unknown';

/**
 * The commits of all coordinators, stored by Raft on a majority of the nodes. The leader coordinates. If it dies, the next one knows every
 * commit, and can rule out all others: so nobody waits for the dead one.
 */
export class ReplicatedCommits {
  readonly #raft: RaftNode;
  readonly #answers = new Map<RequestId, (response: Response) => void>();
  #lastRequest = 0;

  constructor({ env }: NodeContext, roundMs: number) {
    const config = { ...defaultRaftConfig, heartbeatMs: roundMs / 2, electionTimeoutMs: [2 * roundMs, 4 * roundMs] as const };
    this.#raft = new RaftNode(
      {
        ...env,
        send: (to, message) => env.send(to, { type: 'raft', payload: decodeLatin1(messageCodec.encode(message)) }),
        reply: (id, response) => {
          const answer = this.#answers.get(id);
          this.#answers.delete(id);
          answer?.(response);
        },
        // The other events are those of a store, and this is none.
        trace: (event, { role, term = null }) => {
          if (event === 'lead') env.trace('lead', { term });
          if (event === 'role' && role !== 'leader') env.trace('follow', { term });
        },
      },
      config,
      correctRules,
    );
  }

  /** The node that coordinates, as far as this one knows. */
  get leader(): NodeId | undefined {
    return this.#raft.leader;
  }

  start(done: (error?: Error) => void): void {
    this.#raft.start(done);
  }

  message(from: NodeId, payload: string): void {
    const message = messageCodec.decode(encodeLatin1(payload));
    if (message !== undefined) this.#raft.message(from, message);
  }

  /** Stores a commit, unless the transaction was aborted or its request was already committed. */
  commit({ transaction, requestName }: Commit, done: (outcome: StoredOutcome) => void): void {
    const keys = [transactionKey(transaction), ...(requestName === null ? [] : [`request/${requestName}`])];
    const body = {
      if: keys.map((key) => ({ key, value: null })),
      do: keys.map((key) => ({ f: 'put', key, value: true })),
    };
    this.#ask('/txn', body, ({ status }) => {
      if (status === 200) return done('committed');
      if (status !== 409) return done('unknown');
      this.#rule(transaction, (outcome) => done(outcome === 'ruled out' ? 'repeated' : outcome));
    });
  }

  /** Whether the transaction was committed. If not, it never will be. Not called if this node does not lead. */
  outcomeOf(transaction: TransactionId, done: (committed: boolean) => void): void {
    this.#rule(transaction, (outcome) => {
      if (outcome !== 'unknown') done(outcome === 'committed');
    });
  }

  /** Aborts a transaction that has no outcome. */
  #rule(transaction: TransactionId, done: (outcome: 'committed' | 'aborted' | 'ruled out' | 'unknown') => void): void {
    this.#ask(`/kv/${transactionKey(transaction)}/cas`, { expected: null, value: false }, ({ status, body }) => {
      if (status === 200) return done('ruled out');
      if (status !== 409) return done('unknown');
      done(isJsonObject(body) && body['seen'] === true ? 'committed' : 'aborted');
    });
  }

  #ask(path: string, body: Json, answer: (response: Response) => void): void {
    this.#lastRequest += 1;
    this.#answers.set(this.#lastRequest, answer);
    this.#raft.request(this.#lastRequest, { method: 'POST', path, body });
  }
}

function transactionKey(transaction: TransactionId): string {
  return `transaction-${transaction}`;
}

/** Bytes as a text for JSON, one character each. */
function decodeLatin1(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => String.fromCharCode(byte)).join('');
}

function encodeLatin1(text: string): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}
