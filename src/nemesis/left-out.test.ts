import { expect, it } from 'vitest';
import type { Agenda, AgendaItem } from '../core/index.ts';
import { fullSpeed, registry } from '../scenarios/index.ts';
import { lackingFaultRemarks, leftOutGoals, leftOutResults } from './left-out.ts';
import { link, ScriptedRun, service } from './test-support/scripted-run.ts';

const db = service('db');
const api = service('api', 1, { needs: ['db'], takesClients: true });

function application(setting: { services: ReturnType<typeof service>[]; system?: object }) {
  const others = registry.filter(({ scenario }) => scenario.name !== 'repeated-stalls');
  const items: AgendaItem[] = [
    ...others.map(({ scenario }): AgendaItem => ({ scenario: scenario.name, state: 'selected' })),
    { scenario: 'repeated-stalls', state: 'left-out', reasons: ['named-faults'] },
  ];
  const agenda: Agenda = { profile: 'services', groups: ['application', 'coverage'], checksRecovery: true, hasDefaultFaults: false, items };
  const links = setting.services.length > 1 ? [link(api, db)] : [];
  return new ScriptedRun({ ...setting, links, faults: ['kill'], aims: { outagesMs: [5500], agenda } }).runner;
}

it('names a scenario that the named faults leave out, and does not require it', () => {
  const runner = application({ services: [db, api] });
  const advice = 'Remove `nemesis.faults`, or use --scenario all';
  expect(leftOutGoals(runner)).toMatchObject([
    { test: 'the scenario repeated-stalls', lack: 'the suite names its faults', advice, required: false, hasRemedy: true },
    { id: 'application-scenarios', evidence: expect.any(String) },
  ]);
  expect(leftOutResults(runner)).toMatchObject([{ scenario: 'repeated-stalls', state: 'not-selected', advice }]);
});

it.each([
  ['has no dependency', { services: [api] }],
  ['tolerates no partition', { services: [db, api], system: { tolerates: (kind: string) => kind !== 'partition' } }],
])('does not name it for a system that %s', (_, setting) => {
  expect(leftOutResults(application(setting))).toEqual([]);
});

it('says which fault a scenario has lacked, once it has run', () => {
  const lacks = [{ fault: 'slow-disk', why: 'there is no strace' }];
  const items: AgendaItem[] = [{ scenario: fullSpeed.name, state: 'selected', faults: [], lacks }];
  const agenda: Agenda = { profile: 'alone', groups: ['coverage'], checksRecovery: true, hasDefaultFaults: true, items };
  const only = { name: fullSpeed.name, isRequired: true };
  const { runner } = new ScriptedRun({ faults: ['kill'], aims: { only, agenda } });
  expect(lackingFaultRemarks(runner)).toEqual([]);
  runner.cases[0]?.attempts.push({ places: ['the cluster'], fromMs: 0 });
  expect(lackingFaultRemarks(runner)).toEqual(['full-speed ran without slow-disk: there is no strace']);
});
