/** The bounded part of a checked history that its page draws. */
import type { ClientEvent, Finding, HistoryExcerpt, LinearizabilityEvidence } from '../../src/core/index.ts';
import type { EventSource } from './event-source.ts';

/** Later operations are kept only if a finding names them. */
export const LEADING_OPERATIONS_MAX = 20_000;

export function excerptHistory(source: EventSource, findings: readonly Finding[]): HistoryExcerpt {
  const named = new Set(findings.flatMap(eventsNamedBy));
  const events: ClientEvent[] = [];
  const places: number[] = [];
  /** The processes whose current operation is kept. */
  const open = new Set<number>();
  let leadingCount = 0;
  for (let position = 0; position < source.length; position += 1) {
    if (source.process(position) < 0) continue;
    const event = source.event(position);
    const wasOpen = open.delete(event.process);
    if (event.type === 'invoke') {
      if (leadingCount < LEADING_OPERATIONS_MAX) leadingCount += 1;
      else if (!named.has(event.index)) continue;
      open.add(event.process);
    } else if (!wasOpen) {
      continue;
    }
    events.push(event);
    places.push(source.places?.at(position) ?? position);
  }
  return { events, places, unit: source.places?.unit ?? 'event', leadingCount };
}

function eventsNamedBy({ events = [], evidence }: Finding): number[] {
  const { order, open, whyNot, anomaly } = evidence as LinearizabilityEvidence;
  const { answer, missed, wrote, witness, further } = anomaly;
  const operations = [...order, ...open, ...whyNot, answer, missed, wrote, witness, ...(further ?? [])];
  return [...events, ...operations.flatMap((operation) => operation?.invoke ?? [])];
}
