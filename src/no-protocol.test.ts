import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { checkers } from '../checkers/index.ts';
import { systems } from '../nodes/index.ts';

const root = fileURLToPath(new URL('.', import.meta.url));

/** Words of protocols that mean the same in every system, or something else in the harness. */
const common: Readonly<Record<string, string>> = {
  leader: 'faults can be aimed at the leader of any system',
  follower: 'and at those that do not lead',
  prepare: 'the field with which any module creates the tables of an attached run',
  snapshot: 'a purpose that a fault of any system can have',
  membership: 'and another one',
  append: 'an operation of the workload kv, and the mode of a file',
  watch: 'a workload and its checker',
  read: 'an operation of workloads',
  message: 'what nodes exchange, and the text of a finding',
  request: 'what clients send',
  accept: 'the command that makes findings known',
  reply: 'what answers a request on any connection; a reset can lose it',
  index: 'a place in a list',
  role: 'what a node reports of itself',
  recovery: 'the time until a write succeeds after the faults',
  'stale-read': 'what clients see, whichever bug made it',
  view: 'the part of the time axis that is shown',
  round: 'faults that are drawn together',
  apply: 'most replicated logs call it so; trace excerpts leave it out',
  binary: 'the setting that --binary changes, in any system',
  isolation: 'the setting that --isolation changes, in any system',
  latencyMs: 'a field of the fault delay, and a figure of gates',
  fsync: 'a system call',
  redis: 'the key under which the actions of an application give such commands, beside sql',
  'exactly-once': 'the delivery that any queue may promise',
  truncate: 'damage to a file',
  events: 'what a history consists of, and a field in the answer of a watch',
  entries: 'the parts of a suite or a baseline, and a field in the snapshot of a watch',
  lastIndex: 'a field of the evidence that the report draws as logs side by side',
};

/** Names that a protocol has for its events, messages, fields and settings; one of a single English word is no proof of anything in a sentence. */
function protocolWords(): Set<string> {
  const words = [...systems.values()].flatMap(({ name, config, epochName, variants }) => [
    name,
    ...Object.keys(config),
    ...(epochName === undefined ? [] : [epochName]),
    ...variants.map((variant) => variant.name),
  ]);
  const ofCheckers = [...checkers.values()].flatMap(({ words: own = [], rules = {} }) => [...own, ...Object.keys(rules)]);
  return new Set([...words, ...ofCheckers].filter((word) => !Object.hasOwn(common, word)));
}

/** What the code says as a text or as the name of a field: comments and our own identifiers may speak as they like. */
function textsIn(file: string): string[] {
  const code = readFileSync(join(root, file), 'utf8')
    .replace(/\/\*[\s\S]*?\*\//g, '')
    .replace(/^\s*\/\/.*$/gm, '');
  return [...code.matchAll(/'((?:[^'\\\n]|\\.)*)'/g)].map(([, text = '']) => text);
}

it('the harness names no protocol, and none of its events, messages or settings', () => {
  const words = protocolWords();
  expect([...words]).toEqual(expect.arrayContaining(['raft', 'term', 'pre-vote', 'heartbeatMs', 'primary-backup']));
  // The state machine is a part of nodes, not of the harness.
  const files = readdirSync(root, { recursive: true, encoding: 'utf8' }).filter(
    (file) => /\.tsx?$/.test(file) && !/\.test\.|\/test-support\/|^\/state-machine\//.test(`/${file}`),
  );
  expect(files.length).toBeGreaterThan(200);
  expect(files.flatMap((file) => textsIn(file).flatMap((text) => (words.has(text) ? [`${file}: '${text}'`] : [])))).toEqual([]);
});
