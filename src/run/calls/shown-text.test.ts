import fc from 'fast-check';
import { expect, it } from 'vitest';
import { Secrets } from '../../secrets/index.ts';
import { shownText, TEXT_CHARS_MAX } from './shown-text.ts';

const ID = 1_000_001;

it.each([
  ['GET /\r\nAuthorization: Basic dTpw\r\nHost: a', 'GET /\nAuthorization: ***\nHost: a'],
  ['Set-Cookie: a=1; b=2', 'Set-Cookie: ***'],
  ['X-Shop-Key: abc', 'X-Shop-Key: ***'],
  ['GET /a?access_token=abc&id=7 HTTP/1.1', 'GET /a?access_token=***&id=7 HTTP/1.1'],
  ['user%5Bpassword%5D=abc&id=7', 'user%5Bpassword%5D=***&id=7'],
  ['{"apiKey": "a b","id":7}', '{"apiKey": ***,"id":7}'],
  ["update users set password = 'it''s' where id = 7", 'update users set password = *** where id = 7'],
  ['psql postgres://app:p@ss@db/shop', 'psql postgres://app:***@db/shop'],
  ['*3\r\n$4\r\nAUTH\r\n$3\r\napp\r\n$3\r\nabc\r\n', '*3\n$4\nAUTH\n***'],
  ['B\0\0\0eyJhbGc.eyJzdWI.c2ln\0', 'B·***·'],
])('masks the credential in %j', (text, expected) => {
  expect(shownText(text, ID, undefined)).toBe(expected);
});

it.each(['X-Idempotency-Key: k7', '{"key":3,"author":"Zoë","shipping":1}'])('leaves %s alone', (text) => {
  expect(shownText(text, ID, undefined)).toBe(text);
});

it('shows nothing of a password in JSON, even inside a string of JSON', () => {
  const passwords = fc.array(fc.constantFrom(...'Z"\\ ,}&\n\'')).map((characters) => characters.join(''));
  fc.assert(
    fc.property(passwords, (password) => {
      const json = JSON.stringify({ password: `${password}Z`, id: ID });
      for (const text of [json, JSON.stringify(json)]) expect(shownText(text, ID, undefined)).toMatch(/^[^Z]*1000001[^Z]*$/);
    }),
  );
});

it('keeps the id of a long text, and no part of a secret wherever it cuts', () => {
  const secrets = new Secrets({ SIGNER: 'ZZZZZZZZZ' });
  fc.assert(
    fc.property(fc.nat(900), fc.nat(900), (before, after) => {
      const shown = shownText(`${'ZZZZZZZZZ\0x'.repeat(before)}${ID}${'xZZZZZZZZZ'.repeat(after)}`, ID, secrets);
      expect(shown).toMatch(/^[^Z\0]*1000001[^Z\0]*$/);
      expect(shown.length).toBeLessThan(TEXT_CHARS_MAX + 30);
    }),
  );
});
