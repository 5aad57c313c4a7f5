name: orphaned-jobs
services:
  queue: { use: redis }
  api:
    command: node ../shared/queue-api.mjs
    needs: [queue]
    env: { HOST: '{host}', PORT: '{port}', REDIS: '{queue.url}' }
  worker:
    command: node worker.mjs
    needs: [queue]
    env: { REDIS: '{queue.url}', NAME: '{node}' }
actions:
  submit: { service: api, request: 'POST /jobs/{id}' }
invariants:
  the queue is worked off:
    eventually: { service: queue, redis: LRANGE jobs 0 -1 }
  each job is done:
    once: submit
    query: { service: queue, redis: SMEMBERS done }
    within: 10s
