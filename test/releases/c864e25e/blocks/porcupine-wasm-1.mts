import { check, describe, explain, kv } from 'porcupine-wasm';

const result = check(kv, [
  { process: 0, type: 'invoke', f: 'put', key: 'x', value: 1 },
  { process: 0, type: 'ok', f: 'put', key: 'x', value: 1 },
  { process: 1, type: 'invoke', f: 'get', key: 'x' },
  { process: 1, type: 'ok', f: 'get', key: 'x', value: null },
]);
console.log(result.verdict); // invalid
for (const lines of describe(explain(result))) console.log(lines.join('\n'));
