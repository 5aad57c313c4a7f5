import { describe, expect, it } from 'vitest';
import { type FaultStep, type Host, isClientEvent, type Plan, type SimulatedLaunch } from '../../../core/index.ts';
import { resolvePlan } from '../../plan/expand.ts';
import type { SimulatedRun } from '../../simulated-run.ts';
import { runWithHosts } from '../../test-support/hosts.ts';
import { clientEventsIn, simulatedPlan } from '../../test-support/simulated.ts';

const plan: Plan = {
  ...simulatedPlan,
  load: { ...simulatedPlan.load, ratePerSecond: 30 },
  phases: { ...simulatedPlan.phases, safetyMs: 1500, coreMs: 2000, convergenceMs: 2000, finalReadsMs: 500 },
};
const findingOf = ({ verdict }: SimulatedRun, rule: string) => verdict.results['liveness']?.findings.find((each) => each.rule === rule);

/** While the node is deaf, it also starts no election that would disturb the others. */
function deafen(host: Host, { ports }: SimulatedLaunch, isDeaf: () => boolean): void {
  const message = host.message.bind(host);
  const send = ports.send.bind(ports);
  host.message = (...args) => void (isDeaf() || message(...args));
  ports.send = (...args) => void (isDeaf() || send(...args));
}

describe('a node whose progress stands still while the others go on', () => {
  const kill: FaultStep = { id: 'f1', kind: 'kill', target: ['n2'], when: { atMs: 500 }, forMs: 100 };
  const long: Plan = { ...plan, faults: [kill], phases: { ...plan.phases, safetyMs: 3000 } };
  const host = (each: Host, launch: SimulatedLaunch): void => deafen(each, launch, () => launch.node === 'n2' && launch.boot > 1);

  it.each(['no-convergence', 'core-stuck'])('dates %s to the time at which it stopped', (rule) => {
    const run = runWithHosts({ ...long, core: { stops: [{ node: 'n3', how: 'dead' }], cuts: [] } }, { host });
    const { when, message } = findingOf(run, rule) ?? {};
    const [killed] = run.verdict.faults;
    const heal = run.history.filter(({ f }) => f === 'phase')[2];
    expect(message).toMatch(/n2 reported `applied` \d+ at \d\.\d\d s and no more until this check, while n[13] went on to \d+\.$/);
    expect(when?.fromMs).toBeLessThanOrEqual(killed?.beganAtMs ?? 0);
    expect(when?.toMs).toBeGreaterThan(killed?.beganAtMs ?? Infinity);
    expect(when?.toMs).toBeLessThan((heal?.time ?? 0) / 1e6);
  });
});

describe('nodes that converge only after one more write', () => {
  const untilEnd: Plan = { ...plan, faults: [{ id: 'f1', kind: 'kill', target: ['n2'], when: { atMs: 500 } }] };
  const declared = { convergesAfterWrite: true };

  /** After its restart, n2 hears nothing until a client writes. */
  function wokenByWrite() {
    let isAsleep = false;
    return (host: Host, launch: SimulatedLaunch): void => {
      if (launch.node === 'n2' && launch.boot > 1) isAsleep = true;
      deafen(host, launch, () => launch.node === 'n2' && isAsleep);
      const request = host.request.bind(host);
      host.request = (sent, respond) => {
        if (sent.method !== 'GET') isAsleep = false;
        return request(sent, respond);
      };
    };
  }
  const inMajority: Plan = { ...untilEnd, core: { stops: [{ node: 'n3', how: 'dead' }], cuts: [] } };

  it.each([
    ['no-convergence', untilEnd],
    ['core-stuck', inMajority],
  ])('keep the finding %s, which names the declaration', (rule, chosen) => {
    const run = runWithHosts(chosen, { host: wokenByWrite() });
    expect(run.verdict.outcome).toBe('violation');
    expect(findingOf(run, rule)?.message).toMatch(/The nodes agreed .* after one more write had succeeded\..*`convergesAfterWrite: true`/);
  });

  it.each([
    ['the end', untilEnd],
    ['the majority phase', inMajority],
  ])('pass %s with the declaration', (_, chosen) => {
    expect(runWithHosts(chosen, { host: wokenByWrite(), fields: declared }).verdict.outcome).toBe('pass');
  });

  it('get no write if the finding is known', () => {
    const known = [{ checker: 'liveness', reason: 'filed' }];
    const fields = { tolerates: (kind: string) => kind !== 'restart' };
    const run = runWithHosts({ ...untilEnd, known }, { host: wokenByWrite(), fields });
    expect(findingOf(run, 'no-convergence')?.message).not.toContain('write');
    expect(clientEventsIn(run.history, 'convergence')).toEqual([]);
  });

  it.each([{}, declared])('are told from nodes that stay apart, with %j', (fields) => {
    const host = (each: Host, launch: SimulatedLaunch): void => deafen(each, launch, () => launch.node === 'n2' && launch.boot > 1);
    const run = runWithHosts(untilEnd, { host, fields });
    expect(run.verdict.outcome).toBe('violation');
    expect(findingOf(run, 'no-convergence')?.message).not.toContain('convergesAfterWrite');
  });

  it('get the write at a key that the load has not used', () => {
    const { history } = runWithHosts(untilEnd, { host: wokenByWrite(), fields: declared });
    const keysIn = (phase: string) => clientEventsIn(history, phase).flatMap((event) => (isClientEvent(event) ? event.key : []));
    expect(keysIn('convergence')).not.toEqual([]);
    expect(keysIn('convergence').filter((key) => keysIn('safety').includes(key))).toEqual([]);
  });

  it('are asked for a fixed key before it is overwritten', () => {
    const expansion = resolvePlan(untilEnd);
    const fixed = { ...expansion, workload: { ...expansion.workload, key: () => 'only' } };
    const { history } = runWithHosts(fixed, { host: wokenByWrite(), fields: declared });
    const calls = clientEventsIn(history, 'convergence').filter(({ type }) => type === 'invoke');
    expect(calls.slice(0, 4).map(({ f }) => f === 'get')).toEqual([true, true, true, false]);
  });
});
