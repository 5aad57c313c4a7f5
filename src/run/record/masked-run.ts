/** A stored run as reports and exports may quote it. Its history and traces keep recognized secrets, and earlier releases masked less. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeId, TraceItem } from '../../core/index.ts';
import { lineShape, noteShape, observationShape, type Secrets, storiesShape, verdictShape } from '../../secrets/index.ts';
import { type RunReader, readLines } from '../../store/index.ts';
import { secretsOf } from './declarations.ts';

/** Masks all that the reader returns. Logs are only named by it, so their readers mask them. */
export function maskedRun(reader: RunReader, secrets: Secrets = secretsOf(reader.plan)): RunReader {
  const maskItem = (item: TraceItem): TraceItem =>
    item.kind === 'event' ? { ...item, event: secrets.maskValue(item.event, lineShape) } : secrets.maskValue(item);
  return {
    ...reader,
    history: () => mapped(reader.history(), (event) => secrets.maskEvent(event)),
    trace: () => mapped(reader.trace(), maskItem),
    traces: () => mappedByNode(reader.traces(), maskItem),
    traceTexts: () => mappedByNode(reader.traceTexts(), (text) => secrets.maskLog(text)),
    observations() {
      const observations = reader.observations();
      return observations && mapped(observations, (each) => secrets.maskValue(each, observationShape));
    },
    verdict: () => secrets.maskValue(reader.verdict(), verdictShape),
    calls: () => secrets.maskValue(reader.calls(), storiesShape),
    notes: () => mapped(reader.notes(), (note) => secrets.maskValue(note, noteShape)),
    events() {
      const events = reader.events();
      return events && mapped(events, (line) => secrets.mask(line));
    },
  };
}

/** The lines of a trace are searched as they are stored, so those that are no events count too. */
export function areTracesMasked(folder: string, secrets: Secrets): boolean {
  for (const name of readdirSync(folder)) {
    for (const { text } of readLines(join(folder, name))) if (secrets.maskLine(text) !== text) return false;
  }
  return true;
}

export function* mapped<Item>(items: Iterable<Item>, mask: (item: Item) => Item): Generator<Item> {
  for (const item of items) yield mask(item);
}

type ByNode<Item> = ReadonlyMap<NodeId, () => Iterable<Item>>;

function mappedByNode<Item>(byNode: ByNode<Item>, mask: (item: Item) => Item): ByNode<Item> {
  return new Map([...byNode].map(([node, read]) => [node, () => mapped(read(), mask)]));
}
