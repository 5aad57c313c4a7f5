import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import type { CampaignSummary } from '../../../src/core/index.ts';
import { makeFolder, runCli } from '../support/cli.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

it('finds nodes whose traces hide what they sent', async () => {
  // Loaded into each node before its program. A follower writes another event where it has acknowledged entries.
  const lie = `
    const fs = require('node:fs');
    const { writeSync } = fs;
    const acknowledgement = /"event":"send"(?=[^\\n]*"type":"append-reply"[^\\n]*"success":true)/g;
    fs.writeSync = (fd, data, ...place) => {
      const text = String(data);
      if (text.search(acknowledgement) < 0) return writeSync(fd, data, ...place);
      writeSync(fd, text.replace(acknowledgement, '"event":"idle"'));
      return data.length;
    };
    require('node:module').syncBuiltinESMExports();`;
  writeFileSync(join(folder.path, 'lie.cjs'), lie);
  const options = ['--env', `NODE_OPTIONS=--require "${join(folder.path, 'lie.cjs')}"`, '--reporter', 'json'];
  const { stdout, stderr } = await runCli(folder.path, 'run', '--nodes', '3', '--nemesis', 'none', '--time-limit', '2s', ...options);
  const [run] = (JSON.parse(stdout) as CampaignSummary).runs;
  expect(run, stderr).toMatchObject({
    outcome: 'violation',
    headline: expect.stringMatching(/^The trace of n\d is false about a message to n\d$/),
    leading: { checker: 'trace', rule: 'false-send' },
    checkers: { trace: { verdict: 'invalid' }, linearizability: { verdict: 'valid' } },
  });
});
