/** Notes what an answer shows about the completeness of its list. The checker of invariants decides whether it is only a page. */
import { defined, FIRST_ACTION_ID, isJsonObject, type Json, type Listing, type QueryAnswer } from '../core/index.ts';
import type { QueryDefinition } from '../system/index.ts';
import type { Answer } from './calls.ts';
import { fillPath, filteredPartOf } from './paths.ts';
import { namesIn } from './templates.ts';

const ID_MAX = 2 ** 31;

export function describeList(query: QueryDefinition, answer: Answer): Pick<QueryAnswer, 'unfiltered' | 'nextPage' | 'isOfDatabase'> {
  if (query.sql !== undefined || query.redis !== undefined) return { isOfDatabase: true };
  return defined({ unfiltered: unfilteredList(query, answer), nextPage: signOfMorePages(answer) });
}

function unfilteredList({ select, ...call }: QueryDefinition, { json }: Answer): Listing | undefined {
  if (select === undefined || namesIn(call).includes('id')) return undefined;
  const list = filteredPartOf(json, fillPath(select, { id: FIRST_ACTION_ID }));
  return Array.isArray(list) ? { count: list.length, ids: [...new Set(idsIn(list))] } : undefined;
}

function idsIn(value: Json): string[] {
  if (typeof value === 'object' && value !== null) return Object.values(value).flatMap(idsIn);
  const id = Number(value);
  return Number.isInteger(id) && id >= FIRST_ACTION_ID && id < ID_MAX ? [String(id)] : [];
}

/** How an answer says that its list goes on: by a link (RFC 8288), or by the usual fields of an envelope. */
function signOfMorePages({ headers, json }: Answer): string | undefined {
  if (headers?.['link']?.some((link) => /\brel="?next\b/i.test(link))) return 'the header Link names a next one';
  if (!isJsonObject(json)) return undefined;
  const fields = [json, ...Object.values(json).filter(isJsonObject)].flatMap((part) => Object.entries(part));
  const [name] = fields.find(([field, value]) => announcesPage(field, value)) ?? [];
  return name && `the answer has \`${name}\``;
}

/** A cursor or a number is no proof, because the last page may have one too. */
function announcesPage(field: string, value: Json | undefined): boolean {
  if (/^has_?(?:more|next)/i.test(field)) return value === true;
  return /^next/i.test(field) && typeof value === 'string' && /^(?:https?:|[/?])/.test(value);
}
