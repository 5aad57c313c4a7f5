/** What a run of an application keeps of the calls that its findings cite: the contents of `calls.json`. All texts are masked. */
import type { Link } from './links.ts';
import type { Endpoint, NodeId } from './operation.ts';
import type { Ms } from './time.ts';

export interface CallStories {
  readonly format: 1;
  readonly stories: readonly CallStory[];
  /** The history indexes of cited calls that have no story, because there were too many. */
  readonly omitted: readonly number[];
  readonly opaqueLinks: readonly OpaqueLink[];
  /** No connection between nodes passed a proxy. */
  readonly isUnproxied?: true;
  /** Nothing was captured from this time on. `reason` is the end of a sentence. */
  readonly stopped?: { readonly atMs: Ms; readonly reason: string };
}

/** Connections on which no call can be followed. `no-ids`: they carried bytes, but never the id of any call. */
export interface OpaqueLink extends Link {
  readonly reason: 'encrypted' | 'no-ids' | 'unproxied';
}

export interface CallStory {
  /** The history index of the call's invocation. */
  readonly invoke: number;
  readonly id: number;
  /** In the order in which they happened. */
  readonly events: readonly CallEvent[];
  /** Messages of the call that exceeded a bound, without their replies. */
  readonly messagesOmitted: number;
  readonly logLines: readonly CallLogLine[];
  readonly logLinesOmitted: number;
}

export type CallEvent = CallMessage | Disconnect;

export interface CallMessage {
  readonly type: 'message';
  readonly atMs: Ms;
  readonly from: Endpoint;
  readonly to: Endpoint;
  /**
   * Why the message belongs to the story:
   * - `request`, `answer`: the client sent or got it; `error`: the client got this error in place of an answer
   * - `id`: it carried the call's id
   * - `reply`: the receiver of such a message sent it next
   * - `follow-up`: it came soon afterwards on the same connection, like a commit
   */
  readonly role: 'request' | 'answer' | 'error' | 'id' | 'reply' | 'follow-up';
  readonly text: string;
  /** Absent for the messages of the client, and on links that can lose single messages. */
  readonly delivery?: MessageDelivery;
}

export interface MessageDelivery {
  readonly sentBytes: number;
  readonly deliveredBytes: number;
  /** When the last byte reached the receiver's socket. Absent if it never did. */
  readonly atMs?: Ms;
}

/** A connection that `from` had dialled ended while a message or its reply was outstanding. */
export interface Disconnect extends Link {
  readonly type: 'disconnect';
  readonly atMs: Ms;
  /** No reply to the last request had been seen. */
  readonly isUnanswered: boolean;
  /** The id of the fault that broke it. Absent: the dialler's socket was closed. */
  readonly fault?: string;
}

export interface CallLogLine {
  readonly node: NodeId;
  /** Its number in the node's log, from 1. */
  readonly line: number;
  readonly atMs: Ms;
  readonly text: string;
}

/** What a client has sent to a node for the call with this id, or got from it. The text is not masked yet. */
export interface ClientMessage {
  readonly id: number;
  readonly node: NodeId;
  readonly role: 'request' | 'answer' | 'error';
  readonly text: string;
}

/** Matches the id where it is not part of a longer number. */
export function idPattern(id: number): RegExp {
  return new RegExp(`(?<!\\d)${id}(?!\\d)`);
}
