import { describe, expect, it } from 'vitest';
import { type Host, isClientEvent, type NodeId, type Plan, type SimulatedLaunch, type System } from '../../../core/index.ts';
import { flat, resolved } from '../../../system/test-support/resolve.ts';
import { clientEventsIn, runPlan, simulatedPlan } from '../../test-support/simulated.ts';

const killed = (target: NodeId): Plan => ({
  ...simulatedPlan,
  faults: [{ id: 'f1', kind: 'kill', target, when: { atMs: 1000 }, forMs: 500 }],
});

/** After a restart, a node of this system takes part in the protocol and answers status requests, but no request of a client. */
function silentOnceRestarted(system: System): System {
  const { simulate } = system;
  if (simulate === undefined) throw new Error('expected a system that can be simulated');
  return {
    ...system,
    simulate(launch: SimulatedLaunch) {
      const host = simulate(launch);
      return launch.boot >= 2 ? statusOnly(host) : host;
    },
  };
}

function statusOnly(host: Host): Host {
  return {
    start: (ready) => host.start(ready),
    message: (from, bytes) => host.message(from, bytes),
    request: (request, respond) => host.request(request, request.path === '/status' ? respond : () => undefined),
    cancelled: (id) => host.cancelled(id),
    drain: (done) => host.drain(done),
    stop: () => host.stop(),
    status: () => host.status(),
    get statistics() {
      return host.statistics;
    },
  };
}

/** Once the load has ended, this system answers only a client that is alone. */
function overloadedAtTheEnd(system: System): System {
  let waiting = 0;
  return {
    ...system,
    client(context) {
      const client = system.client(context);
      let isWaiting = false;
      const wait = (now: boolean): void => {
        waiting += Number(now) - Number(isWaiting);
        isWaiting = now;
      };
      return {
        ...client,
        attempt(node, operation, identity, done) {
          wait(true);
          if (waiting > 1 && context.clock.now() > simulatedPlan.phases.safetyMs) return;
          client.attempt(node, operation, identity, (result) => {
            wait(false);
            done(result);
          });
        },
        abandon() {
          wait(false);
          client.abandon();
        },
      };
    },
  };
}

/** Once the load has ended, the client gets the errors that `errorOf` gives for a node at a time. */
function failingAtTheEnd(errorOf: (node: NodeId, nowMs: number) => string | undefined): (system: System) => System {
  return (system) => ({
    ...system,
    client(context) {
      const client = system.client(context);
      return {
        attempt(node, operation, identity, done) {
          const nowMs = context.clock.now();
          const error = nowMs > simulatedPlan.phases.safetyMs ? errorOf(node, nowMs) : undefined;
          if (error === undefined) client.attempt(node, operation, identity, done);
          else context.clock.timer(1, () => done({ type: 'error', error }));
        },
        abandon: () => client.abandon(),
        close: () => client.close(),
      };
    },
  });
}

function withBound(plan: Plan, finalReadsMs: number): Plan {
  return { ...plan, phases: { ...plan.phases, finalReadsMs } };
}

function livenessOfRun(plan: Plan, change: (system: System) => System = (system) => system) {
  const { verdict, history } = runPlan(plan, (expansion) => ({ ...expansion, system: resolved(change(flat(expansion.system))) }));
  const { verdict: liveness, findings, reason } = verdict.results['liveness'] ?? expect.fail();
  return {
    outcome: verdict.outcome,
    liveness,
    findings,
    reason,
    note: verdict.note ?? '',
    finalReads: clientEventsIn(history, 'final-reads'),
  };
}

describe('a node that answers no client once every fault has ended', () => {
  it('is a finding with the errors of its final reads', () => {
    const { outcome, findings, finalReads, note } = livenessOfRun(killed('n2'), silentOnceRestarted);
    expect(outcome).toBe('violation');
    const tried = finalReads.filter((event) => isClientEvent(event) && event.type === 'invoke' && event.node === 'n2').length;
    expect(tried).toBeGreaterThan(1);
    expect(note).toContain('final reads were left out');
    expect(findings).toEqual([
      {
        rule: 'no-answer',
        title: 'n2 ran and answered no client',
        about: { title: 'a running node answered no client' },
        node: 'n2',
        message: `n2 was up and held the same data as the others after every fault had ended, but none of its ${tried} final reads was answered within 5.0 s: timeout (${tried}). If it needs longer to recover, raise \`finalReads\` in the suite.`,
        evidence: { node: 'n2', reads: tried, errors: ['timeout'] },
        when: { fromMs: expect.any(Number), toMs: expect.any(Number) },
      },
    ]);
  });

  it('is one finding about the cluster if every node is like that', () => {
    const { findings } = livenessOfRun(killed('all'), silentOnceRestarted);
    expect(findings.map(({ rule, title, node, evidence }) => [rule, title, node, evidence?.['nodes']])).toEqual([
      ['no-answer', 'the nodes ran, and none answered a client', undefined, ['n1', 'n2', 'n3']],
    ]);
  });

  it('is no finding if the node is only too slow for all clients at once', () => {
    const { findings, finalReads } = livenessOfRun(simulatedPlan, overloadedAtTheEnd);
    expect(findings).toEqual([]);
    expect(finalReads.filter(({ type }) => type === 'fail').length).toBeGreaterThan(3);
  });

  it('is found with a single key, but not after a single failed read', () => {
    const oneKey: Plan = { ...killed('n2'), workload: { ...simulatedPlan.workload, keyCount: 1, operationsPerRotation: 10_000 } };
    expect(livenessOfRun(oneKey, silentOnceRestarted).findings).toMatchObject([{ rule: 'no-answer', node: 'n2' }]);
    expect(livenessOfRun(withBound(oneKey, 100), silentOnceRestarted).findings).toEqual([]);
  });

  it('leaves liveness unknown without final reads', () => {
    const plan: Plan = { ...killed('n2'), phases: { ...simulatedPlan.phases, finalReadsMs: 0 } };
    expect(livenessOfRun(plan, silentOnceRestarted)).toMatchObject({ liveness: 'unknown', finalReads: [] });
  });

  it('does not exist in a correct system, with any seed', () => {
    const targets: readonly NodeId[] = ['n1', 'n2', 'leader', 'all'];
    for (let seed = 1; seed <= 12; seed += 1) {
      const plan: Plan = { ...killed(targets[seed % targets.length] ?? 'n1'), seed };
      expect([seed, livenessOfRun(plan).outcome]).toEqual([seed, 'pass']);
    }
  });
});

