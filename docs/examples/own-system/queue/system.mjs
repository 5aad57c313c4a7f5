// @ts-check
/**
 * A system that is not a key-value store. Its module also defines a workload with its own operations, a model for them, a checker with a
 * rule, a kind of fault, and an error code.
 */
import { fileURLToPath } from 'node:url';
import { defineSystem, error, httpClient, isClientEvent, isJsonObject, ok } from 'faultline/system';

/**
 * The states of one job: it is submitted, and then taken by one client. `linearizability` looks for an order of all operations that this
 * model allows. Jobs do not affect each other, so the operations of each job are checked separately.
 * @type {import('faultline/porcupine-wasm').Model<string>}
 */
const jobModel = {
  name: 'job',
  init: 'unknown',
  partition: ({ value }) => String(value),
  // A take that found no job, and a list of all waiting jobs, do not belong to a single job.
  interpret: (operation) => (operation.outcome === 'fail' || operation.f === 'waiting' || operation.value === null ? undefined : operation),
  step(state, { f }) {
    if (f === 'submit') return state === 'unknown' ? 'waiting' : undefined;
    return state === 'waiting' ? 'taken' : undefined;
  },
};

/**
 * The property: every accepted job is taken by a client, or still waits at the end. If the answer to a take is lost, it is unknown which
 * job was taken. So the checker allows one missing job for each take without an answer, and may overlook that many lost jobs.
 * @type {import('faultline/system').Checker}
 */
const everyJobIsKept = {
  name: 'every-job-is-kept',
  description: 'Every accepted job is taken by a client, or still waits at the end.',
  rules: {
    'job-lost': {
      holds: 'No accepted job disappears.',
      title: 'accepted jobs disappeared',
      why: 'An accepted job must be done.',
    },
  },
  open() {
    const accepted = new Map();
    // Not only accepted jobs: a job may be taken before its submission is answered.
    const found = new Set();
    let unknownTakes = 0;
    let hasFinalList = false;
    return {
      history(event) {
        if (!isClientEvent(event)) return;
        const { type, f, value, index } = event;
        if (f === 'submit' && type === 'ok') accepted.set(value, index);
        if (f === 'take' && type === 'info') unknownTakes += 1;
        if (f === 'take' && type === 'ok') found.add(value);
        if (f !== 'waiting' || type !== 'ok' || !Array.isArray(value)) return;
        hasFinalList = true;
        for (const job of value) found.add(job);
      },
      finish() {
        if (!hasFinalList) return { verdict: 'unknown', reason: 'no node returned the list of waiting jobs at the end', findings: [] };
        const counts = { 'job-lost': 1 };
        const lost = [...accepted].filter(([job]) => !found.has(job));
        if (lost.length <= unknownTakes) return { verdict: 'valid', findings: [], counts };
        const few = lost.slice(0, 5);
        const message = `${lost.length} accepted jobs were neither taken nor waiting at the end: ${few.map(([job]) => job).join(', ')}.`;
        return { verdict: 'invalid', findings: [{ rule: 'job-lost', message, events: few.map(([, index]) => index) }], counts };
      },
    };
  },
};

export default defineSystem({
  name: 'job-queue',
  description: 'A queue of jobs with one primary.',
  launch: ({ node, peers, ports, dataFolder, variant, args }) => ({
    file: process.execPath,
    args: [
      fileURLToPath(new URL('./server.mjs', import.meta.url)),
      ...['--id', node, '--client-port', `${ports.client}`, '--peer-port', `${ports.peer}`, '--data', dataFolder],
      ...Object.entries(peers).flatMap(([name, address]) => ['--peer', `${name}=${address}`]),
      ...(variant === undefined ? [] : ['--bug', variant]),
      ...args,
    ],
    listens: { client: ports.client, peer: ports.peer },
  }),
  // Only the primary has data, so the nodes cannot differ. It is enough that each of them answers.
  converged: (bodies) => [...bodies.values()].every((body) => isJsonObject(body)),

  client: httpClient({
    request: ({ f, value }) => (f === 'waiting' ? { method: 'GET', path: '/waiting' } : { method: 'POST', path: `/${f}`, body: value }),
    result(_operation, { status, body }) {
      const fields = isJsonObject(body) ? body : {};
      if (status === 200) return ok(fields['value'] ?? null);
      return fields['error'] === 'queue-full' ? { type: 'error', error: 'queue-full' } : error('internal');
    },
  }),
  errors: { 'queue-full': { definite: true, retry: true, meaning: 'the queue accepts no new jobs at the moment' } },

  workloads: [
    {
      name: 'jobs',
      description: 'Clients submit jobs and take them; no job is taken twice.',
      model: jobModel,
      checkers: ['linearizability', everyJobIsKept, 'statistics', 'performance'],
      operations: {
        submit: { weight: 50, keyless: true, value: ({ unique }) => unique },
        take: { weight: 50, keyless: true, answers: true },
        // The weight 0 excludes it from the load. As a read-only operation, it is sent to every node at the end.
        waiting: { weight: 0, keyless: true, readOnly: true },
      },
    },
  ],

  faults: {
    'full-queue': {
      description: 'makes a node refuse new jobs',
      begin: { method: 'POST', path: '/full/on' },
      end: { method: 'POST', path: '/full/off' },
    },
  },

  variants: [
    { name: 'lazy-disk', description: 'Jobs are written to disk half a second after they were accepted.' },
    { name: 'forgetful', description: 'One job in ten is accepted but not stored.' },
  ],
});
