import type { VNode } from 'preact';
import { type Finding, readable, readableJson } from '../../../../../core/index.ts';
import { type Log, readLogsEvidence } from '../../../../../findings/index.ts';
import { list } from '../../../../story/story.ts';

/** The nodes' logs side by side, with differing entries and the index of the finding marked. */
export function Logs({ finding }: { readonly finding: Finding }): VNode | null {
  const { logs = [], index: about } = readLogsEvidence(finding) ?? {};
  if (logs.length === 0) return null;
  const indexes = [...new Set(logs.flatMap(({ entries }) => [...(entries?.keys() ?? [])]))].sort((a, b) => a - b);
  return (
    <div class="scroll">
      <h4>{titleOfLogs(logs, indexes, about)}</h4>
      <table class="logs">
        <thead>
          <tr>
            <th scope="col" class="number">
              index
            </th>
            {logs.map(({ name }) => (
              <th key={name} scope="col">
                {readable(name)}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {indexes.map((index) => (
            <tr key={index} class={rowClass(logs, index, about)}>
              <th scope="row" class="number">
                {index}
              </th>
              {logs.map((log) => (
                <td key={log.name}>
                  <code>{formatLogCell(log, index)}</code>
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function titleOfLogs(logs: readonly Log[], indexes: readonly number[], about: number | undefined): string {
  const names = list(logs.map(({ name }) => readable(name)));
  if (logs.length === 1) return `The log of ${names}`;
  const first = indexes.find((index) => differsAt(logs, index));
  if (first === undefined) return `The logs of ${names}, which agree here`;
  const agreeBefore = logs.every(({ entries }) => entries?.has(first - 1) !== false);
  if (agreeBefore) return `The logs of ${names}, which differ from index ${first} on`;
  return `The logs of ${names}, which differ at index ${about !== undefined && differsAt(logs, about) ? about : first}`;
}

/** Entries that the evidence leaves out are no difference. A log that ends before is one. */
function differsAt(logs: readonly Log[], index: number): boolean {
  const versions = logs.flatMap(({ entries, lastIndex }) => {
    const entry = entries?.get(index);
    if (entry !== undefined) return [JSON.stringify(entry)];
    return entries !== undefined && lastIndex !== undefined && index > lastIndex ? ['none'] : [];
  });
  return new Set(versions).size > 1;
}

function rowClass(logs: readonly Log[], index: number, about: number | undefined): string {
  const isAfterGap = logs.every(({ entries }) => entries?.has(index - 1) !== true);
  return [differsAt(logs, index) ? 'differs' : [], index === about ? 'about' : [], isAfterGap ? 'after-gap' : []].flat().join(' ');
}

function formatLogCell({ entries, lastIndex }: Log, index: number): string {
  const entry = entries?.get(index);
  if (entries === undefined) return 'not known';
  if (entry === undefined) return lastIndex !== undefined && index > lastIndex ? `ends at ${lastIndex}` : '…';
  return Object.entries(entry)
    .filter(([name]) => name !== 'index')
    .map(([name, value]) =>
      name === 'hash' && typeof value === 'string'
        ? readable(value)
        : `${readable(name)} ${typeof value === 'string' ? readable(value) : readableJson(value)}`,
    )
    .join('  ');
}