describe('final reads that fail', () => {
  const patient = withBound(simulatedPlan, 60_000);
  const keysReadAt = (node: NodeId, events: ReturnType<typeof livenessOfRun>['finalReads'], type: string): string[] =>
    events.flatMap((event) => (isClientEvent(event) && event.node === node && event.type === type ? (event.key ?? []) : []));

  it.each(['temporarily-unavailable', 'refused', 'internal', 'rolled-back', 'not-leader'])(
    'with %s on all nodes are tried again until their bound',
    (error) => {
      const slow = failingAtTheEnd((_, nowMs) => (nowMs < 40_000 ? error : undefined));
      const { outcome, finalReads } = livenessOfRun(patient, slow);
      expect(outcome).toBe('pass');
      expect(keysReadAt('n1', finalReads, 'ok').toSorted()).toEqual([...new Set(keysReadAt('n1', finalReads, 'invoke'))].toSorted());
      expect(livenessOfRun(withBound(simulatedPlan, 30_000), slow).findings[0]?.message).toMatch(/within 30.0 s.*`finalReads`/);
    },
  );

  it('are not repeated at a node that refers them to one that answers', () => {
    const follower = failingAtTheEnd((node) => (node === 'n2' ? 'not-leader' : undefined));
    const { outcome, finalReads } = livenessOfRun(patient, follower);
    expect(outcome).toBe('pass');
    expect(keysReadAt('n2', finalReads, 'invoke').toSorted()).toEqual(keysReadAt('n1', finalReads, 'ok').toSorted());
  });

  it('are no finding at a node that recovers, and then refers them', () => {
    const follower = failingAtTheEnd((node, nowMs) => (node !== 'n2' ? undefined : nowMs < 40_000 ? 'refused' : 'not-leader'));
    expect(livenessOfRun(patient, follower)).toMatchObject({ outcome: 'pass', findings: [] });
  });
});

describe('a follower that served before its kill, and then says not-leader', () => {
  const referringUntil = (untilMs: number, nodes: readonly NodeId[]) =>
    failingAtTheEnd((node, nowMs) => (nodes.includes(node) && nowMs < untilMs ? 'not-leader' : undefined));

  it.each([[['n2']], [['n2', 'n3']]])('makes the run inconclusive: %s', (nodes) => {
    const { outcome, reason } = livenessOfRun(killed('n2'), referringUntil(Number.POSITIVE_INFINITY, nodes));
    expect(outcome).toBe('inconclusive');
    expect(reason).toMatch(/^n2 used to serve clients.*within 5 s \(`finalReads`\)/);
  });

  it('has until the bound to serve again', () => {
    expect(livenessOfRun(withBound(killed('n2'), 60_000), referringUntil(40_000, ['n2'])).outcome).toBe('pass');
  });
});

describe('final reads that outlast their bound', () => {
  const hurried = withBound(simulatedPlan, 1);

  it('go on while they are answered', () => {
    const { outcome, finalReads } = livenessOfRun(hurried);
    expect(outcome).toBe('pass');
    expect(finalReads).toEqual(livenessOfRun(simulatedPlan).finalReads);
  });

  it('make the run inconclusive if a read has failed, and no time is left to repeat it', () => {
    const oneKey: Plan = { ...hurried, workload: { ...hurried.workload, keyCount: 1, operationsPerRotation: 10_000 } };
    const failing = failingAtTheEnd((node) => (node === 'n3' ? 'refused' : undefined));
    expect(livenessOfRun(withBound(oneKey, 500), failing)).toMatchObject({
      outcome: 'inconclusive',
      reason: expect.stringContaining('n3 answered no read of k0'),
    });
  });

  it('make the run inconclusive if some were left out, although all others were answered', () => {
    let failureCount = 0;
    const failingOnce = failingAtTheEnd((node, nowMs) => {
      if (node !== 'n3' || nowMs < 10_000) return undefined;
      failureCount += 1;
      return failureCount === 1 ? 'rolled-back' : undefined;
    });
    const settled: Plan = { ...simulatedPlan, phases: { ...simulatedPlan.phases, settleMs: 10_000 } };
    expect(livenessOfRun(withBound(settled, 0.5), failingOnce)).toMatchObject({
      outcome: 'inconclusive',
      reason: expect.stringContaining('final reads at n3 were left out'),
    });
  });
});
