import { knownNames } from '../../src/cli/options/subject.ts';
import { defaultSystemName, expandEntry } from '../../src/run/index.ts';
import { parseSuite } from '../../src/suite/index.ts';
import { code, page, table } from './markdown.ts';
import { row, type Schema, schemaProperties, suiteSchema, withInner } from './schema.ts';
import { ownFields, sharedFields } from './step-fields.ts';

export function suitePage(): string {
  return page(
    'Suites',
    'A suite is a YAML file that defines what to run: `npx faultline run faultline.yaml`. `npx faultline init --only suite` creates one. A suite with one entry has its keys at the top level, beside `name`; a suite with several entries has `entries`, and `defaults` for common keys. [The README of the suites](../../workloads/suites/README.md) has an example. Durations are `30s`, `500ms`, `2m`, `1h`; a bare number is seconds, but the times of `gate` need a unit. [Deadlines](../concepts.md) says when a time limit is extended.',
    table(['key', 'value', 'meaning'], keyRows(suiteSchema())),
    '## Defaults',
    `By default, on real processes, a suite for ${code(defaultSystemName)} has these values. Other systems may have their own, and generated faults may add a majority phase and clients.`,
    table(['key', 'value'], defaultRows()),
    '## A step of a schedule',
    'Start and end, for every kind; `until` also takes the fields of `on`:',
    table(['field', 'value', 'meaning'], timingRows()),
    'Target and strength, for several kinds; [Faults](faults.md) says for which, and has the fields of single kinds:',
    table(['field', 'value', 'meaning'], targetRows()),
  );
}

function keyRows(suite: Schema): string[][] {
  const keys = Object.entries(schemaProperties(suite) ?? {}).filter(([, { deprecated }]) => deprecated !== true);
  return keys.flatMap(([key, schema]) => (isSpelledOut(key) ? withInner(key, schema) : [row(key, schema)]));
}

/** Whether the table has rows for the keys inside this key. `matrix`, `defaults` and `entries` only repeat the keys of an entry. */
function isSpelledOut(key: string): boolean {
  return !['matrix', 'defaults', 'entries'].includes(key);
}

/** Leaves out the fields of `until` that `on` has too. */
function timingRows(): string[][] {
  const rows = sharedFields().flatMap(({ name, schema }) => withInner(name, schema));
  const repeated = rows.flatMap(([key = '']) => (key.startsWith('`on.') ? [key.replace('on.', 'until.')] : []));
  return rows.filter(([key = '']) => !repeated.includes(key));
}

function targetRows(): string[][] {
  const ofSeveral = ownFields().filter(({ kinds }) => Object.keys(kinds).length > 1);
  return ofSeveral.flatMap(({ name, schema }) => withInner(name, schema));
}

function defaultRows(): string[][] {
  const { entries } = parseSuite(`name: x\nsystem: ${defaultSystemName}\nworkload: kv\n`, 'suite.yaml', knownNames());
  return entries.flatMap((entry) => {
    const { system, load, phases, limits } = expandEntry(entry, 1).plan;
    const duration = (ms: number): string => (ms % 1000 === 0 ? `${ms / 1000}s` : `${ms}ms`);
    const defaults = {
      nodes: system.nodes.length,
      config: JSON.stringify(system.config),
      concurrency: load.concurrency,
      rate: load.ratePerSecond,
      attemptTimeout: duration(load.attemptTimeoutMs),
      operationTimeout: duration(load.operationTimeoutMs),
      readyTimeout: duration(phases.readyTimeoutMs),
      timeLimit: duration(phases.safetyMs),
      core: duration(phases.coreMs),
      convergence: duration(phases.convergenceMs),
      finalReads: duration(phases.finalReadsMs),
      stopTimeout: duration(phases.stopMs),
      'limits.minOkDuringFaults': limits.minOkDuringFaults,
      'limits.checkerBudget': duration(limits.checkerBudgetMs),
      'limits.checkerMemoryMiB': limits.checkerMemoryBytes / 2 ** 20,
      'limits.harnessLag': duration(limits.harnessLagMs),
    };
    return Object.entries(defaults).map(([key, value]) => [code(key), code(String(value))]);
  });
}
