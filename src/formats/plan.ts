/**
 * Migrates a stored plan to today's format. The caller validates the result, so a value that is not as expected is passed on for that.
 *
 * Format 1 differs in `aims`. Its scenarios follow from flags, beside which 0.5.0 also wrote an agenda, and a single scenario is in `only`.
 * Its `edition` selected defaults, and is dropped: such a plan runs with today's code, and follows its stored faults.
 */
import { type AgendaItem, checkerOfKeyLevel, defined, isJsonObject, type JsonObject, sameJson } from '../core/index.ts';

export function migratePlan(plan: unknown): unknown {
  return isJsonObject(plan) && plan['format'] === 1 ? fromFormat1(plan) : plan;
}

/** Up to 0.5.0, a module's fault could have these names. Faultline's own steps of these kinds have no `target`. */
export function isStoredFaultOfModule(step: JsonObject): boolean {
  return (step['kind'] === 'fragment' || step['kind'] === 'blackhole') && 'target' in step;
}

function fromFormat1({ edition: _edition, ...plan }: JsonObject): unknown {
  const { aims } = plan;
  return { ...plan, format: 2, ...(isJsonObject(aims) && { aims: aimsFromFormat1(aims, plan) }) };
}

function aimsFromFormat1(aims: JsonObject, plan: JsonObject): unknown {
  const { hasFailovers: _failovers, stallsMs: _stalls, databaseScenarios: _databases, isChecked: _checked, only, ...kept } = aims;
  const common = { ...kept, agenda: agendaOf(aims, plan), isMigrated: true };
  if (!isJsonObject(only)) return { kind: 'rounds', ...common, ...defined({ only }) };
  return { kind: 'sequence', turns: [{ name: only['name'] }], askedBy: askerOf(aims, only), ...common };
}

function askerOf({ turns, drawnFrom }: JsonObject, { isRequired }: JsonObject): string {
  if (turns !== undefined) return 'shrink';
  if (drawnFrom !== undefined) return 'search';
  return isRequired === true ? 'name' : 'all';
}

/** The flags decide if they contradict a stored agenda, because the manual of format 1 let users edit them. */
function agendaOf(aims: JsonObject, plan: JsonObject): unknown {
  const { agenda, only, isChecked, hasFailovers, databaseScenarios, outagesMs, stallsMs } = aims;
  const outline = {
    profile: profileOf(aims, plan),
    groups: [
      ...(hasFailovers === true ? ['failover'] : []),
      ...(databaseScenarios === undefined ? [] : ['database']),
      ...(outagesMs === undefined ? [] : ['application']),
      'coverage',
    ],
    checksRecovery: isChecked === true,
  };
  if (isJsonObject(agenda) && Object.entries(outline).every(([field, value]) => sameJson(value, agenda[field] ?? null))) {
    const items = Array.isArray(agenda['items']) ? agenda['items'].filter(isJsonObject) : [];
    // A scenario that the edition has left out is no longer listed, which also leaves it out.
    const listed = items.filter((item) => !hasReason(item, 'old-edition'));
    if (only !== undefined || agreesWithFlags(listed, aims)) return { ...agenda, items: listed };
  }
  if (only !== undefined) return { ...outline, hasDefaultFaults: false, items: [] };
  return { ...outline, hasDefaultFaults: (databaseScenarios ?? stallsMs) !== undefined, items: impliedItems(aims, plan) };
}

function agreesWithFlags(items: readonly JsonObject[], { databaseScenarios, stallsMs }: JsonObject): boolean {
  const lacksSome = items.some((item) => hasReason(item, 'not-default'));
  const stalls = items.find(({ scenario }) => scenario === 'repeated-stalls');
  return (databaseScenarios === undefined || lacksSome === (databaseScenarios === 'default')) && stalls?.['extraMs'] === stallsMs;
}

function hasReason({ reasons }: JsonObject, reason: string): boolean {
  return Array.isArray(reasons) && reasons.includes(reason);
}

function profileOf({ only, intervalMs, hasFailovers }: JsonObject, { system }: JsonObject): string {
  if (only !== undefined) return 'alone';
  if (isJsonObject(system) && system['services'] !== undefined) return intervalMs === undefined ? 'services' : 'paced';
  return hasFailovers === true ? 'failovers' : 'drawn';
}

/** The scenarios of 0.4.0, the last release without an agenda. */
const scenariosOf = {
  failovers: [
    'deposed-leader',
    'fresh-commit',
    'lagging-candidate',
    'stale-leader-returns',
    'restart-after-failovers',
    'split-vote',
    'unanswered-leader',
    'late-append',
    'late-votes',
    'voter-restarts',
    'mixed-faults',
    'figure-eight',
    'third-leader',
    'slow-catch-up',
  ],
  databases: [
    'member-returns',
    'change-in-partition',
    'snapshot-catch-up',
    'candidate-restarts',
    'snapshot-restart',
    'lagging-voter',
    'interrupted-compaction',
    'interrupted-transfer',
    'outdated-snapshot',
    'unsynced-ack',
    'system-faults',
    'full-speed',
  ],
  applications: ['split-replies', 'truncated-replies', 'dependency-stall', 'graceful-stop', 'dependency-down', 'start-without-dependency'],
} as const;

/** Without the module it is not known which of these suit the system. The run drops the others. */
function impliedItems(aims: JsonObject, plan: JsonObject): unknown[] {
  const { hasFailovers, databaseScenarios, outagesMs, stallsMs } = aims;
  const ofDatabases = databaseScenarios === 'all' ? scenariosOf.databases : defaultsForDatabases(aims, plan);
  const databaseItem = (scenario: string): AgendaItem =>
    ofDatabases.some((name) => name === scenario) ? selected(scenario) : { scenario, state: 'left-out', reasons: ['not-default'] };
  return [
    ...(hasFailovers === true ? scenariosOf.failovers.map(selected) : []),
    ...(databaseScenarios === undefined ? [] : scenariosOf.databases.map(databaseItem)),
    ...(outagesMs === undefined ? [] : scenariosOf.applications.map(selected)),
    ...(stallsMs === undefined ? [] : [{ ...selected('repeated-stalls'), extraMs: stallsMs }]),
  ];
}

function defaultsForDatabases({ hasFailovers, faultsWithPurpose }: JsonObject, { checkers, workload }: JsonObject): string[] {
  const checksKeys = Array.isArray(checkers) && Object.values(checkerOfKeyLevel).some((name) => checkers.includes(name));
  const checksTransactions = isJsonObject(workload) && workload['consistency'] !== undefined;
  const testsStore = faultsWithPurpose !== undefined || checksKeys || checksTransactions;
  return ['member-returns', 'snapshot-catch-up', ...(hasFailovers === true ? [] : ['unsynced-ack']), ...(testsStore ? ['full-speed'] : [])];
}

function selected(scenario: string): AgendaItem {
  return { scenario, state: 'selected' };
}
