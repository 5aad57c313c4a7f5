import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseHistory } from 'porcupine-wasm';
import { expect, onTestFinished, test } from 'vitest';
import {
  type CheckContext,
  type CheckerResult,
  type ClientEvent,
  drawInteger,
  FaultlineError,
  type Finding,
  type HistoryEvent,
  type Plan,
  pairOperations,
} from '../../src/core/index.ts';
import { checkSource } from '../recorded/index.ts';
import { numbered } from './event-source.ts';
import { checkHistory, linearizability, modelNames, objectChecker } from './index.ts';

const plan: Plan = {
  format: 2,
  build: 'test',
  name: 'test',
  seed: 1,
  world: 'local',
  system: { name: 'raft', nodes: ['n1', 'n2', 'n3'], args: [], variants: {}, config: {} },
  workload: { name: 'kv', keyCount: 1, operationsPerRotation: 1, mix: {} },
  load: { concurrency: 3, ratePerSecond: 0, attemptTimeoutMs: 1, operationTimeoutMs: 1 },
  phases: { readyTimeoutMs: 1, safetyMs: 1, coreMs: 0, convergenceMs: 1, finalReadsMs: 1, stopMs: 1 },
  faults: [],
  checkers: ['linearizability'],
  limits: { minOkDuringFaults: 1, checkerBudgetMs: 10_000, checkerMemoryBytes: 2 ** 28, harnessLagMs: 100 },
};

function checkEvents(
  history: readonly HistoryEvent[],
  model: CheckContext['model'] = 'kv',
  limits: Plan['limits'] = plan.limits,
  world: Plan['world'] = plan.world,
): CheckerResult & { reported: Finding[] } {
  const reported: Finding[] = [];
  const context = { plan: { ...plan, limits, world }, model, traced: true, found: (finding: Finding) => reported.push(finding) };
  const session = linearizability.open(context);
  for (const event of history) session.history(event);
  return { ...session.finish(), reported };
}

/** Events 100 ms apart, numbered from 10, as if other events came before: `[process, type, f, value, extra]` on key x. */
type Row = readonly [number, ClientEvent['type'], string, ClientEvent['value'], Partial<ClientEvent>?];

function history(rows: readonly Row[]): ClientEvent[] {
  return rows.map(([process, type, f, value, extra], i) => ({
    index: 10 + i,
    time: (i + 1) * 100_000_000,
    process,
    type,
    f,
    key: 'x',
    value,
    node: `n${(process % 3) + 1}`,
    ...extra,
  }));
}

const staleRows: readonly Row[] = [
  [0, 'invoke', 'put', 1],
  [0, 'ok', 'put', 1],
  [1, 'invoke', 'put', 2],
  [1, 'ok', 'put', 2],
  [4, 'invoke', 'put', 3],
  [2, 'invoke', 'get', null],
  [2, 'ok', 'get', 1],
];
const staleRead = history(staleRows);

test('the verdict is unknown if the model leaves out every operation', () => {
  const model = { name: 'mine', init: 0, step: (state: number) => state, interpret: () => undefined } as unknown as CheckContext['model'];
  expect(checkEvents(staleRead, model)).toMatchObject({
    verdict: 'unknown',
    reason: expect.stringContaining('leaves out every operation'),
  });
});

test('a stale read is reported in sentences, with its events and the longest possible order', () => {
  const result = checkEvents(staleRead);
  expect(result).toMatchObject({ verdict: 'invalid', reason: '1 of 1 key is not linearizable' });
  expect(result.counts).toMatchObject({ operations: 4, keys: 1, invalidKeys: 1, unknownKeys: 0 });
  expect(result.reported).toEqual(result.findings);
  const [finding] = result.findings;
  expect(finding).toMatchObject({ rule: 'not-linearizable', key: 'x', events: [10, 11, 12, 13, 14, 15, 16] });
  expect(finding?.message).toBe(
    'Key "x" is not linearizable. Process 2 at n3 read it (0.600 s to 0.700 s) and saw 1. ' +
      "When it was answered the value can only have been 2, left by process 1's put of 2 at n2 (0.300 s to 0.400 s), " +
      "or 3, left by process 4's put of 3 at n2 (from 0.500 s, outcome unknown). " +
      "1 was written by process 0's put of 1 at n1 (0.100 s to 0.200 s), but it had been replaced by then. " +
      'No order of the operations explains this answer, wherever the one operation that was open or of unknown outcome at that moment is put.',
  );
  expect(finding?.evidence).toMatchObject({
    operation: { invoke: 15, complete: 16, process: 2, node: 'n3', f: 'get', output: 1, outcome: 'ok' },
    order: [
      { invoke: 10, state: 1 },
      { invoke: 12, state: 2 },
    ],
    states: [
      { state: 2, lastChange: { invoke: 12 } },
      { state: 3, lastChange: { invoke: 14, complete: null } },
    ],
    statesComplete: true,
    open: [{ invoke: 14, outcome: 'open', ordered: false }],
  });
  expect(JSON.parse(JSON.stringify(finding))).toEqual(finding);
});

