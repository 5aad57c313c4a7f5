/** JSONPath (RFC 9535), as `capture`, `expect` and `select` use it. */
import { query } from 'jsonpath-rfc9535';
import parse from 'jsonpath-rfc9535/parser';
import { type Json, messageOf } from '../core/index.ts';

/** The segments at the beginning of a path that select one name or one index each. */
const singularPart = /^\$(?:\.[^.[*\s]+|\[\s*(?:-?\d+|'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*")\s*\])*/;

/** Undefined if it is a path. */
export function whyNoPath(path: string): string | undefined {
  try {
    parse(path);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

/**
 * The value at a path like `$.order.id`, or the list of matches of a path like `$.orders[*].id`. Undefined if there is no such value, or no
 * `$.orders`: an empty list would hide a misspelt name.
 */
export function pick(value: Json, path: string): Json | undefined {
  const [parent = '$'] = singularPart.exec(path) ?? [];
  const select = (expression: string): Json[] => query(value as Parameters<typeof query>[0], expression);
  const [found] = select(parent);
  return found === undefined || parent === path.trim() ? found : select(path);
}

/**
 * The fields that the filters of a path compare, each with whether the filtered part of this value has it anywhere. A comparison with a
 * misspelt field matches nothing. Empty if there is nothing to filter.
 */
export function comparedFields(value: Json, path: string): [name: string, isPresent: boolean][] {
  const [parent = '$'] = singularPart.exec(path) ?? [];
  const matches = (rest: string): boolean => query(value as Parameters<typeof query>[0], parent + rest).length > 0;
  return matches('.*') ? comparedIn(parse(path), false).map((name) => [name, matches(`..[${JSON.stringify(name)}]`)]) : [];
}

function comparedIn(node: unknown, isCompared: boolean): string[] {
  if (typeof node !== 'object' || node === null) return [];
  const { type, value } = node as { type?: string; value?: unknown };
  if (type === 'MemberNameShorthand' || type === 'NameSelector') return isCompared ? [String(value)] : [];
  return Object.values(node).flatMap((child) => comparedIn(child, isCompared || type === 'RelSingularQuery'));
}

/** What the first filter of a path chooses from. Undefined if the path has no filter. */
export function filteredPartOf(value: Json, path: string): Json | undefined {
  const [parent = '$'] = singularPart.exec(path) ?? [];
  return path.includes('?') ? pick(value, parent) : undefined;
}
