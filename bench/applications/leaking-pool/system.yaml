name: leaking-pool
services:
  db: { use: postgres, schema: schema.sql }
  api:
    command: node api.mjs
    needs: [db]
    env: { HOST: '{host}', PORT: '{port}', DB: '{db.url}' }
actions:
  order: { service: api, request: 'POST /orders/{id}' }
invariants:
  each order is stored once:
    once: order
    query: { service: db, sql: select id from orders }
