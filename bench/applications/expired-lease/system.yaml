name: expired-lease
services:
  queue: { use: redis }
  api:
    command: node ../shared/queue-api.mjs
    needs: [queue]
    env: { HOST: '{host}', PORT: '{port}', REDIS: '{queue.url}' }
  worker:
    command: node worker.mjs
    replicas: 2
    needs: [queue]
    env: { REDIS: '{queue.url}' }
actions:
  payout: { service: api, request: 'POST /jobs/{id}' }
invariants:
  the queue is worked off:
    eventually: { service: queue, redis: LRANGE jobs 0 -1 }
  each payout is made once:
    once: payout
    query: { service: queue, redis: LRANGE paid 0 -1 }
