import fc from 'fast-check';
import { expect, it } from 'vitest';
import { Secrets } from './secrets.ts';
import { formsToWrite, secretNames, tokens, waysToWrite } from './test-support/plants.ts';

const secrets = new Secrets({});

it('shows no secret in a log, however it is spread over lines, and keeps the other lines', () => {
  const plants = fc.oneof(
    fc.tuple(secretNames, fc.constantFrom(...waysToWrite)).map(([name, write]) => write.bind(undefined, name)),
    fc.constantFrom(...formsToWrite),
  );
  fc.assert(
    fc.property(plants, tokens, (write, token) => {
      const log = `before\n${write(token)}\napplied 3f2a9c1e77b0`;
      const masked = secrets.maskLog(log);
      expect(masked).not.toContain(token.slice(0, 8));
      expect(masked.split('\n')).toHaveLength(log.split('\n').length);
      expect(masked).toMatch(/^before\n.*\napplied 3f2a9c1e77b0$/s);
      expect(secrets.maskLog(masked)).toBe(masked);
    }),
    { numRuns: 2000 },
  );
});

it.each([
  'put key=k3 value=x7Kq92mZp0 hash=3f2a9c1e77b0aa01 id=9b2f6c1e-77b0-4a01-8c3d-3f2a9c1e77b0',
  '{"key":"3f2a9c1e77b0", "token":17, "fencingToken":"4294967301", "ts":1700000000123456789}',
  'granted token=7587869753186483977 to n2 in compaction pass 3, pass=4',
  'Error: cannot renew the token: context deadline exceeded',
  'the check did not pass: ENOENT',
  'too little happened for a pass: "order" was never acknowledged',
  "SyntaxError: Unexpected token '<' in JSON",
  'Access denied for user app (using password: YES)',
  'expired session = 0x1000a3b2c0f0001',
  'give --env TOKEN=VALUE',
  'services.api.env.DB_PASSWORD: expected a string, got a list',
  'password authentication failed for user "app"',
  'GET http://n1:8001/users/a@example.test and http://api:{port}/a@b',
  'connecting to http://n1:8001... and postgres://app@db:5432/shop',
  '\u001b[32msession opened\u001b[0m',
  "write headers: { authorization: 'Bearer {token}' } and capture: { token: $.token }",
  'FAULTLINE_ALWAYS one holder of the secret: 0 n1 and n2',
  'expected -----BEGIN PRIVATE KEY----- in the file\ncommit 3f2a9c1e77b03f2a9c1e77b03f2a9c1e77b0',
  '-----BEGIN CERTIFICATE-----\nMIIBx7Kq92mZp0MIIBx7Kq92mZp0MIIBx7Kq92mZp0\n-----END CERTIFICATE-----',
  'usage: login <token>\nError: no such file',
])('keeps %j', (text) => {
  expect(secrets.maskLog(text)).toBe(text);
});

it.each([
  ['bad password: x7Kq92mZp0 was refused by db', 'bad password: REDACTED was refused by db'],
  ['with password: correct horse battery', 'with password: REDACTED'],
  ['sent header authorization: Negotiate x7Kq92mZp0', 'sent header authorization: REDACTED'],
  ['Cookie: theme=x7Kq92mZp0; sid=abc', 'Cookie: REDACTED'],
  ['listed 1 row: (id 7, password "hunter2")', 'listed 1 row: (id 7, password "REDACTED")'],
  ['cannot reach postgres://app:x7/Kq+92@db/shop', 'cannot reach postgres://app:REDACTED@db/shop'],
  ['n1 answered "postgres://app:x7Kq92…', 'n1 answered "postgres://app:REDACTED…'],
  ['secret: abc FAULTLINE_ALWAYS has a pin: false pin=1234', 'secret: REDACTED FAULTLINE_ALWAYS has a pin: false pin=REDACTED'],
])('masks only the secret in %j', (text, masked) => {
  expect(secrets.maskLog(text)).toBe(masked);
});

it('keeps a recognized secret in the stored history, but not a given one', () => {
  const event = { type: 'ok', f: 'read', value: { password: 'hunter2', note: 'given-value' } };
  const ofRun = new Secrets({ NOTE: 'given-value' });
  expect(ofRun.eventToStore(event)).toEqual({ stored: { ...event, value: { password: 'hunter2', note: '***' } }, isUnmasked: true });
  expect(ofRun.maskEvent(event).value).toEqual({ password: 'REDACTED', note: '***' });
  expect(ofRun.eventToStore({ type: 'ok', key: 'k1', value: { token: 17, password: 'given-value' } }).isUnmasked).toBe(false);
});
