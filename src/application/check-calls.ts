/** Finds the mistakes in the actions, logins and invariants of a description that its form does not show. */
import type { Systems } from '../core/index.ts';
import type { Path } from '../suite/index.ts';
import type { ActionDefinition, ApplicationDefinition, CallDefinition, StepDefinition } from '../system/index.ts';
import { hasPort } from './addresses.ts';
import { callKinds, dialPlaceholders } from './calls.ts';
import { driverOf } from './database.ts';
import { fillPath, whyNoPath } from './paths.ts';
import { adviceFor, type Drawn, findCode } from './scripts.ts';
import { actionSteps } from './steps.ts';
import { namesIn, quotedNamesIn, shellSyntaxIn, splitCommandWords, withLiteralComments } from './templates.ts';
import { hasFunction } from './workload.ts';

const valueName = /^[A-Za-z][\w-]{0,39}$/;

/** The ways to note a problem. `expect` and `oneOf` return whether there is none. */
export interface Expectations {
  expect(holds: boolean, path: Path, expected: string, at?: 'key'): boolean;
  oneOf(name: string, known: readonly string[], at: Path): boolean;
  placeholders(value: unknown, known: readonly string[], at: Path): void;
  command(command: unknown, known: readonly string[], at: Path): void;
}

type DrawnValues = ReadonlyMap<string, Drawn>;

interface CallPlace {
  readonly isLogin?: boolean;
  readonly drawn?: DrawnValues;
}

type At = (...more: Path) => Path;

function under(...path: Path): At {
  return (...more) => [...path, ...more];
}

export class CallCheck {
  readonly #definition: ApplicationDefinition;
  readonly #shipped: Systems;
  readonly #is: Expectations;

  constructor(definition: ApplicationDefinition, shipped: Systems, expectations: Expectations) {
    this.#definition = definition;
    this.#shipped = shipped;
    this.#is = expectations;
  }

  all(): void {
    const { services, actions = {}, invariants = {} } = this.#definition;
    for (const name of Object.keys(services)) this.#login(name);
    for (const [name, action] of Object.entries(actions)) this.#action(name, action);
    for (const name of Object.keys(invariants)) this.#invariant(name);
  }

