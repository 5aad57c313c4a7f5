# yaml-language-server: $schema=../node_modules/faultline/workloads/suites/system.schema.json
name: shop
services:
  # Stands for your database, so that the example needs none. For PostgreSQL: `ledger: { use: postgres, schema: schema.sql }`
  ledger:
    command: node ledger.mjs
    # With DEDUPLICATE: 'no', a request that the API repeats is stored twice, and the run finds that.
    env: { PORT: '{port}', DATA: '{data}', DEDUPLICATE: 'yes' }
  api:
    command: node api.mjs
    replicas: 2
    needs: [ledger]
    env: { PORT: '{port}', LEDGER: '{ledger.url}' }
    ready: /health
actions:
  pay: { service: api, request: 'POST /payments/{id}' }
invariants:
  each payment is stored once:
    once: pay
    # With a database: `sql: select id from payments`
    query: { service: ledger, request: GET /entries }
