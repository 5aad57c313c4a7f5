/** What Maelstrom requires of the replies to clients, besides the property of the workload. */
import {
  brief,
  type Checker,
  type CheckerResult,
  type ClientEvent,
  type Finding,
  getOrInsert,
  type HistoryEvent,
  isClientEvent,
  isJsonObject,
  lagWithin,
  readableJson,
  type Span,
  sameJson,
} from '../../../src/core/index.ts';
import { malformedReply } from './wire.ts';
import { workloadSettings } from './workload-settings.ts';

const FINDINGS_MAX = 10;
const VALUE_CHARS_MAX = 100;

const harnessWasLate: CheckerResult = {
  verdict: 'unknown',
  reason: 'requests timed out while the harness itself stood still: give it a quieter machine',
  findings: [],
};

export const echoChecker: Checker = {
  name: 'echo',
  description: 'Every echo request is answered with its own payload.',
  about: {
    property: 'Every request is answered with its own payload.',
    broken: 'Another payload, an error, or no answer.',
    cannotSee: 'If faults affect nodes or clients, a missing answer is allowed.',
    from: "Maelstrom's echo workload.",
  },
  open({ plan }) {
    const mayBeSilent = plan.faults.some(
      (fault) => fault.kind !== 'partition' && !('to' in fault && fault.to === 'nodes' && fault.from === 'nodes'),
    );
    const findings: Finding[] = [];
    const counts = { echoed: 0, wrong: 0 };
    const operations = new Operations((invocation, completion) => {
      const { type, error = '', value, node } = completion;
      if (type === 'ok' && sameJson(value, invocation.value)) {
        counts.echoed += 1;
        return;
      }
      if (mayBeSilent && ['timeout', 'refused', 'reset'].includes(error)) return;
      counts.wrong += 1;
      const got = type === 'ok' ? `answered ${brief(readableJson(value), VALUE_CHARS_MAX)}` : describeError(error);
      const message = `${node} was asked to echo ${readableJson(invocation.value)}, and ${got}.`;
      if (findings.length < FINDINGS_MAX)
        findings.push(operationFinding('wrong-echo', 'did not echo a request', message, invocation, completion));
    });
    return {
      history: (event) => operations.add(event),
      finish() {
        if (counts.wrong > 0 && !mayBeSilent && counts.wrong === operations.timeoutsOfHarness()) return { ...harnessWasLate, counts };
        if (counts.wrong > 0) return { verdict: 'invalid', reason: `${counts.wrong} requests were not echoed`, findings, counts };
        return counts.echoed > 0 ? { verdict: 'valid', findings, counts } : { verdict: 'unknown', reason: 'nothing was echoed', findings };
      },
    };
  },
};

export const replies: Checker = {
  name: 'replies',
  description: 'Maelstrom nodes answer every kind of request at least once, in the form that the protocol declares.',
  about: {
    property: 'At least one request of every kind succeeds, or is refused because of the data.',
    broken: 'A kind of request that gets malformed replies, and never a proper one.',
    cannotSee: 'Single malformed replies only leave the outcomes of their operations unknown.',
    from: "Maelstrom's schemas of replies, and Jepsen's `checker/stats`.",
  },
  open() {
    const kinds = new Map<string, { isAnswered: boolean; lastError: string; malformed?: Finding }>();
    let malformed = 0;
    const operations = new Operations((invocation, completion) => {
      const { f, type, error = '', node } = completion;
      const kind = getOrInsert(kinds, f, () => ({ isAnswered: false, lastError: '' }));
      if (type === 'ok' || error === 'precondition-failed') kind.isAnswered = true;
      kind.lastError = error;
      if (!error.startsWith(malformedReply)) return;
      malformed += 1;
      const message = `No ${f} got a proper reply. ${node} ${describeError(error)}.`;
      kind.malformed ??= operationFinding('malformed-reply', `sent a malformed reply to ${f}`, message, invocation, completion);
    });
    return {
      history: (event) => operations.add(event),
      finish(): CheckerResult {
        const unanswered = [...kinds].filter(([, { isAnswered }]) => !isAnswered);
        const findings = unanswered.flatMap(([, kind]) => kind.malformed ?? []);
        const counts = { malformed };
        if (kinds.size === 0) return { verdict: 'unknown', reason: 'no request was completed', findings, counts };
        if (unanswered.length === 0)
          return { verdict: 'valid', ...(malformed === 0 ? {} : { reason: `but ${malformed} replies were malformed` }), findings, counts };
        const reason = unanswered.map(([f, { lastError }]) => `no ${f} succeeded (${lastError})`).join('; ');
        return { verdict: findings.length > 0 ? 'invalid' : 'unknown', reason, findings, counts };
      },
    };
  },
};

