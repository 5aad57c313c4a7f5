name: redis-decoder
services:
  db: { use: redis }
  api:
    command: node api.mjs
    needs: [db]
    env: { HOST: '{host}', PORT: '{port}', REDIS: '{db.url}' }
actions:
  open:
    service: api
    request: POST /tickets/{id}
    expect: { $.title: 'ticket {id}' }
invariants:
  each ticket is stored:
    once: open
    query: { service: db, redis: SMEMBERS tickets }
