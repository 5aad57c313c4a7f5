import { Checker, kv } from 'porcupine-wasm';

const checker = new Checker(kv);
checker.add({ process: 1, type: 'invoke', f: 'get', key: 'x' });
const failure = checker.add({ process: 1, type: 'ok', f: 'get', key: 'x', value: 7 });
console.log(failure); // { key: 'x', event: 1, invoke: 0, certainAt: 1 }
console.log(checker.finish().verdict); // invalid
