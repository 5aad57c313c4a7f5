/** Does what the comments in the files of `init --own` tell their reader to do. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Uncomments the baseline in the suite, and its steps in the workflow. */
export function turnOnBaseline(project: string): void {
  uncomment(join(project, 'faultline/suite.yaml'), /^ +# baseline: .*\n/m);
  uncomment(join(project, '.github/workflows/faultline.yml'), /^ +# - name: .*\n(?: +# .*\n)+/m);
}

/** Uncomments `readStatus` and its checker in the module. */
export function turnOnStatus(project: string): void {
  uncomment(join(project, 'faultline/system.mjs'), /^ +\/\/ checkers: .*\n(?: +\/\/ .*\n)+/m);
}

function uncomment(file: string, lines: RegExp): void {
  const text = readFileSync(file, 'utf8');
  if (!lines.test(text)) throw new Error(`Expected ${lines} in ${file}`);
  writeFileSync(
    file,
    text.replace(lines, (found) => found.replace(/^( +)(?:#|\/\/) /gm, '$1')),
  );
}
