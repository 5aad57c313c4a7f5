import {
  type CheckContext,
  type Checker,
  type CheckerResult,
  type CheckerRule,
  type CheckerSession,
  defined,
  FaultlineError,
  type Finding,
  type History,
  type HistoryEvent,
  type NodeObservation,
  type Plan,
  type TraceItem,
} from '../../core/index.ts';
import { frozen, isJson, isThenable, shown } from '../../system/resolve.ts';
import { recordedTraceKinds } from '../plan/systems.ts';

/**
 * The checkers of one run. They receive each event as it happens (or as a folder is read back) and return their results at the end. The
 * result of a checker that throws is `unknown`.
 */
export interface RunCheckers {
  history(event: HistoryEvent): void;
  trace(item: TraceItem): void;
  /** Passes on only what comes from a status or a stopped node's log: the checkers have the trace itself. */
  observation(observation: NodeObservation): void;
  /** The names of the checkers that read traces. */
  readonly ofTraces: readonly string[];
  /** The first finding of a checker's `checkEarly`. */
  checkEarly(): { readonly checker: string; readonly finding: Finding } | undefined;
  finish(): Record<string, CheckerResult>;
}

interface CheckerOptions {
  readonly plan: Plan;
  readonly model: CheckContext['model'];
  readonly traced: boolean;
  readonly checkers: readonly Checker[];
  /** Has each event before the checkers receive it. */
  readonly recorded?: History;
  /** Called at once with each finding that is certain. */
  readonly found: (checker: string, finding: Finding) => void;
}

export function openCheckers({ plan, model, traced, checkers, recorded, found }: CheckerOptions): RunCheckers {
  const traceContains = recordedTraceKinds(plan);
  const context = { plan, model, traced, traceContains, ...defined({ recorded }) };
  const opened = checkers.map((checker) => new OpenChecker(checker, context, found));
  // All checkers get the same event objects. A checker of a user's module that changed one would change it for the next checker, so they
  // are frozen.
  const shared = plan.system.from === undefined ? <T>(item: T): T => item : frozen;
  const tracing = opened.filter(({ readsTrace }) => readsTrace);
  return {
    ofTraces: tracing.map(({ name }) => name),
    history(event) {
      for (const checker of opened) checker.history(shared(event));
    },
    trace(item) {
      for (const checker of tracing) checker.trace(shared(item));
    },
    observation(observation) {
      if (observation.polled === undefined && observation.log === undefined) return;
      for (const checker of opened) checker.status(shared(observation));
    },
    checkEarly() {
      for (const checker of opened) {
        const finding = checker.checkEarly();
        if (finding !== undefined) return { checker: checker.name, finding };
      }
      return undefined;
    },
    finish: () => Object.fromEntries(opened.map((checker) => [checker.name, checker.finish()])),
  };
}

/** One open checker. After it has thrown, or returned something invalid, it is not called again and its result is `unknown`. */
class OpenChecker {
  readonly name: string;
  readonly #rules: Checker['rules'];
  #session: CheckerSession | undefined;
  #failure: string | undefined;
  #hasFound = false;

  constructor(checker: Checker, context: Omit<CheckContext, 'found'>, found: CheckerOptions['found']) {
    const { name, rules } = checker;
    this.name = name;
    this.#rules = rules;
    const report = (finding: Finding): void => {
      this.#hasFound = true;
      found(name, withRuleTexts(checkedFinding(finding), rules));
    };
    this.#try('open', () => {
      const session: Partial<CheckerSession> | undefined = checker.open({ ...context, found: report });
      if (typeof session?.history !== 'function' || typeof session.finish !== 'function')
        throw new TypeError(`expected a session { history, finish }, got ${shown(session)}`);
      this.#session = session as CheckerSession;
    });
  }

  get readsTrace(): boolean {
    return this.#session?.trace !== undefined;
  }

  /** Called for every event, like `trace`, so both avoid a closure. */
  history(event: HistoryEvent): void {
    try {
      synchronous(this.#session?.history(event));
    } catch (error) {
      this.#fail('history', error);
    }
  }

  trace(item: TraceItem): void {
    try {
      synchronous(this.#session?.trace?.(item));
    } catch (error) {
      this.#fail('trace', error);
    }
  }

  status(observation: NodeObservation): void {
    this.#try('status', () => synchronous(this.#session?.status?.(observation)));
  }

  checkEarly(): Finding | undefined {
    return this.#try('checkEarly', () => {
      const finding = synchronous(this.#session?.checkEarly?.());
      return finding === undefined ? undefined : withRuleTexts(checkedFinding(finding), this.#rules);
    });
  }

  finish(): CheckerResult {
    const session = this.#session;
    const result = this.#try('finish', () => {
      if (session === undefined) return undefined;
      const answer = checkedResult(synchronous(session.finish()));
      if (answer.verdict === 'valid' && this.#hasFound)
        throw new TypeError('expected a result that is not valid, since the checker has reported a finding');
      return withRules(answer, this.#rules);
    });
    return result ?? { verdict: 'unknown', reason: this.#failure ?? 'the checker returned nothing', findings: [] };
  }

  #try<T>(part: string, act: () => T): T | undefined {
    try {
      return act();
    } catch (error) {
      this.#fail(part, error);
      return undefined;
    }
  }

  #fail(part: string, error: unknown): void {
    this.#session = undefined;
    this.#failure = `the checker failed in ${part}: ${describeCheckerError(error)}`;
  }
}

