import { expect, it } from 'vitest';
import { ObjectSplitter } from './json-rpc.ts';

it('finds the ends of objects, however the stream is cut', () => {
  const objects = ['{"a":{"b":"} \\" {"}}', '{}', '{"c":["{\\\\"]}'];
  const text = objects.join('');
  for (let at = 0; at <= text.length; at += 1) {
    const splitter = new ObjectSplitter();
    expect([...splitter.add(text.slice(0, at)), ...splitter.add(text.slice(at))]).toEqual(objects);
  }
});
