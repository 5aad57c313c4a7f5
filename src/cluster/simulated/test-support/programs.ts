/** Runs the same script on real Node and in the simulation. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { defaultSimulation } from '../../../core/index.ts';
import { createLinkTable } from '../../../network/index.ts';
import { EventLoop } from '../event-loop.ts';
import { Journal } from '../journal.ts';
import { ProgramClock } from '../programs/clocks.ts';
import { type NodeCommand, nodeCommandOf } from '../programs/command.ts';
import { FileSystem } from '../programs/file-system.ts';
import { withHostPatches } from '../programs/host-patches.ts';
import { dataFolderOf } from '../programs/layout.ts';
import { Network } from '../programs/network.ts';
import { expectNewTask, runWatched } from '../programs/scheduler.ts';
import { SimulatedProcess } from '../programs/simulated-process.ts';

/** The source of an ES module, or files by name, of which the first is run. Its argument is an empty folder for its data. */
export type Script = string | Readonly<Record<string, string>>;

/** Options of Node for a script that is started in its own folder. Unless `hasPackages` is false, it finds the packages of this project. */
export interface Start {
  readonly options: readonly string[];
  readonly hasPackages?: boolean;
}

/** The lines of the standard output, and a last one like `exit code 1` unless the script ends with 0. */
export function onNode(script: Script, start?: Start): Promise<string[]> {
  return withFiles(script, start, (main) => {
    const data = join(dirname(main), 'data');
    mkdirSync(data);
    return new Promise((resolve) =>
      execFile(
        process.execPath,
        [...(start?.options ?? []), main, data],
        start === undefined ? {} : { cwd: dirname(main) },
        (error, stdout) => resolve(linesOf(stdout, error?.signal ?? `exit code ${error?.code ?? 0}`)),
      ),
    );
  });
}

/** Like `onNode`. Rejects if the simulation refuses the script. */
export function inSimulation(script: Script, seed = 1, start?: Start): Promise<string[]> {
  return withFiles(script, start, async (main) => {
    const outcome = await new Promise<string[] | Error>((resolve) => setImmediate(() => resolve(simulate(main, seed, start))));
    if (outcome instanceof Error) throw outcome;
    return outcome;
  });
}

function simulate(script: string, seed: number, start: Start | undefined): string[] | Error {
  const loop = new EventLoop();
  const world = { seed, plan: defaultSimulation, loop, journal: new Journal() };
  const table = createLinkTable({ seed, now: () => loop.nowUs / 1000, after: (ms, run) => loop.after(ms * 1000, run) });
  const dataFolder = dataFolderOf('n1');
  let output = '';
  let outcome: string[] | Error | undefined;
  const end = (result: string[] | Error): void => {
    outcome ??= result;
    loop.stop();
  };
  const boot = new SimulatedProcess({
    world,
    network: new Network(world, table, ['n1']),
    node: 'n1',
    number: 1,
    pid: 1001,
    title: 'node n1',
    dataFolder,
    command: { script, args: [dataFolder], preloads: [], env: {}, ...(start && startedWith(start, script)) },
    disk: new FileSystem(world, 'n1', dataFolder),
    clock: new ProgramClock(loop, undefined),
    print(descriptor, text) {
      if (descriptor === 1) output += text;
    },
    exited: (how) => end(linesOf(output, how)),
    failed: end,
  });
  try {
    expectNewTask();
    loop.soon(() => boot.start());
    Array.from(withHostPatches(runWatched(loop, () => outcome !== undefined)));
  } catch (error) {
    end(error as Error);
  }
  boot.abandon();
  return outcome ?? linesOf(output, 'it waits for ever');
}

function startedWith({ options }: Start, script: string): Partial<NodeCommand> {
  const { typeScript } = nodeCommandOf({ file: 'node', args: [...options, script] }) as NodeCommand;
  return { folder: dirname(script), typeScript: typeScript && { ...typeScript, folder: dirname(script) } };
}

function linesOf(output: string, how: string): string[] {
  return [...output.split('\n').slice(0, -1), ...(how === 'exit code 0' ? [] : [how])];
}

async function withFiles<Result>(script: Script, start: Start | undefined, run: (main: string) => Promise<Result>): Promise<Result> {
  const folder = mkdtempSync(join(tmpdir(), 'faultline-program-'));
  const files = Object.entries(typeof script === 'string' ? { 'main.mjs': script } : script);
  try {
    if (start !== undefined && start.hasPackages !== false) symlinkSync(resolve('node_modules'), join(folder, 'node_modules'));
    for (const [name, text] of files) {
      mkdirSync(dirname(join(folder, name)), { recursive: true });
      writeFileSync(join(folder, name), text);
    }
    return await run(join(folder, files[0]?.[0] ?? ''));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
