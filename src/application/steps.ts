/**
 * Carries out the steps of one action. The action is acknowledged when its last step is, and refused only if no step can have had an effect.
 * An answer that fails its `expect` is a violation. A step that gets no answer leaves the outcome unknown.
 */
import {
  type Clock,
  drawInteger,
  drawItem,
  drawUnit,
  getOrInsert,
  isJsonObject,
  type Json,
  type Ms,
  type NodeId,
  sameJson,
} from '../core/index.ts';
import type { Path } from '../suite/index.ts';
import type { ActionDefinition, CallValues, StepDefinition } from '../system/index.ts';
import { type Answer, CallFailure, codeIn, isDefinite, isMistake } from './calls.ts';
import type { Mistakes } from './mistakes.ts';
import { fillPath, matchesOf } from './paths.ts';
import { isSameLocation, type Origin, resolveLink, utf8ByteString } from './requests.ts';
import { Results } from './results.ts';
import { expectedLocationOf, isLocation, linkPath, onlyMatchOf, type Session, showAnswer } from './sessions.ts';
import { fill, fillJson, namesIn } from './templates.ts';
import { fieldsOfLocation, flattenFields, storableName, Variants } from './variants.ts';

/** The share of the steps with `retry` whose second attempt does not wait for the first, like a double click. */
const OVERLAP_SHARE = 0.25;
const OVERLAP_MS = [0, 8] as const;
const RETRY_PAUSE_MS: Ms = 20;
const RETRY_PAUSE_MS_MAX: Ms = 100;
/** An attempt that has no answer after this long gets the next one beside it. */
const UNANSWERED_MS: Ms = 500;
/** These errors are the service's answer, so the step is not sent again. */
const finalErrors = ['rejected', 'rejected-midway', 'rolled-back', 'unexpected', 'assertion'];

export interface ActionContext {
  readonly clock: Clock;
  readonly mistakes: Mistakes;
  readonly signal: AbortSignal;
  /** The shape of the first answer that each step got in this run, and the values of its answers. */
  readonly seenAnswers: Map<StepDefinition, SeenAnswers>;
  sessionOf(service: string): Session;
}

interface SeenAnswers {
  shape?: string;
  readonly variants: Variants;
  readonly results: Results;
}

/** One entry of `expect`. `path` is its place in the description. */
interface Expectation {
  readonly source: string;
  readonly path: Path;
  readonly expected: Json;
}

/** An action without `steps` is its own only step. */
export function actionSteps(action: ActionDefinition): readonly StepDefinition[] {
  return action.steps ?? [action];
}

export class ActionCall {
  /** What happened, for the history: `POST /orders at api-1: 201`. */
  readonly log: string[] = [];
  /** The steps that were acknowledged after an attempt with an unknown outcome. */
  retriedCount = 0;
  /** See `CallDetail`. */
  isWritten = false;
  followsRead = false;
  readonly shapes: string[] = [];
  readonly variants: Map<string, number> = new Map();
  readonly redirects: string[] = [];
  readonly #name: string;
  readonly #action: ActionDefinition;
  readonly #node: NodeId;
  readonly #values: Record<string, CallValues[string]>;
  readonly #context: ActionContext;
  readonly #origins: Record<string, Origin> = {};
  /** The steps that were sent more than once before they were acknowledged. */
  readonly #repeated = new Set<StepDefinition>();
  /** For each step with `retry`: the answers to its attempts, or undefined for one that has failed. */
  readonly #answers = new Map<StepDefinition, Promise<Answer | undefined>[]>();
  /** The answer that stands for a result which was lost, or is still on its way. */
  #acceptedNote: Answer | undefined;
  #mayHaveEffect = false;
  /** Whether a safe request has carried the id. HTTP does not prevent a service from storing it (RFC 9110, 9.2.1). */
  #mayHaveStoredId = false;

  constructor(name: string, action: ActionDefinition, node: NodeId, values: CallValues, context: ActionContext) {
    this.#name = name;
    this.#action = action;
    this.#node = node;
    this.#values = { ...values };
    this.#context = context;
  }

