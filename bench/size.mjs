#!/usr/bin/env node
/** npm run size: number of files and lines of each module, without tests, fixtures, generated files, blank lines and comments. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

const tracked = execFileSync('git', ['ls-files', 'src', 'nodes', 'workloads', 'checkers'], { encoding: 'utf8' }).trimEnd().split('\n');
const files = tracked.filter(
  (file) => /\.(?:tsx?|css|mjs)$/.test(file) && !/(?:\.test\.ts|\/test-support\/.*|\/fuzz\/.*|\/conformance\/.*)$/.test(file),
);
const modules = new Map();
for (const file of files) {
  const [top, second = ''] = file.split('/');
  const name = top === 'src' || top === 'checkers' ? `${top}/${second.includes('.') ? '' : second}` : top;
  const lines = countLines(readFileSync(file, 'utf8'));
  modules.set(name, [...(modules.get(name) ?? []), lines]);
}

const rows = [...modules].sort(([a], [b]) => a.localeCompare(b));
for (const [name, lines] of [...rows, ['all', rows.flatMap(([, each]) => each)]]) {
  const sorted = lines.toSorted((a, b) => a - b);
  const sum = lines.reduce((total, each) => total + each, 0);
  const median = sorted[Math.floor(sorted.length / 2)];
  console.log(
    `${name.padEnd(28)} ${String(lines.length).padStart(4)} files ${String(sum).padStart(7)} lines  median ${String(median).padStart(4)}`,
  );
}

/** Counts lines without blank lines and comments. Comments after code on the same line are ignored. */
function countLines(text) {
  return text
    .replace(/^\s*\/\*[\s\S]*?\*\/\s*$/gm, '')
    .split('\n')
    .filter((line) => !/^\s*(?:\/\/.*)?$/.test(line)).length;
}
