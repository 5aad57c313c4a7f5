import { readFileSync } from 'node:fs';
import { packageUrl } from '../core/index.ts';

let known: string | undefined;

/**
 * Identifies the code that runs: the package's version and a hash of every compiled file (`sources` if it is not compiled). The same build
 * has the same id on every machine.
 */
export function buildId(): string {
  known ??= `${packageVersion()}+${import.meta.url.endsWith('.ts') ? 'sources' : hashOfCode()}`;
  return known;
}

/** The file that `npm pack` writes in a checkout. The package is not published, so this file is what a project installs. */
export function packedFile(): string {
  return `faultline-${packageVersion()}.tgz`;
}

function packageVersion(): string {
  const manifest: unknown = JSON.parse(readFileSync(packageUrl('package.json'), 'utf8'));
  return typeof manifest === 'object' && manifest !== null && 'version' in manifest ? String(manifest.version) : '0.0.0';
}

/** `scripts/bundle.mjs` writes this file, because reading all compiled files would double the time that each command needs to start. */
function hashOfCode(): string {
  return readFileSync(packageUrl('dist/code-hash.txt'), 'utf8');
}
