import { describe, expect, it } from 'vitest';
import { drawInteger, drawItem, type Json, type JsonObject, operationErrors } from '../../../src/core/index.ts';
import { errorNamed, errors } from './errors.ts';
import { type Exchange, exchangesOf, readReply, setUpRequests } from './wire.ts';

const exchange = (workload: string, f: string) => exchangesOf(workload)[f] as Exchange;
const operation = (f: string, value: Json) => ({ f, key: '7', value, readOnly: false });
const replied = (workload: string, f: string, value: Json, body: JsonObject) =>
  readReply(exchange(workload, f), operation(f, value), { in_reply_to: 1, ...body });

const json = (text: string) => JSON.parse(text.replaceAll("'", '"'));

/** Workload, operation, its value, the request, the fields of the reply, and the value in the history. */
const exchanges = [
  ['echo', 'echo', "'a'", "{'type':'echo','echo':'a'}", "{'echo':'b','msg_id':3}", "'b'"],
  ['unique-ids', 'generate', 'null', "{'type':'generate'}", "{'id':['n1',2]}", "['n1',2]"],
  ['broadcast', 'broadcast', '4', "{'type':'broadcast','message':4}", '{}', '4'],
  ['broadcast', 'read', 'null', "{'type':'read'}", "{'messages':null}", '[]'],
  ['g-set', 'add', '4', "{'type':'add','element':4}", '{}', '4'],
  ['g-set', 'read', 'null', "{'type':'read'}", "{'value':[4]}", '[4]'],
  ['pn-counter', 'add', '-5', "{'type':'add','delta':-5}", '{}', '-5'],
  ['g-counter', 'read', 'null', "{'type':'read'}", "{'value':'4611686018427387905n'}", "'4611686018427387905n'"],
  ['lin-kv', 'read', 'null', "{'type':'read','key':7}", "{'value':2}", '2'],
  ['lin-kv', 'write', '2', "{'type':'write','key':7,'value':2}", '{}', '2'],
  ['lin-kv', 'cas', '[2,3]', "{'type':'cas','key':7,'from':2,'to':3}", '{}', '[2,3]'],
  ['txn-list-append', 'txn', "[['r',1,null]]", "{'type':'txn','txn':[['r',1,null]]}", "{'txn':[['r',1,[5]]]}", "[['r',1,[5]]]"],
  ['txn-rw-register', 'txn', "[['r',1,null]]", "{'type':'txn','txn':[['r',1,null]]}", "{'txn':[['r',1,0]]}", "[['r',1,null]]"],
  ['kafka', 'send', "[['send','1',9]]", "{'type':'send','key':'1','msg':9}", "{'offset':0}", "[['send','1',[0,9]]]"],
  ['kafka', 'poll', "[['poll',{'1':0}]]", "{'type':'poll','offsets':{'1':0}}", "{'msgs':{'1':null}}", "[['poll',{'1':[]}]]"],
  ['kafka', 'commit-offsets', "{'1':0}", "{'type':'commit_offsets','offsets':{'1':0}}", '{}', "{'1':0}"],
  ['kafka', 'list-committed-offsets', "['1']", "{'type':'list_committed_offsets','keys':['1']}", "{'offsets':{'1':0}}", "{'1':0}"],
] as const;

it.each(exchanges)('%s sends %s, and reads its reply', (workload, f, value, request, fields, recorded) => {
  expect(exchange(workload, f).request(operation(f, json(value)))).toEqual(json(request));
  const body = { type: `${json(request).type}_ok`, ...json(fields) };
  expect(replied(workload, f, json(value), body)).toEqual({ type: 'ok', value: json(recorded) });
});

it.each([
  ['echo', 'echo', "'a'", "{'type':'echo','echo':'a'}", 'its type must be "echo_ok" or "error"'],
  ['broadcast', 'read', 'null', "{'type':'read_ok','value':[]}", 'read_ok must have the field "messages"'],
  ['broadcast', 'broadcast', '1', "{'type':'broadcast_ok','message':1}", 'broadcast_ok must not have the field "message"'],
  ['g-counter', 'read', 'null', "{'type':'read_ok','value':'3'}", '"value" of read_ok must be an integer'],
  ['txn-rw-register', 'txn', "[['w',1,2]]", "{'type':'txn_ok','txn':[['w',1,3]]}", 'must be the steps of the request'],
  ['txn-rw-register', 'txn', "[['r',1,null]]", "{'type':'txn_ok','txn':[]}", 'must be the steps of the request'],
  ['txn-list-append', 'txn', "[['r',1,null]]", "{'type':'txn_ok','txn':[['r',1,4]]}", 'each read with a list or null'],
  ['kafka', 'poll', "[['poll',{}]]", "{'type':'poll_ok','msgs':{'1':[5]}}", 'lists of [offset, message]'],
])('%s refuses a reply to %s, and says why', (workload, f, value, body, why) => {
  expect(replied(workload, f, json(value), json(body))).toEqual({ type: 'error', error: expect.stringContaining(why) });
});

it('reads any value in a reply without throwing', () => {
  const drawJson = (seed: number, path: string): Json => {
    const kind = path.length > 4 ? 0 : drawInteger(0, 2, seed, path);
    if (kind === 0) return drawItem([null, 0, 1, 1.5, 'r', '', true], seed, path, 'atom');
    const items = Array.from({ length: drawInteger(0, 3, seed, path, 'length') }, (_, i) => drawJson(seed, `${path}${i}`));
    return kind === 1 ? items : { ...items.reduce((all: JsonObject, item, i) => Object.assign(all, { [i]: item }), {}) };
  };
  const types = new Set<string>();
  for (const [workload, f, value, request] of exchanges)
    for (let seed = 1; seed <= 200; seed += 1) {
      const field = exchange(workload, f).answer?.field ?? 'msg_id';
      types.add(replied(workload, f, json(value), { type: `${json(request).type}_ok`, [field]: drawJson(seed, '') }).type);
    }
  expect([...types].sort()).toEqual(['error', 'ok']);
});

describe('errors', () => {
  it('are definite exactly for the codes that Maelstrom calls so', () => {
    const meanings: Record<string, { definite: boolean } | undefined> = { ...operationErrors, ...errors };
    const codes = [...Array.from({ length: 40 }, (_, code) => code), 1000, '11', null];
    expect(codes.filter((code) => meanings[errorNamed(code)]?.definite)).toEqual([1, 10, 11, 12, 14, 20, 21, 22, 30]);
  });

  it('with code 20 show that a register is absent', () => {
    const absent = { type: 'error', code: 20, text: 'not found' };
    expect(replied('lin-kv', 'read', null, absent)).toEqual({ type: 'ok', value: null });
    expect(replied('lin-kv', 'cas', [1, 2], absent)).toEqual({ type: 'error', error: 'precondition-failed', seen: null });
    expect(replied('g-counter', 'read', null, absent)).toEqual({ type: 'error', error: 'key-does-not-exist' });
  });
});

it('sends the topology only in broadcast', () => {
  expect(setUpRequests('broadcast', ['n0', 'n1'], { topology: 'line' })).toEqual([
    { type: 'topology', topology: { n0: ['n1'], n1: ['n0'] } },
  ]);
  expect(setUpRequests('g-set', ['n0'], {})).toEqual([]);
  expect(() => setUpRequests('broadcast', ['n0'], { topology: 'star' })).toThrow('topology: expected one of grid, line');
  expect(() => exchangesOf('bank')).toThrow('expected a workload of Maelstrom');
});
