import { expect, it } from 'vitest';
import { BundleSecrets } from './bundle-secrets.ts';

function redacted(path: string, text: string): string {
  const file = { path, text, isCode: path.endsWith('.mjs') };
  return new BundleSecrets([file], []).description(file);
}

it.each([
  'capture: { token: header x-auth-token, csrf: cookie csrftoken decoded }',
  "capture:\n  password: $[0].password\n  secret: '$..secret'",
  "headers: { authorization: 'Bearer {token}', cookie: 'sid={sid}; theme=dark', x-api-key: '{key}' }",
  'headers:\n  authorization: Token {token}',
  'invariants:\n  "each token: stored once": { once: get-token }',
  'services:\n  token: { command: node token.mjs, needs: [auth] }\n  auth:\n    image: auth:1.2',
  'sql: update leases set token = token + 1 where password = {password}',
  "env: { AUTH_URL: '{auth.url}/token', MODE: read-committed, CODEC: org.example.StringSerializer, JAVA_OPTS: -Xmx1024m }",
  "request: 'GET /values?key={id}'",
])('keeps the YAML %j', (text) => {
  expect(redacted('app.yaml', text)).toBe(text);
});

it.each([
  "login: { capture: { token: 'header x-auth-token' } }, headers: { authorization: 'Bearer {token}' }",
  "console.log('token: ' + token + '.', 'password:', password, 'end');",
  "env: { CLUSTER_ID: 'x7Kq92mZp0', MODE: 'replicated' }, publicEnv: ['CLUSTER_ID']",
])('keeps the code %j', (text) => {
  expect(redacted('system.mjs', text)).toBe(text);
});

it.each([
  ['app.yaml', 'env: { DSN: "app:SECRET@tcp({db.address})/shop", PORT: 1 }'],
  ['app.yaml', 'env:\n  HOOK: https://chat.example/hooks/SECRET\n  SIGNER: SECRET # for receipts'],
  ['app.yaml', 'body: { user: test, pass: SECRET }\n# was: password=SECRET'],
  ['app.yaml', "headers: { cookie: 'sid={sid}; gate=SECRET' }"],
  ['app.yaml', 'command: [db, --db-pw, SECRET]'],
  ['system.mjs', "env: { UPSTREAM: 'SECRET', PORT: String(port) }"],
  ['system.mjs', "const signer = 'SECRET';\nlaunch: () => ({ env: { SIGNER: signer } })"],
  ['system.mjs', "env: { SIGNER: process.env.SIGNER ?? 'SECRET' }"],
  ['.env', 'SIGNER=SECRET\nMODE=fast'],
])('masks only the secret in %s: %j', (path, form) => {
  expect(redacted(path, form.replaceAll('SECRET', 'x7Kq92mZp0'))).toBe(form.replaceAll('SECRET', 'REDACTED'));
});

it('masks all lines and words of a value in YAML', () => {
  const text = 'password: |\n  one\n  two\npass: three, four\nuser: five';
  expect(redacted('app.yaml', text)).toBe('password: |\n  REDACTED\npass: REDACTED\nuser: five');
});
