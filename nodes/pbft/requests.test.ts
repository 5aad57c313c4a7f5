import { describe, expect, it } from 'vitest';
import type { Env } from '../../src/runtime/index.ts';
import { buildClientRequest, type ClientRequest, type Message } from './messages.ts';
import { ClientRequests } from './requests.ts';

const request = (session: string, sequence = 1): ClientRequest =>
  buildClientRequest({ session, sequence }, { method: 'GET', path: '/kv/k' });

/** The requests of n1, which needs two of four replicas to believe a request. `executed` are those that its state contains. */
function open(executed: readonly ClientRequest[] = []) {
  const replies: string[] = [];
  const env = { node: 'n1', peers: ['n2', 'n3', 'n4'], reply: (id, { status }) => replies.push(`${id}: ${status}`) } as Partial<
    Env<Message>
  > as Env<Message>;
  const isExecuted = ({ session }: ClientRequest): boolean => executed.some((each) => each.session === session);
  const requests = new ClientRequests(env, 1, (each) => (isExecuted(each) ? { status: 200, body: null } : undefined));
  return { requests, replies };
}

describe('the requests that wait', () => {
  it('are all repeated in turn, so that some that nobody executes do not hold up the others', () => {
    const { requests } = open();
    for (const [id, session] of ['a', 'b', 'c'].entries()) requests.receive(id, request(session));
    expect(requests.overdue(2)).toEqual([]);
    expect(requests.overdue(2).map(({ session }) => session)).toEqual(['a', 'b']);
    expect(requests.overdue(2).map(({ session }) => session)).toEqual(['c', 'a']);
  });

  it('are answered if a state from another replica contains them', () => {
    const executed: ClientRequest[] = [];
    const { requests, replies } = open(executed);
    requests.receive(7, request('a'));
    executed.push(request('a'));
    requests.overdue(10);
    expect([replies, requests.size]).toEqual([['7: 200'], 0]);
  });

  it('are forgotten with their client, unless others may execute them', () => {
    const { requests } = open();
    requests.receive(1, request('a'));
    requests.receive(2, request('b'));
    requests.vouch('n2', [request('b')]);
    requests.cancelled(1);
    requests.cancelled(2);
    expect(requests.take(10).map(({ session }) => session)).toEqual(['b']);
  });

  it('are proposed in a new view only if their client still waits, or others vouch for them again', () => {
    const { requests } = open();
    const vouchAll = (batch: ClientRequest[]) => {
      for (const node of ['n2', 'n3']) requests.vouch(node, batch);
    };
    for (const [id, session] of ['left', 'leaves-later', 'waits'].entries()) requests.receive(id, request(session));
    vouchAll(['left', 'leaves-later', 'waits', 'vouched-once', 'vouched-again'].map((session) => request(session)));
    requests.cancelled(0);
    requests.proposeAgain([]);
    requests.cancelled(1);
    vouchAll([request('vouched-again')]);
    expect(requests.take(10).map(({ session }) => session)).toEqual(['waits', 'vouched-again']);
  });
});
