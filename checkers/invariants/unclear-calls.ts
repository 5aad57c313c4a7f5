/**
 * Calls whose answers have two readings. Without an effect, the service may have lost them or turned them down. With an effect in spite of
 * a refusal, an earlier GET may have written.
 */
import { addTo, VARIANTS_MAX } from '../../src/core/index.ts';
import type { Call } from './application-record.ts';

/** An answer means success if this share of the calls that got it had an effect. An error may have one too, after a lost reply. */
const SUCCESS_SHARE = 0.9;
/** At most this many of the first successes are compared with the last ones. */
const SAMPLE_MAX = 8;
const DESCRIBE_REDIRECT = 'give `expect` the `header Location` that acknowledges the request';
const DESCRIBE_SUCCESS = '`capture` a field that only a success has, or `expect` one that every answer must have';

export interface UnclearCalls {
  readonly calls: readonly Call[];
  /** The end of a sentence about the invariant, which says how to settle it. */
  readonly doubt: string;
}

export function findUnclearCalls(withoutEffect: readonly Call[], withEffect: readonly Call[]): UnclearCalls | undefined {
  const fields = new Set([...withoutEffect, ...withEffect].flatMap(({ completion }) => Object.keys(completion?.detail?.variants ?? {})));
  const all = [
    redirectedElsewhere(withoutEffect, withEffect) ?? answeredOtherwise(withoutEffect, withEffect) ?? writtenButNotFound(withoutEffect),
    ...[...fields].map((field) => withOtherValue(field, withoutEffect, withEffect)),
    refusedAfterRead(withEffect),
  ].filter((unclear) => unclear !== undefined);
  const [first] = all;
  return first && { calls: [...new Set(all.flatMap(({ calls }) => calls))], doubt: first.doubt };
}

/** A form that has failed may redirect with the same status as one that has succeeded: to a login, or back to itself. */
function redirectedElsewhere(withoutEffect: readonly Call[], withEffect: readonly Call[]): UnclearCalls | undefined {
  const targetOf = ({ completion }: Call): string | undefined =>
    completion?.type === 'ok' ? completion.detail?.redirects?.join(', ') : undefined;
  const usual = new Set(withEffect.map(targetOf));
  const calls = withoutEffect.filter((call) => targetOf(call) !== undefined && !usual.has(targetOf(call)));
  const [first] = calls;
  if (first === undefined) return undefined;
  return {
    calls,
    doubt: `lacks the effects of calls that were redirected to ${targetOf(first)}, unlike all calls with an effect: ${DESCRIBE_REDIRECT}`,
  };
}

/** Many APIs report an error with a 200. */
function answeredOtherwise(withoutEffect: readonly Call[], withEffect: readonly Call[]): UnclearCalls | undefined {
  const { usual, calls } = compareAnswers(withoutEffect, withEffect, formatAnswerShapes);
  const [first] = calls;
  if (first === undefined) return undefined;
  const shape = formatAnswerShapes(first) || `not ${usual}`;
  return {
    calls,
    doubt: `lacks the effects of calls whose answer (${shape}) was unlike that of most calls with an effect: ${DESCRIBE_SUCCESS}`,
  };
}

/** Histories of earlier releases have the shapes only in the lines of their steps. */
function formatAnswerShapes({ completion }: Call): string {
  const { steps = [], shapes } = completion?.detail ?? {};
  return [...new Set(shapes ?? steps.flatMap((step) => /: (\d+ with [^:]*)$/.exec(step)?.[1] ?? []))].join('; ');
}

/** A field can tell successes from errors only if the last successes repeat a value of the first, unlike an id, a pid or a time. */
function withOtherValue(field: string, withoutEffect: readonly Call[], withEffect: readonly Call[]): UnclearCalls | undefined {
  const variantOf = ({ completion }: Call): number => completion?.detail?.variants?.[field] ?? 0;
  const { usual, calls } = compareAnswers(withoutEffect, withEffect, variantOf);
  const successes = withEffect.filter(({ completion }) => completion?.type === 'ok');
  const variants = successes.sort((a, b) => a.invocation.index - b.invocation.index).map(variantOf);
  const sampleSize = Math.min(SAMPLE_MAX, Math.ceil(variants.length / 4));
  const isSteady = variants.slice(0, sampleSize).some((variant) => variants.slice(-sampleSize).includes(variant));
  if (calls.length === 0 || usual === VARIANTS_MAX || !isSteady) return undefined;
  const advice = calls[0]?.completion?.detail?.redirects === undefined ? DESCRIBE_SUCCESS : DESCRIBE_REDIRECT;
  return { calls, doubt: `lacks the effects of calls whose answer was unlike that of most calls with an effect at ${field}: ${advice}` };
}

interface Comparison<Kind> {
  /** The most frequent kind of answer among the calls with an effect. */
  readonly usual: Kind | undefined;
  /** The calls without an effect whose kind of answer may be an error. */
  readonly calls: readonly Call[];
}

function compareAnswers<Kind>(withoutEffect: readonly Call[], withEffect: readonly Call[], kindOf: (call: Call) => Kind): Comparison<Kind> {
  const effective = acknowledgedBy(withEffect, kindOf);
  const countOf = (kind: Kind): number => effective.get(kind)?.length ?? 0;
  const [usual] = [...effective.keys()].sort((a, b) => countOf(b) - countOf(a));
  if (usual === undefined) return { usual, calls: [] };
  const unclear = [...acknowledgedBy(withoutEffect, kindOf)].filter(
    ([kind, calls]) => kind !== usual && countOf(kind) < SUCCESS_SHARE * (countOf(kind) + calls.length),
  );
  return { usual, calls: unclear.flatMap(([, calls]) => calls) };
}

function acknowledgedBy<Kind>(calls: readonly Call[], kindOf: (call: Call) => Kind): Map<Kind, Call[]> {
  const groups = new Map<Kind, Call[]>();
  for (const call of calls) if (call.completion?.type === 'ok') addTo(groups, kindOf(call), call);
  return groups;
}

/** A read at the end of an action leaves its outcome unknown if it finds nothing, which would excuse just the writes that are lost. */
function writtenButNotFound(withoutEffect: readonly Call[]): UnclearCalls | undefined {
  const calls = withoutEffect.filter(
    ({ completion }) => completion?.detail?.isWritten === true && ['http-404', 'http-410'].includes(completion.error ?? ''),
  );
  const steps = calls[0]?.completion?.detail?.steps?.join('; ');
  if (steps === undefined) return undefined;
  const advice = 'if the write promises the effect, end the action with it; if not, list that status under `refused`';
  return { calls, doubt: `lacks the effects of calls whose write was acknowledged, but then not found (${steps}): ${advice}` };
}

function refusedAfterRead(withEffect: readonly Call[]): UnclearCalls | undefined {
  const calls = withEffect.filter(({ completion }) => completion?.type === 'fail' && completion.detail?.followsRead === true);
  if (calls.length === 0) return undefined;
  const advice = 'if that GET writes, do not list the later answer under `refused`; if not, leave the GET out';
  return { calls, doubt: `shows effects of calls that were refused after a GET with their {id}: ${advice}` };
}
