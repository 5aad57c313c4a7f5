import { expect, it } from 'vitest';
import { parseExactJson } from '../formats/json.ts';
import { LineParser } from './line-parser.ts';

const lines = [
  '{"index":10,"time":205,"process":0,"type":"ok","f":"txn","value":[["r","k1",[1,20,"c2.17"]],["append",3,4],["r",0,[]]],"node":"n1"}',
  '{"process": 7, "type": "invoke", "value": [["r", "", null], ["w", 900719925474099, -5, 4611686018427387905]]}\r',
  '{"process":1,"type":"ok","value":[["poll",{"8":[[0,"}"]],"9":{}}],123456789012345],"key":"k","final":true}',
];
const pieces = [...'{}[],:" \\09-.en\té', '\r', 'null', '"f":', '00'];

it('gives the result of parseExactJson, or none, for every line with up to two small changes', () => {
  const parser = new LineParser();
  const parse = (line: string) => parser.parse(Buffer.from(`\n${line}\n${lines[0]}\n`), 1);
  let state = 1;
  const draw = (bound: number) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return Math.floor((state / 2 ** 32) * bound);
  };
  const change = (line: string, at = draw(line.length + 1)) =>
    line.slice(0, at) + (pieces[draw(pieces.length + 5)] ?? '') + line.slice(at + draw(2));
  const changed = Array.from({ length: 5000 }, (_, i) => (i % 4 < 2 ? change : (line: string) => change(change(line)))(lines[i % 3] ?? ''));
  for (const line of lines) expect(parse(line)).toBeDefined();
  let parsed = 0;
  for (const line of [...lines, ...changed]) {
    const event = parse(line);
    if (event === undefined) continue;
    parsed += 1;
    expect(event, line).toEqual(parseExactJson(line));
    expect(parser.at).toBe(line.length + 2);
  }
  expect(parsed).toBeGreaterThan(200);
});
