import { describe, expect, it } from 'vitest';
import type { AttemptResult, Client, ClientContext, FaultlineError, NodeLaunch, Operation, Reply, System } from '../core/index.ts';
import { defineSystem, type SystemDefinition } from './define-system.ts';
import { httpClient } from './http-client.ts';
import { Guard, guardFields } from './resolve.ts';
import { error, ok } from './results.ts';

const from = './faultline/mine.mjs';
const read: Operation = { f: 'read', key: 'k', value: null, readOnly: true };
const write: Operation = { f: 'write', key: 'k', value: 1, readOnly: false };
/** That of a run on real processes. */
const context = { address: () => {} } as unknown as ClientContext;
const identity = { session: 'p0', sequence: 1 };

describe('a guarded system', () => {
  it.each<[string, Operation, unknown, string]>([
    ['no result', read, undefined, 'expected ok(value) or error(code), got nothing'],
    ['a read without its value', read, { type: 'ok' }, 'expected the value of a successful read (null: the key has none), got nothing'],
    // A field that is not there, or misspelt: taken for null it would be a lost write.
    ['an undefined value', read, ok(undefined as never), 'expected the value of a successful read (null: the key has none), got nothing'],
    ['a value that JSON cannot hold', read, ok(new Map() as never), 'got a Map'],
    [
      'an unknown error code',
      write,
      { type: 'error', error: 'oops' },
      'expected a code of operationErrors, or of the system (errors), got "oops"',
    ],
    [
      'an invalid value for `seen`',
      write,
      { type: 'error', error: 'precondition-failed', seen: Number.NaN },
      'seen: expected a JSON value',
    ],
  ])('refuses %s, and does not call back', (_, operation, result, words) => {
    const { errors, results } = attempt(operation, (done) => done(result as AttemptResult));
    expect(results).toEqual([]);
    expect(errors).toMatchObject([{ code: 'system-module-failed', exitCode: 255 }]);
    expect(errors[0]?.message).toContain(`${from}: client.attempt returned an invalid value: `);
    expect(errors[0]?.message).toContain(words);
  });

  it('passes on only the first result', () => {
    const { errors, results } = attempt(write, (done) => {
      done(ok());
      done(error('internal'));
      done(undefined as never);
    });
    expect([errors, results]).toEqual([[], [{ type: 'ok', value: null }]]);
  });

  it('names the function that throws, and where it threw', () => {
    const { errors } = attempt(write, () => {
      throw new TypeError('body is undefined');
    });
    expect(errors[0]?.message).toMatch(
      /^\.\/faultline\/mine\.mjs: client\.attempt threw: TypeError: body is undefined\n.*guard-system\.test\.ts/,
    );
    // Most clients that throw do so for an operation that their system does not have.
    expect(errors[0]?.message).toMatch(
      /The operation was "write"\. If the system has no such operation, leave it out of `workload\.mix` in the suite\.$/,
    );
  });

  it('reports the error of an async attempt', async () => {
    const { errors } = attempt(write, () => Promise.reject(new Error('too late')));
    await Promise.resolve();
    expect(errors[0]?.message).toContain('client.attempt threw: Error: too late');
  });

  it('refuses async attempts in the simulated world', () => {
    const { errors } = attempt(write, () => Promise.resolve(), {} as ClientContext);
    expect(errors[0]?.message).toContain('expected a callback in the simulated world, where nothing can be awaited, got a promise');
  });

  it('names the function of an HTTP client that throws, even in a callback', () => {
    const answers: ((reply: Reply) => void)[] = [];
    const connect = () => ({ open: true, close: () => {}, send: (_: unknown, done: (reply: Reply) => void) => answers.push(done) });
    const parts = { request: () => ({ method: 'GET', path: '/' }), result: () => ok() };
    const fails = () => {
      throw new TypeError('body is null');
    };
    const messages = (
      [
        { ...parts, request: fails },
        { ...parts, result: fails },
      ] as const
    ).map((options) => {
      const { system, errors } = guarded({ client: httpClient(options) });
      const client = system.client({ connect } as unknown as ClientContext);
      client.attempt('n1', write, identity, () => {});
      answers.pop()?.({ ok: true, response: { status: 200, body: null } });
      return errors[0]?.message.split('\n')[0];
    });
    expect(messages).toEqual([`${from}: request threw: TypeError: body is null`, `${from}: result threw: TypeError: body is null`]);
  });

  it.each<[string, Partial<SystemDefinition>, (system: System) => unknown, unknown, string]>([
    [
      'converged',
      { converged: () => Promise.resolve(true) as never },
      (system) => system.converged(new Map()),
      false,
      'expected true or false, got a promise',
    ],
    [
      'describeStatus',
      { describeStatus: (body) => (body as never as string[]).join() },
      (system) => system.describeStatus?.({}),
      '',
      'threw: TypeError',
    ],
    [
      'observe',
      { observe: () => ({ leads: 'n1' }) as never },
      (system) => system.observe?.({} as never),
      undefined,
      'leads: expected true or false, got "n1"',
    ],
    [
      'readStatus',
      { readStatus: () => ({ term: 3 }) as never },
      (system) => system.readStatus?.({}),
      undefined,
      'term: expected no field of this name; an observation has role, leads, epoch, progress, state, atomic, halted, voters, hasReplica, canLead, installedSnapshots, groups',
    ],
    [
      'client',
      { client: () => ({ attempt: () => {} }) as never },
      (system) => typeof system.client(context).close,
      'function',
      'without abandon, close',
    ],
  ])('returns a default value if %s fails', (name, wrong, ask, otherwise, words) => {
    const { errors, system } = guarded(wrong);
    expect(ask(system)).toEqual(otherwise);
    expect(errors[0]?.message).toContain(`${from}: ${name} `);
    expect(errors[0]?.message).toContain(words);
  });

  it.each<[unknown, string]>([
    [undefined, 'expected a command: an object with file, got nothing'],
    [{ file: '/bin/x', args: '--fast' }, 'args: expected a list of strings, got "--fast"'],
    [{ file: '/bin/x', args: ['--port', 4000] }, 'args[1]: expected a string, got 4000'],
    [{ file: '/bin/x', args: [], listen: {} }, 'listen: expected no field of this name; did you mean "listens"?'],
    [
      { file: '/bin/x', args: [], zebra: {} },
      'zebra: expected no field of this name; a command has file, args, env, cwd, files, listens, sidecars',
    ],
    [{ file: '/bin/x', args: [], listens: { client: 4000 } }, 'listens: expected { client, peer, status? }'],
  ])('throws for the invalid launch command %j', (command, words) => {
    const { system } = guarded({ launch: () => command as never });
    expect(() => system.launch({} as NodeLaunch)).toThrow(words);
  });
});

function guarded(changes: Partial<SystemDefinition>): { system: System; errors: FaultlineError[] } {
  const errors: FaultlineError[] = [];
  const system = defineSystem({ name: 'mine', launch: () => ({ file: '/bin/x', args: [] }), client: () => ({}) as Client, ...changes });
  return { system: guardFields(system, new Guard(from, (failure) => errors.push(failure)), true), errors };
}

function attempt(
  operation: Operation,
  act: (done: (result: AttemptResult) => void) => unknown,
  clientContext: ClientContext = context,
): { errors: FaultlineError[]; results: AttemptResult[] } {
  const client: Client = { attempt: (_node, _operation, _identity, done) => act(done) as undefined, abandon: () => {}, close: () => {} };
  const { system, errors } = guarded({ client: () => client });
  const results: AttemptResult[] = [];
  system.client(clientContext).attempt('n1', operation, identity, (result) => results.push(result));
  return { errors, results };
}
