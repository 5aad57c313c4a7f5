/** The suites that come with Faultline. A command takes their names in place of a file. */
import { existsSync, readdirSync, realpathSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { badInput, didYouMean, isJsonObject, packageUrl } from '../core/index.ts';
import { readInputFile } from './input-file.ts';
import { readDocument } from './problems.ts';

/** The file for a command's argument. An existing file wins over the shipped suite of its name. */
export function findSuite(given: string): string {
  if (existsSync(given)) return given;
  const names = shippedNames();
  if (names.includes(given)) return shippedSuite(given);
  const hint = didYouMean(given.replace(/\.ya?ml$/, ''), names) || '; `faultline list suites` shows those that run by name';
  throw badInput('no-such-suite', `expected a suite file, got "${given}", which does not exist${hint}`, { file: given });
}

export function listShippedSuites(): { name: string; description: string }[] {
  return shippedNames().map((name) => {
    const file = shippedSuite(name);
    const { value } = readDocument(readInputFile(file), file);
    return { name, description: isJsonObject(value) ? String(value['description']) : '' };
  });
}

export function shippedSuite(name: string): string {
  return fileURLToPath(packageUrl(`workloads/suites/${name}.yaml`));
}

/** Whether the file is one of ours, by whatever path it was named. */
export function isShippedSuite(file: string): boolean {
  return realpathSync(dirname(file)) === realpathSync(dirname(shippedSuite('smoke')));
}

function shippedNames(): string[] {
  const files = readdirSync(dirname(shippedSuite('smoke'))).filter((file) => file.endsWith('.yaml'));
  return files.map((file) => basename(file, '.yaml')).sort();
}
