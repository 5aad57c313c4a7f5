import { expect, it } from 'vitest';
import { type ProgramClientOptions, programClient } from './program-client.ts';

it.each<[unknown, string]>([
  [undefined, 'expected a program client: an object with command'],
  [{ command: ' ' }, 'command: expected words like'],
  [{ command: [] }, 'command: expected words like'],
  [{ command: 'client "a b"' }, 'if it needs quotes or a shell'],
  [{ command: 'client 2>log' }, 'if it needs quotes or a shell'],
  [{ command: 'client', env: { PORT: 1 } }, 'env: expected a string for each name'],
  [{ command: 'client', args: [] }, 'args: expected no field of this name'],
])('programClient refuses %j', (options, expected) => {
  expect(() => programClient(options as ProgramClientOptions)).toThrow(expected);
});
