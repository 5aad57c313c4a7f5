import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { readKnownFindings } from './known-findings.ts';

it('names the missing key if a file is only a list of entries', () => {
  const folder = mkdtempSync(join(tmpdir(), 'faultline-known-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'known.yaml');
  writeFileSync(file, '- { checker: liveness, rule: no-recovery, reason: reported }\n');
  expect(() => readKnownFindings(file, () => undefined)).toThrow('under the key `known`');
});
