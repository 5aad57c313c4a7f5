import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { makeFolder, runBuilt } from '../support/cli.ts';
import { contentOf, password, writeShop, writeShopPrograms } from '../support/shop.ts';

describe.each(['simulated', 'local'])('the double charge of the shop in the %s world', (world) => {
  const sender = makeFolder('faultline sender ');
  const receiver = makeFolder();
  const exportBundle = () => runBuilt(sender.path, 'report', '--export', 'bundle', '--output', receiver.path);
  const hidden = new RegExp(`.{0,60}(?:${password}|faultline(?: |%20)sender|/tmp/)`, 'g');
  afterAll(() => {
    sender.remove();
    receiver.remove();
  });

  it('is shrunk, and exported without secrets and paths', async () => {
    writeShop(sender.path, true);
    expect(await runBuilt(sender.path, 'run', 'suite.yaml', '--world', world)).toMatchObject({ code: 1 });
    const shrunk = await runBuilt(sender.path, 'shrink', 'results/latest', '--budget', '45s');
    expect(shrunk.stdout, shrunk.stderr).toMatch(/again +npx faultline \w+ results\//);
    expect(contentOf(join(sender.path, 'results/latest')).includes(password)).toBe(false);

    expect(await exportBundle()).toMatchObject({ code: 0 });
    expect(contentOf(receiver.path).match(hidden)).toBeNull();
    expect(readFileSync(join(receiver.path, 'logs/ledger-1.log'), 'utf8')).toContain('ledger uses ***');
    expect(readFileSync(join(receiver.path, 'calls.json'), 'utf8')).toContain('POST /entries/');
    const issue = readFileSync(join(receiver.path, 'ISSUE.md'), 'utf8');
    expect(issue).toContain('## Files to supply\n\n- app/api.mjs\n- app/ledger.mjs\n\n## Versions');
    expect(issue).toMatch(/^\d\. Run `npx faultline run plan.json`/m);
  });

  it('is not exported over an edited bundle', async () => {
    writeFileSync(join(receiver.path, 'ISSUE.md'), 'edited');
    expect(await exportBundle()).toMatchObject({ code: 254, stderr: expect.stringContaining('a new or empty folder') });
    expect(readFileSync(join(receiver.path, 'ISSUE.md'), 'utf8')).toBe('edited');
  });

  it('repeats in the bundle', async () => {
    writeShopPrograms(receiver.path);
    const result = await runBuilt(receiver.path, 'run', 'plan.json', '--repeat', '3', '--bail');
    expect(result).toMatchObject({ code: 1, stdout: expect.stringContaining('each payment is stored once') });
    if (world === 'simulated') expect(await runBuilt(receiver.path, 'replay', '.')).toMatchObject({ code: 0 });
  });

  it('passes after the fix', async () => {
    writeShop(receiver.path, false);
    const { code, stdout } = await runBuilt(receiver.path, 'run', 'plan.json');
    expect(code, stdout).toBe(0);
  });
});