  /** Rejects with a `CallFailure`, or with a mistake of the description. */
  async run(): Promise<void> {
    const action = this.#action;
    for (const [i, step] of actionSteps(action).entries()) {
      const at = ['actions', this.#name, ...(action.steps === undefined ? [] : ['steps', i])];
      const session = this.#context.sessionOf(step.service ?? action.service);
      const earliest = await this.#attempts(step, i, session).catch((error: unknown) => Promise.reject(this.#ofAction(error)));
      if (this.#mayBeFirstNote(step, earliest)) await this.#learnResult(step);
      const answer = this.#isNote(step, earliest) ? await this.#awaitResult(step, earliest) : earliest;
      this.#noteCarriedOut(step);
      this.isWritten =
        this.#mayHaveEffect &&
        actionSteps(action)
          .slice(i + 1)
          .every(isSafe);
      this.#noteRedirect(step, answer);
      this.#noteVariants(step, i, answer);
      this.#expect(step, answer, at, session);
      const { values, origins } = session.capture(step, answer, at);
      Object.assign(this.#values, values);
      Object.assign(this.#origins, origins);
    }
  }

  #noteCarriedOut(step: StepDefinition): void {
    if (isSafe(step)) this.#mayHaveStoredId ||= namesIn([step.request, step.headers, step.body, step.form]).includes('id');
    else this.#mayHaveEffect = true;
  }

  #noteVariants(step: StepDefinition, index: number, { status, json, headers, path }: Answer): void {
    if (status === undefined || readsBody(step) || expectedLocationOf(step) !== undefined) return;
    const location = status < 300 ? null : resolveLink(headers?.['location']?.[0] ?? '', path);
    const fields = location === null ? flattenFields(json, this.#values) : fieldsOfLocation(location, this.#values);
    const place = this.#action.steps === undefined ? '' : ` in step ${index + 1}`;
    for (const [name, variant] of this.#seenOf(step).variants.numbersOf(fields)) this.variants.set(name + place, variant);
  }

  /** The status, with the shape of the answer if that differs from the first one. */
  #noteShape(step: StepDefinition, answer: Answer): string | number {
    if (answer.status === undefined || readsBody(step)) return answer.status ?? 'ok';
    const shape = describeAnswerShape(answer);
    const seen = this.#seenOf(step);
    seen.shape ??= shape;
    if (shape === seen.shape) return answer.status;
    const shown = `${answer.status} with ${shape}`;
    this.shapes.push(shown);
    return shown;
  }

  #seenOf(step: StepDefinition): SeenAnswers {
    return getOrInsert(this.#context.seenAnswers, step, () => ({ variants: new Variants(), results: new Results() }));
  }

  #noteRedirect(step: StepDefinition, { status = 0, headers, path }: Answer): void {
    const [location] = headers?.['location'] ?? [];
    if (status < 300 || location === undefined || expectedLocationOf(step) !== undefined) return;
    const segments = (linkPath(location, path) ?? '').split('/');
    this.redirects.push(segments.map((segment) => (/\d/.test(segment) ? '*' : segment)).join('/') || '/');
  }

  /** A step that is refused does not undo the steps before it. */
  #ofAction(error: unknown): unknown {
    if (!(error instanceof CallFailure) || !isDefinite(error.error)) return error;
    const isRejected = ['rejected', 'rolled-back'].includes(error.error);
    if (this.#mayHaveEffect) return new CallFailure(isRejected ? 'rejected-midway' : 'interrupted', error.message, error.code);
    if (this.#mayHaveStoredId && !isRejected) return new CallFailure('interrupted', error.message);
    this.followsRead = this.#mayHaveStoredId;
    return error;
  }

  /**
   * Resolves to the first answer that acknowledges the step. Attempts that are still open then go on by themselves. After an unknown
   * outcome, an attempt that is never sent does not count: otherwise all would be spent while the service restarts.
   */
  #attempts(step: StepDefinition, index: number, session: Session): Promise<Answer> {
    const { retry = 0 } = step;
    if (retry === 0) return this.#attempt(step, session, this.#nodeFor(session, index, 0));
    const { clock, signal } = this.#context;
    const id = Number(this.#values['id']);
    return new Promise((resolve, reject) => {
      let sentCount = 0;
      let openCount = 0;
      let isOver = false;
      let numberMax = retry;
      let isUnknown = false;
      const send = (number: number): void => {
        if (isOver || signal.aborted || number !== sentCount || number > numberMax) return;
        sentCount = sentCount + 1;
        openCount = openCount + 1;
        if (number > 0) this.#repeated.add(step);
        const acknowledged = (answer: Answer): void => {
          if (isUnknown && !isOver) this.retriedCount += 1;
          isOver = true;
          resolve(answer);
        };
        const failed = (error: unknown): void => {
          openCount -= 1;
          const isFinal = !(error instanceof CallFailure) || finalErrors.includes(error.error);
          if (!isFinal && !isDefinite(error.error)) isUnknown = true;
          else if (!isFinal && isUnknown) numberMax += 1;
          const pauseMs = Math.min(RETRY_PAUSE_MS * sentCount, RETRY_PAUSE_MS_MAX);
          if (!isFinal && sentCount <= numberMax) clock.timer(pauseMs, send.bind(undefined, sentCount));
          else if (openCount === 0 && !isOver) {
            isOver = true;
            reject(error);
          }
        };
        const attempt = this.#attempt(step, session, this.#nodeFor(session, index, number));
        attempt.then(acknowledged, failed);
        getOrInsert(this.#answers, step, () => []).push(attempt.catch(() => undefined));
        const overlaps = number === 0 && drawUnit(id, 'overlap', index) < OVERLAP_SHARE;
        clock.timer(overlaps ? drawInteger(...OVERLAP_MS, id, 'gap', index) : UNANSWERED_MS, () => send(number + 1));
      };
      send(0);
    });
  }

  /** Whether the answer to a repeated step says something like "already done", in place of the result that `expect` describes. */
  #isNote(step: StepDefinition, answer: Answer): boolean {
    return this.#repeated.has(step) && this.#seenOf(step).results.isUnlike(answer) && !this.#hasAllValues(step, answer);
  }

  /** A note is known by how it differs from the results, and the first calls of a run have seen none. */
  #mayBeFirstNote(step: StepDefinition, answer: Answer): boolean {
    return this.#repeated.has(step) && this.#seenOf(step).results.isEmpty && answer.isEmpty !== true && !this.#hasAllValues(step, answer);
  }

  async #learnResult(step: StepDefinition): Promise<void> {
    for (const answer of await this.#awaitAnswers(step)) {
      if (answer !== undefined && this.#hasAllValues(step, answer)) this.#seenOf(step).results.add(answer);
    }
  }

  #hasAllValues(step: StepDefinition, answer: Answer): boolean {
    return this.#expectedMatches(step, answer).every((matches) => matches.length > 0);
  }

  /** For each path of `expect`: what it finds in the body. */
  #expectedMatches({ expect = {} }: StepDefinition, { json }: Answer): (readonly Json[])[] {
    const paths = Object.keys(expect).filter((source) => source.startsWith('$'));
    return paths.map((source) => matchesOf(json, fillPath(source, this.#values)));
  }

  /** The attempt that did the work has the result, and is judged if it is answered soon. If all get a note, the result is missing. */
  async #awaitResult(step: StepDefinition, note: Answer): Promise<Answer> {
    const answers = await this.#awaitAnswers(step);
    const result = answers.find((answer) => answer !== undefined && !this.#isNote(step, answer));
    if (result === undefined && answers.includes(undefined)) this.#acceptedNote = note;
    return result ?? note;
  }

  /** The answer to each attempt of the step, or undefined if it has failed or is late. */
  #awaitAnswers(step: StepDefinition): Promise<(Answer | undefined)[]> {
    const timeout = new Promise<undefined>((resolve) => this.#context.clock.timer(UNANSWERED_MS, () => resolve(undefined)));
    return Promise.all((this.#answers.get(step) ?? []).map((answer) => Promise.race([answer, timeout])));
  }

  /** The first attempt goes to the action's node if the step is for its service. Any other goes to any replica. */
  #nodeFor({ target: { nodes } }: Session, index: number, number: number): NodeId {
    if (number === 0 && nodes.includes(this.#node)) return this.#node;
    return drawItem(nodes, Number(this.#values['id']), 'replica', index, number);
  }

  async #attempt(step: StepDefinition, session: Session, node: NodeId): Promise<Answer> {
    const line = this.log.length;
    const note = (result: string | number): void => {
      this.log[line] = `${stepTitle(step)} at ${node}: ${result}`;
    };
    note('still open');
    try {
      const answer = await session.call(step, this.#values, {
        node,
        isDirect: false,
        signal: this.#context.signal,
        origins: this.#origins,
        id: Number(this.#values['id']),
      });
      note(this.#noteShape(step, answer));
      return answer;
    } catch (cause) {
      const failure = this.#failureOf(cause, step);
      const { answer, error } = failure;
      note(answer?.status ?? error);
      if (answer?.status !== undefined && answer.status === step.expect?.['status']) return answer;
      if (!isDefinite(error)) this.#noteCarriedOut(step);
      // A step for another service has not chosen its node, so it looks for the one that leads.
      const next = session.target.nodes[session.target.nodes.indexOf(node) + 1];
      if (error === 'not-leader' && next !== undefined && !session.target.nodes.includes(this.#node))
        return this.#attempt(step, session, next);
      throw failure;
    }
  }

  #failureOf(cause: unknown, step: StepDefinition): CallFailure {
    if (isMistake(cause)) throw cause;
    const error = isAssertion(cause) ? 'assertion' : 'internal';
    const failure = cause instanceof CallFailure ? cause : CallFailure.of(error, cause);
    const refused = [...(this.#action.refused ?? []), ...(step.refused ?? [])];
    return refused.some((code) => String(code) === String(failure.code))
      ? new CallFailure('rejected', failure.message, failure.code)
      : failure;
  }

  #expect(step: StepDefinition, answer: Answer, at: Path, session: Session): void {
    for (const [source, template] of Object.entries(step.expect ?? {})) {
      const path = [...at, 'expect', source];
      if (source === 'status') this.#expectStatus(step, answer, path);
      else this.#expectValue(step, answer, session, { source, path, expected: fillJson(template, this.#values) });
    }
    const isResult = step.retry !== undefined && this.#hasAllValues(step, answer);
    if (isResult) this.#seenOf(step).results.add(answer);
  }

  #expectStatus(step: StepDefinition, { status }: Answer, path: Path): void {
    const expected = step.expect?.['status'];
    if (status === expected) return this.#context.mistakes.worked(path);
    // Of two equal PUTs, one gets a 201 and the other a 200 or 204 (RFC 9110, 9.3.4). Either may arrive first.
    if (this.#repeated.has(step) && /^2/.test(String(expected))) return;
    this.#demandWorked(path, `status ${expected}, got ${status}`);
    // A form that has failed is shown again with a 200, and so is an error of PHP.
    if (/^3/.test(String(expected)) && !isSafe(step))
      throw new CallFailure('unmatched', `expected the redirect ${expected}, got ${status}`);
    throw wrongAnswer(step, 'status', status, expected);
  }

  #expectValue(step: StepDefinition, answer: Answer, session: Session, { source, path, expected }: Expectation): void {
    const { mistakes } = this.#context;
    const isPath = source.startsWith('$');
    const filled = isPath ? fillPath(source, this.#values) : fill(source, this.#values);
    const found = session.find(filled, answer);
    const onlyMatch = onlyMatchOf(filled, answer);
    const wantsOneMatch = isPath && !Array.isArray(expected);
    const withStatus = [...path, answer.status ?? 0];
    if ((wantsOneMatch ? onlyMatch : found) !== undefined) {
      mistakes.worked(path);
      mistakes.worked(withStatus);
    } else {
      this.#demandWorked(path, `${found === undefined ? '' : 'exactly one match of '}${source}, got ${showAnswer(answer.json)}`);
      // Our own repeat may get another status, like a 204, that never comes with a body or this header. Any body but a note needs the value.
      const isLeftOutOfNote = isPath && answer === this.#acceptedNote && matchesOf(answer.json, filled).length === 0;
      const isAbsent = !isPath || answer.isEmpty === true || isLeftOutOfNote;
      if (isAbsent && this.#repeated.has(step) && !mistakes.hasWorked(withStatus)) return;
    }
    if ([found, onlyMatch].some((value) => value !== undefined && isExpected(value, expected))) return;
    if (isLocation(source) && typeof found === 'string' && isSameLocation(found, String(expected), answer.path)) return;
    if (this.#isHeaderAsLatin1(onlyMatch ?? found, expected, session)) return;
    if (isPath && mayBeCutOff(answer, source === '$' ? expected : undefined)) throw new CallFailure('reset');
    throw wrongAnswer(step, source, wantsOneMatch ? (onlyMatch ?? found) : found, expected);
  }

  /** A path that has never matched may be misspelt, and a status that has never come may be the wrong one: that is no violation yet. */
  #demandWorked(path: Path, what: string): void {
    const { mistakes } = this.#context;
    if (mistakes.hasWorked(path)) return;
    mistakes.failed(path, `some answer to have ${what}`);
    throw new CallFailure('unmatched', `expected some answer to have ${what}`);
  }

  /** HTTP gives headers no encoding (RFC 9110, 5.5), so a server may read the UTF-8 that this action has sent in one as ISO 8859-1. */
  #isHeaderAsLatin1(found: Json | undefined, expected: Json, { target }: Session): boolean {
    const templates = [target, ...actionSteps(this.#action)].flatMap(({ headers = {} }) => Object.values(headers));
    const sent = [...templates, ...namesIn(templates).map((name) => this.#values[name])].join();
    const misread = JSON.stringify(expected).replace(/\P{ASCII}+/gu, (letters) =>
      sent.includes(letters) ? utf8ByteString(letters) : letters,
    );
    return found !== undefined && isExpected(found, JSON.parse(misread));
  }
}

function wrongAnswer(step: StepDefinition, source: string, found: unknown, expected: unknown): CallFailure {
  return new CallFailure('unexpected', `${stepTitle(step)} answered ${showAnswer(found)} for ${source}, not ${showAnswer(expected)}`);
}

function stepTitle({ request, sql, redis, command, exec }: StepDefinition): string {
  const [first] = [request ?? sql ?? redis ?? command ?? exec ?? 'call'].flat();
  return typeof first === 'string' ? first.slice(0, 60) : 'call';
}

/** Whether the step itself says what the body of a success has. */
function readsBody({ expect = {}, capture = {} }: StepDefinition): boolean {
  return [...Object.keys(expect), ...Object.values(capture)].some((source) => source.startsWith('$'));
}

/** The names of an answer's fields, and its truth values. Other values may be secrets. */
function describeAnswerShape({ json, isEmpty }: Answer): string {
  if (isEmpty === true) return 'no body';
  if (!isJsonObject(json)) return 'a body';
  const fields = Object.entries(json).flatMap(([name, value]) => {
    if (value === null || !storableName.test(name)) return [];
    return typeof value === 'boolean' ? `${name}=${value}` : name;
  });
  return `{${fields.sort().join(', ')}}`;
}

function isSafe({ request }: StepDefinition): boolean {
  return typeof request === 'string' && /^(?:GET|HEAD|OPTIONS) /.test(request);
}

/** The errors of `node:assert`, Chai and Vitest have this name, and those of Jest's matchers that field. */
function isAssertion(error: unknown): boolean {
  return codeIn(error, 'name') === 'AssertionError' || (typeof error === 'object' && error !== null && 'matcherResult' in error);
}

/** A body without a length ends with its connection, so a kill leaves its beginning. `whole`: the expected body, if that is known. */
function mayBeCutOff({ status, headers, json, isEmpty }: Answer, whole: Json | undefined): boolean {
  if (headers === undefined || status === 204 || 'content-length' in headers || 'transfer-encoding' in headers) return false;
  if (typeof json === 'object') return isEmpty === true;
  return /^\s*[[{]/.test(`${json}`) || (whole !== undefined && `${whole}`.startsWith(`${json}`));
}

/** Databases and APIs often give a large integer as a text, so a number equals its digits. So does `true` its word. */
function isExpected(found: Json, expected: Json): boolean {
  if (Array.isArray(found) && Array.isArray(expected))
    return found.length === expected.length && found.every((item, i) => isExpected(item, expected[i] ?? null));
  const areScalars = [found, expected].every((value) => ['number', 'string', 'boolean'].includes(typeof value));
  return areScalars ? String(found) === String(expected) : sameJson(found, expected);
}