/** Rejects promises: nothing waits for them, and their results would come too late. */
function synchronous<T>(answer: T): T {
  if (!isThenable(answer)) return answer;
  answer.then(undefined, () => {});
  throw new TypeError('expected an answer at once, got a promise');
}

/** One line: the error, and where it was thrown. The message of a `FaultlineError` is written for people and is enough. */
function describeCheckerError(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (error instanceof FaultlineError) return error.message;
  const place = error.stack?.split('\n').find((line) => /^ +at /.test(line));
  return [`${error.name}: ${error.message}`, ...(place === undefined ? [] : [place.trim()])].join(' ');
}

/** Validates a result: a checker from a user's module may return anything. */
function checkedResult(result: CheckerResult): CheckerResult {
  const { verdict, findings, counts = {}, figures = {}, data = null }: Partial<CheckerResult> = Object(result);
  if (verdict === undefined || !['valid', 'invalid', 'unknown'].includes(verdict) || !Array.isArray(findings))
    throw new TypeError(`expected { verdict: 'valid', 'invalid' or 'unknown', findings: [...] }, got ${shown(result)}`);
  for (const finding of findings) checkedFinding(finding);
  if (!Object.values(counts).every(Number.isFinite)) throw new TypeError(`expected numbers for counts, got ${shown(counts)}`);
  if (!Object.values(figures).every(Number.isFinite)) throw new TypeError(`expected numbers for figures, got ${shown(figures)}`);
  if (!isJson(data)) throw new TypeError(`expected data that JSON can hold, got ${shown(data)}`);
  if (verdict === 'valid' && findings.length > 0)
    throw new TypeError(`expected no findings of a result that is valid, got ${findings.length}: ${findings[0]?.message}`);
  return result;
}

function checkedFinding(finding: Finding): Finding {
  const { rule, message, events = [], evidence = {} }: Partial<Finding> = Object(finding);
  if (typeof rule !== 'string' || typeof message !== 'string')
    throw new TypeError(`expected a finding { rule, message }, got ${shown(finding)}`);
  if (!Array.isArray(events) || !events.every(Number.isInteger))
    throw new TypeError(`expected of the finding ${rule} the indexes of its events, got ${shown(events)}`);
  if (!isJson(evidence)) throw new TypeError(`expected of the finding ${rule} evidence that JSON can hold, got ${shown(evidence)}`);
  return finding;
}

/** Adds the checker's descriptions of its rules to a result, for readers that do not have the checker. */
export function withRules(result: CheckerResult, rules: Checker['rules']): CheckerResult {
  if (rules === undefined) return result;
  const evaluated = Object.keys(rules).map((rule): [string, number] => [rule, result.counts?.[rule] ?? 0]);
  return { ...result, findings: result.findings.map((finding) => withRuleTexts(finding, rules)), rules: Object.fromEntries(evaluated) };
}

/** Adds the description of its rule to a finding. What the finding itself contains takes precedence. */
function withRuleTexts(finding: Finding, rules: Checker['rules']): Finding {
  const rule: CheckerRule | undefined = rules?.[finding.rule];
  if (rule === undefined) return finding;
  const { holds: _, ...about } = rule;
  return { about, ...finding };
}
