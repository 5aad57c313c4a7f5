import { expect, it } from 'vitest';
import type { FaultStep, HistoryEvent, NodeObservation, Plan } from '../../core/index.ts';
import { aimsOf } from '../../run/test-support/aims.ts';
import { aFinding, historyOf, nemesis, phase, put, smallPlan } from '../test-support/plans.ts';
import { measurePlanSize, sizeOfTrial } from './search.ts';
import { describeRun, describeShrink, describeSteps, electionsIn } from './story.ts';

const client = (type: 'invoke' | 'ok' | 'fail' | 'info', timeMs: number, process: number, rest: Partial<HistoryEvent>): HistoryEvent =>
  ({ index: 0, time: timeMs * 1e6, process, type, f: 'put', key: 'x', value: 'a', node: 'n1', ...rest }) as HistoryEvent;

const read = { ...put(1, 0), f: 'get', value: null, readOnly: true };
const plan: Plan = {
  ...smallPlan,
  load: { ...smallPlan.load, concurrency: 2, script: [put(0, 0), read] },
  faults: [{ id: 'f1', kind: 'partition', shape: 'isolate', target: ['n1'], when: { atMs: 0 } }],
  core: { stops: [{ node: 'n2', how: 'cut-off' }], cuts: [{ from: 'n1', to: 'n3' }] },
};
const history = historyOf(
  phase('set-up', 0),
  phase('safety', 500),
  client('invoke', 501, 0, {}),
  client('ok', 503.5, 0, { node: 'n3' }),
  nemesis('fault-begin', 600, { id: 'f1', kind: 'partition', target: ['n1'] }),
  client('invoke', 601, 0, { value: 'b' }),
  client('info', 901, 0, { value: 'b', error: 'timeout' }),
  client('invoke', 902, 3, { f: 'get', value: null }),
  client('ok', 903, 3, { f: 'get', value: '\u001bold' }),
  client('invoke', 905, 2, { value: 'c' }),
  client('fail', 906, 2, { value: 'c', error: 'no-leader' }),
  phase('core', 950),
  phase('heal', 1000),
  nemesis('fault-end', 1001, { id: 'f1', state: 'in-force' }),
  phase('final-reads', 1100),
  client('invoke', 1101, 2, { f: 'get', value: null }),
  phase('stop', 1200),
);

it('the size counts operations and faults', () => {
  expect(measurePlanSize(plan, history, aFinding)).toEqual({ operations: 4, faults: 3, nodes: 5 });
  const finalRead = history.find(({ time }) => time === 1101e6)?.index ?? -1;
  expect(measurePlanSize(plan, history, { ...aFinding, events: [finalRead] })).toEqual({ operations: 5, faults: 3, nodes: 5 });
});

it('the size of a trial that ended at its violation includes the rest of its script', () => {
  const script = [put(0, 0), put(1, 1), put(2, 2)];
  const scripted = { ...plan, load: { ...plan.load, script } };
  const early = historyOf(phase('safety', 0), client('invoke', 1, 0, {}), phase('heal', 2));
  expect(sizeOfTrial(scripted, { history: early, finding: aFinding }).operations).toBe(3);
  expect(sizeOfTrial(smallPlan, { history: early, finding: aFinding }).operations).toBe(0 + 1);
});

it('the description has operations, faults and the finding in order', () => {
  expect(describeShrink(measurePlanSize(plan, history, aFinding), describeSteps(plan, history), { finding: aFinding }).split('\n')).toEqual(
    [
      '5 nodes, 4 operations, 3 faults: Not linearizable.',
      '    0.501 s  client 0 at n1, then n3: put x "a": ok after 2.5 ms',
      '    0.600 s  f1: partition of n1 | n2 n3 n4 n5 begins',
      '    0.601 s  client 0 at n1: put x "b": outcome unknown after 300 ms (timeout)',
      '    0.902 s  client 1 at n1: get x: ok after 1 ms, saw "\\u001bold"',
      '    0.905 s  client 0 at n1: put x "c": failed after 1 ms (no-leader)',
      '    0.950 s  a majority must serve without the others: n2 is cut off, n1 -> n3 is cut',
      '    1.000 s  every fault ends, stopped nodes start again',
      '    1.101 s  client 0 at n1: get x: never answered',
      '  Found: Key "x" is not linearizable.',
    ],
  );
});

it('the description names nodes that stay down because their disk is lost or damaged', () => {
  const when = { atMs: 0 };
  const faults: Plan['faults'] = [
    { id: 'f1', kind: 'disk-loss', target: ['n3'], when, forMs: 200 },
    { id: 'f2', kind: 'bit-rot', target: ['n2'], when, forMs: 200 },
  ];
  const linesWith = (...rest: HistoryEvent[]): string[] => {
    const events = historyOf(
      phase('safety', 100),
      nemesis('fault-begin', 120, { id: 'f1', kind: 'disk-loss', target: ['n3'] }),
      nemesis('fault-end', 321, { id: 'f1', state: 'in-force', effect: { exited: ['n3'], lost: ['n3'] } }),
      ...rest,
    );
    const { core: _core, ...withoutMajorityPhase } = plan;
    return describeSteps({ ...withoutMajorityPhase, faults }, events);
  };
  const begins = '    0.120 s  f1: disk-loss of n3; n3 stays down: its disk is gone';
  expect(linesWith(phase('heal', 500))).toEqual([begins]);
  const rot = nemesis('fault-begin', 400, { id: 'f2', kind: 'bit-rot', target: ['n2'] });
  const refused = nemesis('fault-end', 510, { id: 'f2', state: 'in-force', effect: { exited: ['n2'], refused: ['n2'] } });
  expect(linesWith(rot, phase('heal', 500), refused)).toEqual([
    begins,
    '    0.400 s  f2: bit-rot of n2 begins',
    '    0.500 s  every fault ends, stopped nodes start again, but n3 stays down: its disk is gone',
    '    0.510 s  f2: bit-rot ends; n2 stays down: its disk is damaged',
  ]);
});

