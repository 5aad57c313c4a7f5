/** What one client keeps for each service: its connections, its cookies, and what its login has captured. */
import { unescape as percentDecoded } from 'node:querystring';
import { brief, type ClientContext, type ClientMessage, getOrInsert, type Json, type Ms, messageOf, type NodeId } from '../core/index.ts';
import type { Path } from '../suite/index.ts';
import type { CallDefinition, CallValues, StepDefinition } from '../system/index.ts';
import { answerText } from './call-texts.ts';
import { type Answer, Caller, CallFailure, type CallOptions } from './calls.ts';
import type { Mistakes } from './mistakes.ts';
import { matchesOf, pick } from './paths.ts';
import { Cookies, isSameLocation, type Origin, type Origins, resolveLink, textOfHeader } from './requests.ts';
import { fill } from './templates.ts';

const ANSWER_CHARS_MAX = 200;
/** Passwords are slow to check on purpose. So a login outlives the attempt that has begun it, for this long. */
const LOGIN_MS_MAX: Ms = 15_000;
/** Shorter texts and numbers, like the id of a user, would be masked wherever they occur by chance. */
const token = /^(?!\d+$).{8,}$/;

/** A service as its clients see it. */
export interface Target extends Omit<CallOptions, 'context' | 'credentials'> {
  readonly nodes: readonly NodeId[];
  readonly login: StepDefinition | readonly StepDefinition[] | undefined;
  readonly headers: Readonly<Record<string, string>>;
  credentialsFor(context: ClientContext): CallOptions['credentials'];
}

/** `isDirect`: faults do not affect the connection. `signal` is aborted when the attempt has been given up. */
export interface Route {
  readonly node: NodeId;
  readonly isDirect: boolean;
  readonly signal: AbortSignal;
  /** Of the call's values that earlier steps have captured. */
  readonly origins?: Origins;
  /** The id of the action whose story shows the call. Queries and logins have none. */
  readonly id?: number | undefined;
}

interface Captured {
  readonly values: Record<string, CallValues[string]>;
  readonly origins: Record<string, Origin>;
}

export function showAnswer(value: unknown): string {
  return brief(JSON.stringify(value) ?? 'nothing', ANSWER_CHARS_MAX);
}

export function isLocation(source: string): boolean {
  return /^header +location$/i.test(source);
}

export function expectedLocationOf({ expect = {} }: StepDefinition): Json | undefined {
  return Object.entries(expect).find(([source]) => isLocation(source))?.[1];
}

/** Without a slash at its end. `base`: the path of the request whose answer has the link. */
export function linkPath(link: string, base?: string): string | undefined {
  return resolveLink(link, base)?.pathname.replace(/\/$/, '');
}

export class Session {
  readonly target: Target;
  readonly #name: string;
  readonly #options: CallOptions;
  readonly #mistakes: Mistakes;
  readonly #cookies = new Cookies(() => this.#options.context.clock.now());
  readonly #idle = new Map<string, Caller[]>();
  /** With the signal of each call. */
  readonly #busy = new Map<Caller, AbortSignal>();
  #login: Promise<Captured> | undefined;
  #openLogin: { readonly sinceMs: Ms; readonly attempt: AbortController } | undefined;

  constructor(name: string, target: Target, context: ClientContext, mistakes: Mistakes) {
    this.target = target;
    this.#name = name;
    this.#options = { ...target, context, credentials: target.credentialsFor(context) };
    this.#mistakes = mistakes;
  }

