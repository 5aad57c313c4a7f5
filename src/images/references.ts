import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { badInput, type FaultlineError } from '../core/index.ts';

const FILE_TRANSPORT = /^(oci|oci-archive|docker-archive):/;

/** The reference with a relative path made absolute against `folder`. Other references are unchanged. */
export function referenceFrom(reference: string, folder: string): string {
  if (/^[./]/.test(reference)) return resolve(folder, reference);
  return reference.replace(/^(oci|oci-archive|docker-archive):([^:]+)/, (_, transport, path) => `${transport}:${resolve(folder, path)}`);
}

/** The folder or archive that a reference names, or undefined for an image of a registry or an engine. */
export function fileOf(reference: string): { path: string; tag: string } | undefined {
  if (!FILE_TRANSPORT.test(reference) && !/^[./]/.test(reference)) return undefined;
  const parts = reference.replace(FILE_TRANSPORT, '').split(':');
  // Both a path and a tag may have colons, so the path is the longest part that exists.
  for (let count = parts.length; count > 0; count--) {
    const path = parts.slice(0, count).join(':');
    if (existsSync(path)) return { path: resolve(path), tag: parts.slice(count).join(':') };
  }
  throw noImage(`expected a file or folder at ${resolve(parts[0] ?? '')}, found none`);
}

/** A name as Docker completes it: `app` is `docker.io/library/app:latest`. */
export function fullName(name: string): string {
  const hosted = /^(localhost|[^/]*[.:][^/]*)\//.test(name) ? name : `docker.io/${name}`;
  const full = hosted.replace(/^(?:index\.)?docker\.io\/([^/]+)$/, 'docker.io/library/$1');
  return /:[^/]+$/.test(full) ? full.replace(/:[^/@]+@/, '@') : `${full}:latest`;
}

export function noImage(problem: string): FaultlineError {
  const build = 'run `docker build -t NAME .` or `buildah build -t NAME .`';
  const use = 'give NAME (containers-storage:NAME for buildah), or ./image.tar after `docker save -o image.tar NAME`';
  return badInput('no-image', `${problem}. Faultline leaves building to other tools: ${build}, then ${use}`);
}

export function badImage(problem: string): FaultlineError {
  return badInput('bad-image', `${problem}. Build, save or push the image again`);
}

/** Refuses an image that exceeds a limit. */
export function checkLimit(found: number, max: number, what: string): void {
  if (found > max) throw badInput('image-too-large', `expected at most ${max} ${what}, found ${found} or more. Use a smaller image`);
}
