import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { isJsonObject, type Json, type JsonObject } from '../../../../core/index.ts';
import { brief, formatMs, formatNumber, type LabeledCommand, readable, readableJson, spaced } from '../../../words/index.ts';

const COLUMNS_MAX = 12;
const ROWS_MAX = 200;
const DEPTH_MAX = 10;
/** A longer list of numbers is shown as its range. */
const NUMBERS_SHOWN_MAX = 24;
const TEXT_CHARS_MAX = 300;
const INLINE_FIELDS_MAX = 4;

/** Any JSON value, displayed by its structure: similar rows as a table, objects as names and values, the rest as text. */
export function Tree({ value, name = '', depth = 0 }: { readonly value: Json; readonly name?: string; readonly depth?: number }): VNode {
  if (value === null || typeof value !== 'object' || depth >= DEPTH_MAX) return <Scalar name={name} value={value} />;
  if (Array.isArray(value) && value.length > NUMBERS_SHOWN_MAX && value.every((item) => typeof item === 'number'))
    return <span>{describeNumberRange(value)}</span>;
  const rows = tableRows(value);
  if (rows !== undefined) return <Table rows={rows} />;
  const entries: readonly (readonly [string, Json])[] = isJsonObject(value)
    ? Object.entries(value)
    : (value as readonly Json[]).map((item, i) => [String(i), item]);
  if (entries.length === 0) return <span class="dim">none</span>;
  if (!isJsonObject(value) && entries.every(([, item]) => isScalar(item)))
    return <code>{entries.map(([, item]) => formatTreeValue(name, item)).join('  ')}</code>;
  const nested = entries.some(([, item]) => !isScalar(item));
  if (depth > 0 && !nested && entries.length <= INLINE_FIELDS_MAX) return <Inline entries={entries} />;
  return (
    <dl class={nested ? 'tree nested' : 'tree'}>
      {entries.slice(0, ROWS_MAX).map(([field, item]) => (
        <div key={field}>
          <dt>{readable(formatFieldTitle(field))}</dt>
          <dd>
            <Tree value={item} name={field} depth={depth + 1} />
          </dd>
        </div>
      ))}
      {entries.length > ROWS_MAX ? <p class="dim">and {entries.length - ROWS_MAX} more</p> : null}
    </dl>
  );
}

/** A few plain values in one line: `from 10.12 s, to 11.36 s, length 1.24 s`. */
function Inline({ entries }: { readonly entries: readonly (readonly [string, Json])[] }): VNode {
  return (
    <span>
      {entries.map(([field, item], i) => (
        <span key={field}>
          {i === 0 ? '' : ', '}
          <span class="dim">{readable(formatFieldTitle(field))}</span> {formatTreeValue(field, item)}
        </span>
      ))}
    </span>
  );
}

interface NamedRow {
  readonly name: string | undefined;
  readonly fields: JsonObject;
}

