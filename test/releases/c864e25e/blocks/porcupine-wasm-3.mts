import { check, describeMinimum, type HistoryEvent, type Model, minimize } from 'porcupine-wasm';

/** `raise` sets the value if it is greater than the current one; `read` returns the greatest value so far. */
const highest: Model<number> = {
  name: 'highest',
  init: 0,
  step(state, { f, value }) {
    if (f === 'raise') return Math.max(state, value as number);
    return value === state ? state : undefined; // the value of a read is its answer
  },
  observes: ({ f }) => f === 'read', // a hint
  describe: ({ f, value }) => (f === 'read' ? `read saw ${value}` : `raise to ${value}`),
};
const history: HistoryEvent[] = [
  { process: 0, type: 'invoke', f: 'raise', value: 3 },
  { process: 0, type: 'ok', f: 'raise', value: 3 },
  { process: 1, type: 'invoke', f: 'raise', value: 5 },
  { process: 1, type: 'ok', f: 'raise', value: 5 },
  { process: 1, type: 'invoke', f: 'read' },
  { process: 1, type: 'ok', f: 'read', value: 5 },
  { process: 0, type: 'invoke', f: 'read' },
  { process: 0, type: 'ok', f: 'read', value: 3 },
];
console.log(check(highest, history).verdict); // invalid
const minimum = minimize(highest, history);
if (minimum !== undefined) console.log(describeMinimum(minimum).join('\n'));
