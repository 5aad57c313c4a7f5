/** The shop of the manual in a test's folder. Its ledger has a password, and logs it beside its own paths. */
import { appendFileSync, copyFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { repository } from './own-project.ts';

export const password = 'correct-horse-7';

const example = join(repository, 'src/cli/commands/init/templates/application');
const suite = `name: shop
system: ./app/shop.yaml
timeLimit: 2s
rate: 10
seeds: 1
limits: { minOkDuringFaults: 5 }
nemesis: { schedule: [{ kind: reset, from: ledger, to: api, loses: reply, count: 1, at: 200ms, for: 1500ms }] }
`;

/** With `isBuggy`, the lost reply of `suite.yaml` leads to a double charge. */
export function writeShop(folder: string, isBuggy: boolean): void {
  writeShopPrograms(folder);
  const variables = `DEDUPLICATE: '${isBuggy ? 'no' : 'yes'}', DB_PASSWORD: ${password}`;
  writeFileSync(join(folder, 'app/shop.yaml'), readFileSync(join(example, 'shop.yaml'), 'utf8').replace("DEDUPLICATE: 'yes'", variables));
  writeFileSync(join(folder, 'suite.yaml'), suite);
}

export function writeShopPrograms(folder: string): void {
  mkdirSync(join(folder, 'app'), { recursive: true });
  for (const name of ['api.mjs', 'ledger.mjs']) copyFileSync(join(example, name), join(folder, 'app', name));
  appendFileSync(join(folder, 'app/ledger.mjs'), "console.log('ledger uses', process.env.DB_PASSWORD, import.meta.url, DATA);\n");
}

/** All files of a folder, and the data inside its page. */
export function contentOf(folder: string): string {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const [embedded = ''] = /H4sI[\w+/=]{100,}/.exec(readFileSync(join(folder, 'report.html'), 'utf8')) ?? [];
  const texts = files.map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'utf8'));
  return [...texts, gunzipSync(Buffer.from(embedded, 'base64'))].join('\n');
}
