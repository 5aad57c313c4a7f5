/**
 * Installs the packages of the pairs outside the checkout. Each version has its own folder, so that
 * no two versions share a peer dependency. Services load the package by its alias `under-test`.
 */
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import type { Pair, Variant } from './pairs.ts';

const INSTALL_TIMEOUT_MS = 300_000;

const userCache = process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache');
export const defaultCache: string = join(userCache, 'faultline-reported');

/** Returns the folder that has the variant's `node_modules`, and installs it if it is missing. */
export async function install(cache: string, pair: Pair, variant: Variant): Promise<string> {
  const release = `${pair.package}@${pair.versions[variant]}`;
  const companions = Object.entries(pair.companions ?? {}).map((entry) => entry.join('@'));
  const folder = resolve(cache, [release, ...companions].join('+').replaceAll('/', '-'));
  if (existsSync(folder)) return folder;

  console.error(`installing ${release} in ${folder}`);
  mkdirSync(cache, { recursive: true });
  // The folder gets its name last, so that an interrupted installation is never used.
  const draft = mkdtempSync(join(cache, 'installing-'));
  try {
    const dependencies = { 'under-test': `npm:${release}`, ...pair.companions };
    writeFileSync(join(draft, 'package.json'), JSON.stringify({ private: true, dependencies }));
    const flags = ['--ignore-scripts', '--no-package-lock', '--no-audit', '--no-fund'];
    await execa('npm', ['install', ...flags], { cwd: draft, timeout: INSTALL_TIMEOUT_MS });
    if (!existsSync(folder)) renameSync(draft, folder);
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
  return folder;
}
