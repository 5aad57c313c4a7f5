/** What suites written for earlier releases may contain. docs/formats.md lists all deprecated spellings. */
import { isJsonObject } from '../core/index.ts';
import type { Path, Problem } from './problems.ts';

/** From here on, a number without a unit was probably meant as milliseconds. As seconds it would let every run pass, so it is refused. */
const BARE_SECONDS_MAX = 100;

/** Rewrites deprecated values of a parsed suite in place, and returns a warning for each. */
export function upgradeSuite(suite: unknown): Problem[] {
  if (!isJsonObject(suite)) return [];
  const { defaults, entries } = suite;
  return [
    ...upgradeGate(suite, []),
    ...upgradeGate(defaults, ['defaults']),
    ...(Array.isArray(entries) ? entries.flatMap((entry, i) => upgradeGate(entry, ['entries', i])) : []),
  ];
}

function upgradeGate(entry: unknown, path: Path): Problem[] {
  if (!isJsonObject(entry) || !isJsonObject(entry['gate'])) return [];
  const gate: Record<string, unknown> = entry['gate'];
  return ['p99', 'recovery'].flatMap((key) => {
    const seconds = typeof gate[key] === 'object' ? '' : String(gate[key]).trim();
    if (!/^\d+(\.\d+)?$/.test(seconds) || Number(seconds) >= BARE_SECONDS_MAX) return [];
    gate[key] = `${seconds}s`;
    return { code: 'deprecated', path: [...path, 'gate', key], message: `a limit without a unit is deprecated; it is read as ${seconds}s` };
  });
}
