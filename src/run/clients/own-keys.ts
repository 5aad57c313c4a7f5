/**
 * Keeps an attached run to keys of its own. The system's client gets each key with the run's prefix, and the prefix is taken off the keys
 * in its answers. So the client needs no code for this, and histories and checkers see the same keys as in any other run.
 */
import {
  type AttemptResult,
  badInput,
  type Client,
  type Clock,
  type Json,
  type Operation,
  type OperationContext,
  type OperationKind,
  type ResolvedSystem,
  type Timer,
  type Workload,
} from '../../core/index.ts';
import { operationDraw } from './load-source.ts';

/** How often a function of the workload is tried, to see what it does with keys. */
const SAMPLE_COUNT = 64;
const SAMPLE_KEY = 'sampled-key';
/** Begins the name of a key in an answer that lacks the prefix. A foreign `k0` must not pass for the run's. */
const FOREIGN = 'foreign:';

/** Why a run of this workload might touch data that is not its own, as a sentence. Undefined if the prefix confines it. */
export function whyNotOwnKeys(system: ResolvedSystem, workload: Workload): string | undefined {
  const { sharedData } = system.catalog;
  if (sharedData !== undefined) return `The client of ${system.name} changes data that is not the run's own: ${sharedData}.`;
  return whyNotRenamed(system, workload);
}

interface OwnKeysOptions {
  readonly keyPrefix: string;
  readonly clock: Clock;
  readonly system: ResolvedSystem;
  readonly workload: Workload;
  /** After its `forRun`. */
  readonly operations: Workload['operations'];
}

/**
 * Returns the wrapper for each client of a run. A run whose keys cannot all be renamed relies on a `reset`. None of its keys is renamed
 * then, because its operations would otherwise know one key by two names.
 */
export function ownKeysWrapper(options: OwnKeysOptions): (client: Client) => Client {
  const { system, workload, operations } = options;
  const renames = renamesKeys(system, workload);
  if (renames) requireConfined(system, workload.name, operations);
  return (client) => wrapClient(client, renames, options);
}

/** Whether the keys of an attached run get its prefix. */
export function renamesKeys(system: ResolvedSystem, workload: Workload): boolean {
  // The run's copy of a module's workload is guarded, so a sample that throws would break the run.
  const unguarded = system.catalog.workloads?.find(({ name }) => name === workload.name) ?? workload;
  return whyNotRenamed(system, unguarded) === undefined;
}

function wrapClient(client: Client, renames: boolean, { keyPrefix, clock, operations }: OwnKeysOptions): Client {
  let refusal: Timer | undefined;
  const cancelRefusal = (): void => {
    if (refusal !== undefined) clock.cancel(refusal);
    refusal = undefined;
  };
  return {
    attempt(node, operation, { session, sequence }, done) {
      const kind = operations[operation.f];
      // A system that applies operations once would take those of this run for repeats of an earlier run's.
      const identity = { session: keyPrefix + session, sequence };
      if (kind === undefined || changesAllKeys(kind) || (kind.keyless !== true && operation.key === undefined)) {
        refusal = clock.timer(0, () => {
          refusal = undefined;
          done({ type: 'error', error: 'bad-request' });
        });
      } else if (renames) {
        client.attempt(node, addPrefix(operation, kind, keyPrefix), identity, (result) => done(removePrefix(result, kind, keyPrefix)));
      } else client.attempt(node, operation, identity, done);
    },
    abandon() {
      cancelRefusal();
      client.abandon();
    },
    close() {
      cancelRefusal();
      client.close();
    },
  };
}

/** Such an operation, like a compaction, is never sent to an attached cluster. */
export function changesAllKeys(kind: OperationKind | undefined): boolean {
  return kind?.coversAllKeys === true && kind.readOnly !== true;
}

