import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import { inputWithoutPaths, recordWithoutPaths } from './local-paths.ts';
import { maskWritten } from './written-secrets.ts';

it.each([
  'DB_PASSWORD: SECRET',
  "env: { STRIPE_KEY: 'SECRET', PORT: '{port}' }",
  'env: { apiKey: SECRET }',
  'password: |\n  SECRET\nuser: a',
  '- PGPASSWORD=SECRET\r\n',
  'url: postgres://app:SECRET@{db.address}/shop',
  'command: db --password SECRET --port 1',
  "args: ['--auth-token', 'SECRET']",
  'Authorization: Bearer SECRET',
  "create user app password 'SECRET';",
  "const password = process.env.PASSWORD ?? 'SECRET';",
  'GET /login?token=SECRET&user=a',
])('masks and reports the secret in %j', (form) => {
  const found: string[] = [];
  expect(maskWritten(form.replace('SECRET', 'hunter-22'), false, (secret) => found.push(secret))).toBe(form.replace('SECRET', 'REDACTED'));
  expect(found).toEqual(['hunter-22']);
});

it.each(['key: k0', "Idempotency-Key: '{id}'", "Authorization: 'Bearer {token}'", 'token: $.token', 'fencing token=17'])(
  'keeps %j',
  (text) => {
    expect(maskWritten(text, false)).toBe(text);
  },
);

it('keeps the expressions of code', () => {
  const code = "const token = await login({ password: config.password, authorization: 'Bearer ' + key }); tokens.map(token=>token);";
  expect(maskWritten(code, true)).toBe(code);
});

it('shortens the paths of files in a log, but not those of requests', () => {
  const shorten = recordWithoutPaths(['/ci/my runs/7']);
  expect(shorten(`at ${pathToFileURL('src/a.mjs')}:3, /ci/my runs/7/work/n1, /home/someone/lib/b.so`)).toBe(
    'at ./src/a.mjs:3, ./work/n1, .../b.so',
  );
  expect(shorten('POST /payments/7 http://api/tmp/7')).toBe('POST /payments/7 http://api/tmp/7');
});

it("moves a description's private paths into the bundle, and keeps those of the system", () => {
  const moved: string[] = [];
  const text = inputWithoutPaths(`/usr/bin/env /home/someone/db ${process.cwd()}/db.conf`, '..', (path) => moved.push(path));
  expect(text).toBe('/usr/bin/env ../external/db ../db.conf');
  expect(moved).toEqual(['external/db']);
});

it.each([
  ['SECRET_KEY_BASE: 5c1e77a09b3d42f8', 'SECRET_KEY_BASE: REDACTED'],
  ["API_KEYS: 'first1234567,second123456'", "API_KEYS: 'REDACTED'"],
  ['DSN: https://5c1e77a09b3d42f8@errors.test/1', 'DSN: https://REDACTED@errors.test/1'],
  ['MAIL_PASSWORD: a,b7', 'MAIL_PASSWORD: REDACTED'],
])('masks all of the secret in %j', (text, masked) => {
  expect(maskWritten(text, false)).toBe(masked);
});

it('keeps settings that only mention a secret', () => {
  const text = 'env: { TOKEN_TTL: 3600, KEY_PREFIX: shopping-carts, PASSWORD_FILE: /run/secrets/db1, DB: postgres://app@db }';
  expect(maskWritten(text, false)).toBe(text);
});
