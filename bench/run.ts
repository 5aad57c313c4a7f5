/** `npm run bench` lists the benchmarks, and `npm run bench -- NAME [OPTIONS]` runs one. */
import { spawn } from 'node:child_process';
import { constants } from 'node:os';
import { fileURLToPath } from 'node:url';
import { type Benchmark, benchmarks } from './benchmarks.ts';

const runnerArguments: Readonly<Record<Benchmark['runner'], readonly string[]>> = {
  node: [],
  tsx: ['--import', 'tsx'],
  zx: [pathOf('../node_modules/.bin/zx')],
};

const [name = '--help', ...options] = process.argv.slice(2);
const chosen = Object.hasOwn(benchmarks, name) ? benchmarks[name] : undefined;
if (chosen !== undefined) {
  run(chosen, options);
} else if (name === '--help') {
  console.log(usage());
} else {
  console.error(`expected the name of a benchmark, got: ${name}\n\n${usage()}`);
  process.exitCode = 2;
}

function run({ runner, file, nodeOptions }: Benchmark, args: readonly string[]): void {
  const env = nodeOptions === undefined ? process.env : { ...process.env, NODE_OPTIONS: nodeOptions };
  const child = spawn(process.execPath, [...runnerArguments[runner], pathOf(file), ...args], { env, stdio: 'inherit' });
  // Ctrl-C reaches the benchmark from the terminal. This process waits until it has stopped its nodes.
  process.on('SIGINT', () => {});
  process.on('SIGTERM', () => child.kill('SIGTERM'));
  child.on('exit', (code, signal) => process.exit(signal === null ? code : 128 + constants.signals[signal]));
}

function usage(): string {
  const rows = Object.entries(benchmarks).map(([each, { file, measures }]) => `  ${each.padEnd(14)}${measures} (bench/${file})`);
  return ['Usage: npm run bench -- NAME [OPTIONS]', 'Build first. The top of each file lists its options.', '', ...rows].join('\n');
}

function pathOf(file: string): string {
  return fileURLToPath(new URL(file, import.meta.url));
}
