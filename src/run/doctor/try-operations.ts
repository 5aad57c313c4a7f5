/** Tries the operations of a workload, or the actions and queries of an application, without faults. */
import { finalOperations, type Json, type Ms, messageOf, type Operation, otherKeys } from '../../core/index.ts';
import { valueAfter } from '../../system/index.ts';
import type { ClientThread } from '../clients/client-thread.ts';
import type { Answer, Trial } from './trial.ts';

/** Models whose operations `valueAfter` knows. */
const modelsOfValueAfter: readonly unknown[] = ['cas-register', 'kv', 'set'];

/** A store that acknowledges early may apply a write only after its first election. The module is then right. */
export const EFFECT_WAIT_MS: Ms = 3000;

export const ACTION_DRAWS_MAX = 1000;

/** What a client has written, and read again. */
export interface Written {
  readonly read: Operation;
  readonly value: Json;
}

/** Tries each operation that changes something. Returns what the first successful one has left. */
export async function useClient(trial: Trial): Promise<Written | undefined> {
  const { plan, workload } = trial.expansion;
  const changes = Object.keys(plan.workload.mix).filter((f) => workload.operations[f]?.readOnly !== true);
  const done: Operation[] = [];
  const failed: string[] = [];
  for (const f of changes) {
    const thread = trial.openThread({ [f]: 1 });
    const change = thread.probeWrite(0, done[0]?.key);
    const present = await valueOfKey(trial, change?.key);
    const failure = change === undefined ? undefined : await trial.perform(thread, change);
    thread.close();
    const wrong = typeof failure === 'string' ? failure : change === undefined ? undefined : await wrongEffect(trial, change, present);
    if (wrong !== undefined) failed.push(`\`${f}\` ${wrong}`);
    else if (change !== undefined) done.push(change);
  }
  const what = `a client changes something: ${done.map(({ f }) => f).join(', ')}`;
  const none = `The workload ${workload.name} draws no operation that changes something and that the client supports.`;
  const other = `The workload was ${workload.name}; --workload or a suite chooses another.`;
  if (done.length === 0) trial.stop('a client changes something', [...(failed.length === 0 ? [none] : failed), other].join('\n'));
  const names = [...Object.keys(workload.operations).filter((f) => workload.operations[f]?.readOnly === true), ...done.map(({ f }) => f)];
  const advice = `${failed.join('\n')}\nIf your program has no such operation, say so in the module: operations: [${names.map((f) => `'${f}'`).join(', ')}].`;
  trial.report({ what, works: true, ...(failed.length === 0 ? {} : { advice }) });
  const read = readOf(trial, done[0]?.key);
  if (read === undefined) return undefined;
  const value = reportRead(trial, read, await trial.performWithNewClient(read), 'a client reads it');
  if (done.some(({ f }) => f === 'cas')) await tryCasFromNull(trial, read.key);
  return { read, value };
}

/** In a run, a client that has seen no value of a key expects null. Many stores need another request for that than for a value. */
async function tryCasFromNull(trial: Trial, usedKey: string | undefined): Promise<void> {
  const cas = changeOfOtherKey(trial, usedKey, 'cas');
  if (cas === undefined || !Array.isArray(cas.value) || cas.value[0] !== null) return;
  if ((await valueOfKey(trial, cas.key)) !== null) return;
  const answer = await trial.performWithNewClient(cas);
  const what = 'a cas from null sets a key that has no value';
  if (typeof answer !== 'string' && answer.isMismatch) {
    const failure = trial.withLastAnswer(`${cas.key} had no value, but \`cas\` ended with \`precondition-failed\`.`);
    const remedy =
      "The client must send an expected null as the store's condition for a missing key. If it has none, return error('bad-request').";
    return trial.report({ what, works: false, advice: `${failure}\n${remedy}` });
  }
  const wrong = typeof answer === 'string' ? answer : await wrongEffect(trial, cas, null);
  if (wrong === undefined) trial.report({ what, works: true });
  else trial.report({ what: 'a cas from null was tried, without success', works: true, advice: `\`cas\` ${wrong}` });
}