export const availability: Checker = {
  name: 'availability',
  description: 'At least the share of the operations that the setting `minOkFraction` names succeeds.',
  about: {
    property: 'The successful operations, divided by all operations, are at least `minOkFraction`. This ratio is the figure `okFraction`.',
    broken: 'Too many errors or timeouts, as from a node that waits for the other side of a partition.',
    cannotSee: 'How long an answer took, below the timeout. A compare-and-swap that found another value counts as unsuccessful.',
    from: "Maelstrom's `--availability`.",
  },
  open({ plan }) {
    const required = workloadSettings(plan.system.config).minOkFraction;
    const counts = { operations: 0, ok: 0 };
    let first: readonly [invocation: ClientEvent, completion: ClientEvent] | undefined;
    const completed = new Operations((invocation, completion) => {
      counts.operations += 1;
      if (completion.type === 'ok') counts.ok += 1;
      else first ??= [invocation, completion];
    });
    return {
      history: (event) => completed.add(event),
      finish() {
        const { operations, ok } = counts;
        if (operations === 0) return { verdict: 'unknown', reason: 'no request was completed', findings: [], counts };
        const measured = { counts, figures: { okFraction: ok / operations } };
        if (first === undefined || ok / operations >= required) return { verdict: 'valid', findings: [], ...measured };
        if ((ok + completed.timeoutsOfHarness()) / operations >= required) return { ...harnessWasLate, ...measured };
        const [invocation, completion] = first;
        const reason = `${ok} of ${operations} operations succeeded, and ${required === 1 ? 'all' : `a share of ${required}`} must`;
        const message = `${reason}. The first of the others was a ${invocation.f}, for which ${completion.node} ${describeError(completion.error ?? '')}.`;
        const finding = operationFinding('unavailable', 'was not available', message, invocation, completion);
        return { verdict: 'invalid', reason, findings: [finding], ...measured };
      },
    };
  },
};

type Visit = (invocation: ClientEvent, completion: ClientEvent) => void;

/** Pairs the events of a history, and calls `visit` with the two of each operation. */
class Operations {
  readonly #visit: Visit;
  readonly #open = new Map<number, ClientEvent>();
  readonly #timeouts: Span[] = [];
  readonly #lags: Span[] = [];

  constructor(visit: Visit) {
    this.#visit = visit;
  }

  add(event: HistoryEvent): void {
    if (!isClientEvent(event)) {
      const { f, value } = event;
      if (f === 'lag' && isJsonObject(value)) this.#lags.push({ fromMs: Number(value['fromMs']), toMs: Number(value['toMs']) });
    } else if (event.type === 'invoke') this.#open.set(event.process, event);
    else this.#complete(event);
  }

  /** The number of timeouts during which the harness stood still for half of the time or more. They are not the node's fault. */
  timeoutsOfHarness(): number {
    return this.#timeouts.filter((span) => 2 * lagWithin(span, this.#lags) >= Math.max(1, span.toMs - span.fromMs)).length;
  }

  #complete(completion: ClientEvent): void {
    const invocation = this.#open.get(completion.process);
    this.#open.delete(completion.process);
    if (invocation === undefined) return;
    if (completion.error === 'timeout') this.#timeouts.push({ fromMs: invocation.time / 1e6, toMs: completion.time / 1e6 });
    this.#visit(invocation, completion);
  }
}

/** What the node did, as the end of a sentence. */
function describeError(error: string): string {
  if (error === 'timeout') return 'did not answer in time';
  if (error === 'refused' || error === 'reset') return 'was down';
  return error.startsWith(malformedReply) ? `sent a ${error}` : `answered with the error ${error}`;
}

function operationFinding(rule: string, what: string, message: string, invocation: ClientEvent, { index, node }: ClientEvent): Finding {
  const events = [invocation.index, index];
  return {
    rule,
    title: `${node ?? 'a node'} ${what}`,
    message,
    events,
    about: { title: `a node ${what}` },
    ...(node === undefined ? {} : { node }),
  };
}