  #login(service: string): void {
    const { login, headers } = this.#definition.services[service] ?? {};
    const known: string[] = [];
    for (const [i, step] of [login ?? []].flat().entries()) {
      const at = under('services', service, 'login', ...(Array.isArray(login) ? [i] : []));
      this.#call({ ...step, service }, known, at, { isLogin: true });
      for (const path of Object.keys(step.expect ?? {}))
        this.#is.expect(
          path === 'status',
          at('expect', path),
          'only `status` in the `expect` of a login; `capture` demands a value',
          'key',
        );
      known.push(...this.#answer(step, known, at));
    }
    this.#is.placeholders(headers, known, ['services', service, 'headers']);
    for (const [field, value] of Object.entries({ login, headers }))
      this.#is.expect(
        value === undefined || this.#definition.actions !== undefined,
        ['services', service, field],
        `\`${field}\` only with \`actions\``,
        'key',
      );
  }

  /** The names that the login of a service captures. */
  #capturedBy(service: string): string[] {
    const { services } = this.#definition;
    const login = Object.hasOwn(services, service) ? services[service]?.login : undefined;
    return [login ?? []].flat().flatMap(({ capture = {} }) => Object.keys(capture));
  }

  #action(name: string, action: ActionDefinition): void {
    const { expect } = this.#is;
    const at = under('actions', name);
    expect(valueName.test(name), at(), `a name of letters, digits and dashes, got "${name}"`, 'key');
    for (const [value, range] of Object.entries(action.with ?? {})) {
      this.#newName(value, at('with', value));
      const [from = 0, to = 0] = typeof range === 'string' ? range.split('..').map(Number) : [];
      expect(from <= to, at('with', value), `the smaller number first, got ${range}`);
    }
    if (action.steps !== undefined) {
      for (const field of [...callKinds, 'body', 'form', 'headers', 'isolation', 'capture', 'expect', 'retry'] as const)
        expect(action[field] === undefined, at(field), `\`${field}\` in one of the \`steps\`, not beside them`, 'key');
      if (!this.#is.oneOf(action.service, this.#lasting(), at('service'))) return;
    }
    const known = ['id', 'key', ...Object.keys(action.with ?? {})];
    const drawn = new Map(Object.entries(action.with ?? {}));
    for (const [i, step] of actionSteps(action).entries()) {
      const ofStep = action.steps === undefined ? at : under(...at('steps', i));
      this.#call({ ...step, service: step.service ?? action.service }, known, ofStep, { drawn });
      const captured = this.#answer(step, known, ofStep);
      for (const value of captured) drawn.delete(value);
      known.push(...captured);
    }
  }

  /** Checks what a step does with its answer, and returns the names that it captures. */
  #answer({ capture = {}, expect = {}, request }: StepDefinition, known: readonly string[], at: At): string[] {
    for (const [name, source] of Object.entries(capture)) {
      this.#newName(name, at('capture', name));
      if (!/^(?:header +\S+|cookie +\S+(?: +decoded)?)$/.test(source))
        this.#path(source, [], at('capture', name), ', `header NAME` or `cookie NAME`');
      else this.#is.expect(request !== undefined, at('capture', name), 'a JSONPath, because only a request has headers and cookies');
    }
    for (const [path, value] of Object.entries(expect)) {
      if (/^header +\S+$/.test(path))
        this.#is.expect(request !== undefined, at('expect', path), 'a JSONPath, because only a request has headers');
      else if (path !== 'status') this.#path(path, known, at('expect', path), ', `status` or `header NAME`');
      else this.#is.expect(request !== undefined && Number.isInteger(value), at('expect', path), 'the status of a request, like 201');
      this.#is.placeholders(value, known, at('expect', path));
    }
    return Object.keys(capture);
  }

  #newName(name: string, at: Path): void {
    const isFree = valueName.test(name) && !['id', 'key', ...dialPlaceholders].includes(name);
    this.#is.expect(isFree, at, `a name that is no placeholder yet, got "${name}"`, 'key');
  }

  #path(path: string, known: readonly string[], at: Path, others = ''): void {
    this.#is.placeholders(path, known, at);
    const example = fillPath(path, Object.fromEntries(namesIn(path).map((name) => [name, 1])));
    this.#is.expect(whyNoPath(example) === undefined, at, `a JSONPath like $.items[0].id${others}, got "${path}"`);
  }

  #invariant(name: string): void {
    const { expect } = this.#is;
    const { actions = {}, invariants = {} } = this.#definition;
    const { once, query, always, eventually, within } = invariants[name] ?? {};
    const at = under('invariants', name);
    expect(name.trim() !== '', at(), 'a name', 'key');
    expect([once, always, eventually].filter((kind) => kind !== undefined).length === 1, at(), 'one of `once`, `always` and `eventually`');
    expect((once === undefined) === (query === undefined), at(), '`once` and `query` together');
    expect(always === undefined || within === undefined, at('within'), 'no `within` for `always`');
    if (once !== undefined) this.#is.oneOf(once, Object.keys(actions), at('once'));
    const action = once !== undefined && Object.hasOwn(actions, once) ? actions[once] : undefined;
    const sendsId = action === undefined || hasFunction(action) || namesIn(action).includes('id');
    expect(sendsId, at('once'), `an action that sends its {id}, got "${once}"`);
    const listsIds = (query?.returns ?? 'rows') === 'rows' || namesIn(query).includes('id');
    expect(listsIds, at('query', 'returns'), '`rows`, because a query of `once` without {id} must list the ids');
    for (const [field, call] of Object.entries({ always, eventually })) {
      if (call?.returns !== undefined) continue;
      const last = String([call?.sql].flat().at(-1));
      const [, aggregate] = /^\s*select\s+(count|sum|min|max|avg)\s*\(/i.exec(last) ?? [];
      const isOneRow = aggregate !== undefined && !/\b(?:group\s+by|having|over|except|intersect)\b/i.test(last);
      const got = aggregate?.toLowerCase() === 'count' ? 'a count' : 'an aggregate without `having`';
      expect(
        !isOneRow,
        at(field, 'sql'),
        `a query that lists the rows which break the rule, got ${got}, which is always one row. If it counts them, add \`returns: count\``,
      );
    }
    for (const [field, call] of Object.entries({ query, always, eventually })) {
      const known = field === 'query' ? ['id'] : [];
      if (call !== undefined) this.#call(call, known, under(...at(field)));
      if (call?.select !== undefined) this.#path(call.select, known, at(field, 'select'));
    }
  }

  #lasting(): string[] {
    const { services } = this.#definition;
    return Object.keys(services).filter((name) => services[name]?.job !== true);
  }

  /** `given`: the values that the call gets, besides those of its service's login. */
  #call(call: CallDefinition, given: readonly string[], at: At, { isLogin = false, drawn = new Map() }: CallPlace = {}): void {
    const { expect } = this.#is;
    const known = [...given, ...(isLogin ? [] : this.#capturedBy(call.service))];
    const [kind, other] = callKinds.filter((each) => call[each] !== undefined);
    expect(kind !== undefined && other === undefined, at(), `one of ${callKinds.join(', ')}`);
    for (const [field, owner] of [
      ['body', 'request'],
      ['form', 'request'],
      ['headers', 'request'],
      ['isolation', 'sql'],
    ] as const)
      expect(call[field] === undefined || kind === owner, at(field), `\`${field}\` only beside \`${owner}\``, 'key');
    expect(call.body === undefined || call.form === undefined, at('form'), 'either `body` or `form`, got both', 'key');
    const service = this.#is.oneOf(call.service, this.#lasting(), at('service')) ? this.#definition.services[call.service] : undefined;
    if (service === undefined || kind === undefined || kind === 'call') return;
    expect(kind !== 'exec' || service.image !== undefined, at(kind), '`exec` only for a service with an `image`; use `command`', 'key');
    if (kind === 'command' || kind === 'exec') return this.#command(call[kind], known, drawn, at(kind));
    const { language, syntax } = driverOf(service, this.#shipped) ?? {};
    if (kind === 'request') expect(hasPort(service), at('service'), 'a service with a port: give {port} to it in `command` or `env`');
    else expect(language === kind, at('service'), `a service that understands ${kind}, by \`use\` or \`speaks\`, got "${call.service}"`);
    const sql = [call.sql].flat().flatMap((text) => (typeof text === 'string' ? withLiteralComments(text, syntax) : []));
    for (const field of [kind, 'body', 'form', 'headers'] as const)
      this.#is.placeholders(field === 'sql' ? sql : call[field], known, at(field));
    const [inText] = sql.flatMap((text) => quotedNamesIn(text, syntax));
    expect(
      inText === undefined,
      at(kind),
      `{${inText}} outside quotes, because it is sent as a parameter; {{${inText}}} is the text itself`,
    );
    expect(typeof call.redis !== 'string' || shellSyntaxIn(call.redis, /['"]/) === undefined, at(kind), 'each quote to be closed');
  }

  #command(command: CallDefinition['command'], known: readonly string[], drawn: DrawnValues, at: Path): void {
    this.#is.command(command, [...known, ...dialPlaceholders], at);
    const words = typeof command === 'function' || command === undefined ? [] : splitCommandWords(command);
    // A captured value is checked when it is known.
    const parsed = findCode(words, drawn);
    this.#is.expect(parsed === undefined, at, adviceFor(words, `{${parsed}}`));
  }
}
