import { check, nothing, register } from 'porcupine-wasm';

const result = check(register, {
  process: Int32Array.of(0, 0, 1, 1),
  type: Uint8Array.of(0, 1, 0, 1), // indexes into eventTypes: invoke, ok, fail, info
  f: Uint8Array.of(0, 0, 1, 1), // indexes into functions
  functions: ['write', 'read'],
  value: Int32Array.of(7, 7, nothing, 7), // `nothing` is null; with `values`, indexes into that table
});
console.log(result.verdict); // valid
