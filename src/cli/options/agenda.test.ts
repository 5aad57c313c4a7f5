import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { makeFolder } from '../../../test/support/resources.ts';
import { adviceFor, agendaOf, registrationOf, scenariosOfAll } from '../../agenda/index.ts';
import { type Agenda, type LeftOutItem, selectedItem, soleScenarioOf } from '../../core/index.ts';
import { type Expansion, faultSupport } from '../../run/index.ts';
import { agendaSubjectOf } from '../../run/plan/scenarios.ts';
import { causesFailovers } from '../../scenarios/index.ts';
import { planSimulated } from '../test-support/planning.ts';
import type { RunFlags } from './options.ts';

const folder = makeFolder();
const warnings = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
afterAll(() => {
  warnings.mockRestore();
  folder.remove();
});

function write(name: string, content: object): string {
  writeFileSync(join(folder.path, name), JSON.stringify(content));
  return join(folder.path, name);
}

const api = { command: 'node api.mjs', env: { PORT: '{port}' } };
const actions = { add: { service: 'api', request: 'POST /{id}' } };
const lone = write('lone.yaml', { name: 'lone', services: { api }, actions });
const cached = write('cached.yaml', { name: 'cached', services: { db: { use: 'redis' }, api: { ...api, needs: ['db'] } }, actions });
const replicated = write('replicated.yaml', {
  name: 'replicated',
  services: { db: { use: 'etcd', replicas: 3 }, api: { ...api, needs: ['db'] } },
  actions,
});

interface Suite {
  nemesis: { scenarios?: boolean | undefined; faults?: string[] | undefined; interval?: string | undefined };
  timeLimit?: string | undefined;
}

interface Command {
  readonly system: string;
  readonly suite?: Suite | undefined;
  readonly flags: { [Name in keyof RunFlags]?: RunFlags[Name] | undefined };
}

async function expansionsOf({ system, suite, flags }: Command, ...plans: string[]): Promise<Expansion[]> {
  const workload = system.endsWith('.yaml') ? undefined : 'register';
  const paths = suite === undefined ? plans : [write('s.yaml', { name: 's', system, workload, ...suite })];
  const subject = paths.length === 0 ? { system } : {};
  const seed = plans.length === 0 ? { seed: '1' } : {};
  const given = Object.fromEntries(Object.entries(flags).filter(([, value]) => value !== undefined));
  const { runs } = await planSimulated({ world: 'local', ...subject, ...seed, ...given }, ...paths);
  return runs.map(({ expansion }) => expansion);
}

async function expansionOf(command: Command, ...plans: string[]): Promise<Expansion> {
  const [first] = await expansionsOf(command, ...plans);
  if (first === undefined) throw new Error('no run');
  return first;
}

function subjectOf({ plan, system, workload }: Expansion) {
  return agendaSubjectOf(plan, system, workload, faultSupport(system, plan.world, plan.system.config));
}

const agendaIn = (expansion: Expansion): Agenda => agendaOf(subjectOf(expansion));

/** The commands of a user who does what the advice says: one for each way that it names. */
function following(advice: string, { system, suite, flags }: Command): Command[] {
  const says = (text: string): boolean => advice.toLowerCase().includes(text.toLowerCase());
  const commands: Command[] = [];
  // `--world namespaces` would start this process again. No agenda depends on it.
  const [, scenario] = /--scenario ([\w-]+)/.exec(advice) ?? [];
  if (scenario !== undefined) {
    const nemesis = says('without any --nemesis') ? undefined : flags.nemesis;
    const explore = says('without any --explore') ? undefined : flags.explore;
    commands.push({ system, suite, flags: { ...flags, scenario, nemesis, explore } });
  }
  const [, timeLimit] = /raise the time limit to ([\d.]+) s/i.exec(advice) ?? [];
  if (!says(', or use') && !says('add partition')) return commands;
  const changed = suite && {
    ...suite,
    nemesis: {
      scenarios: says('set `nemesis.scenarios: true`') || suite.nemesis.scenarios,
      faults: says('remove `nemesis.faults`') ? undefined : suite.nemesis.faults?.concat(says('add partition') ? 'partition' : []),
      interval: says('remove `nemesis.interval`') ? undefined : suite.nemesis.interval,
    },
  };
  return [...commands, { system, suite: changed, flags: { ...flags, timeLimit: timeLimit ?? flags.timeLimit } }];
}

const maybe = <T>(...values: T[]) => fc.constantFrom<T | undefined>(undefined, ...values);
const suites = fc
  .record({
    nemesis: fc.record({ scenarios: maybe(true), faults: maybe(['kill'], ['kill', 'pause']), interval: maybe('3s') }),
    timeLimit: maybe('5s', '15s'),
  })
  .filter(({ nemesis }) => (nemesis.scenarios ?? nemesis.faults) !== undefined);
const commands: fc.Arbitrary<Command> = fc.record({
  system: fc.constantFrom('raft', 'primary-backup', 'etcd', 'redis', lone, cached, replicated),
  suite: fc.option(suites, { nil: undefined }),
  flags: fc.oneof(
    { weight: 3, arbitrary: fc.constant({}) },
    fc.constantFrom<Command['flags']>({ nemesis: 'kill' }, { nemesis: 'none' }, { timeLimit: '4s' }, { explore: 'swarm' }),
  ),
});