function whyNotRenamed(system: ResolvedSystem, workload: Workload): string | undefined {
  const sent = Object.entries(workload.operations).filter(([, kind]) => !changesAllKeys(kind));
  for (const [f, kind] of sent) {
    const reason = whyNotConfined(system, f, kind) ?? whyArgumentIsInDoubt(kind);
    if (reason !== undefined) return `The operation "${f}" of the workload ${workload.name} ${reason}.`;
  }
  const unscoped = sent.find(([f, { keyless }]) => keyless !== true && !isScoped(system, f));
  if (unscoped === undefined || !hasOneKey(workload)) return undefined;
  return `The workload ${workload.name} has only one key, which a client may ignore, and "${unscoped[0]}" is not among the \`scopedOperations\` of ${system.name}.`;
}

/** `forRun` may return other operations than those that the run was admitted with. */
function requireConfined(system: ResolvedSystem, name: string, operations: Workload['operations']): void {
  for (const [f, kind] of Object.entries(operations)) {
    const reason = changesAllKeys(kind) ? undefined : whyNotConfined(system, f, kind);
    if (reason !== undefined) throw badInput('not-own-keys', `The operation "${f}" that ${name}.forRun has returned ${reason}.`);
  }
}

function whyNotConfined(system: ResolvedSystem, f: string, kind: OperationKind): string | undefined {
  if (kind.keys !== undefined && kind.renameKeys === undefined) return 'has `keys`, but no `renameKeys`';
  if (isScoped(system, f)) return undefined;
  const unscoped = `is not among the \`scopedOperations\` of ${system.name}`;
  if (kind.coversAllKeys === true) return `reads all keys, and ${unscoped}`;
  return kind.keyless === true && kind.renameKeys === undefined ? `names no key, and ${unscoped}` : undefined;
}

function isScoped({ catalog }: ResolvedSystem, f: string): boolean {
  return catalog.scopedOperations?.includes(f) === true;
}

/** A workload may put a key into an argument without declaring it in `keys`. */
function whyArgumentIsInDoubt(kind: OperationKind): string | undefined {
  if (kind.renameKeys !== undefined) return undefined;
  try {
    const hasKey = sampleContexts().some((context) => JSON.stringify(kind.value?.(context) ?? null).includes(SAMPLE_KEY));
    return hasKey ? 'has a key in its argument, but no `renameKeys`' : undefined;
  } catch {
    return 'may have a key in its argument, and has no `renameKeys`';
  }
}

/** With several keys, a client that ignores them would fail every local run. */
function hasOneKey(workload: Workload): boolean {
  return workload.key !== undefined && new Set(sampleContexts().map((context) => workload.key?.(context))).size === 1;
}

function sampleContexts(): OperationContext[] {
  return Array.from({ length: SAMPLE_COUNT }, (_, client) => {
    const ordinal = client * SAMPLE_COUNT;
    return {
      client,
      ordinal,
      key: SAMPLE_KEY,
      unique: `c${client}.${ordinal}`,
      serial: client,
      memory: undefined,
      lastSeen: undefined,
      draw: operationDraw(0, client, ordinal),
      drawKey: () => SAMPLE_KEY,
    };
  });
}

function addPrefix(operation: Operation, kind: OperationKind, keyPrefix: string): Operation {
  const { key, value } = operation;
  return {
    ...operation,
    ...(key !== undefined && { key: keyPrefix + key }),
    value: kind.renameKeys === undefined ? value : kind.renameKeys(value, (each) => keyPrefix + each),
  };
}

function removePrefix(result: AttemptResult, kind: OperationKind, keyPrefix: string): AttemptResult {
  if (kind.renameKeys === undefined) return result;
  const plainKey = (key: string): string => (key.startsWith(keyPrefix) ? key.slice(keyPrefix.length) : FOREIGN + key);
  // The answer of a write may be absent, and only the guard of a module's client fills it in.
  const plain = (data: Json): Json => (data === undefined || data === null ? data : (kind.renameKeys?.(data, plainKey) ?? null));
  if (result.type === 'ok') return { ...result, value: plain(result.value) };
  return result.seen === undefined ? result : { ...result, seen: plain(result.seen) };
}
