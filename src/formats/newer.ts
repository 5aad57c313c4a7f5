import { isJsonObject } from '../core/index.ts';

/** A message if the file's `format` is later than `newest`. Such a file is neither damaged nor to be replaced. */
export function describeNewerFormat(what: string, contents: unknown, newest: number): string | undefined {
  const format = isJsonObject(contents) ? contents['format'] : undefined;
  if (typeof format !== 'number' || format <= newest) return undefined;
  return `Expected ${what} of format ${newest}, got format ${format}, which a newer version of Faultline wrote. Upgrade Faultline to read it.`;
}
