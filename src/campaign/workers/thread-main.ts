import { parentPort, workerData } from 'node:worker_threads';
import { openSystems } from '../../run/index.ts';
import { SeedRunner, type SimJob } from '../sim/seed-runner.ts';
import type { ThreadStart } from './thread.ts';

/** The main function of a worker thread: loads the code once, runs the seeds that it receives, and prints nothing. */
async function main(): Promise<void> {
  if (parentPort === null) throw new Error('thread-main.ts is started as a worker thread');
  const port = parentPort;
  const { subject, hasBegun } = workerData as ThreadStart;
  // A worker has its own module instances, so it loads the user's modules again. They loaded in the main thread, so they load here too.
  const modules = subject.entries.flatMap(({ system }) => system.from ?? []);
  const names = subject.entries.map(({ system }) => system.name);
  const { systems } = await openSystems(modules, names);
  const runner = new SeedRunner(subject, systems);
  port.on('message', (job: SimJob) => {
    Atomics.store(hasBegun, 0, 1);
    port.postMessage(runner.run(job));
  });
  port.postMessage('loaded');
}

await main();
