/** What each reason means, and what a user changes to get a scenario that it leaves out. */
import { type Agenda, capitalize, formatDuration, type LeftOutReason, type Plan } from '../core/index.ts';
import { fullRunMs } from './choose.ts';

/** Only the world `namespaces` can drop the packets of a connection. */
export const SILENT_OPTIONS = '--scenario silent-connections --world namespaces';

const lacks: Readonly<Record<LeftOutReason, string>> = {
  'not-asked': 'the suite asks for no scenarios',
  'named-faults': 'the suite names its faults',
  interval: 'the suite sets an interval',
  'time-limit': 'the time limit is short',
  'nemesis-option': '--nemesis replaces the scenarios',
  'not-default': 'a default run leaves it out',
  'needs-own-run': 'it needs a run of its own',
  'on-request': 'a default run leaves it out',
  'no-partition': 'the faults include no partition',
  'no-failover': 'the system does not promise to replace its leader, or gets no writes',
  'no-faults': 'the run chooses no faults',
  schedule: 'the run has a schedule of faults',
  swarm: 'the run has the faults of a swarm',
  'older-plan': 'the stored plan leaves it out',
};

/** These reasons are keys of a suite, or their options. */
const settings: readonly LeftOutReason[] = ['not-asked', 'named-faults', 'interval', 'time-limit'];

/** `--scenario` refuses these. */
const contradictingOptions: Partial<Record<LeftOutReason, string>> = { 'no-faults': '--nemesis', schedule: '--plan', swarm: '--explore' };

/** A clause without a full stop. */
export function describeReasons(reasons: readonly LeftOutReason[]): string {
  const clauses = reasons.map((reason) => lacks[reason]);
  return listOf(clauses);
}

/** Each way that it names selects a scenario that is left out for these reasons. `--scenario all` also works for a stored plan. */
export function adviceFor(reasons: readonly LeftOutReason[], agenda: Agenda, plan: Plan): string {
  const has = (reason: LeftOutReason): boolean => reasons.includes(reason);
  if (has('no-failover')) return 'If a majority of three or more nodes serves alone, declare `whoServes: majority`';
  const [option] = reasons.flatMap((reason) => contradictingOptions[reason] ?? []);
  const options = has('on-request') ? SILENT_OPTIONS : '--scenario all';
  if (option !== undefined) return `Run the system or suite with ${options}, and without any ${option}`;
  if (has('on-request')) return `Use ${options}`;
  if (has('no-partition') && reasons.length === 1) return adviceForPartitions(agenda);
  if (!reasons.every((reason) => settings.includes(reason))) return 'Use --scenario all';
  const changes = settingsInTheWay(agenda).map((reason) => changeFor(reason, plan));
  return `${capitalize(listOf(changes))}, or use --scenario all`;
}

/** Those of all scenarios together, so that a pass needs only one line for them. */
function settingsInTheWay({ items }: Agenda): LeftOutReason[] {
  const reasons = new Set(items.flatMap((item) => (item.state === 'left-out' ? item.reasons : [])));
  return settings.filter((reason) => reasons.has(reason));
}

function changeFor(reason: LeftOutReason, plan: Plan): string {
  if (reason === 'not-asked') return 'set `nemesis.scenarios: true`';
  if (reason === 'named-faults') return 'remove `nemesis.faults`';
  if (reason === 'interval') return 'remove `nemesis.interval`';
  return `raise the time limit to ${formatDuration(fullRunMs(plan.system.services !== undefined))}`;
}

function adviceForPartitions({ hasDefaultFaults }: Agenda): string {
  return hasDefaultFaults
    ? 'If the system survives partitions, let `tolerates` and `defaultFaults` allow them'
    : 'Add partition to the faults';
}

function listOf(parts: readonly string[]): string {
  return new Intl.ListFormat('en-GB').format(parts);
}
