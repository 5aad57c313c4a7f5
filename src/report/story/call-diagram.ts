/** The story of one call as the rows of a sequence diagram, with the faults among its messages, and sentences on what it cannot show. */
import {
  addTo,
  type CallEvent,
  type CallMessage,
  type CallStories,
  type CallStory,
  type Disconnect,
  type Endpoint,
  idPattern,
  isClient,
  type Link,
  type Ms,
  type OpaqueLink,
  parseLink,
} from '../../core/index.ts';
import type { FaultInterval } from '../data/index.ts';
import { formatSeconds, plural } from '../words/index.ts';

const LABEL_CHARS_MAX = 150;
const FAULTS_MAX = 8;
/** A delivery that takes this long is mentioned. */
const LATE_MS: Ms = 50;

export interface CallDiagram {
  /** In the order in which they first appear. */
  readonly lifelines: readonly Endpoint[];
  readonly rows: readonly DiagramRow[];
  readonly faultsOmitted: number;
}

export type DiagramRow = Arrow | Note;

export interface Arrow {
  readonly type: 'arrow';
  readonly atMs: Ms;
  readonly message: CallMessage;
  /** The message in one line. */
  readonly label: string;
  readonly isLost: boolean;
  readonly remarks: readonly string[];
}

export interface Note {
  readonly type: 'fault' | 'note';
  readonly atMs: Ms;
  readonly text: string;
}

/** `citation`: what the finding says about the call. The faults whose ids it names are shown even if they came after the last message. */
export function diagramOf(story: CallStory, faults: readonly FaultInterval[], citation: string): CallDiagram {
  const { events, id } = story;
  const ofEvents = events.map((event, i): DiagramRow => {
    if (event.type === 'disconnect') return disconnectNote(event, faults);
    if (event.role === 'error')
      return { type: 'note', atMs: event.atMs, text: `${endpointLabel(event.to)} gets an error: ${abbreviateCallLabel(event.text, id)}` };
    return arrowOf(event, id, events.slice(0, i));
  });
  const cited = new Set(citation.split(/[\s(),]+/));
  const others = faults.filter((fault) => !events.some((event) => event.type === 'disconnect' && event.fault === fault.id));
  const shown = [
    ...others.filter((fault) => cited.has(fault.id)),
    ...others.filter((fault) => !cited.has(fault.id) && meets(fault, events)),
  ];
  return {
    lifelines: [...new Set(events.flatMap(({ from, to }) => [from, to]))],
    rows: [...ofEvents, ...shown.slice(0, FAULTS_MAX).flatMap(faultNote)].sort((a, b) => a.atMs - b.atMs),
    faultsOmitted: Math.max(0, shown.length - FAULTS_MAX),
  };
}

/** The rest of the page calls the thread `c2` "client 2". */
export function endpointLabel(endpoint: Endpoint): string {
  return isClient(endpoint) ? `client ${endpoint.slice(1)}` : endpoint;
}

function disconnectNote({ atMs, from, to, fault, isUnanswered }: Disconnect, faults: readonly FaultInterval[]): Note {
  const when = isUnanswered ? ', before a reply has come' : '';
  if (fault === undefined) return { type: 'note', atMs, text: `${from} closes its connection to ${to}${when}` };
  const kind = faults.find(({ id }) => id === fault)?.kind ?? 'fault';
  return { type: 'fault', atMs, text: `${fault}: a ${kind} breaks the connection from ${from} to ${to}${when}` };
}

function arrowOf(message: CallMessage, id: number, earlier: readonly CallEvent[]): Arrow {
  const { atMs, from, to, role, text } = message;
  const isSame = (other: CallEvent): boolean =>
    other.type === 'message' && other.role === role && other.from === from && other.to === to && text.includes(other.text);
  const remarks = describeDelivery(message);
  if ((role === 'id' || role === 'request') && earlier.some(isSame)) remarks.push('sent again');
  return { type: 'arrow', atMs, message, label: abbreviateCallLabel(text, id), isLost: isLost(message), remarks };
}

export function isLost(event: CallEvent): boolean {
  return event.type === 'message' && event.delivery !== undefined && event.delivery.atMs === undefined;
}

