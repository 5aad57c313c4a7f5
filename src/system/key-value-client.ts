/** The workloads `register`, `kv` and `set` for a store that offers only reads and conditional writes. */
import type { AttemptResult, Json, JsonObject, Operation } from '../core/index.ts';
import { type AsyncClientOptions, asyncClient, type CallContext, checkedOptions, type PerClient } from './http-client.ts';
import { FunctionFailure, Unexpected } from './module-failure.ts';
import { ok } from './results.ts';
import { aFunction, shape } from './schemas.ts';
import { valueAfter } from './value-after.ts';
import { isJson, shown } from './values.ts';

/** What a read has found. `value` is null if the key has none. Further fields, like a version, are passed on to `writeIf`. */
export interface Found {
  readonly value: Json;
}

type Failure = Exclude<AttemptResult, { readonly type: 'ok' }>;

/** Each function may end the attempt by resolving to an `error(...)`. If it throws, the effect of the attempt is unknown. */
export interface KeyValueClientOptions<Connection, Read extends Found, Config = JsonObject>
  extends Omit<AsyncClientOptions<Connection, [context: CallContext<Config>]>, 'attempt'> {
  read(connection: Connection, key: string, context: CallContext<Config>): Promise<Read | AttemptResult>;
  /** Writes `value` (null: none) if the key is still as it was `found`. False must mean that nothing was written: the key is read again. */
  writeIf(
    connection: Connection,
    key: string,
    value: Json,
    found: NoInfer<Read>,
    context: CallContext<Config>,
  ): Promise<boolean | AttemptResult>;
  /** Writes whatever the key holds. Default: `write` and `put` also use `read` and `writeIf`. */
  write?(connection: Connection, key: string, value: Json, context: CallContext<Config>): Promise<unknown>;
}

const optionsSchema = shape(
  'a key-value client',
  { open: aFunction, close: aFunction, read: aFunction, writeIf: aFunction },
  { write: aFunction, onClose: aFunction },
);

/** An `asyncClient` that reads a key, computes its new value, and writes it if no other client has changed the key meanwhile. */
export function keyValueClient<Connection, Read extends Found = Found, Config = JsonObject>(
  options: PerClient<KeyValueClientOptions<Connection, Read, Config>, Config>,
): ReturnType<typeof asyncClient<Connection, Config>> {
  const storeOf = checkedOptions('keyValueClient', options, optionsSchema);
  return asyncClient<Connection, Config>((context) => {
    const store = storeOf(context);
    return {
      ...store,
      attempt(connection, operation) {
        const { key = '' } = operation;
        return attemptOnKey(operation, {
          read: () => store.read(connection, key, context),
          writeIf: (value, found) => store.writeIf(connection, key, value, found, context),
          write: store.write && (async (value) => store.write?.(connection, key, value, context)),
        });
      },
    };
  });
}

/** The functions of `keyValueClient`, for the key of one operation. */
export interface KeyAccess<Read extends Found> {
  read(): Promise<Read | AttemptResult>;
  writeIf(value: Json, found: Read): Promise<boolean | AttemptResult>;
  readonly write?: ((value: Json) => Promise<unknown>) | undefined;
}

/** One attempt of `keyValueClient`, for a client that does more before or after it. The harness ends the loop by closing the connection. */
export async function attemptOnKey<Read extends Found>(operation: Operation, access: KeyAccess<Read>): Promise<AttemptResult> {
  const { f, value = null, readOnly } = operation;
  if (access.write !== undefined && (f === 'write' || f === 'put')) {
    const written = await access.write(value);
    return isFailure(written) ? written : ok(value);
  }
  for (;;) {
    const found = await access.read();
    if (isFailure(found)) return found;
    const present: unknown = Object(found).value;
    if (!isJson(present)) throw invalid('read', '{ value } with a JSON value ({ value: null } for a missing key)', found);
    if (readOnly === true) return ok(present);
    const after = valueAfter(operation, present);
    if ('type' in after) return after;
    const written = await access.writeIf(after.value, found as Read);
    if (written === true) return ok(value);
    if (isFailure(written)) return written;
    // Taken for false, a forgotten result would apply the operation twice.
    if (written !== false) throw invalid('writeIf', 'true or false', written);
  }
}

function invalid(name: string, expected: string, returned: unknown): FunctionFailure {
  return new FunctionFailure(name, new Unexpected(`expected ${expected}, got ${shown(returned)}`));
}

function isFailure(result: unknown): result is Failure {
  return Object(result).type === 'error';
}
