name: slow-worker
services:
  queue: { use: redis }
  api:
    command: node ../shared/queue-api.mjs
    needs: [queue]
    env: { HOST: '{host}', PORT: '{port}', REDIS: '{queue.url}' }
  worker:
    command: node worker.mjs
    needs: [queue]
    env: { REDIS: '{queue.url}' }
actions:
  submit: { service: api, request: 'POST /jobs/{id}' }
invariants:
  the queue is worked off:
    eventually: { service: queue, redis: LRANGE jobs 0 -1 }
    within: 30s
  each job is done once:
    once: submit
    query: { service: queue, redis: LRANGE done 0 -1 }