it('the description marks a majority phase without stops, and its probes', () => {
  const events = historyOf(phase('core', 10), client('invoke', 11, 0, {}), client('ok', 12, 0, {}), phase('heal', 20));
  const everybody = { ...plan, faults: [], core: { stops: [], cuts: [] } };
  expect(describeSteps(everybody, events)).toEqual([
    '    0.010 s  the majority phase: all nodes must serve',
    '    0.011 s  probe of client 0 at n1: put x "a": ok after 1 ms',
  ]);
});

it('a long description is cut', () => {
  const many = historyOf(phase('safety', 0), ...Array.from({ length: 100 }, (_, i) => client('invoke', i, i, {})));
  const lines = describeSteps(plan, many);
  expect(lines).toHaveLength(41);
  expect(lines.at(-1)).toBe('  and 60 more');
});

it('an election is told once, from a trace or from polled statuses', () => {
  const polled = { askedAtMs: 0 };
  const observations: NodeObservation[] = [
    { node: 'n1', atMs: 10, epoch: 1 },
    { node: 'n1', atMs: 20, role: 'leader', leads: true },
    { node: 'n1', atMs: 25, progress: { committed: 1 } },
    { node: 'n2', atMs: 30, role: 'follower', leads: false, epoch: 1, polled },
    { node: 'n2', atMs: 700, role: 'leader', leads: true, epoch: 2, polled },
    { node: 'n2', atMs: 750, role: 'leader', leads: true, epoch: 2, polled },
    { node: 'n2', atMs: 800, role: 'leader', leads: true, epoch: 4, polled },
  ];
  const events = historyOf(phase('safety', 0), nemesis('fault-begin', 600, { id: 'f1', target: ['n1'] }));
  expect(describeSteps(plan, events, { elections: electionsIn(observations, 'term') })).toEqual([
    '    0.020 s  n1 becomes the leader of term 1',
    '    0.600 s  f1: partition of n1 | n2 n3 n4 n5 begins',
    '    0.700 s  n2 reports that it is the leader of term 2',
    '    0.800 s  n2 reports that it is the leader of term 4',
  ]);
});

it('without epochs, each change to the leading role is an election', () => {
  const roles = ['primary', 'primary', 'backup', 'primary'];
  const observations = roles.map((role, atMs): NodeObservation => ({ node: 'n1', atMs, role, leads: role === 'primary' }));
  expect(electionsIn(observations)).toEqual([0, 3].map((atMs) => ({ node: 'n1', atMs, text: 'n1 becomes the primary' })));
});

it('polls with the same answer share a line', () => {
  const poll = (atMs: number, value: number) => [
    client('invoke', atMs, 0, { f: 'get', value: null }),
    client('ok', atMs + 1, 0, { f: 'get', value }),
  ];
  const polls = Array.from({ length: 50 }, (_, i) => poll(100 * (i + 1), i < 49 ? 1 : 2));
  expect(describeSteps(plan, historyOf(phase('final-reads', 0), ...polls.flat()))).toEqual([
    '    0.100 s  client 0 at n1: get x: ok after 1 ms, saw 1; 48 more like it until 4.900 s',
    '    5.000 s  client 0 at n1: get x: ok after 1 ms, saw 2',
  ]);
});

it('a run of one scenario is told by the repeat of the finding, with the operations that it cites', () => {
  const startsMs = [1000, 2000, 3000];
  const faults = startsMs.map((atMs, i): FaultStep => ({ id: `f${i + 1}`, kind: 'kill', target: ['n1'], when: { atMs } }));
  const events = historyOf(
    phase('safety', 0),
    ...startsMs.flatMap((atMs, i) => [
      nemesis('fault-begin', atMs, { id: `f${i + 1}`, target: ['n1'] }),
      client('invoke', atMs + 100, 0, {}),
      client('ok', atMs + 101, 0, {}),
      nemesis('fault-end', atMs + 500, { id: `f${i + 1}`, state: 'in-force' }),
    ]),
  );
  const { script: _script, ...load } = plan.load;
  const aims = aimsOf({ durationMs: 1, only: { name: 'reboot', isRequired: true } });
  const spans = startsMs.map((fromMs) => ({ fromMs, toMs: fromMs + 900 }));
  const steps = describeRun({
    plan: { ...plan, load, faults, aims },
    history: events,
    finding: { ...aFinding, events: [7], when: { fromMs: 2100, toMs: 2101 } },
    elections: [500, 1200, 2200, 3200].map((atMs, i) => ({ node: 'n2', atMs, text: `election ${i + 1}` })),
    scenarios: [{ scenario: 'reboot', description: 'A node restarts.', place: 'db', state: 'tested', detail: '', spans }],
  });
  expect(steps).toEqual([
    '  Scenario reboot at db: A node restarts.',
    '    1.200 s  election 2',
    '    2.000 s  f2: kill of n1 begins',
    '    2.100 s  client 0 at n1: put x "a": ok after 1 ms',
    '    2.200 s  election 3',
    '    2.500 s  f2: kill ends',
  ]);
});
