/**
 * The workload `watch` on a stream of JetStream with one subject for each key. A bucket would not do, because it drops a key's older values
 * without telling its watchers. A revision is a sequence number, a delete is an empty message, and a compaction is a purge.
 */
import type { JetStreamManager } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import type { AttemptResult, System } from '../../../src/core/index.ts';
import { asyncClient, error, type OpenStream, ok, Watcher } from '../../../src/system/index.ts';
import { connect, hadNoReceiver, replicaCount, stream } from './connection.ts';

const prefix = 'changes.';
const HEARTBEAT_MS = 500;

export const watchClient: System['client'] = asyncClient(({ nodes, state = {} }) => ({
  async open(address) {
    const { nats, manager } = await connect(address);
    try {
      if (state['hasBucket'] !== true)
        await manager.streams.add({ name: stream, subjects: [`${prefix}*`], num_replicas: replicaCount(nodes) });
      state['hasBucket'] = true;
      return { nats, manager, watcher: new Watcher(createPushConsumer(nats, manager)) };
    } catch (cause) {
      await nats.close();
      throw cause;
    }
  },
  async attempt({ manager, watcher }, { f, key, value }) {
    if (f === 'watch') return watcher.next(value);
    if (f !== 'compact') return publish(manager, `${prefix}${key}`, f === 'put' ? JSON.stringify(value) : '');
    // Old servers take the sequence 1 for "everything".
    if (Number(value) > 1) await manager.streams.purge(stream, { seq: Number(value) });
    return ok();
  },
  close({ nats, watcher }) {
    watcher.close();
    return nats.close();
  },
}));

async function publish(manager: JetStreamManager, subject: string, data: string): Promise<AttemptResult> {
  try {
    return ok((await manager.jetstream().publish(subject, data)).seq);
  } catch (cause) {
    if (hadNoReceiver(cause)) return error('no-leader');
    throw cause;
  }
}

/**
 * A push consumer without acknowledgements. NATS may lose a message on its way, or the consumer with its server. So a gap in the consumer's
 * own numbering, or silence, breaks the stream, as it does for the ordered consumers of NATS's libraries.
 */
function createPushConsumer(nats: NatsConnection, manager: JetStreamManager): OpenStream {
  return async (from, emit, signal) => {
    const inbox = `_INBOX.${crypto.randomUUID()}`;
    const silence = setTimeout(() => emit(new Error('the consumer is silent')), 3 * HEARTBEAT_MS);
    let delivered = 0;
    let next = from;
    const subscription = nats.subscribe(inbox, {
      callback(failure, message) {
        if (failure !== null) return emit(failure);
        silence.refresh();
        const isHeartbeat = message.headers?.code === 100;
        // The subject for an acknowledgement has the sequence numbers of the stream and of the consumer. Its long form has two more before.
        const tokens = (message.reply ?? '').split('.');
        const [revision = 0, number] = tokens.slice(tokens.length > 9 ? 7 : 5).map(Number);
        if (!isHeartbeat) delivered += 1;
        if ((isHeartbeat ? Number(message.headers?.get('Nats-Last-Consumer')) : number) !== delivered) return emit(new Error('a gap'));
        if (isHeartbeat) return;
        // A consumer passes over purged messages in silence. The checker decides whether a purge explains the jump.
        if (revision > next) return emit({ compacted: revision });
        next = Math.max(next, revision + 1);
        emit([revision, message.subject.slice(prefix.length), message.data.length === 0 ? null : message.json()]);
      },
    });
    signal.addEventListener('abort', () => {
      clearTimeout(silence);
      subscription.unsubscribe();
    });
    await manager.consumers.add(stream, {
      deliver_subject: inbox,
      deliver_policy: 'by_start_sequence',
      opt_start_seq: from,
      ack_policy: 'none',
      idle_heartbeat: HEARTBEAT_MS * 1e6,
      num_replicas: 1,
      mem_storage: true,
    });
  };
}
