/**
 * A `result` that was written for JSON misreads the text of an error page: `body.error ? ... : ok(body.value)` acknowledges a write that
 * got "Internal Server Error". Nothing shows which bodies a function expects. So what it makes of a text counts only if the HTTP status
 * says the same, or if the function has recognized this very text as a refusal. Otherwise the attempt is indefinite, which no history
 * contradicts.
 */
import {
  type AttemptResult,
  type ClientContext,
  type CommonError,
  isOperationError,
  messageOf,
  type NodeId,
  type Operation,
  operationErrors,
  type Request,
  type Response,
} from '../core/index.ts';
import { classOfMistake } from './module-failure.ts';
import { isJson } from './values.ts';

/** The end of an attempt, or its next request. */
export type Translation = AttemptResult | { readonly next: Request };

type Translate = (response: Response) => Translation;

type Refusal = { readonly type: 'error'; readonly error: CommonError; readonly hint?: NodeId };

const NOT_FOUND = 404;
const CONFLICT = 409;
const PRECONDITION_FAILED = 412;
/**
 * These say nothing about the effect, and neither does a 5xx. A 303 follows a request that was carried out. A timeout in front of a handler
 * sends 408, 499 or 503 while the handler goes on.
 */
const WITH_ANY_EFFECT: readonly number[] = [303, 408, 499];
const UNAVAILABLE = 503;
/** Texts that mean nothing. The second one exposes a function that only asks whether there is a body. */
const MEANINGLESS_TEXTS: readonly string[] = ['', '?'];

/** Passes the responses of one client to `result`, and checks what it returns for a text. */
export class TextAnswers {
  readonly #context: Pick<ClientContext, 'warn' | 'nodes'>;
  /** Each combination of operation, method and status that has had a JSON body. A text in its place is not the store's usual answer. */
  readonly #answeredInJson = new Set<string>();
  /** By node: the error that `result` has made of its last text, if that did not count and would have sent the client on. */
  readonly #referrals = new Map<NodeId, AttemptResult>();

  constructor(context: Pick<ClientContext, 'warn' | 'nodes'>) {
    this.#context = context;
  }

  /**
   * A write with an unknown outcome is not repeated elsewhere, so a client of a follower that answers in text would never find the leader.
   * Its next write to that node therefore gets the follower's error without being sent, which makes the error true. Undefined if the
   * operation must be sent.
   */
  takeReferral(node: NodeId, { readOnly }: Operation): AttemptResult | undefined {
    if (readOnly === true) return undefined;
    const referral = this.#referrals.get(node);
    this.#referrals.delete(node);
    return referral;
  }

  translate(node: NodeId, operation: Operation, request: Request, response: Response, translate: Translate): Translation {
    const kind = `${operation.f} ${request.method} ${response.status}`;
    if (response.isText !== true) {
      if (isCertainlyJson(response)) this.#answeredInJson.add(kind);
      return translate(response);
    }
    const translation = translateText(operation, response, translate);
    if (typeof translation === 'string') return this.#reject(response, translation);
    if (isUnconfirmedError(operation, response, translation) && !this.#isRecognized(response, translation, translate)) {
      const isReferral = response.status === UNAVAILABLE && operationErrors[translation.error].retry;
      if (isReferral && this.#context.nodes.length > 1) this.#referrals.set(node, translation);
      return this.#reject(response, `this status does not confirm \`${translation.error}\``);
    }
    if (isSuccess(translation) && this.#answeredInJson.has(kind)) return this.#reject(response, 'earlier answers like it were JSON');
    return translation;
  }

  /** Whether the text itself has made `result` refuse the operation: with a meaningless one, it returns another code, or names no leader. */
  #isRecognized(response: Response, { error, hint }: Refusal, translate: Translate): boolean {
    if (error === 'precondition-failed' || !hasAnyEffect(response.status)) return false;
    const namesNode = hint !== undefined && this.#context.nodes.includes(hint);
    return MEANINGLESS_TEXTS.every((text) => {
      try {
        const other = Object(translate({ ...response, body: text }));
        return other.error !== error || (namesNode && other.hint !== hint);
      } catch {
        // The function needs something that only the real text has.
        return true;
      }
    });
  }

  #reject({ status }: Response, reason: string): AttemptResult {
    const remedy = 'If `result` expects such a text, add acceptsText: true to the request.';
    this.#context.warn?.(`a text with the status ${status} counts as \`malformed\`, because ${reason}. ${remedy}`);
    return { type: 'error', error: 'malformed' };
  }
}

/** A number, a boolean or an empty body may as well be plain text. */
function isCertainlyJson({ body }: Response): boolean {
  return body !== null && typeof body !== 'number' && typeof body !== 'boolean';
}

/** Returns the translation, or why it does not count. The status must still confirm a definite error. */
function translateText(operation: Operation, response: Response, translate: Translate): Translation | string {
  const { status } = response;
  let hasReadStatus = false;
  let translation: Translation;
  try {
    translation = translate({
      ...response,
      get status() {
        hasReadStatus = true;
        return status;
      },
    });
  } catch (error) {
    // No answer explains a name that is not defined.
    if (classOfMistake(error) === 'ReferenceError') throw error;
    return `\`result\` threw "${messageOf(error)}"`;
  }
  const { type, error } = Object(translation);
  const isError = type === 'error' && isOperationError(error);
  if (!isError && !isSuccess(translation)) return '`result` returned neither ok nor a code of operationErrors';
  if (isError && !operationErrors[error].definite) return translation;
  if (status >= 300 && !hasReadStatus) return '`result` did not read the status';
  if (isError) return translation;
  return doubtOfSuccess(operation, status, translation) ?? translation;
}

function isSuccess(translation: Translation): boolean {
  const { type, next } = Object(translation);
  return type === 'ok' || next !== undefined;
}

function isUnconfirmedError(operation: Operation, { status }: Response, translation: Translation): translation is Refusal {
  const { type, error } = Object(translation);
  return type === 'error' && isOperationError(error) && operationErrors[error].definite && !confirmsError(operation, status, error);
}

function confirmsError({ readOnly }: Operation, status: number, error: string): boolean {
  // This error also makes a claim about the key's value.
  if (error === 'precondition-failed') return [NOT_FOUND, CONFLICT, PRECONDITION_FAILED].includes(status);
  // A read has no effect, however it ends.
  if (hasAnyEffect(status)) return readOnly === true;
  return status >= 300 && status < 500;
}

function hasAnyEffect(status: number): boolean {
  return status === UNAVAILABLE || WITH_ANY_EFFECT.includes(status);
}

function doubtOfSuccess({ readOnly, answers }: Operation, status: number, translation: Translation): string | undefined {
  const { value, next } = Object(translation);
  const returnsValue = next === undefined && (readOnly === true || answers === true);
  if (returnsValue && !isJson(value)) return '`result` returned no value';
  if (status < 300) return returnsValue && isEmpty(value) ? '`result` found no value in it' : undefined;
  const isMissingKey = status === NOT_FOUND && (returnsValue ? isEmpty(value) : next !== undefined);
  return isMissingKey ? undefined : 'this status does not confirm a success';
}

/** The values that stand for a missing key, as in `body.items ?? []`. */
function isEmpty(value: unknown): boolean {
  return Array.isArray(value) ? value.length === 0 : !value;
}
