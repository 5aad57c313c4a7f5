import { parentPort, workerData } from 'node:worker_threads';
import { openSystems } from '../../run/index.ts';
import { SeedRunner } from '../sim/seed-runner.ts';
import { type Batch, type FromThread, LIMIT_AT, NO_POSITION, POSITION_AT, type ThreadStart } from './thread.ts';

/** The main function of a worker thread: loads the code once, runs the seeds that it receives, and prints nothing. */
async function main(): Promise<void> {
  if (parentPort === null) throw new Error('thread-main.ts is started as a worker thread');
  const port = parentPort;
  const { subject, shared } = workerData as ThreadStart;
  // A worker has its own module instances, so it loads the user's modules again. They loaded in the main thread, so they load here too.
  const modules = subject.entries.flatMap(({ system }) => system.from ?? []);
  const names = subject.entries.map(({ system }) => system.name);
  const { systems } = await openSystems(modules, names);
  const runner = new SeedRunner(subject, systems);
  const send = (message: FromThread): void => port.postMessage(message);
  port.on('message', (batch: Batch) => {
    const startMs = performance.now();
    for (const { position, job } of batch) {
      if (position >= Atomics.load(shared, LIMIT_AT)) break;
      Atomics.store(shared, POSITION_AT, position);
      send({ kind: 'result', result: runner.run(job) });
    }
    Atomics.store(shared, POSITION_AT, NO_POSITION);
    send({ kind: 'idle', msPerSeed: (performance.now() - startMs) / batch.length });
  });
  Atomics.store(shared, POSITION_AT, NO_POSITION);
}

await main();