function Table({ rows }: { readonly rows: readonly NamedRow[] }): VNode {
  const names = [...new Set(rows.flatMap(({ fields }) => Object.keys(fields)))];
  const columns = names.slice(0, COLUMNS_MAX);
  const named = rows.some(({ name }) => name !== undefined);
  const numeric = new Set(columns.filter((column) => rows.every(({ fields }) => typeof (fields[column] ?? 0) === 'number')));
  const more = [
    ...(rows.length > ROWS_MAX ? [`${rows.length - ROWS_MAX} more rows`] : []),
    ...(names.length > columns.length ? [`${names.length - columns.length} more columns`] : []),
  ];
  return (
    <table>
      {more.length === 0 ? null : <caption class="dim">and {more.join(' and ')}</caption>}
      <thead>
        <tr>
          {named ? <td /> : null}
          {columns.map((column) => (
            <th key={column} scope="col" class={numeric.has(column) ? 'number' : ''}>
              {readable(formatFieldTitle(column))}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.slice(0, ROWS_MAX).map(({ name, fields }, i) => (
          <tr key={name ?? i}>
            {named ? <th scope="row">{readable(name ?? '')}</th> : null}
            {columns.map((column) => (
              <td key={column} class={numeric.has(column) ? 'number' : ''}>
                {fields[column] === undefined ? '' : formatTreeValue(column, fields[column])}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** Two or more objects of plain values, in a list or under names, become the rows of a table. */
function tableRows(value: Json): readonly NamedRow[] | undefined {
  if (value === null || typeof value !== 'object') return undefined;
  const items: readonly (readonly [string | undefined, Json])[] = isJsonObject(value)
    ? Object.entries(value)
    : (value as readonly Json[]).map((item) => [undefined, item] as const);
  const rows = items.flatMap(([name, fields]) => (isJsonObject(fields) && isFlat(fields) ? [{ name, fields }] : []));
  return rows.length === items.length && rows.length > (isJsonObject(value) ? 1 : 0) ? rows : undefined;
}

function isFlat(fields: JsonObject): boolean {
  return Object.values(fields).every((field) => isScalar(field) || (Array.isArray(field) && field.length <= 8 && field.every(isScalar)));
}

/** `[0, 213, ...]` -> `31 numbers from 0 to 213`. */
function describeNumberRange(numbers: readonly number[]): string {
  const [low, high] = numbers.reduce(
    ([least, most], number) => [Math.min(least, number), Math.max(most, number)],
    [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY],
  );
  return `${numbers.length} numbers from ${formatNumber(low)} to ${formatNumber(high)}`;
}

function Scalar({ name, value }: { readonly name: string; readonly value: Json }): VNode {
  return typeof value === 'string' && value.includes(' ') ? <span>{readable(value)}</span> : <code>{formatTreeValue(name, value)}</code>;
}

function isScalar(value: Json): boolean {
  return value === null || typeof value !== 'object';
}

function formatTreeValue(name: string, value: Json): string {
  if (value === null) return '–';
  if (typeof value === 'number') return name.endsWith('Ms') ? formatMs(value) : formatNumber(value);
  if (Array.isArray(value)) return value.map((item: Json) => formatTreeValue(name, item)).join(' ');
  return brief(typeof value === 'string' ? readable(value) : readableJson(value), TEXT_CHARS_MAX);
}

/** `p99Ms` -> `p99`, `okDuringFaults` -> `ok during faults`: the unit is shown with the value. */
function formatFieldTitle(name: string): string {
  return spaced(name.replace(/Ms$/, ''));
}

const copiedForMs = 1500;

/** A command to run, and a button that copies it. */
/** The command that runs this again, and the next steps after a violation. */
export function Commands({ commands }: { readonly commands: readonly LabeledCommand[] }): VNode {
  return (
    <>
      {commands.map(({ label, command }) => (
        <Command key={label} text={readable(command)} name={commands.length === 1 ? undefined : label} />
      ))}
    </>
  );
}

export function Command({ text, name }: { readonly text: string; readonly name?: string | undefined }): VNode {
  return (
    <div class="command">
      <code>{text}</code>
      {name === undefined ? null : <span class="dim">{name}</span>}
      <Copy text={text} label={name === undefined ? 'Copy the command that runs this again' : `Copy the command: ${name}`} />
    </div>
  );
}

interface CopyProps {
  readonly text: string;
  readonly label: string;
  /** Tooltip with the text, if the page shows it nowhere else. */
  readonly title?: string;
}

/** A button that copies a text. `label` names the text for screen readers. */
export function Copy({ text, label, title }: CopyProps): VNode {
  const [copied, setCopied] = useState(false);
  const copy = () => {
    copyText(text).then(
      () => {
        setCopied(true);
        setTimeout(() => setCopied(false), copiedForMs);
      },
      // No error message is needed: the user can select and copy the command by hand.
      () => setCopied(false),
    );
  };
  return (
    <button type="button" onClick={copy} aria-label={label} title={title}>
      {copied ? 'copied' : 'copy'}
    </button>
  );
}

/** A page opened from a file or in a sandbox may have no access to `navigator.clipboard`; `execCommand` works there. */
async function copyText(text: string): Promise<void> {
  try {
    return await navigator.clipboard.writeText(text);
  } catch {
    copyByHand(text);
  }
}

function copyByHand(text: string): void {
  const area = document.createElement('textarea');
  area.value = text;
  document.body.append(area);
  area.select();
  const done = document.execCommand('copy');
  area.remove();
  if (!done) throw new Error('the browser refused to copy');
}

/** Named values; empty ones are left out. */
export function Facts({ rows }: { readonly rows: readonly (readonly [string, string])[] }): VNode {
  return (
    <dl>
      {rows
        .filter(([, value]) => value !== '')
        .map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
    </dl>
  );
}
