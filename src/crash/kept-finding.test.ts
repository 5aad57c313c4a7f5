import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { repeatFinding } from './kept-finding.ts';

it('says that a newer version wrote a finding', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'faultline-finding-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, 'data'));
  writeFileSync(join(folder, 'lines.txt'), '');
  writeFileSync(join(folder, 'finding.json'), '{ "format": 2 }');
  await expect(repeatFinding(folder, folder, new AbortController().signal)).rejects.toThrow('a newer version of Faultline wrote');
});