/** A change that leaves this key alone. Undefined if the workload draws none, or if its keys may depend on each other. */
export function changeOfOtherKey(trial: Trial, key: string | undefined, f?: string): Operation | undefined {
  const { plan, workload } = trial.expansion;
  if (!modelsOfValueAfter.includes(workload.model)) return undefined;
  const thread = trial.openThread(plan.workload.mix);
  try {
    for (let draw = 1; draw < ACTION_DRAWS_MAX; draw += 1) {
      const change = thread.probeWrite(draw, undefined, f);
      if (change?.key !== key) return change;
    }
    return undefined;
  } finally {
    thread.close();
  }
}

/** Tries each action of an application, and then each query. */
export async function useActions(trial: Trial): Promise<undefined> {
  const { workload } = trial.expansion;
  const ids: string[] = [];
  const report = async (thread: ClientThread, operation: Operation, what: string): Promise<void> => {
    const answer = await trial.perform(thread, operation);
    trial.report({ what, works: typeof answer !== 'string', ...(typeof answer === 'string' && { advice: `It ${answer}` }) });
  };
  const thread = trial.openThread();
  const untried = new Set(Object.keys(workload.operations).filter((f) => workload.operations[f]?.readOnly !== true));
  for (let draw = 0; untried.size > 0 && draw < ACTION_DRAWS_MAX; draw += 1) {
    const action = thread.probeWrite(draw, undefined);
    if (action === undefined || !untried.delete(action.f)) continue;
    ids.push(...otherKeys(workload, action));
    await report(thread, action, `the action ${action.f} is acknowledged`);
  }
  for (const query of finalOperations(workload, ids))
    await report(thread, query, `the query of "${workload.invariants?.find(({ f }) => f === query.f)?.name}" is answered`);
  try {
    thread.close();
  } catch (error) {
    trial.report({ what: 'the description has no mistake', works: false, advice: messageOf(error) });
  }
}

/** The value of a key; undefined if it cannot be read. */
export async function valueOfKey(trial: Trial, key: string | undefined): Promise<Json | undefined> {
  const read = readOf(trial, key);
  if (read === undefined) return undefined;
  const answer = await trial.performWithNewClient(read);
  return typeof answer === 'string' ? undefined : answer.value;
}

/** Compares what an operation has done with what it should do. `present`: the value before it. */
async function wrongEffect(trial: Trial, change: Operation, present: Json | undefined): Promise<string | undefined> {
  const value = await valueOfKey(trial, change.key);
  const { model } = trial.expansion.workload;
  if (present === undefined || value === undefined || !modelsOfValueAfter.includes(model)) return undefined;
  const after = valueAfter(change, present);
  const expected = 'type' in after ? present : after.value;
  if (JSON.stringify(value) === JSON.stringify(expected)) return undefined;
  const isVisible = async (): Promise<boolean> => JSON.stringify(await valueOfKey(trial, change.key)) === JSON.stringify(expected);
  if (await trial.until(isVisible, EFFECT_WAIT_MS)) {
    const advice = `It returned ${trial.show(value)}, and a later one ${trial.show(expected)}. Linearizability forbids that.`;
    trial.report({ what: `the first read after \`${change.f}\` was stale`, works: true, advice });
    return undefined;
  }
  const [before, sent, should, is] = [present, change.value ?? null, expected, value].map((each) => JSON.stringify(each));
  return trial.withLastAnswer(
    `was answered, but the value is wrong then: it was ${before}, the client sent ${sent}, it should be ${should}, and is ${is}.`,
  );
}

/** Returns the value that was read. Without one, the trial stops. */
export function reportRead(trial: Trial, operation: Operation, answer: Answer | string, what: string): Json {
  if (typeof answer === 'string') trial.stop(`${what}: ${operation.f}`, `\`${operation.f}\` ${answer}`);
  trial.report({ what: `${what}: ${operation.f}`, works: true });
  return answer.value;
}

function readOf(trial: Trial, key: string | undefined): Operation | undefined {
  const { workload, plan } = trial.expansion;
  if (key === undefined) return undefined;
  const reads = Object.entries(workload.operations).filter(([, { readOnly }]) => readOnly === true);
  const [f] = reads.find(([name, { value }], i) => value === undefined && (i === 0 || name in plan.workload.mix)) ?? [];
  // A read that takes an argument, like a watch, gets that of a final read.
  return f === undefined ? finalOperations(workload, [key]).find(({ readOnly }) => readOnly) : { f, key, value: null, readOnly: true };
}