function describeDelivery({ atMs, delivery }: CallMessage): string[] {
  if (delivery === undefined) return [];
  if (delivery.deliveredBytes === 0) return ['never delivered'];
  if (delivery.atMs === undefined) return [`only ${delivery.deliveredBytes} of ${delivery.sentBytes} bytes delivered`];
  return delivery.atMs - atMs >= LATE_MS ? [`delivered after ${Math.round(delivery.atMs - atMs)} ms`] : [];
}

/** Leaves out the lines that look like headers, unless they have the id. A long label keeps its beginning and the id. */
function abbreviateCallLabel(text: string, id: number): string {
  const pattern = idPattern(id);
  const lines = text.split('\n');
  const headEnd = lines.includes('') ? lines.indexOf('') : lines.length;
  const isHeader = (line: string, i: number): boolean => i > 0 && i < headEnd && /^[\w-]+: /.test(line);
  const kept = lines.filter((line, i) => !isHeader(line, i) || pattern.test(line));
  const label = kept.join(' ').replace(/ +/g, ' ');
  if (label.length <= LABEL_CHARS_MAX) return label;
  const margin = LABEL_CHARS_MAX / 6;
  const idAt = label.search(pattern);
  if (idAt <= LABEL_CHARS_MAX - margin) return `${label.slice(0, LABEL_CHARS_MAX)}…`;
  return `${label.slice(0, LABEL_CHARS_MAX - 2 * margin)} … ${label.slice(idAt - margin, idAt + margin)}…`;
}

/** Whether the fault was active at a message's link or nodes while it was on its way. A reset shows by the connection that it breaks. */
function meets({ kind, state, span, target, cut }: FaultInterval, events: readonly CallEvent[]): boolean {
  if (span === undefined || state === 'idle' || kind === 'reset' || kind === 'pause-load') return false;
  const links: Link[] = [...cut, ...target.flatMap((text) => parseLink(text) ?? [])];
  return events.some((event) => {
    const untilMs = (event.type === 'message' ? event.delivery?.atMs : undefined) ?? event.atMs;
    if (span.fromMs > untilMs || span.toMs < event.atMs) return false;
    if (kind === 'delay' && untilMs - event.atMs < LATE_MS) return false;
    if (links.length === 0) return target.includes(event.from) || target.includes(event.to);
    return links.some(({ from, to }) => from === event.from && to === event.to);
  });
}

function faultNote({ id, label, span }: FaultInterval): Note[] {
  return span === undefined ? [] : [{ type: 'fault', atMs: span.fromMs, text: `${id}: ${label}, until ${formatSeconds(span.toMs, 3)}` }];
}

const opaqueSentences: Readonly<Record<OpaqueLink['reason'], (links: string) => string>> = {
  encrypted: (links) => `Connections ${links} are encrypted with TLS, so their messages are not shown.`,
  'no-ids': (links) => `No message on the connections ${links} showed the id of any call. They may encode it, or use ids of their own.`,
  unproxied: (links) => `Connections ${links} bypass the proxies, so their messages are not shown.`,
};

/** What every story of the run may lack. */
export function describeGaps({ opaqueLinks, isUnproxied, stopped }: CallStories): string[] {
  const byReason = new Map<OpaqueLink['reason'], string[]>();
  for (const { from, to, reason } of opaqueLinks) addTo(byReason, reason, `from ${from} to ${to}`);
  const sentences = [...byReason].map(([reason, links]) => opaqueSentences[reason](links.join(', ')));
  if (isUnproxied === true)
    sentences.push('The connections between services bypass the proxies in this run. To see their messages, add reset to the faults.');
  if (stopped !== undefined)
    sentences.push(`Recording stopped at ${formatSeconds(stopped.atMs, 3)}, because ${stopped.reason}. Later messages are not shown.`);
  return sentences;
}

/** What exceeded the bounds of one story; empty if nothing did. */
export function describeOmitted({ messagesOmitted, logLinesOmitted }: CallStory, { faultsOmitted }: CallDiagram): string {
  const counts = { 'more message': messagesOmitted, 'more fault': faultsOmitted, 'more log line': logLinesOmitted };
  const parts = Object.entries(counts).flatMap(([what, count]) => (count === 0 ? [] : plural(count, what)));
  return parts.length === 0 ? '' : `Not shown: ${parts.join(', ')}.`;
}
