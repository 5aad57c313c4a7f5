/** What one client keeps for each service: its connections, its cookies, and what its login has captured. */
import { brief, type ClientContext, getOrInsert, type Json, type Ms, type NodeId } from '../core/index.ts';
import type { Path } from '../suite/index.ts';
import type { CallDefinition, CallValues, StepDefinition } from '../system/index.ts';
import { type Answer, Caller, CallFailure, type CallOptions } from './calls.ts';
import type { Mistakes } from './mistakes.ts';
import { pick } from './paths.ts';
import { Cookies } from './requests.ts';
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
}

export function showAnswer(value: unknown): string {
  return brief(JSON.stringify(value) ?? 'nothing', ANSWER_CHARS_MAX);
}

export function expectedLocationOf({ expect = {} }: StepDefinition): Json | undefined {
  return Object.entries(expect).find(([source]) => /^header +location$/i.test(source))?.[1];
}

/** Without a slash at its end. */
export function pathOf(url: string): string | undefined {
  return URL.parse(url, 'http://service')?.pathname.replace(/\/$/, '');
}

export class Session {
  readonly target: Target;
  readonly #name: string;
  readonly #options: CallOptions;
  readonly #mistakes: Mistakes;
  readonly #cookies = new Cookies();
  readonly #idle = new Map<string, Caller[]>();
  /** With the signal of each call. */
  readonly #busy = new Map<Caller, AbortSignal>();
  #login: Promise<CallValues> | undefined;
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
    try {
      return await this.#sendStep(call, { ...captured, ...values }, route);
    } catch (error) {
      if (!(error instanceof CallFailure) || !['http-401', 'http-403', 'redirected'].includes(error.error)) throw error;
      if (error.error === 'http-403' && call.expect?.['status'] === 403) throw error;
      forget();
      if (error.error !== 'http-401' || !mayLogInAgain) throw error;
      return this.call(call, values, route, false);
    }
  }

  /** The values that a step captures from its answer. `at`: where the description has the step. */
  capture({ capture = {} }: StepDefinition, answer: Answer, at: Path): CallValues {
    const entries = Object.entries(capture).map(([name, source]) => {
      const value = this.find(source, answer);
      const path = [...at, 'capture', name];
      if (value === undefined || typeof value === 'object') {
        const message = `a text or a number at ${source} of some answer, got ${showAnswer(value)} in ${showAnswer(answer.json)}`;
        this.#mistakes.failed(path, message);
        throw new CallFailure('unmatched', `expected ${message}`);
      }
      this.#mistakes.worked(path);
      return [name, value];
    });
    return Object.fromEntries(entries);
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

  /** `source` is a JSONPath, `header NAME` or `cookie NAME`. */
  find(source: string, { json, headers }: Answer): Json | undefined {
    const [kind, name = ''] = source.split(/ +/);
    if (kind === 'header') return headers?.[name.toLowerCase()]?.[0];
    return kind === 'cookie' ? this.#cookies.valueOf(name) : pick(json, source);
  }

  #beginLogin(login: NonNullable<Target['login']>, route: Route): Promise<CallValues> {
    const open = { sinceMs: this.#options.context.clock.now(), attempt: new AbortController() };
    this.#openLogin = open;
    return this.#logIn(login, { ...route, signal: open.attempt.signal }).finally(() => {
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

  /** A form that has accepted the password usually redirects, so a login also takes 3xx for success. */
  async #logIn(login: NonNullable<Target['login']>, route: Route): Promise<CallValues> {
    const values: Record<string, CallValues[string]> = {};
    for (const [i, step] of [login].flat().entries()) {
      const at = ['services', this.#name, 'login', ...(Array.isArray(login) ? [i] : [])];
      try {
        const answer = await this.#send(step, values, route, {}).catch((error: unknown) => {
          if (error instanceof CallFailure && error.answer !== undefined && /^http-3/.test(error.error)) return error.answer;
          throw error;
        });
        const status = step.expect?.['status'] ?? answer.status;
        if (status !== answer.status)
          throw new CallFailure(`http-${answer.status}`, `the status was ${answer.status}, not ${status}`, 0, answer);
        this.#mistakes.worked(at);
        Object.assign(values, this.capture(step, answer, at));
        for (const value of Object.values(values)) this.#hide(String(value));
      } catch (error) {
        if (!(error instanceof CallFailure)) throw error;
        if (error.answer !== undefined)
          this.#mistakes.failed(at, `a login that succeeds, but ${error.message}`, /^http-5/.test(error.error));
        throw new CallFailure('login-failed', `the login failed: ${error.message}`);
      }
    }
    return values;
  }

  /** A redirect to the login has the same status as one that acknowledges a form, so its target tells them apart. */
  #sendStep(step: StepDefinition, values: CallValues, route: Route): Promise<Answer> {
    return this.#send(step, values, route, this.target.headers).catch((error: unknown) => {
      if (!(error instanceof CallFailure) || error.answer === undefined || !/^http-3/.test(error.error)) throw error;
      const location = String(this.find('header location', error.answer) ?? '');
      const expected = expectedLocationOf(step);
      const isElsewhere = expected === undefined ? this.#isLoginPage(location) : location !== fill(String(expected), values);
      throw isElsewhere ? new CallFailure('redirected', `the request was redirected to ${location}`) : error;
    });
  }

  #isLoginPage(location: string): boolean {
    const targets = [this.target.login ?? []]
      .flat()
      .flatMap(({ request }) => (typeof request === 'string' ? request.split(/ +/).at(-1) : []));
    return location !== '' && targets.some((target = '') => pathOf(target) === pathOf(location));
  }

  async #send(call: Omit<CallDefinition, 'service'>, values: CallValues, route: Route, headers: Target['headers']): Promise<Answer> {
    const { node, isDirect, signal } = route;
    if (signal.aborted) throw new CallFailure('timeout');
    const idle = getOrInsert(this.#idle, `${node} ${isDirect}`, () => []);
    const caller = idle.pop() ?? new Caller(this.#options, node, isDirect, (secret) => this.#hide(secret));
    this.#busy.set(caller, signal);
    try {
      return await caller.call(call, values, { headers, cookies: this.#cookies });
    } finally {
      if (this.#busy.delete(caller)) idle.push(caller);
    }
  }

  #hide(value: string): void {
    if (token.test(value)) this.#options.context.hide?.(value);
  }
}