test('the finding contains the smallest set of operations that is still impossible', () => {
  const more = history([
    [0, 'invoke', 'put', 1],
    [0, 'ok', 'put', 1],
    [1, 'invoke', 'get', null],
    [1, 'ok', 'get', 1],
    [1, 'invoke', 'put', 2],
    [1, 'ok', 'put', 2],
    [2, 'invoke', 'get', null],
    [2, 'ok', 'get', 1],
  ]);
  const [finding] = checkEvents(more).findings;
  expect(finding?.evidence?.['smallest']).toMatchObject({
    complete: true,
    originalOperations: 4,
    operations: [
      { invoke: 10, f: 'put', input: 1 },
      { invoke: 14, f: 'put', input: 2 },
      { invoke: 16, f: 'get', output: 1 },
    ],
  });
});

/** Reads and writes of a few values by three clients, in which one read in four returns the value before the last write. */
function staleReads(seed: number): readonly Row[] {
  const rows: Row[] = [];
  const open = new Map<number, { readonly f: string; readonly value: number | null }>();
  let state: number | null = null;
  let before: number | null = null;
  for (let step = 0; step < 24; step += 1) {
    const draw = (to: number, what: string): number => drawInteger(0, to, seed, step, what);
    const process = draw(2, 'process');
    const call = open.get(process);
    if (call !== undefined) {
      open.delete(process);
      rows.push([process, 'ok', call.f, call.value]);
    } else if (draw(1, 'f') === 0) {
      const value = draw(2, 'value');
      before = state ?? null;
      state = value;
      open.set(process, { f: 'put', value });
      rows.push([process, 'invoke', 'put', value]);
    } else {
      open.set(process, { f: 'get', value: (draw(3, 'stale') === 0 ? before : state) ?? null });
      rows.push([process, 'invoke', 'get', null]);
    }
  }
  return rows;
}

test.each(['local', 'simulated'] as const)('%s: the operations in `smallest` are impossible even without all other reads', (world) => {
  let proofs = 0;
  for (let seed = 1; seed <= 300; seed += 1) {
    const events = history(staleReads(seed));
    const { verdict, findings } = checkEvents(events, 'kv', plan.limits, world);
    if (verdict !== 'invalid') continue;
    const smallest = findings[0]?.evidence?.['smallest'] as { readonly operations: readonly { readonly invoke: number }[] } | undefined;
    const named = new Set(smallest?.operations.map(({ invoke }) => invoke));
    const others = pairOperations(events).filter(({ invocation: { f, index } }) => f === 'get' && !named.has(index));
    const left = new Set<HistoryEvent>(events);
    for (const { invocation, completion } of others)
      for (const event of [invocation, completion]) if (event !== undefined) left.delete(event);
    expect(checkHistory([...left], 'kv').verdict, `seed ${seed}`).toBe('invalid');
    proofs += 1;
  }
  expect(proofs).toBeGreaterThan(50);
});

test('in simulated runs only short histories are minimized, always with the same result', () => {
  const simulated = (rows: readonly Row[]) =>
    checkEvents(history(rows), 'kv', plan.limits, 'simulated').findings[0]?.evidence?.['smallest'];
  const padding = Array.from({ length: 45 }, (): Row[] => [
    [1, 'invoke', 'get', null],
    [1, 'ok', 'get', null],
  ]);
  expect(simulated(staleRows)).toBeDefined();
  expect(simulated(staleRows)).toEqual(simulated(staleRows));
  expect(simulated([...padding.flat(), ...staleRows])).toBeUndefined();
});

