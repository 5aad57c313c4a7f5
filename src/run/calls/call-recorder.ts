/**
 * Records the traffic of an application, and afterwards tells the story of each call that a finding cites. Nodes are heard on their links.
 * Clients report their own messages, because their connections may be encrypted or pass no proxy.
 */
import {
  type CallLogLine,
  type CallStories,
  type ClientMessage,
  type ConnectionTap,
  defined,
  isClient,
  type Link,
  type Links,
  type OpaqueLink,
} from '../../core/index.ts';
import type { Secrets } from '../../secrets/index.ts';
import type { CallIds } from './call-ids.ts';
import { CallSearch } from './call-search.ts';
import { type Capture, recordKinds } from './capture.ts';
import type { CitedCall } from './cited-calls.ts';
import { NearbyLogs } from './nearby-logs.ts';
import { reassemble } from './reassembly.ts';

export const STORIES_MAX = 30;
/** This many characters fit in a record in any encoding. */
const CLIENT_CHARS_MAX = 256 * 1024;

interface StorySources {
  readonly calls: readonly CitedCall[];
  readonly ids: CallIds;
  readonly logLines: Iterable<CallLogLine>;
  readonly secrets: Secrets | undefined;
}

export class CallRecorder {
  readonly #capture: Capture;
  readonly #unproxied = new Map<string, OpaqueLink>();
  #isUnproxied = false;
  #connectionCount = 0;

  constructor(capture: Capture, links: Links) {
    this.#capture = capture;
    links.tap((link, isStream) => (isClient(link.from) ? undefined : this.#tapOf(link, isStream)));
  }

  client({ id, node, role, text }: ClientMessage): void {
    this.#capture.add(recordKinds.client, id, 0, `${role} ${node} ${text.slice(0, CLIENT_CHARS_MAX)}`);
  }

  /** Notes connections between nodes that pass no proxy. */
  unproxied(links: readonly Link[] | 'all'): void {
    if (links === 'all') this.#isUnproxied = true;
    else for (const { from, to } of links) this.#unproxied.set(`${from}>${to}`, { from, to, reason: 'unproxied' });
  }

  stories({ calls, ids, logLines, secrets }: StorySources): CallStories {
    const { stopped } = this.#capture;
    const search = new CallSearch(calls.slice(0, STORIES_MAX), ids, secrets);
    reassemble(this.#capture.records(), search);
    const drafts = search.found.map((found) => {
      const { invoke, id, startMs } = found.call;
      const events = found.events(stopped === undefined);
      return { invoke, id, events, messagesOmitted: found.messagesOmitted, logs: new NearbyLogs(id, startMs, events) };
    });
    for (const line of logLines) {
      const named = ids.foundIn(Buffer.from(line.text));
      for (const { logs } of drafts) logs.offer(line, named);
    }
    return {
      format: 1,
      stories: drafts.map(({ logs, ...story }) => ({ ...story, ...logs.finish(secrets) })),
      omitted: calls.slice(STORIES_MAX).map(({ invoke }) => invoke),
      opaqueLinks: [...search.opaqueLinks(), ...this.#unproxied.values()],
      ...(this.#isUnproxied && { isUnproxied: true }),
      ...defined({ stopped }),
    };
  }

  /** Frees the capture. */
  close(): void {
    this.#capture.close();
  }

  #tapOf({ from, to }: Link, isStream: boolean): ConnectionTap {
    const capture = this.#capture;
    this.#connectionCount += 1;
    const number = this.#connectionCount;
    capture.add(recordKinds.opened, number, Number(isStream), `${from} ${to}`);
    return {
      sent: (way, bytes) => capture.add(way === 'forward' ? recordKinds.sentForward : recordKinds.sentBack, number, 0, bytes),
      delivered: (way, count) => capture.add(way === 'forward' ? recordKinds.deliveredForward : recordKinds.deliveredBack, number, count),
      disconnected: (fault) => capture.add(recordKinds.disconnected, number, 0, fault),
      ended: () => capture.add(recordKinds.ended, number, 0),
    };
  }
}
