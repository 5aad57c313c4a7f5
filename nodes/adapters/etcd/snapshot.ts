/**
 * etcd has no request that shortens its Raft log, and 3.4 has no flag for the entries that it keeps behind a snapshot. So this fault fills
 * the log with deletes of a key that does not exist. Each is an entry, but changes no revision and reaches no watch.
 * The constants are those of `etcdserver/server.go` and `etcdserver/raft.go`.
 */
import { type ClientHttp2Session, connect } from 'node:http2';
import { setTimeout as delay } from 'node:timers/promises';
import { formatAddress, type Json, type ServiceFault } from '../../../src/core/index.ts';
import { ask, type ProbedNode, readVariables, unavailable } from './gateway.ts';

/** The entries that a node keeps behind its last snapshot. */
const CATCH_UP_ENTRIES = 5000;
/** A leader sends so many appends without an answer. They may still arrive when a partition heals. */
const IN_FLIGHT_ENTRIES = 512;
/** A leader does not shorten its log for so long after it has sent a snapshot. */
const LOG_HELD_MS = 30_000;
/** More would take minutes. */
const FILLER_ENTRIES_MAX = 20_000;
const WRITER_COUNT = 128;
/** A leader that answers nothing for so long has lost its quorum, or is paused. */
const SILENCE_MAX_MS = 5000;

export const snapshot: ServiceFault = {
  description: 'fills the Raft log with entries that change nothing, until a node that is behind needs a snapshot',
  purpose: 'snapshot',
  isInstant: true,
  target: 'leader',
  timeoutMs: LOG_HELD_MS + 60_000,
  begin: fillLog,
};

async function fillLog(node: ProbedNode): Promise<Json> {
  const { cmdline } = await readVariables(node);
  const entries = fillerEntries(Array.isArray(cmdline) ? cmdline.join(' ') : '');
  if (entries > FILLER_ENTRIES_MAX)
    throw unavailable(`a snapshot needs ${entries} entries, and the limit is ${FILLER_ENTRIES_MAX}: lower the setting snapshotCount`);
  // A deposed leader fails here, before the long wait.
  await writeFiller(node, 1);
  await waitForLogRelease(node);
  await writeFiller(node, entries);
  return { entries };
}

/** How many entries push the present end of the log out of a node with this command line. Of repeated flags, the last one counts. */
export function fillerEntries(commandLine: string): number {
  const flag = (name: string): string | undefined => [...commandLine.matchAll(new RegExp(`-${name}[ =](\\d+)`, 'g'))].at(-1)?.[1];
  const kept = Number(flag('snapshot-catchup-entries') ?? CATCH_UP_ENTRIES);
  // Entries are applied in batches, so a snapshot may come one batch late.
  return IN_FLIGHT_ENTRIES + kept + Number(flag('snapshot-count') ?? 0) + WRITER_COUNT;
}

/** The metrics say how many snapshots a process has sent, but not when. So each new one counts as just sent. */
async function waitForLogRelease(probed: ProbedNode): Promise<void> {
  const { node, signal, state = {} } = probed;
  const metrics = await ask(probed, '/metrics');
  // The sums of the durations also tell the snapshots of two processes apart.
  const sent = metrics.match(/^etcd_network_snapshot_send_total_duration_seconds_sum.*$/gm)?.join();
  const key = `snapshotsSentBy ${node}`;
  if (sent === undefined || sent === state[key]) return;
  await delay(LOG_HELD_MS, undefined, { signal });
  state[key] = sent;
}

/** Uses gRPC, because the JSON gateway needs several times as much CPU time. */
async function writeFiller({ host, ports, signal, keyPrefix = '' }: ProbedNode, entries: number): Promise<void> {
  const request = deleteRequest(`${keyPrefix}faultline-filler`);
  const session = connect(`http://${formatAddress({ host, port: ports.client })}`);
  // Each open request reports the error.
  session.on('error', () => {});
  session.setTimeout(SILENCE_MAX_MS, () => session.destroy());
  let left = entries;
  const write = async (): Promise<void> => {
    while (left > 0) {
      signal.throwIfAborted();
      left -= 1;
      await sendDelete(session, request);
    }
  };
  try {
    await Promise.all(Array.from({ length: WRITER_COUNT }, write));
  } catch (cause) {
    throw unavailable(`the log was not filled: ${Object(cause).message}`);
  } finally {
    session.destroy();
  }
}

/** An uncompressed gRPC message: its length, and a `DeleteRangeRequest` with the key as field 1. */
function deleteRequest(key: string): Buffer {
  const bytes = Buffer.from(key);
  return Buffer.from([0, 0, 0, 0, bytes.length + 2, 0x0a, bytes.length, ...bytes]);
}

function sendDelete(session: ClientHttp2Session, request: Buffer): Promise<void> {
  return new Promise((resolve, reject) => {
    const stream = session.request({ ':method': 'POST', ':path': '/etcdserverpb.KV/DeleteRange', 'content-type': 'application/grpc' });
    const headers: Record<string, unknown> = {};
    // The status comes in the trailers, or in the headers if there is no body.
    for (const event of ['response', 'trailers']) stream.on(event, (received) => Object.assign(headers, received));
    stream.on('error', reject);
    stream.on('close', () => {
      if (headers['grpc-status'] === '0') resolve();
      else reject(new Error(String(headers['grpc-message'] ?? 'no answer came')));
    });
    stream.resume().end(request);
  });
}
