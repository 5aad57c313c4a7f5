name: stale-socket
services:
  payments:
    command: node payments.mjs
    env: { HOST: '{host}', PORT: '{port}', DATA: '{data}' }
  api:
    command: node api.mjs
    needs: [payments]
    env: { HOST: '{host}', PORT: '{port}', PAYMENTS: '{payments.url}' }
actions:
  checkout: { service: api, request: 'POST /checkouts/{id}' }
invariants:
  each checkout is charged once:
    once: checkout
    query: { service: payments, request: GET /charges }
