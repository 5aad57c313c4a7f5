import { expect, it } from 'vitest';
import { withoutUnreadableBody } from './bodies.ts';

const heads = ['POST /a HTTP/1.1\nhost: a\n\n', 'HTTP/1.1 200 OK\n\n', '200 OK\ndate: now\n\n', ''];

it.each([
  '',
  '{"a":[1,true],"password":***}',
  '{"a":"the beginning of a long… (5000 characters)',
  '7\n{"a":1}\n0',
  'a=1&password=***',
  '<?xml version="1.0"?>\n<a b="c"><password>***</password><d/></a>',
  '<a><b>1</b><b>2… (5000 characters)',
  '--b\nContent-Disposition: form-data; name="a"\n\n1\n--b--',
  '*2\n$3\nget\n$1\na',
  '+OK',
])('keeps the body %j', (body) => {
  for (const head of heads) expect(withoutUnreadableBody(head + body, () => 'left out')).toBe(head + body);
});

it.each([
  'hunter2',
  'user,word\nzoe,hunter2',
  'aHVudGVyMg==',
  'B·insert into users·hunter2·',
  '{"a":1} hunter2',
  '<a>1</a> hunter2',
  '<b> hunter2',
  '--b\nContent-Disposition: form-data; name="a"; filename="a"\n\nhunter2\n--b--',
])('leaves out the body %j, and keeps the head', (body) => {
  for (const head of heads) expect(withoutUnreadableBody(head + body, () => 'left out')).toBe(`${head}left out`);
});
