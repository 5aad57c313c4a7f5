/**
 * Tries `appliesOnce`. The first answer to a write is withheld, so the client sends the write again as it would in a run: with the same
 * session and sequence, and usually to another node. The value of the key then shows how often the write took effect.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Client, Json, Operation, ResolvedSystem } from '../../core/index.ts';
import { mapServices } from '../../system/resolve.ts';
import { clientRulesOf } from '../clients/service-clients.ts';
import type { Trial } from './trial.ts';
import type { TriedStep } from './tried-step.ts';
import { ACTION_DRAWS_MAX, EFFECT_WAIT_MS, valueOfKey, type Written } from './try-operations.ts';

/** An operation that changes the value again each time it is applied. */
interface VisibleWrite {
  readonly f: string;
  apply(present: Json, argument: Json): Json;
}

/** By the model of the workload. */
const visibleWrites: ReadonlyMap<unknown, VisibleWrite> = new Map<unknown, VisibleWrite>([
  ['kv', { f: 'append', apply: (present, argument) => `${present ?? ''}${argument}` }],
  ['counter', { f: 'add', apply: (present, argument) => Number(present) + Number(argument) }],
]);

/** No other step draws this operation or the next. */
const FIRST_DRAW = 2 * ACTION_DRAWS_MAX;

interface Attempts {
  sentCount: number;
  okCount: number;
}

/** Says nothing about a system that does not declare `appliesOnce`. Returns what is left of `written` afterwards. */
export async function tryAppliesOnce(trial: Trial, written: Written | undefined): Promise<Written | undefined> {
  if (!clientRulesOf(trial.expansion.system).appliesOnce) return written;
  trial.report(await repeatWrite(trial));
  if (written === undefined) return undefined;
  // A workload with few keys may have drawn the same key again.
  const answer = await trial.performWithNewClient(written.read);
  return typeof answer === 'string' ? written : { ...written, value: answer.value };
}

async function repeatWrite(trial: Trial): Promise<TriedStep> {
  const { plan, system, workload } = trial.expansion;
  if (clientRulesOf(system).singleAttempt === true) return notTried('With `singleAttempt`, no write is sent twice.');
  const visible = visibleWrites.get(workload.model);
  const writes = visible !== undefined && visible.f in plan.workload.mix ? drawWrites(trial, visible.f) : undefined;
  if (visible === undefined || writes === undefined) {
    return notTried(
      `It needs \`append\` of the workload kv, or \`add\` of counter, where a read shows a repeat. The workload was ${workload.name}; choose another with --workload.`,
    );
  }

  const { repeated, closing } = writes;
  const { f, key } = repeated;
  const before = await valueOfKey(trial, key);
  if (before === undefined) return notTried(`${key} could not be read.`);

  const attempts: Attempts = { sentCount: 0, okCount: 0 };
  const thread = trial.openThread({}, withFirstAnswerLost(system, attempts));
  const answer = await trial.performOnce(thread, repeated);
  thread.close();
  if (attempts.okCount === 0) return notTried(`\`${f}\` ${answer}`);

  // A stale read may show the first effect without the second. A read that shows a later write is recent enough.
  const other = trial.openThread();
  const closed = await trial.performOnce(other, closing);
  other.close();
  if (typeof closed === 'string') return notTried(`The next \`${f}\` ${closed}`);
  const valueAfter = (effectCount: number): Json => {
    let value = before;
    for (let effect = 0; effect < effectCount; effect += 1) value = visible.apply(value, repeated.value ?? null);
    return visible.apply(value, closing.value ?? null);
  };
  const possible = Array.from({ length: attempts.sentCount }, (_, i) => valueAfter(i + 1));
  const { value, position } = await readOneOf(trial, key, possible);

  const found = value === undefined ? 'could not be read' : `is ${trial.show(value)}`;
  const values = `After it and one more \`${f}\`, ${key} should be ${trial.show(valueAfter(1))}, but ${found}.`;
  if (position === -1) return notTried(`One \`${f}\` was sent again. ${values}`);
  if (position > 0) return appliedAgain(f, position + 1, values);
  if (typeof answer === 'string') return notTried(`The repeated \`${f}\` ${answer}`);
  return { what: `\`appliesOnce\`: an \`${f}\` that is sent twice takes effect once`, works: true };
}

function notTried(why: string): TriedStep {
  return { what: '`appliesOnce` was not tried', works: true, advice: why };
}

function appliedAgain(f: string, effectCount: number, values: string): TriedStep {
  const advice = [
    `One \`${f}\` was sent again with the same session and sequence, and took effect ${effectCount} times. ${values}`,
    'The client must send its `session` and `sequence`, and the store must recognize a repeat by them. Otherwise remove `appliesOnce`.',
  ];
  return { what: '`appliesOnce` does not hold', works: true, isFinding: true, advice: advice.join('\n') };
}

/** Two writes to one key. */
function drawWrites(trial: Trial, f: string): { readonly repeated: Operation; readonly closing: Operation } | undefined {
  const thread = trial.openThread();
  const repeated = thread.probeWrite(FIRST_DRAW, undefined, f);
  const closing = thread.probeWrite(FIRST_DRAW + 1, repeated?.key, f);
  thread.close();
  if (repeated?.key === undefined || closing?.key !== repeated.key) return undefined;
  return { repeated, closing };
}

function withFirstAnswerLost(system: ResolvedSystem, attempts: Attempts): ResolvedSystem {
  return mapServices(system, ({ clients }) => ({
    clients: { ...clients, client: (context) => loseFirstAnswer(clients.client(context), attempts) },
  }));
}

function loseFirstAnswer(client: Client, attempts: Attempts): Client {
  return {
    attempt(node, operation, identity, done) {
      attempts.sentCount += 1;
      client.attempt(node, operation, identity, (result) => {
        if (result.type !== 'ok') return done(result);
        attempts.okCount += 1;
        done(attempts.okCount === 1 ? { type: 'error', error: 'timeout' } : result);
      });
    },
    abandon: () => client.abandon(),
    close: () => client.close(),
  };
}

/** Reads until the key has one of these values. `position` is -1 if it does not get one in time. */
async function readOneOf(
  trial: Trial,
  key: string | undefined,
  possible: readonly Json[],
): Promise<{ readonly value: Json | undefined; readonly position: number }> {
  let value: Json | undefined;
  let position = -1;
  await trial.until(async () => {
    value = await valueOfKey(trial, key);
    position = possible.findIndex((each) => isDeepStrictEqual(each, value));
    return position !== -1;
  }, EFFECT_WAIT_MS);
  return { value, position };
}
