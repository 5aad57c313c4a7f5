/**
 * Random faults for a system with services. Applications fail in the short time between two statements, which rare faults miss. So `reset`
 * comes several times a second, between a service and one that it needs, over links that are a little slow. Half of the resets lose just the replies. The other faults follow
 * in the second half of the phase, so that their outages take no load from the resets.
 */
import { drawInteger, drawItem, drawnFaultsMax, drawOrder, type FaultStep, type Ms, needsData, type ServicePlan } from '../core/index.ts';
import { drawSchedule, type ScheduleRequest } from './schedule.ts';

const CALM_MS: Ms = 500;
const GAP_MS = [120, 300] as const;
const HOLD_MS = [10, 60] as const;
/** On loopback, a statement is on its way for such a short time that no reset would meet it. */
const LATENCY = { latencyMs: 3, jitterMs: 4 } as const;
/** As for other instant faults: the time in which the effect is observed. */
const RESET_MS: Ms = 20;

export function drawServiceSchedule(request: ScheduleRequest, services: readonly ServicePlan[]): FaultStep[] {
  const { seed, safetyMs, randomFaults } = request;
  const lasting = services.filter(({ runs }) => runs !== 'job');
  const pairs = lasting.flatMap(({ name, needs }) =>
    lasting.flatMap((needed) => (needs.includes(needed.name) ? [[name, needed.name] as const] : [])),
  );
  const hasResets = pairs.length > 0 && randomFaults.includes('reset');
  const others = randomFaults.filter((name) => !hasResets || name !== 'reset');
  const resetsEndMs = !hasResets ? 0 : others.length === 0 ? safetyMs - CALM_MS : Math.round(safetyMs / 2);
  const steps: FaultStep[] = [];
  for (let atMs = CALM_MS; atMs < resetsEndMs && steps.length < drawnFaultsMax / 2; atMs += drawInteger(...GAP_MS, seed, 'gap', atMs)) {
    const id = `r${steps.length + 1}`;
    const [service, needed] = drawItem(pairs, seed, 'pair', id);
    const hold = steps.length % 2 === 0 ? {} : { holdMs: drawInteger(...HOLD_MS, seed, 'hold', id) };
    steps.push({ id, kind: 'reset', from: needed, to: service, ...hold, when: { atMs }, forMs: RESET_MS });
  }
  const slow = (hasResets ? pairs : []).map(
    ([service, needed], i): FaultStep => ({
      id: `d${i + 1}`,
      kind: 'delay',
      from: needed,
      to: service,
      bothWays: true,
      ...LATENCY,
      when: { atMs: 0 },
      forMs: resetsEndMs,
    }),
  );
  // The services take turns, so that a large one does not draw all faults to itself.
  const order = drawOrder(lasting, seed, 'services');
  const withDisks = order.filter(({ isDiskless }) => isDiskless !== true);
  const turnOf = ({ kind }: FaultStep, i: number): ServicePlan | undefined => {
    const among = needsData(kind) && withDisks.length > 0 ? withDisks : order;
    return among[i % among.length];
  };
  const later = drawSchedule({ ...request, randomFaults: others, safetyMs: safetyMs - resetsEndMs }).slice(0, drawnFaultsMax / 2);
  return [...slow, ...steps, ...later.map((step, i) => ({ ...aimed(step, turnOf(step, i)), when: { atMs: resetsEndMs + atMsOf(step) } }))];
}

function atMsOf({ when }: FaultStep): Ms {
  return 'atMs' in when ? when.atMs : 0;
}

/** A fault on a single node strikes this service. A role is kept if the service has it. */
function aimed(step: FaultStep, service: ServicePlan | undefined): FaultStep {
  if (service === undefined || !('target' in step) || typeof step.target !== 'string') return step;
  if (!['one', 'leader', 'follower', 'minority'].includes(step.target) || ('shape' in step && step.shape !== 'isolate')) return step;
  return { ...step, target: `${service.name}.${service.hasLeader && /leader|follower/.test(step.target) ? step.target : 'one'}` };
}
