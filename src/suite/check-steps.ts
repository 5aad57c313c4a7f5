import {
  didYouMean,
  type FaultStep,
  filePatternOf,
  isClient,
  type JsonObject,
  logTextOf,
  type NodeId,
  type Target,
  targetRoles,
  triggerRole,
  type When,
} from '../core/index.ts';
import type { Path } from './problems.ts';

/** An unknown name in a schedule. `path` is relative to the step, with the field names of a plan. */
export interface StepProblem {
  readonly code: string;
  readonly message: string;
  readonly step: number;
  readonly path: Path;
}

const linkEnds: readonly string[] = ['clients', 'nodes', 'any'];

/** Names that no node may have, because they have another meaning in a schedule. */
export const reservedNames: readonly string[] = [...targetRoles, triggerRole, ...linkEnds];

/** Finds references to steps, nodes and roles that do not exist. */
export function checkNames(steps: readonly FaultStep[], nodes: readonly NodeId[], ownRoles: readonly string[] = []): StepProblem[] {
  const ids = steps.map(({ id }) => id);
  return steps.flatMap((step, i) => {
    const problems = [...idProblems(step, ids.slice(0, i)), ...afterProblems(step, ids), ...targetProblems(step, ids, nodes, ownRoles)];
    return problems.map((problem) => ({ ...problem, step: i }));
  });
}

type Found = Omit<StepProblem, 'step'>;

function idProblems({ id }: FaultStep, earlier: readonly string[]): Found[] {
  if (!/^[A-Za-z0-9][A-Za-z0-9._-]*$/.test(id)) {
    return [{ code: 'bad-value', path: ['id'], message: `expected an id of letters, digits, dots and dashes, got "${id}"` }];
  }
  return earlier.includes(id)
    ? [{ code: 'duplicate-id', path: ['id'], message: `expected a different id, got "${id}", which an earlier step has` }]
    : [];
}

function afterProblems({ id, when, until }: FaultStep, ids: readonly string[]): Found[] {
  const check = (name: 'when' | 'until', time: When | undefined): Found[] => {
    const after = time?.after;
    if (after === undefined) return [];
    const path = [name, 'after'];
    if (!ids.includes(after)) return [unknownStep(after, ids, path)];
    if (name === 'when' && after === id)
      return [{ code: 'unknown-step', path, message: `expected another step, got "${after}": it would wait for itself` }];
    return [];
  };
  return [...check('when', when), ...check('until', until)];
}

function targetProblems(step: FaultStep, ids: readonly string[], nodes: readonly NodeId[], ownRoles: readonly string[]): Found[] {
  const stepRoles = [...targetRoles, ...('event' in step.when ? [triggerRole] : []), ...ownRoles];
  const named =
    'from' in step
      ? [...namedTargets(step.from, ['from']), ...namedTargets(step.to, ['to'])].map((name) => checkName(name, [...stepRoles, ...linkEnds]))
      : namedTargets(step.target, ['target']).map((name) => checkName(name, stepRoles));
  const matched = [
    ...namedFieldValues('event' in step.when ? step.when.match : undefined, ['when', 'match']),
    ...namedFieldValues(step.until !== undefined && 'event' in step.until ? step.until.match : undefined, ['until', 'match']),
    ...namedFieldValues('match' in step ? step.match?.fields : undefined, ['match', 'fields']),
  ].map(({ name, path }) => (isReference(name) ? checkReference(name, path) : []));
  const watched = (['when', 'until'] as const).map((field) => watchedNodeProblems(step[field], field, nodes));
  return [...named, ...matched, ...watched].flat();

  /** A list may contain only nodes: a role or a reference must be the only name. */
  function checkName({ name, path }: Named, otherNames: readonly string[]): Found[] {
    const alone = path.length === 1;
    if (alone && isReference(name)) return checkReference(name, path);
    const known = alone ? [...nodes, ...otherNames] : nodes;
    if (known.includes(name) || ('from' in step && isClient(name))) return [];
    const expected = `one of ${known.join(', ')}${alone ? ', or @id of a step' : ''}`;
    return [{ code: 'unknown-target', path, message: `expected ${expected}; got "${name}"${didYouMean(name, known)}` }];
  }

  function checkReference(name: string, path: Path): Found[] {
    const id = name.slice(name.indexOf('@') + 1);
    return ids.includes(id) ? [] : [unknownStep(id, ids, path)];
  }
}

function watchedNodeProblems(when: When | undefined, field: string, nodes: readonly NodeId[]): Found[] {
  const node =
    when !== undefined && 'event' in when && (filePatternOf(when) ?? logTextOf(when)) !== undefined ? when.match?.['node'] : undefined;
  if (node === undefined || (typeof node === 'string' && (nodes.includes(node) || isReference(node)))) return [];
  const message = `expected one of ${nodes.join(', ')}, or @id of a step; got ${JSON.stringify(node)}`;
  return [{ code: 'unknown-target', path: [field, 'match', 'node'], message }];
}

function unknownStep(id: string, ids: readonly string[], path: Path): Found {
  return { code: 'unknown-step', path, message: `expected the id of a step (${ids.join(', ')}), got "${id}"${didYouMean(id, ids)}` };
}

interface Named {
  readonly name: string;
  readonly path: Path;
}

function namedTargets(target: Target | undefined, path: Path): Named[] {
  if (target === undefined) return [];
  return typeof target === 'string' ? [{ name: target, path }] : target.map((name, i) => ({ name, path: [...path, i] }));
}

function namedFieldValues(fields: JsonObject | undefined, path: Path): Named[] {
  return Object.entries(fields ?? {}).flatMap(([key, value]) => (typeof value === 'string' ? [{ name: value, path: [...path, key] }] : []));
}

function isReference(name: string): boolean {
  return name.startsWith('@') || name.startsWith('!@');
}
