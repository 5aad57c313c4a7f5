/**
 * real-states.mjs WORK_FOLDER FILE_SYSTEM FIRST_SEED COUNT, as root in a private mount namespace: serves the FUSE disks of
 * `real-states.py`. Writes a `RealSequence` for each seed to WORK_FOLDER/SEED.v8.
 */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { serialize } from 'node:v8';
import { DiskServer } from '../../../../dist/src/cluster/fuse/index.js';

const [results, ...args] = process.argv.slice(2);
const work = `${results}/work`;
mkdirSync(work);
execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', work]);
const script = fileURLToPath(new URL('./real-states.py', import.meta.url));
const env = { PATH: `${process.env.PATH}:/usr/sbin:/sbin` };
const child = spawn('python3', ['-B', script, work, ...args], { env, stdio: ['pipe', 'pipe', 'inherit'] });
const exit = once(child, 'exit');
let server;
let calls;
for await (const line of createInterface(child.stdout)) {
  if (line === 'mount') await mount();
  else if (line === 'record') await record();
  else if (line.startsWith('{')) {
    const sequence = JSON.parse(line);
    writeFileSync(`${results}/${sequence.seed}.v8`, serialize({ ...sequence, calls: calls.filter(({ disk }) => disk === 'model') }));
    await server.close();
  }
}
await server?.close();
[process.exitCode] = await exit;

async function mount() {
  const output = `${work}/clock`;
  writeFileSync(output, '');
  rmSync(`${work}/storage`, { recursive: true, force: true });
  server = new DiskServer({ seed: 0, output }, 2);
  for (const disk of ['blocks', 'model']) await server.mount(disk, `${work}/${disk}`, `${work}/storage/${disk}`);
  child.stdin.write('\n');
}

/** An event without an offset is a flush. */
async function record() {
  calls = await server.record();
  const events = calls.flatMap(({ disk, call, operation, printed: time }) => {
    if (disk !== 'blocks') return [];
    if (call.type === 'write')
      return { time, offset: call.offset, bytes: Buffer.from(call.bytes).toString('base64'), isRest: operation.isRest === true };
    if (call.type === 'fallocate') return { time, offset: call.from, bytes: Buffer.alloc(call.to - call.from).toString('base64') };
    return call.type.endsWith('sync') ? { time } : [];
  });
  writeFileSync(`${work}/record.json`, JSON.stringify(events));
  child.stdin.write('\n');
}
