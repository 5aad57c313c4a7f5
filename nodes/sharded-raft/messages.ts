import { ByteReader, ByteWriter, isJsonObject, type Json, type MessageCodec, type NodeId, parseJson } from '../../src/runtime/index.ts';
import { type Message as RaftMessage, messageCodec as raftCodec, messageTypes as raftTypes } from '../raft/index.ts';

export type Message = { readonly type: 'raft'; readonly group: string; readonly message: RaftMessage } | MoveMessage;

/**
 * Between the leaders of two groups. `sender` wrote it; a node that does not lead forwards it once. `group` and `term` are those of the
 * replica that sends or forwards it, as in every message of the trace.
 */
type MoveMessage = (Chunk | ChunkReply) & { readonly sender: NodeId; readonly group: string; readonly term: number };

/** Names a move: all ranges that pass from one group to another in one configuration. */
export type Move = { readonly config: number; readonly source: string; readonly target: string };

/** A key or a session, with a letter in front of its name that tells which. */
export type Item = readonly [name: string, value: Json];

/** The next items of a move, in the order of their names. `after` is the name of the last item before them, or empty. */
export type Chunk = Move & { readonly type: 'chunk'; readonly after: string; readonly items: readonly Item[]; readonly isLast: boolean };

/** The target has committed all items up to this name; null: the whole move. */
export type ChunkReply = Move & { readonly type: 'chunk-reply'; readonly upTo: string | null };

export const messageTypes: readonly string[] = [...raftTypes, 'chunk', 'chunk-reply'];

const writer = new ByteWriter();

/** The name of the group and Raft's own bytes; or an empty name and JSON. */
export const messageCodec: MessageCodec<Message> = {
  encode(message) {
    writer.text(message.type === 'raft' ? message.group : '');
    if (message.type === 'raft') writer.bytes(raftCodec.encode(message.message));
    else writer.text(JSON.stringify(message));
    return writer.take();
  },
  decode(bytes) {
    const reader = new ByteReader(bytes);
    const group = reader.text();
    if (group === '') {
      const message = parseJson(reader.text());
      return reader.done && isMoveMessage(message) ? message : undefined;
    }
    const message = raftCodec.decode(reader.bytes());
    return reader.done && message !== undefined ? { type: 'raft', group, message } : undefined;
  },
  describe(message) {
    if (message.type !== 'raft') {
      const { type, group, term, config, source, target } = message;
      return { type, fields: { group, term, config, source, target, isLast: type === 'chunk' ? message.isLast : message.upTo === null } };
    }
    const described = raftCodec.describe(message.message);
    return described && { type: described.type, fields: { group: message.group, ...described.fields } };
  },
};

function isMoveMessage(value: Json | undefined): value is MoveMessage {
  if (!isJsonObject(value)) return false;
  const { type, config, source, target, sender, group, term, after, items, isLast, upTo } = value;
  if (![config, term].every(Number.isInteger) || ![source, target, sender, group].every((name) => typeof name === 'string')) return false;
  if (type === 'chunk-reply') return upTo === null || typeof upTo === 'string';
  const isItem = (item: Json): boolean => Array.isArray(item) && item.length === 2 && typeof item[0] === 'string';
  return type === 'chunk' && typeof after === 'string' && typeof isLast === 'boolean' && Array.isArray(items) && items.every(isItem);
}
