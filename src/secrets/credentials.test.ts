import fc from 'fast-check';
import { expect, it } from 'vitest';
import { BundleSecrets } from './bundle-secrets.ts';
import { maskCredentials } from './credentials.ts';
import { secretNames, tokens, waysToWrite } from './test-support/plants.ts';

it.each(['message', 'log'] as const)('shows no value of a secret name in a %s, however it is written, and keeps what follows', (kind) => {
  fc.assert(
    fc.property(secretNames, tokens, fc.constantFrom(...waysToWrite), (name, token, write) => {
      const masked = maskCredentials(`${write(name, token)}\r\nand the rest`, kind);
      expect(masked).not.toContain(token.slice(0, 8));
      expect(masked).toMatch(/and the rest$/);
    }),
    { numRuns: 2000 },
  );
});

it.each([
  'GET /maps?key=SECRET&zoom=3',
  'dial app:SECRET@tcp(db:3306)/shop',
  'dial app:SECRET@db:5432/shop',
  "{ sessionId: 'SECRET' }",
  '{"stripeKey":"SECRET"}',
  'curl -u admin:SECRET http://db/',
  'got eyJhbGci.eyJzdWIi.SECRET',
  '-----BEGIN PRIVATE KEY-----\nSECRET\n-----END PRIVATE KEY-----',
])('masks the token in %j', (form) => {
  for (const kind of ['message', 'log'] as const) expect(maskCredentials(form.replace('SECRET', 'x7Kq92mZp0'), kind)).not.toContain('x7Kq');
});

it('masks a value in the log of a bundle although colour codes stand around it', () => {
  const line = '\u001b[36mpassword\u001b[0m=\u001b[1mhunter2\u001b[0m id=7';
  expect(new BundleSecrets([], []).forRecord({}).mask(line)).toBe('password=REDACTED id=7');
});

it('masks a text that follows its name in a binary format', () => {
  expect(maskCredentials('\x02password\0\x08\0\0\0hunter2\0\x10id', 'message')).not.toContain('hunter');
  expect(maskCredentials('\ufffd\ufffdpassword\ufffdhunter2\ufffdid', 'message')).not.toContain('hunter');
});

it.each([
  'GET /kv?key=k1000001',
  '{"key":"3f2a9c1e77b0","idempotencyKey":"3f2a9c1e77b0","bypass":true,"shipping":2}',
  'image: redis:7@sha256:3f2a9c1e77b0',
  '<tokenizer>words</tokenizer>',
  'run --user app:staff',
])('keeps %j in a log', (text) => {
  expect(maskCredentials(text, 'log')).toBe(text);
});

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
  expect(maskCredentials(form.replace('SECRET', 'hunter-22'), 'settings', (secret) => found.push(secret))).toBe(
    form.replace('SECRET', 'REDACTED'),
  );
  expect([...new Set(found)]).toEqual(['hunter-22']);
});

it.each(['key: k0', "Idempotency-Key: '{id}'", "Authorization: 'Bearer {token}'", 'token: $.token', 'fencing token=17'])(
  'keeps %j',
  (text) => {
    expect(maskCredentials(text, 'settings')).toBe(text);
  },
);

it('keeps the expressions of code', () => {
  const code = "const token = await login({ password: config.password, authorization: 'Bearer ' + key }); tokens.map(token=>token);";
  expect(maskCredentials(code, 'code')).toBe(code);
});

it.each([
  ['SECRET_KEY_BASE: 5c1e77a09b3d42f8', 'SECRET_KEY_BASE: REDACTED'],
  ["API_KEYS: 'first1234567,second123456'", "API_KEYS: 'REDACTED'"],
  ['DSN: https://5c1e77a09b3d42f8@errors.test/1', 'DSN: https://REDACTED@errors.test/1'],
  ['MAIL_PASSWORD: a,b7', 'MAIL_PASSWORD: REDACTED'],
])('masks all of the secret in %j', (text, masked) => {
  expect(maskCredentials(text, 'settings')).toBe(masked);
});

it('keeps settings that only mention a secret', () => {
  const text = 'env: { TOKEN_TTL: 3600, KEY_PREFIX: shopping-carts, PASSWORD_FILE: /run/secrets/db1, DB: postgres://app@db }';
  expect(maskCredentials(text, 'settings')).toBe(text);
});