  /**
   * Logs in first if that is due. A 401 says that the call had no effect, so it is sent again after a new login. Many frameworks answer a
   * lost session with a 403 or a redirect instead. These may also mean something else, so only the next call logs in again.
   */
  async call(call: StepDefinition, values: CallValues, route: Route, mayLogInAgain = true): Promise<Answer> {
    const { login } = this.target;
    if (login === undefined) return this.#sendStep(call, values, route);
    this.#login ??= this.#beginLogin(login, route);
    const used = this.#login;
    const forget = (): void => {
      if (this.#login === used) this.#login = undefined;
    };
    const captured = await used.catch((error: unknown) => {
      forget();
      throw error;
    });
    const ofLogin = Object.entries(captured.origins).filter(([name]) => !Object.hasOwn(values, name));
    const origins = { ...Object.fromEntries(ofLogin), ...route.origins };
    try {
      return await this.#sendStep(call, { ...captured.values, ...values }, { ...route, origins });
    } catch (error) {
      if (!(error instanceof CallFailure) || !['http-401', 'http-403', 'redirected'].includes(error.error)) throw error;
      if (error.error === 'http-403' && call.expect?.['status'] === 403) throw error;
      forget();
      if (error.error !== 'http-401' || !mayLogInAgain) throw error;
      return this.call(call, values, route, false);
    }
  }

  /** The values that a step captures from its answer. `at`: where the description has the step. */
  capture({ capture = {} }: StepDefinition, answer: Answer, at: Path): Captured {
    const captured: Captured = { values: {}, origins: {} };
    for (const [name, source] of Object.entries(capture)) {
      const value = onlyMatchOf(source, answer) ?? this.find(source, answer);
      const path = [...at, 'capture', name];
      if (value === undefined || typeof value === 'object') {
        const message = `a text or a number at ${source} of some answer, got ${showAnswer(value)} in ${showAnswer(answer.json)}`;
        this.#mistakes.failed(path, message);
        throw new CallFailure('unmatched', `expected ${message}`);
      }
      this.#mistakes.worked(path);
      captured.values[name] = value;
      // A bare name in a body, like the code of a short link, need not be a relative link.
      const isFromRoot = source.startsWith('$') && !['.', '?'].includes(String(value).charAt(0));
      captured.origins[name] = {
        path: isFromRoot ? '/' : answer.path,
        bytes: isDecoded(source) ? undefined : this.#bytesAt(source, answer),
      };
      if (isDecoded(source)) this.#hide(String(value));
    }
    return captured;
  }

  /** Ends the calls that are open, except those of a login that may still succeed. */
  abandon(): void {
    if (this.#options.context.clock.now() - (this.#openLogin?.sinceMs ?? 0) >= LOGIN_MS_MAX) this.#giveUpLogin();
    for (const [caller, signal] of this.#busy) {
      if (signal === this.#openLogin?.attempt.signal) continue;
      this.#busy.delete(caller);
      caller.close();
    }
  }

  close(): void {
    this.#giveUpLogin();
    this.abandon();
    for (const caller of [...this.#idle.values()].flat()) caller.close();
  }

  /** `source` is a JSONPath, `header NAME`, `cookie NAME` or `cookie NAME decoded`. */
  find(source: string, answer: Answer): Json | undefined {
    if (source.startsWith('$')) return pick(answer.json, source);
    const bytes = this.#bytesAt(source, answer);
    if (bytes === undefined) return undefined;
    return isDecoded(source) ? percentDecoded(textOfHeader(bytes)) : textOfHeader(bytes);
  }

  #bytesAt(source: string, { headers }: Answer): string | undefined {
    const [kind, name = ''] = source.split(/ +/);
    if (kind === 'header') return headers?.[name.toLowerCase()]?.[0];
    return kind === 'cookie' ? this.#cookies.valueOf(name) : undefined;
  }

  #beginLogin(login: NonNullable<Target['login']>, route: Route): Promise<Captured> {
    const open = { sinceMs: this.#options.context.clock.now(), attempt: new AbortController() };
    this.#openLogin = open;
    return this.#logIn(login, { ...route, id: undefined, signal: open.attempt.signal }).finally(() => {
      if (this.#openLogin === open) this.#openLogin = undefined;
    });
  }

  /** A login that is given up never ends. */
  #giveUpLogin(): void {
    if (this.#openLogin === undefined) return;
    this.#openLogin.attempt.abort('given up');
    this.#openLogin = undefined;
    this.#login = undefined;
  }

  async #logIn(login: NonNullable<Target['login']>, route: Route): Promise<Captured> {
    const { values, origins }: Captured = { values: {}, origins: {} };
    for (const [i, step] of [login].flat().entries()) {
      const at = ['services', this.#name, 'login', ...(Array.isArray(login) ? [i] : [])];
      try {
        const answer = await this.#send(step, values, { ...route, origins }, {}).catch((error: unknown) => {
          if (error instanceof CallFailure && error.answer !== undefined && isLoginRedirect(step, error.answer)) return error.answer;
          throw error;
        });
        const status = step.expect?.['status'] ?? answer.status;
        if (status !== answer.status)
          throw new CallFailure(`http-${answer.status}`, `the status was ${answer.status}, not ${status}`, 0, answer);
        this.#mistakes.worked(at);
        const captured = this.capture(step, answer, at);
        Object.assign(values, captured.values);
        Object.assign(origins, captured.origins);
        for (const value of Object.values(values)) this.#hide(String(value));
      } catch (error) {
        if (!(error instanceof CallFailure)) throw error;
        if (error.answer !== undefined)
          this.#mistakes.failed(at, `a login that succeeds, but ${error.message}`, /^http-5/.test(error.error));
        throw new CallFailure('login-failed', `the login failed: ${error.message}`);
      }
    }
    return { values, origins };
  }

  /** A redirect to the login has the same status as one that acknowledges a form, so its target tells them apart. */
  #sendStep(step: StepDefinition, values: CallValues, route: Route): Promise<Answer> {
    return this.#send(step, values, route, this.target.headers).catch((error: unknown) => {
      if (!(error instanceof CallFailure) || error.answer === undefined || !/^http-3/.test(error.error)) throw error;
      const location = String(this.find('header location', error.answer) ?? '');
      const expected = expectedLocationOf(step);
      const { path } = error.answer;
      const isElsewhere =
        expected === undefined ? this.#isLoginPage(location, path) : !isSameLocation(location, fill(String(expected), values), path);
      throw isElsewhere ? new CallFailure('redirected', `the request was redirected to ${location}`) : error;
    });
  }

  #isLoginPage(location: string, base: string | undefined): boolean {
    const targets = [this.target.login ?? []]
      .flat()
      .flatMap(({ request }) => (typeof request === 'string' ? request.split(/ +/).at(-1) : []));
    return location !== '' && targets.some((target = '') => linkPath(target) === linkPath(location, base));
  }

  async #send(call: Omit<CallDefinition, 'service'>, values: CallValues, route: Route, headers: Target['headers']): Promise<Answer> {
    const { node, isDirect, signal, origins } = route;
    if (signal.aborted) throw new CallFailure('timeout');
    const idle = getOrInsert(this.#idle, `${node} ${isDirect}`, () => []);
    const caller = idle.pop() ?? new Caller(this.#options, node, isDirect, (secret) => this.#hide(secret));
    this.#busy.set(caller, signal);
    const record = this.#recorderOf(route);
    const sending = record && ((text: string) => record('request', text));
    try {
      const answer = await caller.call(call, values, { headers, cookies: this.#cookies, origins }, sending);
      record?.('answer', answerText(answer));
      return answer;
    } catch (error) {
      if (error instanceof CallFailure && error.answer?.status !== undefined) record?.('answer', answerText(error.answer));
      else if (!signal.aborted) record?.('error', messageOf(error));
      throw error;
    } finally {
      if (this.#busy.delete(caller)) idle.push(caller);
    }
  }

  #recorderOf({ id, node }: Route): ((role: ClientMessage['role'], text: string) => void) | undefined {
    const { recordCall } = this.#options.context;
    if (id === undefined || recordCall === undefined) return undefined;
    return (role, text) => recordCall({ id, node, role, text });
  }

  #hide(value: string): void {
    if (token.test(value)) this.#options.context.hide?.(value);
  }
}

/** Undefined unless `source` is a JSONPath that selects exactly one value. */
export function onlyMatchOf(source: string, { json }: Answer): Json | undefined {
  const matches = source.startsWith('$') ? matchesOf(json, source) : [];
  return matches.length === 1 ? matches[0] : undefined;
}

function isDecoded(source: string): boolean {
  return /^cookie +\S+ +decoded$/.test(source);
}

/**
 * A form that has accepted the password usually redirects. A 307 or 308 asks for the same request at another place (RFC 9110, 15.4), so
 * it counts only if it sets a cookie, or if the step says what a success has.
 */
function isLoginRedirect({ expect, capture }: StepDefinition, { status = 0, headers }: Answer): boolean {
  if (status !== 307 && status !== 308) return status >= 300 && status < 400;
  return headers?.['set-cookie'] !== undefined || expect?.['status'] === status || capture !== undefined;
}