const explainedAnswers: readonly (readonly [string, readonly Row[], string])[] = [
  [
    'a value that was never written',
    [
      [1, 'invoke', 'get', null],
      [1, 'ok', 'get', 9],
    ],
    'When it was answered the value can only have been null, as at the start. Nobody ever wrote 9 to this key. No order of the operations explains this answer.',
  ],
  [
    'a value that is written only later',
    [
      [1, 'invoke', 'get', null],
      [1, 'ok', 'get', 9],
      [2, 'invoke', 'put', 9],
      [2, 'ok', 'put', 9],
    ],
    "9 was written only later, by process 2's put of 9 at n3 (0.300 s to 0.400 s).",
  ],
  [
    'a value of a failed write',
    [
      [2, 'invoke', 'put', 9],
      [2, 'fail', 'put', 9, { error: 'not-leader' }],
      [1, 'invoke', 'get', null],
      [1, 'ok', 'get', 9],
    ],
    "9 was only written by process 2's put of 9 at n3 (0.100 s to 0.200 s), which was told that it failed.",
  ],
  [
    'a cas that succeeded on another value',
    [
      [1, 'invoke', 'cas', [5, 6]],
      [1, 'ok', 'cas', [5, 6]],
    ],
    'Process 1 at n2 asked to replace 5 by 6 (0.100 s to 0.200 s) and was told that it succeeded, so the value was 5.',
  ],
  [
    'a cas that failed on the expected value',
    [
      [0, 'invoke', 'put', 'a'],
      [0, 'ok', 'put', 'a'],
      [1, 'invoke', 'cas', ['a', 'b']],
      [1, 'fail', 'cas', ['a', 'b'], { error: 'precondition-failed' }],
    ],
    'was told that it failed because the value was not "a".',
  ],
  [
    'a cas that found a value that was never written',
    [
      [1, 'invoke', 'cas', [5, 6]],
      [1, 'fail', 'cas', [5, 6], { seen: 7 }],
    ],
    'was told that it failed because the value was 7.',
  ],
  [
    'an append to a number',
    [
      [0, 'invoke', 'put', 1],
      [0, 'ok', 'put', 1],
      [1, 'invoke', 'append', 'a'],
      [1, 'ok', 'append', 'a'],
    ],
    'Process 1 at n2 appended "a" (0.300 s to 0.400 s) and was told that it succeeded, which is only possible on a string.',
  ],
];

test.each(explainedAnswers)('the message explains %s', (_, rows, sentence) => {
  expect(checkEvents(history(rows)).findings[0]?.message).toContain(sentence);
});

test('long values are shortened in the message', () => {
  const rows: readonly Row[] = [
    [1, 'invoke', 'get', null],
    [1, 'ok', 'get', 'v'.repeat(500)],
  ];
  expect(checkEvents(history(rows)).findings[0]?.message).toContain('vvv... (502 characters)');
});

test('a correct history is valid, and nemesis events are ignored', () => {
  const nemesis: HistoryEvent = { index: 99, time: 1, process: 'nemesis', type: 'info', f: 'phase', value: { name: 'heal' } };
  const result = checkEvents([nemesis, ...staleRead.slice(0, 5), nemesis]);
  expect(result).toMatchObject({ verdict: 'valid', findings: [], counts: { operations: 3, keys: 1 } });
  expect(result.data).toEqual({ keys: [{ key: 'x', verdict: 'valid' }], keysOmitted: 0 });
});

test('there are at most ten findings, and the reason counts the other invalid keys', () => {
  const keys = Array.from({ length: 13 }, (_, i) => `k${i}`);
  const many = keys.flatMap((key, i) =>
    staleRead
      .slice(0, 2)
      .concat(staleRead.slice(2))
      .map((event) => ({ ...event, key, process: event.process + 10 * i })),
  );
  const result = checkEvents(many);
  expect(result.findings).toHaveLength(10);
  expect(result.reason).toBe('13 of 13 keys are not linearizable; 10 are shown, the worst first, 3 more are not');
});

