import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { makeFolder } from '../../../test/e2e/support/cli.ts';
import { buildLaunchCommand } from './program.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

function saved(name: string, text: string, mode = 0o755): string {
  const file = join(folder.path, name);
  writeFileSync(file, text, { mode });
  return file;
}

it.each([
  ['plain.sh', '#!/bin/sh\n', 0o644, /is not executable\. Run: chmod \+x .*plain\.sh/],
  ['bare.py', 'import sys\n', 0o755, /first line: #!\/usr\/bin\/env python3/],
  ['windows.sh', '#!/bin/sh\r\nexit\r\n', 0o755, /Windows line endings/],
  ['marked.sh', '\uFEFF#!/bin/sh\n', 0o755, /byte order mark/],
  ['moved.sh', '#!/nowhere/sh\n', 0o755, /needs "\/nowhere\/sh".*#!\/usr\/bin\/env sh$/],
  ['main.go', 'package main\n', 0o644, /is source code/],
  ['node.jar', 'PK', 0o755, /java -jar/],
])('explains why %s cannot run', (name, text, mode, message) => {
  expect(() => buildLaunchCommand(saved(name, text, mode), [], '/data')).toThrow(message);
});

it('refuses a folder, a missing file, and a program with its arguments', () => {
  expect(() => buildLaunchCommand(folder.path, [], '/data')).toThrow(/is not a file/);
  expect(() => buildLaunchCommand('./missing', [], '/data')).toThrow(/does not exist .*build the program first/);
  expect(() => buildLaunchCommand('python3 node.py', [], '/data')).toThrow(/Give arguments apart/);
});

it('runs a Node script with this Node if the one in its first line is missing', () => {
  const script = saved('echo', '#!/nowhere/node\n');
  expect(buildLaunchCommand(script, ['x'], '/data')).toMatchObject({
    file: process.execPath,
    args: [script, 'x'],
    env: { FAULTLINE_DATA: '/data' },
  });
});
