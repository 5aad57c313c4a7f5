import { describe, expect, it } from 'vitest';
import type { Plan } from '../core/index.ts';
import { requireEnvironment } from './environment.ts';
import { Secrets } from './secrets.ts';
import { findingShape } from './stored-shapes.ts';

const token = 'pa"ss\\wo rd/42';
const secrets = new Secrets({ TOKEN: token, PORT: '80', PIN: '12345' });

describe('secrets', () => {
  it('are hidden as they are, and as JSON, URLs, base64 and hexadecimal digits have them', () => {
    const encoded = (['base64', 'base64url', 'hex'] as const).map((encoding) => Buffer.from(token).toString(encoding));
    for (const form of [token, JSON.stringify(token).slice(1, -1), encodeURIComponent(token), ...encoded])
      expect(secrets.mask(`<${form}>`)).toBe('<***>');
  });

  it('that are too short are not looked for: they would be everywhere', () => {
    expect(secrets.mask('port 80 of 8080')).toBe('port 80 of 8080');
    expect(new Secrets({ A: 'x' }).isEmpty).toBe(true);
  });

  it('of several lines are hidden line by line', () => {
    const key = new Secrets({ KEY: '-----BEGIN\nsecret-line\n' });
    expect(key.mask('it said secret-line')).toBe('it said ***');
  });

  it('are hidden as numbers too, except where the harness counts, and what holds them stays JSON', () => {
    expect(secrets.maskValue({ pin: 12345, price: 123456, text: 'pin 12345', list: [`x${token}`], 12345: null })).toEqual({
      pin: '***',
      price: 123456,
      text: 'pin ***',
      list: ['x***'],
      '***': null,
    });
    expect(secrets.maskLine('{"time":12345,"value":"12345"}')).toBe('{"time":12345,"value":"***"}');
    expect(secrets.maskLine('{"index":12345,"value":[12345,1],"seen":-12345}')).toBe('{"index":12345,"value":["***",1],"seen":"***"}');
  });

  it.each(['9081726354455', '90817263544559081726354455'])('of many digits are hidden within longer numbers: %s', (pin) => {
    const hidden = new Secrets({ PIN: pin }, { words: ['account', 'said'] });
    for (const said of [pin, `-${pin}`, `${pin}.5`, `1${pin}`, `[{"deep":${pin}}]`, `"${pin}"`, `"a \\" ${pin}"`]) {
      const line = hidden.maskLine(`{"account":${said},"said":"1","index":3}`);
      expect(line).not.toContain(pin.slice(0, 8));
      expect(JSON.parse(line)).toMatchObject({ account: expect.anything(), said: '1', index: 3 });
    }
  });

  it('are hidden as other languages escape them, and in longer texts of base64', () => {
    const key = 'a/b <c>&d\u00e9!(e)\u{1f600}';
    const hidden = new Secrets({ KEY: key });
    const python = JSON.stringify(key)
      .slice(1, -1)
      .replace(/[\u0080-\uffff]/g, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`);
    const forms = [
      JSON.stringify(key).slice(1, -1).replaceAll('/', '\\/'),
      JSON.stringify(key).slice(1, -1).replaceAll('<', '\\u003c').replaceAll('>', '\\u003e').replaceAll('&', '\\u0026'),
      python,
      encodeURIComponent(key).toLowerCase().replace('%5c', ''),
      new URLSearchParams({ k: key }).toString().slice(2),
      Buffer.from(key).toString('hex').toUpperCase(),
    ];
    for (const form of forms) expect(hidden.mask(`<${form}>`)).toBe('<***>');
    for (const around of ['', 'u', 'us', 'user:', 'user1:', 'user12:'])
      for (const encoding of ['base64', 'base64url'] as const) {
        const masked = hidden.mask(Buffer.from(`${around}${key}${around}`).toString(encoding));
        const text = Buffer.from(masked.replaceAll('***', ''), 'base64').toString('latin1');
        expect([masked.includes('***'), text.includes('/b <c')]).toEqual([true, false]);
      }
  });
});

describe('a value that is also one of our words', () => {
  const secrets = new Secrets({ LOG_LEVEL: 'info', FORMAT: 'value' });

  it('stays in our keys and tags, and is masked in what the system has said', () => {
    const event = { index: 1, type: 'info', f: 'get', value: { value: 'info', info: 1 }, error: 'no info' };
    expect(secrets.maskEvent(event)).toEqual({ ...event, value: { '***': 1 }, error: 'no ***' });
    expect(secrets.maskEvent({ type: 'ok', value: ['info'] })).toEqual({ type: 'ok', value: ['***'] });
    expect(secrets.maskLine('{"level":"info"}')).toBe('{"level":"***"}');
  });

  it('is masked in and below a field that we do not know', () => {
    expect(secrets.maskEvent({ type: 'info', more: { type: 'info' }, info: 1 })).toEqual({ type: 'info', more: { type: '***' }, '***': 1 });
  });

  it('stays in the steps of a transaction, which its answer repeats', () => {
    const ofSteps = new Secrets({ MODE: 'append' });
    for (const type of ['invoke', 'ok']) expect(ofSteps.maskEvent({ type, value: [['append', 1, 2]] }).value).toEqual([['append', 1, 2]]);
  });

  it("stays in the names that a checker chooses, unless the variable's name or the value's form says that it is secret", () => {
    const finding = (word: string) => ({ rule: `lost-${word}`, evidence: { [word]: word } });
    const masked = (name: string, word: string) => new Secrets({ [name]: word }).maskValue(finding(word), findingShape);
    expect(masked('MODE', 'write')).toEqual({ rule: 'lost-write', evidence: { write: '***' } });
    expect(masked('DB_PASSWORD', 'write')).toEqual(finding('***'));
    expect(masked('MODE', 'x7Kq92mZp0')).toEqual(finding('***'));
  });
});

it('a password that a description spells out is masked in logs and stories', () => {
  const secrets = new Secrets({}, { publicNames: ['DB_PW', 'MODE'] });
  secrets.learn({ DB_PW: 'hunter-22', MODE: 'replicated' });
  expect([secrets.mask('hunter-22 replicated'), secrets.maskMessage('hunter-22 replicated')]).toEqual(['*** replicated', '*** replicated']);
});

describe('a plan whose nodes had variables', () => {
  const plan = (world: Plan['world'], more: object = {}) =>
    ({ name: 'p', world, system: { env: ['TOKEN'], args: [], config: {}, ...more } }) as unknown as Plan;

  it('holds none of their values', () => {
    const refused = expect.objectContaining({ code: 'secret-in-plan', exitCode: 254, message: expect.not.stringContaining('s3cr3t') });
    const run = (value: string, more: object) => () => requireEnvironment(plan('local', more), { TOKEN: value });
    for (const args of [['--token=s3cr3t-value'], ['s3cr3t-value'], ['--header', 'Bearers3cr3t-valueX']])
      expect(run('s3cr3t-value', { args })).toThrow(refused);
    expect(run('s3cr3t-value', { config: { deep: [{ key: 's3cr3t-value' }] } })).toThrow(refused);
    expect(run('first\ns3cr3t-value', { args: ['s3cr3t-value'] })).toThrow(refused);
    // A short value is a part of many words.
    expect(run('1000', { args: ['--timeout=10000'] })).not.toThrow();
    expect(run('1000', { args: ['--timeout=1000'] })).toThrow(refused);
    expect(run('abc', { args: ['abc'] })).not.toThrow();
  });

  it('is run again only with their values', () => {
    expect(() => requireEnvironment(plan('local'), {})).toThrow(expect.objectContaining({ code: 'env-missing', exitCode: 254 }));
    expect(() => requireEnvironment(plan('local'), {})).toThrow('--env TOKEN=VALUE');
    expect(() => requireEnvironment(plan('local'), { TOKEN: '' })).not.toThrow();
    expect(() => requireEnvironment(plan('simulated'), { TOKEN: 'x' })).toThrow(expect.objectContaining({ code: 'env-simulated' }));
  });
});
