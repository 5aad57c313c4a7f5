name: bull-reconnect
services:
  db: { use: redis }
  api:
    command: node api.mjs
    needs: [db]
    env: { HOST: '{host}', PORT: '{port}', REDIS: '{db.url}' }
  worker:
    command: node worker.mjs
    needs: [db]
    env: { REDIS: '{db.url}' }
actions:
  open:
    service: api
    request: POST /tickets/{id}
invariants:
  each ticket is closed:
    once: open
    query: { service: db, redis: SMEMBERS closed }
    within: 20s
  the queue drains:
    eventually: { service: db, redis: 'LRANGE bull:tickets:wait 0 -1' }
    within: 20s
