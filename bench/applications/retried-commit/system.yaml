name: retried-commit
services:
  db: { use: postgres, schema: schema.sql }
  api:
    command: node api.mjs
    needs: [db]
    env: { HOST: '{host}', PORT: '{port}', DB: '{db.url}' }
actions:
  pay: { service: api, request: 'POST /payments/{id}' }
invariants:
  each payment is booked once:
    once: pay
    query: { service: db, sql: select id from payments }
