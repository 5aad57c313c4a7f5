/** Secrets for tests to plant, with the names and the notations that programs give them. */
import fc from 'fast-check';

/** No word of a run begins like these. */
export const tokens: fc.Arbitrary<string> = fc.stringMatching(/^[A-Za-z0-9]{6,20}$/).map((rest) => `zq7${rest}`);

const words = [['password'], ['db', 'pass'], ['db', 'pw'], ['client', 'secret'], ['api', 'key'], ['access', 'token'], ['broker', 'creds']];
const capitalized = (word: string): string => word.charAt(0).toUpperCase() + word.slice(1);
const styles: readonly ((parts: readonly string[]) => string)[] = [
  (parts) => parts.join('_'),
  (parts) => parts.join('-'),
  (parts) => parts.join('_').toUpperCase(),
  (parts) => parts.map(capitalized).join(''),
  ([first, ...rest]) => first + rest.map(capitalized).join(''),
];

export const secretNames: fc.Arbitrary<string> = fc
  .tuple(fc.constantFrom(...words), fc.constantFrom(...styles))
  .map(([parts, style]) => style(parts));

/** Each gives a secret away without a name. */
export const formsToWrite: readonly ((value: string) => string)[] = [
  (value) => `cannot connect to postgres://app:${value}@db:5432/shop`,
  (value) => `dial app:${value}@tcp(db:3306)/shop`,
  (value) => `GET /maps?key=${value}&zoom=3`,
  (value) => `https://${value}@errors.test/1`,
  (value) => `curl -u admin:${value} http://db/`,
  (value) => `sent Bearer ${value}`,
  (value) => `got eyJhbGci.eyJzdWIi.${value}`,
  (value) => `create user app identified by '${value}'`,
  (value) => `requirepass ${value}`,
  (value) => `\u001b[36mpassword\u001b[0m=${value}`,
  (value) =>
    `-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\n\n${value.repeat(8)}\n${value.repeat(4)}\n-----END RSA PRIVATE KEY-----`,
  (value) =>
    ['-----BEGIN PRIVATE KEY-----', value.repeat(8), '-----END PRIVATE KEY-----'].map((line) => `12:00:01 info ${line}`).join('\n'),
  (value) => `password: |\n  ${value}`,
  (value) => JSON.stringify({ name: 'password', value }, null, 2),
];

export const waysToWrite: readonly ((name: string, value: string) => string)[] = [
  (name, value) => `${name}: ${value}`,
  (name, value) => `a=1&${name}=${value}&b=2`,
  (name, value) => `user%5B${name}%5D=${value}`,
  (name, value) => JSON.stringify({ [name]: value }),
  (name, value) => JSON.stringify({ [name]: [value] }),
  (name, value) => JSON.stringify({ body: JSON.stringify({ [name]: value }) }),
  (name, value) => JSON.stringify({ name, value }),
  (name, value) => `{ ${name}: '${value}' }`,
  (name, value) => `{"${name}" => "${value}"}`,
  (name, value) => `server --${name} ${value} --port 1`,
  (name, value) => `<user ${name}="${value}"/>`,
  (name, value) => `<user><${name}>${value}</${name}></user>`,
  (name, value) => `<s:${name} type="text">\n  ${value}\n</s:${name}>`,
  (name, value) => `<${name}><![CDATA[${value}]]></${name}>`,
  (name, value) => `<field name="${name}">${value}</field>`,
  (name, value) => `<input name="${name}" value="${value}"/>`,
  (name, value) => `--b\r\nContent-Disposition: form-data; name="${name}"\r\n\r\n${value}\r\n--b--`,
  (name, value) => `--b\r\nContent-Disposition: form-data; name=${name}\r\nContent-Type: text/plain\r\n\r\nline\r\n${value}\r\n--b--`,
];
