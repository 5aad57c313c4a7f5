import { describe, expect, it } from 'vitest';
import { checkSystem, defineSystem } from './define-system.ts';

const jobs = {
  name: 'jobs',
  description: 'jobs',
  operations: { add: { weight: 1 }, list: { weight: 0, readOnly: true } },
  checkers: ['linearizability'],
  model: 'queue',
};
const withJobs = (more: object) => ({ ...least, workloads: [{ ...jobs, ...more }] });
const withCommand = (name: string, more: object) => ({ ...least, commands: { [name]: { description: 'x', ...more } } });
const withFault = (more: object) => ({ ...least, faults: { save: { description: 'x', begin: { method: 'POST', path: '/' }, ...more } } });
const least = { name: 'mine', launch: () => ({ file: 'x', args: [] }), client: () => ({}) };

describe('checkSystem', () => {
  it.each([
    ['nothing', undefined, 'expected an object that describes a system (name, launch, client, ...), got nothing'],
    ['a promise', Promise.resolve(least), 'got a promise'],
    ['an instance', new (class Mine {})(), 'got a Mine'],
    ['no name', { ...least, name: undefined }, 'name: expected a name of at most 40'],
    ['a name like a path', { ...least, name: './mine' }, 'got "./mine"'],
    ['a name that is too long', { ...least, name: 'x'.repeat(41) }, 'name: '],
    ['an invalid client', { ...least, client: { attempt: () => {} } }, 'client: expected a function, got '],
    ['a misspelt field', { ...least, convergd: () => true }, 'convergd: expected no field of this name; did you mean "converged"?'],
    ['an unknown field', { ...least, zebra: 1 }, 'zebra: expected no field of this name; a system has name, client, description'],
    [
      'a relative status',
      { ...least, status: 'status' },
      'status: expected a path like "/status", a request { method, path }, a command { file, args }, or a function, got "status"',
    ],
    ['a setting that is no JSON', { ...least, config: { at: new Date(0) } }, 'config: expected a map of JSON values'],
    ['a setting that is no number', { ...least, config: { ratio: Number.NaN } }, 'config: '],
    ['a command without a function', withCommand('stop', {}), 'commands.stop.run: expected a function, got nothing'],
    [
      'a command named like a path',
      withCommand('./stop', { run() {} }),
      'commands: expected one name or several with a blank between them',
    ],
    ['an option that every command has', withCommand('stop', { run() {}, options: { '--nodes': '' } }), 'commands.stop.options: expected '],
    ['an unknown `since`', withFault({ purpose: 'snapshot', since: 3 }), 'faults.save.since: expected 2, got 3'],
    ['bugs without names', { ...least, variants: ['stale'] }, 'variants: expected a list of { name,'],
    ['plans without faults', { ...least, plans: { cut: { description: 'x' } } }, 'plans: '],
    [
      'two workloads of one name',
      { ...least, workloads: [jobs, jobs] },
      'workloads: expected each with a different name ("jobs" is used twice)',
    ],
    ['operations that are never drawn', withJobs({ operations: { add: { weight: 0 } } }), 'at least one operation with a weight above 0'],
    [
      'a weight that is no number',
      withJobs({ operations: { add: { weight: Number.NaN } } }),
      'operations.add.weight: expected a number of 0',
    ],
    ['an operation named with spaces', withJobs({ operations: { 'add job': { weight: 1 } } }), 'operations: expected a name of at most 40'],
    ['a fractional number of keys', withJobs({ keyCount: 1.5 }), 'workloads[0].keyCount: expected a whole number of 1 or more, got 1.5'],
    ['an unknown final operation', withJobs({ final: ['lst'] }), 'final: expected operations of the workload (add, list), got "lst"'],
    ['a model that no checker uses', withJobs({ checkers: ['queue-order'] }), 'checkers: expected linearizability among them'],
    [
      'an initial state that is a function',
      withJobs({ model: { name: 'j', init: () => [], step: () => [] } }),
      'expected the first state itself, got a function',
    ],
    [
      'a misspelt hint of a model',
      withJobs({ model: { name: 'j', init: 0, step: () => 0, partitoin: () => 'a' } }),
      'model.partitoin: expected no field of this name',
    ],
    ['a workload that nothing checks', withJobs({ checkers: [] }), 'checkers: expected at least one checker'],
    [
      'two checkers of one name',
      withJobs({
        checkers: [
          { name: 'kept', description: '', open: () => {} },
          { name: 'kept', description: '', open: () => {} },
        ],
      }),
      'checkers: expected one checker of each name, got two that are named "kept"',
    ],
    [
      'operations that return no data',
      withJobs({ operations: { add: { weight: 1 }, list: { weight: 1 } } }),
      'at least one operation with readOnly: true or answers: true',
    ],
    [
      'an error code that exists already',
      { ...least, errors: { timeout: { definite: true, retry: false, meaning: '' } } },
      'codes beside those of operationErrors ("timeout" is one)',
    ],
    [
      'a fault without a description',
      { ...least, faults: { stale: { begin: '/stale' } } },
      'faults.stale.description: expected a string, got nothing',
    ],
    [
      'a fault that restarts nodes and also ends with a request',
      { ...least, faults: { old: { description: '', begin: { restartWith: { version: 1 } }, end: '/new' } } },
      'faults.old.end: expected nothing',
    ],
    [
      'a sidecar that is named like the system',
      { ...least, sidecars: [least.name] },
      "sidecars: expected other names than the system's own",
    ],
    ['roles that are no names', { ...least, roles: ['the first'] }, 'roles: expected a list of names'],
  ])('reports %s with the expected and the actual value', (_, value, words) => {
    expect(checkSystem(value).join('\n')).toContain(words);
  });

  it('accepts a valid definition, with and without defaults', () => {
    expect(checkSystem(least)).toEqual([]);
    expect(checkSystem(withJobs({ final: ['list'] }))).toEqual([]);
    expect(checkSystem(withJobs({ model: 'mutex', operations: { acquire: { weight: 1 }, release: { weight: 1 } } }))).toEqual([]);
    expect(checkSystem(defineSystem(least as unknown as Parameters<typeof defineSystem>[0]))).toEqual([]);
  });
});
