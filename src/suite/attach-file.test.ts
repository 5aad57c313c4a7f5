import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, describe, expect, it } from 'vitest';
import { makeFolder } from '../../test/support/resources.ts';
import { commandForNode, FaultlineError, orUndefined } from '../core/index.ts';
import { parseAttachFile, readAttachFile } from './attach-file.ts';

const { path: folder, remove } = makeFolder();
afterAll(remove);

const least = "name: staging\nnodes: { n1: 'db1.test:2379', n2: '[fd00::2]:2379' }\nidentity: echo staging\n";
const ofCompose = "name: a\nnodes: { n1: 'h:1', n2: 'h:2' }\nengine: docker\n";
const withNodes = (nodes: object): string => JSON.stringify({ name: 'a', identity: 'true', nodes });

function errorOf(text: string): FaultlineError {
  try {
    parseAttachFile(text, 'staging.yaml');
  } catch (error) {
    if (error instanceof FaultlineError) return error;
    throw error;
  }
  throw new Error('the file was accepted');
}

describe('an attach file', () => {
  it('gives the address of each node', () => {
    expect(parseAttachFile(least, 'staging.yaml').nodes).toEqual({
      n1: { host: 'db1.test', port: 2379 },
      n2: { host: 'fd00::2', port: 2379 },
    });
  });

  it('aims a fault at one node only if its command names one', () => {
    const faults = "faults:\n  a: { begin: 'x {node}', proof: y }\n  b: { begin: x, proof: { changes: y }, within: 2m }\n";
    expect(parseAttachFile(least + faults, 'staging.yaml').faults).toEqual({
      a: { begin: 'x {node}', proof: { command: 'y', shows: 'succeeds' }, withinMs: 10_000, target: 'one' },
      b: { begin: 'x', proof: { command: 'y', shows: 'changes' }, withinMs: 120_000, target: 'all' },
    });
  });

  it('leaves the braces of other programs and of the shell', () => {
    const others = ['{{.State.Pid}}', ['$', '{host}'].join(''), '{.metadata.name}'].join(' ');
    expect(commandForNode(`{node} {host}:{port} ${others}`, parseAttachFile(least, 'a.yaml'), 'n1')).toBe(`n1 db1.test:2379 ${others}`);
  });

  it.each([
    ['UTF-8 with a mark and CRLF', Buffer.from(`\ufeff${least.replaceAll('\n', '\r\n')}`)],
    ['UTF-16', Buffer.from(`\ufeff${least}`, 'utf16le')],
  ])('is the same in %s', (_, bytes) => {
    const file = join(folder, 'saved.yaml');
    writeFileSync(file, bytes);
    expect(readAttachFile(file)).toEqual(parseAttachFile(least, file));
  });

  it.each([
    ['no consent', "name: a\nendpoint: 'h:1'\n", 1, 'expected `identity` or `exec`'],
    ['no nodes', 'name: a\nidentity: x\n', 1, 'expected `nodes` or `endpoint`, got neither'],
    ['a misspelt key', `${least}fault: {}\n`, 4, 'did you mean "faults"'],
    ['no port', 'name: a\nidentity: x\nnodes:\n  n1: db1.test\n', 4, 'nodes.n1: expected HOST:PORT'],
    ['one address twice', "name: a\nidentity: x\nnodes:\n  n1: 'h:1'\n  n2: 'h:1'\n", 5, 'got that of n1'],
    ['a role as a node', "name: a\nidentity: x\nnodes:\n  leader: 'h:1'\n", 4, 'faults use "leader" as a target'],
    ['`pid` without hosts', `${least}pid: pgrep db\n`, 4, 'expected `exec` too'],
    ['an engine without containers', ofCompose, 3, 'expected `container` too'],
    ['containers without an engine', `${least}container: db-{node}\n`, 4, 'expected `engine` too'],
    ['one container for two nodes', `${ofCompose}container: db\n`, 4, 'expected {node} in it'],
    ['a placeholder that YAML reads as a map', `${ofCompose}container: {node}\n`, 4, "'{node}' in quotes"],
    ['a container that is a command', `${ofCompose}container: $(id)-{node}\n`, 4, 'expected the name of a container'],
    ['`pid` in a container', `${ofCompose}container: db-{node}\npid: pgrep db\n`, 5, 'the engine controls the process'],
    ['a kill for good', `${least}exec: ssh {host}\npid: x\nkill: y\n`, 6, 'expected `start` too'],
    ['a command that YAML reads as a value', `${least}reset: true\n`, 4, 'expected a command for sh, as a text'],
    ['one of our faults', `${least}faults:\n  kill: { begin: x }\n`, 5, "one of Faultline's own faults"],
    ['a proof of another node', `${least}faults:\n  a:\n    begin: x\n    proof: y {node}\n`, 6, 'since `end` or `proof` has one'],
    ['a wrong time', `${least}faults:\n  a:\n    begin: x\n    within: soon\n`, 7, 'expected a duration'],
  ])('with %s is refused, with its line', (_, text, line, message) => {
    expect(errorOf(text)).toMatchObject({
      exitCode: 254,
      place: { file: 'staging.yaml', line },
      message: expect.stringContaining(message),
    });
  });

  it('does not show the password of a URL', () => {
    const { message } = errorOf("name: a\nidentity: x\nendpoint: 'postgres://me:hunter2@db:5432'\n");
    expect(message).toContain('got a URL');
    expect(message).not.toContain('hunter2');
  });

  it('has only names and hosts that a shell takes for text', () => {
    const word = fc.string({ unit: fc.constantFrom(...'aaaaaaaaaaaaaaaab1-._ $;\'"`(*\n\\'), maxLength: 4 });
    const accepted = fc.sample(fc.tuple(word, word), 400).flatMap(([node, host]) => {
      const attachment = orUndefined(() => parseAttachFile(withNodes({ [node]: `${host}:1` }), 'a.yaml'));
      return attachment === undefined ? [] : [{ node, attachment }];
    });
    expect(accepted.length).toBeGreaterThan(10);
    const script = accepted.map(({ node, attachment }) => commandForNode('printf "%s|%s\\n" {node} {host}', attachment, node));
    const expected = accepted.map(({ node, attachment }) => `${node}|${attachment.nodes[node]?.host}\n`);
    expect(execFileSync('sh', { input: script.join('\n'), cwd: folder, encoding: 'utf8' })).toBe(expected.join(''));
    expect(expected.filter((line) => /(^|\|)-/.test(line))).toEqual([]);
  });

  it('is either read or refused as bad input, whatever its values', () => {
    const keys = ['name', 'nodes', 'endpoint', 'statusPort', 'exec', 'identity', 'pid', 'start', 'reset', 'faults', 'moduleFaults'];
    fc.assert(
      fc.property(fc.constantFrom(...keys), fc.jsonValue(), (key, value) => {
        const text = JSON.stringify({ name: 'a', identity: 'x', nodes: { n1: 'h:1' }, [key]: value });
        const read = orUndefined(() => parseAttachFile(text, 'a.yaml'));
        if (read === undefined) expect(errorOf(text).exitCode).toBe(254);
        else expect(Object.keys(read.nodes)).not.toEqual([]);
      }),
    );
  });
});