it('selects each suitable scenario, or names it with advice that selects it', async () => {
  const check = async (command: Command): Promise<void> => {
    const expansion = await expansionOf(command);
    const { plan, system } = expansion;
    const agenda = agendaIn(expansion);
    const failsOver = subjectOf(expansion).clusters.length > 0;
    const all = scenariosOfAll(system, plan.system.nodes);
    const suitable = all.filter((name) => failsOver || !causesFailovers(registrationOf(name)));
    expect(agenda.items.map(({ scenario }) => scenario)).toEqual(expect.arrayContaining(suitable));

    const leftOut = agenda.items.filter((item): item is LeftOutItem => item.state === 'left-out');
    const adviceOf = ({ reasons }: LeftOutItem): string => adviceFor(reasons, agenda, plan);
    for (const advice of new Set(leftOut.map(adviceOf))) {
      const names = leftOut.filter((item) => adviceOf(item) === advice).map(({ scenario }) => scenario);
      const next = following(advice, command);
      expect(next, advice).not.toEqual([]);
      for (const each of next) {
        const agendas = (await expansionsOf(each)).map(agendaIn);
        const missing = names.filter((name) => agendas.every((after) => selectedItem(after, name) === undefined));
        expect(missing, `${advice}: ${JSON.stringify(each)}`).toEqual([]);
      }
    }
  };
  await fc.assert(fc.asyncProperty(commands, check), { numRuns: 60 });
});

it.each<[string, Command, string, string]>([
  [
    'repeated-stalls',
    { system: cached, suite: { nemesis: { scenarios: true, faults: ['kill', 'partition'] } }, flags: {} },
    'named-faults',
    'Remove `nemesis.faults`, or use --scenario all',
  ],
  [
    'dependency-down',
    { system: cached, suite: { nemesis: { scenarios: true, interval: '3s' } }, flags: {} },
    'interval',
    'Remove `nemesis.interval`, or use --scenario all',
  ],
  ['fresh-commit', { system: 'raft', flags: { nemesis: 'partition' } }, 'nemesis-option', 'Use --scenario all'],
  ['lagging-voter', { system: 'raft', flags: {} }, 'not-default', 'Use --scenario all'],
])('says why it leaves %s out', async (name, command, reason, advice) => {
  const expansion = await expansionOf(command);
  const agenda = agendaIn(expansion);
  const item = agenda.items.find(({ scenario }) => scenario === name) as LeftOutItem;
  expect(item.reasons).toEqual([reason]);
  expect(adviceFor(item.reasons, agenda, expansion.plan)).toBe(advice);
});

describe('a stored plan', () => {
  const simulated = { system: 'raft', flags: { world: 'simulated' } } as const;
  const selectedIn = ({ items }: Agenda): string[] => items.filter(({ state }) => state === 'selected').map(({ scenario }) => scenario);

  it('gives each scenario the faults that it has from the command line', async () => {
    const file = write('plan.json', (await expansionOf(simulated)).plan);
    const all = { ...simulated, flags: { ...simulated.flags, scenario: 'all' } };
    const direct = await expansionsOf(all);
    const stored = await expansionsOf(all, file);
    expect(stored.map(({ plan }) => soleScenarioOf(plan))).toEqual(direct.map(({ plan }) => soleScenarioOf(plan)));
    for (const [i, { plan }] of direct.entries())
      expect(stored[i]?.plan.aims?.scenarioFaults).toEqual(expect.arrayContaining([...(plan.aims?.scenarioFaults ?? [])]));
    expect(stored.find(({ plan }) => soleScenarioOf(plan)?.name === 'lagging-voter')?.plan.aims?.scenarioFaults).toContain('slow-disk');
  });

  it('gives its run the agenda that was planned', async () => {
    const check = async (command: Command): Promise<void> => {
      const expansion = await expansionOf(command);
      const planned = expansion.plan.aims?.agenda;
      fc.pre(planned !== undefined && planned.items.length > 0);
      expect(agendaIn(expansion)).toEqual(planned);
    };
    await fc.assert(fc.asyncProperty(commands, check), { numRuns: 60 });
  });

  it('leaves out a scenario that it does not list, and says so', async () => {
    const expansion = await expansionOf(simulated);
    const edited = JSON.parse(JSON.stringify(expansion.plan));
    edited.aims.agenda.items = agendaIn(expansion).items.filter(({ scenario }) => scenario !== 'split-vote');
    expect(selectedIn(agendaIn(expansion))).toContain('split-vote');
    const { items } = agendaIn({ ...expansion, plan: edited });
    expect(items).toContainEqual({ scenario: 'split-vote', state: 'left-out', reasons: ['older-plan'] });
  });
});

it('plans each scenario for an application with one node, which no partition can divide', async () => {
  const plans = (await expansionsOf({ system: lone, flags: { scenario: 'all' } })).map(({ plan }) => plan);
  expect(plans.map((plan) => soleScenarioOf(plan)?.name)).toContain('dependency-stall');
  expect(plans.flatMap(({ aims }) => aims?.scenarioFaults ?? [])).not.toContain('partition');
});
