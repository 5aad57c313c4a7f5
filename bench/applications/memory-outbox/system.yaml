name: memory-outbox
services:
  db: { use: postgres, schema: schema.sql }
  mailer:
    command: node ../shared/store.mjs
    env: { HOST: '{host}', PORT: '{port}', DATA: '{data}' }
  api:
    command: node api.mjs
    needs: [db, mailer]
    env: { HOST: '{host}', PORT: '{port}', DB: '{db.url}', MAILER: '{mailer.url}' }
actions:
  order: { service: api, request: 'POST /orders/{id}' }
invariants:
  each order is confirmed by mail:
    once: order
    query: { service: mailer, request: GET /records }
    within: 10s
