/** Calls without an effect whose answers have two readings: the service has lost them, or it has turned them down. */
import type { Call } from './explain.ts';

export interface UnclearCalls {
  readonly calls: readonly Call[];
  /** The end of a sentence about the invariant, which says how to settle it. */
  readonly doubt: string;
}

export function findUnclearCalls(withoutEffect: readonly Call[], withEffect: readonly Call[]): UnclearCalls | undefined {
  return redirectedElsewhere(withoutEffect, withEffect) ?? writtenButNotFound(withoutEffect);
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
