/** Runs a small cluster, and stops the harness with all its nodes while it waits for them. */
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { type Ms, orUndefined, type PhaseName, type RunVerdict } from '../../../src/core/index.ts';
import { latestRun, startCli, until } from './cli.ts';
import { writeSmallSystem } from './small-system.ts';

export interface Stall {
  readonly phase: PhaseName | 'set-up';
  /** Longer than the whole deadline of that phase. */
  readonly stallMs: Ms;
  readonly suite: object;
  /** Until they recover, the nodes give wrong answers instead of none. */
  readonly isStale?: boolean;
}

/** The nodes stop serving when the phase begins, and need half a second after the stall. */
export async function runStalled(parent: string, stall: Stall, hangsFrom?: PhaseName): Promise<RunVerdict> {
  const cwd = mkdtempSync(join(parent, 'stall-'));
  const suite = { timeLimit: '500ms', rate: 20, readyTimeout: '2m', limits: { minOk: 20, minOkDuringFaults: 0 }, ...stall.suite };
  const system = { atStart: nodeScript(cwd, stall, hangsFrom), fields: 'converged: () => true' };
  writeSmallSystem(cwd, 'small', system, suite);
  const { child, ended } = startCli(cwd, ['run', 'small.yaml']);
  if (child.pid === undefined) throw new Error('the command did not start');
  const read = (file: string): string => readFileSync(file, 'utf8');
  await until('the harness to wait for a node', () => child.exitCode !== null || orUndefined(() => read(join(cwd, 'asked'))) !== undefined);
  if (child.exitCode !== null) throw new Error(`no stall: ${JSON.stringify(await ended)}`);
  const family = [child.pid];
  try {
    for (const pid of family) {
      orUndefined(() => process.kill(pid, 'SIGSTOP'));
      const children = orUndefined(() => read(`/proc/${pid}/task/${pid}/children`));
      family.push(...(children?.match(/\d+/g) ?? []).map(Number));
    }
    await delay(stall.stallMs);
    writeFileSync(join(cwd, 'resumed'), '');
  } finally {
    for (const pid of family) orUndefined(() => process.kill(pid, 'SIGCONT'));
  }
  await ended;
  return JSON.parse(read(join(latestRun(cwd), 'verdict.json')));
}

/** The nodes share their registers through files, and read the phase from the history. */
function nodeScript(cwd: string, { phase, isStale = false }: Stall, hangsFrom?: PhaseName): string {
  return `
    process.chdir(${JSON.stringify(cwd)});
    const hasBegun = (phase) =>
      fs.readFileSync('results/latest/history.jsonl', 'utf8').includes('"name":"' + phase + '"');
    let ticksLeft = fs.existsSync('resumed') ? 0 : 10;
    setInterval(() => { if (fs.existsSync('resumed')) ticksLeft -= 1; }, 50);
    const isOut = () => (hasBegun('${phase}') && ticksLeft > 0) || hasBegun('${hangsFrom}');
    store.get = (key) => {
      if (${isStale} && isOut()) return null;
      return fs.existsSync('key-' + key) ? JSON.parse(fs.readFileSync('key-' + key)) : null;
    };
    store.set = (key, value) => {
      fs.writeFileSync(port, JSON.stringify(value));
      fs.renameSync(port, 'key-' + key);
    };
    const http = require('node:http');
    const { createServer } = http;
    http.createServer = (serve) => createServer((request, response) => {
      if (!isOut()) return serve(request, response);
      setTimeout(() => fs.writeFileSync('asked', ''), 100);
      if (${isStale}) serve(request, response);
      else request.socket.destroy();
    })`;
}
