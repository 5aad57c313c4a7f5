/** Reads the comments on the members of types, which editors show too. */
import { readFileSync } from 'node:fs';
import { packageUrl } from '../../src/core/index.ts';

export interface Member {
  readonly name: string;
  /** The name, and for a method the names of its parameters: `run(node, command)`. */
  readonly signature: string;
  readonly comment: string;
}

/** `path` is relative to the repository. */
export function readSource(path: string): string {
  return readFileSync(packageUrl(path), 'utf8');
}

/** The members of an interface that have a comment. */
export function membersOfInterface(path: string, name: string): Member[] {
  const [, body] = new RegExp(`^export interface ${name}\\b.*\\{\\n([\\s\\S]*?)^\\}`, 'm').exec(readSource(path)) ?? [];
  if (body === undefined) throw new Error(`${path} has no interface ${name}`);
  return membersIn(body);
}

/** The members that have a comment, in the body of an interface or of an object. */
export function membersIn(body: string): Member[] {
  const matches = body.matchAll(/\/\*\*([\s\S]*?)\*\/\s+(?:readonly )?(\w+)\??(?:<\w+>)?(?:\((.*)\):)?/g);
  return [...matches].map(([, comment = '', name = '', parameters]) => ({
    name,
    signature: parameters === undefined ? name : `${name}(${parameterNames(parameters).join(', ')})`,
    comment: comment
      .replace(/\s*\n\s*\*?\s*/g, ' ')
      .replace('@experimental', 'Experimental.')
      .trim(),
  }));
}

function parameterNames(parameters: string): string[] {
  const withoutInnerTypes = parameters.replace(/\{.*?\}|<.*?>/g, '');
  return withoutInnerTypes.match(/\w+(?=\??:)/g) ?? [];
}
