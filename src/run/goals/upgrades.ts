/** What a run must do and say about steps that move nodes to another binary. */
import { type FaultReport, type Goal, type Ms, type NodeId, type Plan, unchangedNodesOf } from '../../core/index.ts';
import { formatSeconds } from '../../report/index.ts';
import { goal } from './goal.ts';

/** The `effect` of such a step, as `createRestartFault` proves it. */
export interface Upgrade {
  readonly binary: string;
  /** Every start of the node after this time used the binary. */
  readonly givenAtMs: Readonly<Record<NodeId, Ms>>;
  /** When the last node was back. A node that another fault holds down is not waited for. */
  readonly completedAtMs: Ms | undefined;
}

export function upgradesIn(faults: readonly FaultReport[]): Upgrade[] {
  return faults.flatMap(({ kind, effect }) => {
    const { settings, givenAtMs, completedAtMs } = Object(effect);
    return kind === 'restart' && givenAtMs !== undefined ? [{ binary: String(settings?.binary), givenAtMs, completedAtMs }] : [];
  });
}

/** The new binary gets load for at least this share of the load phase. */
const LOAD_SHARE_MIN = 0.2;
const LOOK_AGAIN_MS: Ms = 250;
export const UPGRADE_EXTENSION_MAX_MS: Ms = 120_000;

/** How much longer the load must go on: orderly stops and other faults can make an upgrade outlast the phase. */
export function loadOwedMs({ phases, faults }: Plan, reports: () => readonly FaultReport[], nowMs: Ms): Ms {
  const owed = upgradesIn(faults.some((step) => 'binary' in step) ? reports() : []).map(({ completedAtMs }) =>
    completedAtMs === undefined ? LOOK_AGAIN_MS : Math.ceil(completedAtMs + phases.safetyMs * LOAD_SHARE_MIN - nowMs),
  );
  return Math.max(0, ...owed);
}

/** `lastChangeMs`: when the last acknowledged change began. */
export function upgradeGoals(faults: readonly FaultReport[], lastChangeMs: Ms): Goal[] {
  const upgrades = upgradesIn(faults);
  if (upgrades.length === 0) return [];
  const late = upgrades.find(({ completedAtMs = Number.POSITIVE_INFINITY }) => completedAtMs > lastChangeMs);
  const ofLoad = {
    what: 'a write succeeds after each upgrade',
    test: 'writes after an upgrade',
    lack: `no operation that changes something succeeded after the nodes had moved to ${late?.binary}`,
    advice: 'Raise the time limit',
  };
  const observed = faults.filter(({ effect }) => unchangedNodesOf(effect) !== undefined);
  const unchanged = [...new Set(observed.flatMap(({ effect }) => unchangedNodesOf(effect) ?? []))];
  const ofProgram = {
    what: 'each upgraded node runs another program',
    test: 'another program',
    lack: `${unchanged.join(', ')} ran the same program after the upgrade as before`,
    advice: 'Let `launch` start `config.binary`, and give two different programs',
  };
  return [
    goal(ofLoad, late === undefined && `at ${formatSeconds(lastChangeMs)}`),
    ...(observed.length === 0 ? [] : [goal(ofProgram, unchanged.length === 0 && observed.map(({ id }) => id).join(', '))]),
  ];
}

/** Sentences for the verdict's note, from which a reader can tell the version of each node at any time. */
export function describeUpgrades(
  faults: readonly FaultReport[],
  versionOf: (binary: string) => Promise<string | undefined>,
): Promise<string[]> {
  const described = upgradesIn(faults).map(async ({ binary, givenAtMs }) => {
    const moves = Object.entries(givenAtMs).map(([node, atMs]) => `${node} at ${formatSeconds(atMs)}`);
    const version = await versionOf(binary);
    return moves.length === 0 ? [] : [`moved to ${binary}${version === undefined ? '' : ` (${version})`}: ${moves.join(', ')}`];
  });
  return Promise.all(described).then((sentences) => sentences.flat());
}
