/** The logs of several nodes around one index. The checker's rule gives the headline and the rank. */
import { isJsonObject, type Json, type JsonObject } from '../../core/index.ts';
import { type EvidenceKind, readAs, type WithEvidence } from './kind.ts';

interface Logs {
  readonly logs: readonly Log[];
  /** The index that the finding is about. */
  readonly index: number | undefined;
}

export interface Log {
  readonly name: string;
  /** Entries by index; undefined if the log is unknown. */
  readonly entries: ReadonlyMap<number, JsonObject> | undefined;
  readonly lastIndex: number | undefined;
}

export const logs: EvidenceKind<Logs> = {
  type: 'logs',
  parse({ logs: byName, index }) {
    if (!isJsonObject(byName)) return undefined;
    return { logs: Object.entries(byName).map(([name, log]) => parseLog(name, log)), index: typeof index === 'number' ? index : undefined };
  },
};

export function readLogsEvidence(finding: WithEvidence): Logs | undefined {
  return readAs(logs, finding);
}

/** A log is a `LogExcerpt`, or only the list of its entries. */
function parseLog(name: string, log: Json): Log {
  const list = isJsonObject(log) ? log['entries'] : log;
  if (!Array.isArray(list)) return { name, entries: undefined, lastIndex: undefined };
  const entries = list.flatMap((entry: Json): [number, JsonObject][] =>
    isJsonObject(entry) && typeof entry['index'] === 'number' ? [[entry['index'], entry]] : [],
  );
  const lastIndex = isJsonObject(log) && typeof log['lastIndex'] === 'number' ? log['lastIndex'] : entries.at(-1)?.[0];
  return { name, entries: new Map(entries), lastIndex };
}
