/** An application that spreads secrets, and what CI would upload of its runs. */
import { copyFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, matchesGlob, relative } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { makeFolder, runCli } from './cli.ts';

/** With the text before it. The prefix of a token alone also occurs in base64 by chance. */
export const planted: RegExp = /.{0,60}zq7plant\w*/g;

export const ordinary = 'put key=k3 value=x7Kq92mZp0 hash=3f2a9c1e77b0 token=17';

/** Logs the lines, keeps and lists a row with the password, and dies of an error that quotes it. */
export const serverOf = (lines: readonly string[], password: string, lastRequest: number): string => `
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
const password = ${JSON.stringify(password)};
const lines = ${JSON.stringify([...lines, ordinary].join('\n'))};
writeFileSync(process.env.DATA + '/users', password);
console.log(lines);
let count = 0;
createServer((request, response) => {
  request.resume();
  if (request.method === 'GET') return response.end(JSON.stringify(count < 2 ? [] : [{ id: 7, password }]));
  if (++count === ${lastRequest}) {
    console.log(lines);
    throw new Error('cannot connect to postgres://app:' + password + '@db/shop');
  }
  response.end('{}');
}).listen(Number(process.env.PORT), '127.0.0.1');`;

const description = `name: shop
services:
  api: { command: node server.mjs, env: { PORT: '{port}', DATA: '{data}' } }
actions:
  order: { service: api, request: 'POST /orders/{id}' }
invariants:
  no user is locked out: { always: { service: api, request: GET /locked } }
`;

export const run: readonly string[] = ['run', '--system', './shop.yaml', '--seed', '1', '--nemesis', 'none', '--rate', '50'];

export function makeProject(server: string): string {
  const folder = makeFolder();
  onTestFinished(folder.remove);
  writeFileSync(join(folder.path, 'shop.yaml'), description);
  writeFileSync(join(folder.path, 'server.mjs'), server);
  return folder.path;
}

/** Copies the files that the workflow of `init` uploads, and returns the folder with the copies. */
export async function upload(cwd: string): Promise<string> {
  const artifact = makeFolder();
  const project = makeFolder();
  onTestFinished(artifact.remove);
  onTestFinished(project.remove);
  await runCli(project.path, 'init');
  const { steps } = parse(readFileSync(join(project.path, '.github/workflows/faultline.yml'), 'utf8')).jobs.faultline;
  const patterns: string[] = steps.at(-1).with.path.split('\n');
  const excluded = patterns.filter((line) => line.startsWith('!')).flatMap((line) => [line.slice(1), `${line.slice(1)}/**`]);
  for (const file of filesIn(join(cwd, 'results')).map((path) => relative(cwd, path))) {
    if (excluded.some((pattern) => matchesGlob(file, pattern))) continue;
    mkdirSync(dirname(join(artifact.path, file)), { recursive: true });
    copyFileSync(join(cwd, file), join(artifact.path, file));
  }
  return artifact.path;
}

function filesIn(folder: string): string[] {
  const entries = readdirSync(folder, { recursive: true, withFileTypes: true });
  return entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name));
}

/** With the data that pages embed. */
export function contentOf(folder: string): string {
  const text = filesIn(folder)
    .map((file) => readFileSync(file, 'utf8'))
    .join('\n');
  const embedded = (text.match(/H4sI[\w+/=]{100,}/g) ?? []).map((data) => gunzipSync(Buffer.from(data, 'base64')));
  return [text, ...embedded].join('\n');
}
