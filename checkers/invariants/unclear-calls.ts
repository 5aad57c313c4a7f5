/** Calls without an effect whose answers have two readings: the service has lost them, or it has turned them down. */
import { getOrInsert } from '../../src/core/index.ts';
import type { Call } from './application-record.ts';

/** An answer means success if this share of the calls that got it had an effect. An error may have one too, after a lost reply. */
const SUCCESS_SHARE = 0.9;

export interface UnclearCalls {
  readonly calls: readonly Call[];
  /** The end of a sentence about the invariant, which says how to settle it. */
  readonly doubt: string;
}

export function findUnclearCalls(withoutEffect: readonly Call[], withEffect: readonly Call[]): UnclearCalls | undefined {
  return (
    redirectedElsewhere(withoutEffect, withEffect) ?? answeredOtherwise(withoutEffect, withEffect) ?? writtenButNotFound(withoutEffect)
  );
}

/** A form that has failed may redirect with the same status as one that has succeeded: to a login, or back to itself. */
function redirectedElsewhere(withoutEffect: readonly Call[], withEffect: readonly Call[]): UnclearCalls | undefined {
  const targetOf = ({ completion }: Call): string | undefined =>
    completion?.type === 'ok' ? completion.detail?.redirects?.join(', ') : undefined;
  const usual = new Set(withEffect.map(targetOf));
  const calls = withoutEffect.filter((call) => targetOf(call) !== undefined && !usual.has(targetOf(call)));
  const [first] = calls;
  if (first === undefined) return undefined;
  const advice = 'give `expect` the `header Location` that acknowledges the request';
  return {
    calls,
    doubt: `lacks the effects of calls that were redirected to ${targetOf(first)}, unlike all calls with an effect: ${advice}`,
  };
}

/** Many APIs report an error with a 200. A step's line names the shape of its answer if it differs from that of the first one. */
function answeredOtherwise(withoutEffect: readonly Call[], withEffect: readonly Call[]): UnclearCalls | undefined {
  const effective = byShape(withEffect);
  const countOf = (shape: string): number => effective.get(shape)?.length ?? 0;
  const [usual] = [...effective.keys()].sort((a, b) => countOf(b) - countOf(a));
  const unclear = [...byShape(withoutEffect)].filter(
    ([shape, calls]) => shape !== usual && countOf(shape) < SUCCESS_SHARE * (countOf(shape) + calls.length),
  );
  const [first] = unclear;
  if (first === undefined || usual === undefined) return undefined;
  const advice = '`capture` a field that only a success has, or `expect` one that every answer must have';
  return {
    calls: unclear.flatMap(([, calls]) => calls),
    doubt: `lacks the effects of calls whose answer (${first[0] || `not ${usual}`}) was unlike that of most calls with an effect: ${advice}`,
  };
}

/** Only acknowledged calls are kept. */
function byShape(calls: readonly Call[]): Map<string, Call[]> {
  const groups = new Map<string, Call[]>();
  for (const call of calls.filter(({ completion }) => completion?.type === 'ok')) {
    const shapes = call.completion?.detail?.steps?.flatMap((step) => /: (\d+ with [^:]*)$/.exec(step)?.[1] ?? []);
    getOrInsert(groups, [...new Set(shapes)].join('; '), () => []).push(call);
  }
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
