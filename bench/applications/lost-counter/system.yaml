name: lost-counter
services:
  cache:
    command: redis-server --bind {host} --port {port} --dir {data}
    url: redis://{address}
  db:
    command: node ../shared/store.mjs
    env: { HOST: '{host}', PORT: '{port}', DATA: '{data}' }
  api:
    command: node api.mjs
    needs: [cache, db]
    env: { HOST: '{host}', PORT: '{port}', REDIS: '{cache.url}', DB: '{db.url}' }
actions:
  invoice: { service: api, request: 'POST /invoices/{id}' }
invariants:
  each invoice is stored once:
    once: invoice
    query: { service: db, request: GET /records }
