import { type AnyFault, defined, type FaultSpec, type FaultStep, faultKindOf, type Ms, onNodes, type When } from '../core/index.ts';
import { badValue, type Path, type Problem } from './problems.ts';
import { nameInSuite } from './shared-schema.ts';
import type { Duration, FileFault, FileStep, FileTiming, FileUntil } from './suite.ts';
import { converted, readDuration, readSignedDuration } from './values.ts';

/** Converts a schedule of a suite to the steps of a plan. Mistakes are added to `problems`, with paths that begin with `path`. */
export function buildSteps(steps: readonly FileStep[], path: Path, problems: Problem[]): FaultStep[] {
  return steps.map((step, i) => {
    const builder: Builder = {
      ms: (value, ...field) => toMs(value, [...path, i, ...field], problems),
      signedMs: (value, ...field) => checkedMs(readSignedDuration(value), [...path, i, ...field], problems),
      problem: (message, ...field) => problems.push(badValue([...path, i, ...field], message)),
    };
    return { ...buildFault(step, builder), ...buildTiming(step, `f${i + 1}`, builder) };
  });
}

/** Converts the path of a field in a built step to its path in the file. */
export function filePathOf(step: FileStep, [field, ...rest]: Path): Path {
  if (step['between'] !== undefined && (field === 'from' || field === 'to')) return ['between', field === 'from' ? 0 : 1, ...rest];
  if (field === 'when') return rest[0] === 'after' ? rest : ['on', ...rest];
  return field === 'id' && step.id === undefined ? [] : [field ?? '', ...rest];
}

/** The milliseconds of a duration; if it is invalid, returns 0 and adds a problem. */
export function toMs(value: Duration, path: Path, problems: Problem[]): Ms {
  return checkedMs(readDuration(value), path, problems);
}

function checkedMs(ms: Ms | string, path: Path, problems: Problem[]): Ms {
  if (typeof ms === 'number') return ms;
  problems.push(badValue(path, ms));
  return 0;
}

interface Builder {
  ms(value: Duration, ...field: Path): Ms;
  signedMs(value: Duration, ...field: Path): Ms;
  problem(message: string, ...field: Path): void;
}

function buildTiming(step: FileTiming, defaultId: string, builder: Builder): Omit<FaultStep, keyof FaultSpec> {
  const { id = defaultId, at, on, after, until } = step;
  if ((at === undefined) === (on === undefined))
    builder.problem(`expected either \`at\` or \`on\`, got ${at === undefined ? 'neither' : 'both'}`);
  if (step.for !== undefined && until !== undefined) builder.problem('expected either `for` or `until`, got both', 'until');
  return {
    id,
    when: buildWhen({ ...on, ...defined({ at, after }) }, builder, on === undefined ? [] : ['on']),
    ...converted('forMs', step.for, (value) => builder.ms(value, 'for')),
    ...converted('until', until, (value) => checkedUntil(value, builder)),
    ...converted('resolveWithinMs', step.resolveWithin, (value) => builder.ms(value, 'resolveWithin')),
  };
}

function checkedUntil(until: FileUntil, builder: Builder): When {
  const { at, event, match, occurrence, within } = until;
  if ((at === undefined) === (event === undefined)) {
    builder.problem(`expected either \`at\` or \`event\`, got ${at === undefined ? 'neither' : 'both'}`, 'until');
  } else if (at !== undefined && [match, occurrence, within].some((value) => value !== undefined)) {
    builder.problem('expected match, occurrence and within only beside `event`, got one beside `at`', 'until');
  }
  return buildWhen(until, builder, ['until']);
}

function buildWhen({ at, event, match, occurrence, within, after }: FileUntil, builder: Builder, path: Path): When {
  if (event === undefined) return { atMs: at === undefined ? 0 : builder.ms(at, ...path, 'at'), ...defined({ after }) };
  return {
    event,
    ...defined({ match, occurrence }),
    ...converted('withinMs', within, (value) => builder.ms(value, ...path, 'within')),
    ...defined({ after }),
  };
}

/** `between` is a short form for `from`, `to` and `bothWays`. A partition between two ends drops all that they send each other. */
function withoutBetween({ between, ...step }: FileFault, builder: Builder): FileFault {
  const ends = step.kind === 'partition' ? ['shape'] : Object.hasOwn(faultKindOf(step.kind)?.fields ?? {}, 'from') ? ['from', 'to'] : [];
  const wrong = [...ends, ...(between === undefined ? [] : ['target'])].find(
    (end) => (step[end] === undefined) === (between === undefined),
  );
  if (wrong !== undefined)
    builder.problem(`expected either \`between\` or \`${wrong}\`, got ${between === undefined ? 'neither' : 'both'}`);
  if (!Array.isArray(between)) return step as FileFault;
  return { ...step, kind: step.kind === 'partition' ? 'drop' : step.kind, from: between[0], to: between[1], bothWays: true };
}

function buildFault(given: FileFault, builder: Builder): FaultSpec {
  const step = withoutBetween(given, builder);
  const { fields, either }: Pick<AnyFault, 'fields' | 'either'> = faultKindOf(step.kind) ?? { fields: onNodes };
  if (either?.every((field) => step[field] === undefined)) {
    builder.problem(`expected ${either.map((field) => `\`${field}\``).join(', ')} or both, got neither`);
  }
  const built = Object.entries(fields).flatMap(([name, { holds, otherwise }]) => {
    const field = nameInSuite(name);
    const value = step[field];
    if (value === undefined) return otherwise === undefined ? [] : [[name, otherwise]];
    if (holds === 'duration') return [[name, builder.ms(value as Duration, field)]];
    return [[name, holds === 'signed duration' ? builder.signedMs(value as Duration, field) : value]];
  });
  return { kind: step.kind, ...Object.fromEntries(built) };
}
