/**
 * Builds the package unless dist is up to date. npm runs this after `npm ci`, before `npm pack`, and when it installs from a git URL. It is
 * JavaScript because it runs before anything is compiled, and prints only to stderr because scripts read the output of `npm pack`.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

const sources = ['src', 'nodes', 'workloads', 'checkers', 'scripts', 'package.json', 'package-lock.json', 'tsconfig.json'];
/** A file of the first step of the build, and one of the last. */
const [beganAt, endedAt] = ['checkers/porcupine-wasm/dist/kernel-bytes.js', 'dist/code-hash.txt'].map(modifiedAt);

if (!existsSync('node_modules/typescript')) {
  if (existsSync('node_modules') && ['ci', 'install'].includes(process.env.npm_command)) {
    console.error('faultline: not built, because the development dependencies were omitted');
    process.exit(0);
  }
  // A fresh clone. The last two options override what is inherited from the npm that runs this script.
  npm('ci', '--ignore-scripts', '--include=dev', '--no-audit', '--no-fund', '--no-dry-run', '--no-global');
}
if (endedAt < beganAt || sources.some(hasChanged)) npm('run', 'build');

function modifiedAt(path) {
  return statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
}

/** The time of a folder shows that a file was deleted from it. */
function hasChanged(path) {
  if (modifiedAt(path) > beganAt) return true;
  if (!statSync(path, { throwIfNoEntry: false })?.isDirectory()) return false;
  return readdirSync(path).some((name) => name !== 'dist' && name !== 'node_modules' && hasChanged(join(path, name)));
}

function npm(...args) {
  const { status, error } = spawnSync('npm', args, { stdio: ['ignore', 2, 2] });
  if (error !== undefined) throw error;
  if (status !== 0) process.exit(status ?? 1);
}