test('each kind of anomaly keeps a place among the findings', () => {
  const unwritten = history([
    [1, 'invoke', 'get', null],
    [1, 'ok', 'get', 'never written'],
  ]);
  const seenAgain = history([
    [1, 'invoke', 'put', 'a'],
    [1, 'ok', 'put', 'a'],
    [1, 'invoke', 'get', null],
    [1, 'ok', 'get', null],
    [1, 'invoke', 'get', null],
    [1, 'ok', 'get', 'a'],
  ]);
  const many = Array.from({ length: 13 }, (_, i) => (i < 12 ? unwritten : seenAgain).map((event) => ({ ...event, key: `k${i}` })));
  const { findings } = checkEvents(many.flat());
  expect(findings).toHaveLength(10);
  expect(findings.at(-1)?.message).toContain('"k12"');
});

test('the verdict is unknown, with a reason, if a history cannot be checked', () => {
  expect(checkEvents([])).toMatchObject({ verdict: 'unknown', reason: 'no client operation was recorded, so there is nothing to check' });
  expect(checkEvents(staleRead.slice(0, 1)).reason).toBe('no operation was answered `ok`, so nothing was observed');
  expect(checkEvents(staleRead, 'ledger').reason).toMatch(/^there is no model 'ledger'; the models are .*kv/);
  expect(checkEvents(staleRead.slice(1)).reason).toMatch(/^the history cannot be checked: event 0 is the ok of a put by process 0/);
  expect(checkEvents(staleRead, 'cas-register').reason).toContain(
    "the cas-register model has no operation 'put'; its operations are read, write, cas",
  );
  const poor = checkEvents(staleRead, 'kv', { ...plan.limits, checkerMemoryBytes: 1000 });
  expect(poor).toMatchObject({ verdict: 'unknown', findings: [], reason: expect.stringMatching(/^the memory budget of 1000 bytes/) });
});

test('a file is read and checked, and errors in a malformed file have its line and column', () => {
  const text = staleRead.map((event) => `${JSON.stringify(event)}\n`).join('');
  const folder = mkdtempSync(join(tmpdir(), 'faultline-history-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'h.jsonl');
  const checkText = (content: string, model = 'kv') => {
    writeFileSync(file, content);
    return checkSource(file, objectChecker(model, { budgetMs: 600_000 }), {});
  };
  expect(parseHistory(text)).toMatchObject({ events: staleRead, warnings: [], format: 'jsonl' });
  const checked = checkText(text);
  expect(checked).toMatchObject({ verdict: 'invalid', operations: 4, partitions: [{ key: 'x', verdict: 'invalid' }] });
  expect(checked.findings).toHaveLength(1);
  const containers = ['set', 'counter', 'queue', 'stack', 'priority-queue'];
  expect(modelNames).toEqual([
    'register',
    'cas-register',
    'versioned-register',
    'kv',
    ...containers,
    'mutex',
    'lease',
    'multi-register',
    'log',
  ]);
  const torn = checkText(text.slice(0, -2));
  expect(torn.warnings).toEqual([expect.stringMatching(/^line 7 has no newline/)]);

  const failure = (act: () => unknown): unknown => {
    try {
      return act();
    } catch (error) {
      return error;
    }
  };
  expect(failure(() => checkText('{"process":0,\n'))).toBeInstanceOf(FaultlineError);
  expect(failure(() => checkText('{"process":0,\n'))).toMatchObject({
    code: 'malformed-json',
    exitCode: 254,
    place: { file, line: 1, column: 14 },
  });
  expect(failure(() => checkText(text, 'ledger'))).toMatchObject({ code: 'unknown-model', exitCode: 254 });
  expect(failure(() => checkText(text, 'register'))).toMatchObject({
    code: 'bad-operation',
    place: { file, line: 1 },
  });
});

test('a history of another tool may have no times, and may have an initial value', () => {
  const lines = ['{:process 1, :type :invoke, :f :get, :key "0", :value nil}', '{:process 1, :type :ok, :f :get, :key "0", :value "a"}'];
  const { events, init } = parseHistory(`${lines.join('\n')}\n`);
  expect(init).toBe('');
  const { findings } = checkHistory(numbered(events), 'kv', { init: '' });
  expect(findings[0]?.message).toContain(
    'Process 1 read it (events 0 and 1) and saw "a". When it was answered the value can only have been ""',
  );
});
